/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/nfnetlink.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/mem.h"

enum { RECEIVE_BYTES = 32 * 1024 };

struct nlmsghdr *nfnetlink_put_header(union nfnetlink_request *request, int type, int flags, uint8_t family)
{
    struct nlmsghdr *h = mnl_nlmsg_put_header(request->bytes);
    struct nfgenmsg *g = mnl_nlmsg_put_extra_header(h, sizeof(*g));

    h->nlmsg_type = (uint16_t)type;
    h->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags);
    g->nfgen_family = family;
    return h;
}

static const struct nlattr *find_attr(const struct nlattr *a, const char *end, uint16_t type)
{
    for (; mnl_attr_ok(a, (int)(end - (const char *)a)); a = mnl_attr_next(a))
        if (mnl_attr_get_type(a) == type)
            return a;
    return NULL;
}

const struct nlattr *nfnetlink_attr(const struct nlmsghdr *h, uint16_t type)
{
    return find_attr(mnl_nlmsg_get_payload_offset(h, sizeof(struct nfgenmsg)), mnl_nlmsg_get_payload_tail(h), type);
}

const struct nlattr *nfnetlink_nested(const struct nlattr *parent, uint16_t type)
{
    return parent ? find_attr(mnl_attr_get_payload(parent), (const char *)parent + parent->nla_len, type) : NULL;
}

static int exchange_dump(int fd, const struct nlmsghdr *request, void (*fn)(const struct nlmsghdr *h, void *user),
                         void *user)
{
    AUTO(free) void *response = xmalloc(RECEIVE_BYTES);

    if (send(fd, request, request->nlmsg_len, 0) < 0)
        return -errno;
    for (;;) {
        int len = (int)recv(fd, response, RECEIVE_BYTES, 0);

        if (len < 0 && errno != EINTR)
            return -errno;
        for (const struct nlmsghdr *h = response; mnl_nlmsg_ok(h, len); h = mnl_nlmsg_next(h, &len)) {
            if (h->nlmsg_type == NLMSG_DONE || h->nlmsg_type == NLMSG_ERROR)
                return *(const int *)mnl_nlmsg_get_payload(h);
            fn(h, user);
        }
    }
}

int nfnetlink_dump_on(int *fd, const struct nlmsghdr *request, void (*fn)(const struct nlmsghdr *h, void *user),
                      void *user)
{
    if (*fd < 0)
        *fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    if (*fd < 0)
        return -errno;
    const int r = exchange_dump(*fd, request, fn, user);

    if (r < 0) /* The rest of the response may still be queued. */
        (void)close(TAKE_FD(*fd));
    return r;
}

int nfnetlink_dump(const struct nlmsghdr *request, void (*fn)(const struct nlmsghdr *h, void *user), void *user)
{
    AUTO(close) int fd = -1;

    return nfnetlink_dump_on(&fd, request, fn, user);
}
