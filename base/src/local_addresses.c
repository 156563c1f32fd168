/* SPDX-License-Identifier: Apache-2.0 */
#include "base/local_addresses.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>

#include "base/err.h"
#include "base/mem.h"

enum { DATAGRAM_BYTES = 32768, DUMP_TRIES = 10 };

/* On a point-to-point link IFA_ADDRESS is the peer's address, and IFA_LOCAL is the local one. */
static void add_address(const char *payload, size_t len, struct local_addresses *ret)
{
    struct ifaddrmsg message;
    struct rtattr attribute;
    const char *found = NULL;

    if (len < sizeof(message))
        return;
    memcpy(&message, payload, sizeof(message));
    const size_t bytes = message.ifa_family == AF_INET ? 4 : 16;
    if (message.ifa_family != AF_INET && (message.ifa_family != AF_INET6 || message.ifa_scope == RT_SCOPE_LINK))
        return;
    for (size_t at = NLMSG_ALIGN(sizeof(message)); at + sizeof(attribute) <= len; at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, payload + at, sizeof(attribute));
        if (attribute.rta_len < sizeof(attribute) || attribute.rta_len > len - at)
            return;
        const bool is_preferred = attribute.rta_type == IFA_LOCAL || (attribute.rta_type == IFA_ADDRESS && !found);
        if (attribute.rta_len == RTA_LENGTH(bytes) && is_preferred)
            found = payload + at + RTA_LENGTH(0);
    }
    if (!found)
        return;
    ret->items = xgrow(ret->items, &ret->cap, ret->len + 1, sizeof(*ret->items));
    ret->items[ret->len] = (struct local_address){ .family = message.ifa_family,
                                                   .interface_index = message.ifa_index,
                                                   .prefix_len = message.ifa_prefixlen };
    memcpy(ret->items[ret->len++].bytes, found, bytes);
}

int local_addresses_parse(const void *datagram, size_t len, struct local_addresses *ret)
{
    struct nlmsghdr header;

    for (size_t at = 0; at + sizeof(header) <= len; at += NLMSG_ALIGN(header.nlmsg_len)) {
        const char *payload = (const char *)datagram + at + sizeof(header);
        int code = 0;

        memcpy(&header, (const char *)datagram + at, sizeof(header));
        if (header.nlmsg_len < sizeof(header) || header.nlmsg_len > len - at)
            return -EBADMSG;
        const size_t payload_len = header.nlmsg_len - sizeof(header);
        if (header.nlmsg_flags & NLM_F_DUMP_INTR)
            return -EINTR;
        if (header.nlmsg_type == RTM_NEWADDR || header.nlmsg_type == RTM_DELADDR)
            add_address(payload, payload_len, ret);
        if (header.nlmsg_type != NLMSG_DONE && header.nlmsg_type != NLMSG_ERROR)
            continue;
        if (payload_len >= sizeof(code))
            memcpy(&code, payload, sizeof(code));
        return code < 0 ? code : 1;
    }
    return 0;
}

static int dump_addresses(int family, struct local_addresses *ret)
{
    const struct {
        struct nlmsghdr header;
        struct ifaddrmsg message;
    } request = {
        { .nlmsg_len = sizeof(request), .nlmsg_type = RTM_GETADDR, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP },
        { .ifa_family = (unsigned char)family }
    };
    AUTO(close) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    UNINITIALIZED char datagram[DATAGRAM_BYTES];
    int r = 0;

    if (fd < 0)
        return -errno;
    if (send(fd, &request, sizeof(request), 0) < 0)
        return -errno;
    while (r == 0) {
        const ssize_t n = recv(fd, datagram, sizeof(datagram), 0);

        if (n <= 0)
            return n < 0 ? -errno : -EIO;
        r = local_addresses_parse(datagram, (size_t)n, ret);
    }
    return r;
}

int local_addresses_list(int family, struct local_addresses *ret, struct err *err)
{
    int r = -EINTR;

    for (int i = 0; r == -EINTR && i < DUMP_TRIES; i++) { /* The kernel interrupts a dump if the addresses change. */
        ret->len = 0;
        r = dump_addresses(family, ret);
    }
    return r < 0 ? err_errno(err, -r, "list the machine's IP addresses") : 0;
}

bool local_address_covers(const struct local_address *a, const unsigned char *bytes)
{
    const unsigned bits = a->family == AF_INET ? 32 : 128;

    for (unsigned i = 0; i < a->prefix_len && i < bits; i++)
        if ((a->bytes[i / 8] ^ bytes[i / 8]) & (0x80U >> i % 8))
            return false;
    return true;
}

struct cidr local_address_subnet(const struct local_address *a)
{
    struct cidr subnet = { .address_len = a->family == AF_INET ? 4 : 16, .prefix_len = a->prefix_len };

    memcpy(subnet.address, a->bytes, subnet.address_len);
    return subnet;
}

void local_addresses_done(struct local_addresses *a)
{
    free(a->items);
    *a = (struct local_addresses){ .len = 0 };
}
