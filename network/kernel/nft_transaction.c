/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/nft_transaction.h"

#include <arpa/inet.h>
#include <endian.h>
#include <errno.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "kernel/metrics.h"
#include "kernel/nfnetlink.h"

enum { TYPE_NFT = NFNL_SUBSYS_NFTABLES << 8, SEND_BUFFER_BYTES = 256 * 1024 * 1024 };

/* The table's name is attribute 1 in every kind of message. */
static struct nlmsghdr *put_request(union nfnetlink_request *request, int type, int flags, uint8_t family,
                                    const char *table)
{
    struct nlmsghdr *h = nfnetlink_put_header(request, TYPE_NFT | type, flags, family);

    mnl_attr_put_strz(h, NFTA_TABLE_NAME, table);
    return h;
}

/* ---- building ---- */

void nft_transaction_done(struct nft_transaction *t)
{
    buf_done(&t->messages);
    t->len = 0;
}

static void append_message(struct nft_transaction *t, const struct nlmsghdr *h)
{
    buf_add(&t->messages, h, h->nlmsg_len);
    t->len++;
}

static void put_data(struct nlmsghdr *h, uint16_t type, const void *data, size_t len)
{
    struct nlattr *nest = mnl_attr_nest_start(h, type);

    mnl_attr_put(h, NFTA_DATA_VALUE, len, data);
    mnl_attr_nest_end(h, nest);
}

static void put_verdict(struct nlmsghdr *h, const struct nft_set_element *e)
{
    struct nlattr *data = mnl_attr_nest_start(h, NFTA_SET_ELEM_DATA);
    struct nlattr *verdict = mnl_attr_nest_start(h, NFTA_DATA_VERDICT);

    mnl_attr_put_u32(h, NFTA_VERDICT_CODE, htonl((uint32_t)(e->jump ? NFT_JUMP : NFT_GOTO)));
    mnl_attr_put_strz(h, NFTA_VERDICT_CHAIN, e->chain);
    mnl_attr_nest_end(h, verdict);
    mnl_attr_nest_end(h, data);
}

static void append_element(struct nft_transaction *t, bool add, const char *set, const struct nft_set_element *e)
{
    union nfnetlink_request request = { .bytes = "" };
    const uint16_t type = add ? NFT_MSG_NEWSETELEM : NFT_MSG_DELSETELEM;
    struct nlmsghdr *h = put_request(&request, type, add ? NLM_F_CREATE : 0, t->family, t->table);

    mnl_attr_put_strz(h, NFTA_SET_ELEM_LIST_SET, set);
    struct nlattr *list = mnl_attr_nest_start(h, NFTA_SET_ELEM_LIST_ELEMENTS);
    struct nlattr *item = mnl_attr_nest_start(h, NFTA_LIST_ELEM);
    put_data(h, NFTA_SET_ELEM_KEY, e->key, e->key_len);
    if (e->key_end)
        put_data(h, NFTA_SET_ELEM_KEY_END, e->key_end, e->key_len);
    if (e->interval_end)
        mnl_attr_put_u32(h, NFTA_SET_ELEM_FLAGS, htonl(NFT_SET_ELEM_INTERVAL_END));
    if (add && e->value)
        put_data(h, NFTA_SET_ELEM_DATA, e->value, e->value_len);
    if (add && e->chain)
        put_verdict(h, e);
    mnl_attr_nest_end(h, item);
    mnl_attr_nest_end(h, list);
    append_message(t, h);
}

void nft_transaction_add_element(struct nft_transaction *t, const char *set, const struct nft_set_element *e)
{
    append_element(t, true, set, e);
}

void nft_transaction_delete_element(struct nft_transaction *t, const char *set, const struct nft_set_element *e)
{
    append_element(t, false, set, e);
}

static void append_command(struct nft_transaction *t, int type, uint16_t name_attr, const char *name)
{
    union nfnetlink_request request = { .bytes = "" };
    struct nlmsghdr *h = put_request(&request, type, 0, t->family, t->table);

    if (name)
        mnl_attr_put_strz(h, name_attr, name);
    append_message(t, h);
}

void nft_transaction_flush(struct nft_transaction *t, enum nft_object_kind kind, const char *name)
{
    if (kind == NFT_KIND_SET)
        append_command(t, NFT_MSG_DELSETELEM, NFTA_SET_ELEM_LIST_SET, name);
    else
        append_command(t, NFT_MSG_DELRULE, NFTA_RULE_CHAIN, name);
}

void nft_transaction_delete(struct nft_transaction *t, enum nft_object_kind kind, const char *name)
{
    if (kind == NFT_KIND_SET)
        append_command(t, NFT_MSG_DELSET, NFTA_SET_NAME, name);
    else
        append_command(t, NFT_MSG_DELCHAIN, NFTA_CHAIN_NAME, name);
}

void nft_transaction_delete_table(struct nft_transaction *t)
{
    append_command(t, NFT_MSG_DELTABLE, 0, NULL);
}

/* ---- recognizing our own transactions ---- */

static _Atomic uint32_t commits_started, commits_ended;

struct nft_own_commits nft_own_commits(void)
{
    return (struct nft_own_commits){ .started = commits_started, .ended = commits_ended };
}

void nft_own_commit_begin(void)
{
    commits_started++;
}

void nft_own_commit_end(void)
{
    commits_ended++;
}

/* The kernel itself assigns pids, which have at most 22 bits, and numbers with bit 31. */
uint32_t nft_first_own_port(void)
{
    return UINT32_C(1) << 30 | (uint32_t)getpid() * NFT_OWN_PORTS;
}

bool nft_port_is_own(uint32_t port)
{
    return port >> 30 == 1 && port - nft_first_own_port() < NFT_OWN_PORTS;
}

/* If all ports are taken, the kernel assigns one. The socket's commits then cause a needless repair. */
static void bind_own_port(int fd)
{
    for (uint32_t i = 0; i < NFT_OWN_PORTS; i++) {
        const struct sockaddr_nl address = { .nl_family = AF_NETLINK, .nl_pid = nft_first_own_port() + i };

        if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
            return;
    }
}

/* ---- committing ---- */

int nft_socket_open(struct err *err)
{
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
    const int bytes = SEND_BUFFER_BYTES; /* This only limits the size of a transaction, and allocates nothing. */

    if (fd < 0)
        return err_errno(err, errno, "open a netfilter socket");
    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes)) < 0) /* It fails in a user namespace. */
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
    bind_own_port(fd);
    return fd;
}

static struct iovec put_batch_marker(union nfnetlink_request *request, int type)
{
    struct nlmsghdr *h = nfnetlink_put_header(request, type, 0, AF_UNSPEC);
    struct nfgenmsg *g = mnl_nlmsg_get_payload(h);

    g->res_id = htons(NFNL_SUBSYS_NFTABLES);
    return (struct iovec){ h, h->nlmsg_len };
}

/* The kernel has queued all errors when the send returns. This empties the queue, and returns the first one. */
static int read_errors(int fd)
{
    struct {
        struct nlmsghdr header;
        int error;
    } response;
    int first = 0, overflow = 0;

    for (;;) {
        if (recv(fd, &response, sizeof(response), 0) >= 0)
            first = first || response.header.nlmsg_type != NLMSG_ERROR ? first : response.error;
        else if (errno == ENOBUFS && !overflow)
            overflow = -ENOBUFS;
        else if (errno == EAGAIN)
            return first ? first : overflow;
        else
            return -errno;
    }
}

int nft_transaction_commit(const struct nft_transaction *t, int fd, struct err *err)
{
    union nfnetlink_request begin, end;
    struct iovec parts[] = { put_batch_marker(&begin, NFNL_MSG_BATCH_BEGIN),
                             { t->messages.data, t->messages.len },
                             put_batch_marker(&end, NFNL_MSG_BATCH_END) };
    const struct msghdr message = { .msg_iov = parts, .msg_iovlen = ARRAY_LEN(parts) };

    if (!t->len)
        return 0;
    effect("nft transaction");
    nft_own_commit_begin();
    const int r = sendmsg(fd, &message, 0) < 0 ? -errno : read_errors(fd);
    nft_own_commit_end();
    network_count_nftables_sync(t->table, r < 0 && r != -ENOENT); /* Some callers delete what may be missing. */
    return r < 0 ? err_errno(err, -r, "change the nftables table %s", t->table) : 0;
}

int nft_transaction_commit_on(int *fd, const struct nft_transaction *t, struct err *err)
{
    if (*fd < 0) {
        const int r = nft_socket_open(err);
        if (r < 0)
            return r;
        *fd = r;
    }
    return nft_transaction_commit(t, *fd, err);
}

/* ---- listing ---- */

struct nft_listing {
    const char *table;
    nft_object_fn on_object;
    nft_element_fn on_element;
    void *user;
};

/* The kernel dumps the chains of all tables. */
static void read_object(const struct nlmsghdr *h, void *user)
{
    const struct nft_listing *l = user;
    const bool is_set = h->nlmsg_type == (TYPE_NFT | NFT_MSG_NEWSET);
    const struct nlattr *table = nfnetlink_attr(h, NFTA_TABLE_NAME);
    const struct nlattr *name = is_set ? nfnetlink_attr(h, NFTA_SET_NAME) : nfnetlink_attr(h, NFTA_CHAIN_NAME);
    const struct nlattr *flags = is_set ? nfnetlink_attr(h, NFTA_SET_FLAGS) : NULL;

    if (table && name && str_eq(mnl_attr_get_str(table), l->table) &&
        !(flags && (ntohl(mnl_attr_get_u32(flags)) & NFT_SET_ANONYMOUS)))
        l->on_object(l->user, is_set ? NFT_KIND_SET : NFT_KIND_CHAIN, mnl_attr_get_str(name));
}

int nft_list_objects(uint8_t family, const char *table, nft_object_fn fn, void *user, struct err *err)
{
    struct nft_listing listing = { .table = table, .on_object = fn, .user = user };
    union nfnetlink_request request = { .bytes = "" };

    int r = nfnetlink_dump(put_request(&request, NFT_MSG_GETSET, NLM_F_DUMP, family, table), read_object, &listing);
    if (r == 0)
        r = nfnetlink_dump(put_request(&request, NFT_MSG_GETCHAIN, NLM_F_DUMP, family, table), read_object, &listing);
    return r < 0 && r != -ENOENT ? err_errno(err, -r, "list the nftables table %s", table) : 0;
}

static void read_set_elements(const struct nlmsghdr *h, void *user)
{
    const struct nft_listing *l = user;
    const struct nlattr *list = nfnetlink_attr(h, NFTA_SET_ELEM_LIST_ELEMENTS);

    for (const struct nlattr *item = nfnetlink_nested(list, NFTA_LIST_ELEM);
         item && (const char *)item < (const char *)list + list->nla_len; item = mnl_attr_next(item)) {
        const struct nlattr *key = nfnetlink_nested(nfnetlink_nested(item, NFTA_SET_ELEM_KEY), NFTA_DATA_VALUE);
        const struct nlattr *data = nfnetlink_nested(item, NFTA_SET_ELEM_DATA);
        const struct nlattr *value = nfnetlink_nested(data, NFTA_DATA_VALUE);
        const struct nlattr *chain = nfnetlink_nested(nfnetlink_nested(data, NFTA_DATA_VERDICT), NFTA_VERDICT_CHAIN);
        struct nft_set_element element = { .key = NULL };

        if (key) {
            element.key = mnl_attr_get_payload(key);
            element.key_len = mnl_attr_get_payload_len(key);
        }
        if (value) {
            element.value = mnl_attr_get_payload(value);
            element.value_len = mnl_attr_get_payload_len(value);
        }
        if (chain)
            element.chain = mnl_attr_get_str(chain);
        l->on_element(l->user, &element);
    }
}

int nft_list_elements(uint8_t family, const char *table, const char *set, nft_element_fn fn, void *user,
                      struct err *err)
{
    struct nft_listing listing = { .on_element = fn, .user = user };
    union nfnetlink_request request = { .bytes = "" };
    struct nlmsghdr *h = put_request(&request, NFT_MSG_GETSETELEM, NLM_F_DUMP, family, table);

    mnl_attr_put_strz(h, NFTA_SET_ELEM_LIST_SET, set);
    const int r = nfnetlink_dump(h, read_set_elements, &listing);
    return r < 0 && r != -ENOENT ? err_errno(err, -r, "list the set %s of the nftables table %s", set, table) : 0;
}

static void count_rule(const struct nlmsghdr *h, void *count)
{
    (void)h;
    ++*(size_t *)count;
}

bool nft_chain_is_empty(uint8_t family, const char *table, const char *chain)
{
    union nfnetlink_request request = { .bytes = "" };
    struct nlmsghdr *h = put_request(&request, NFT_MSG_GETRULE, NLM_F_DUMP, family, table);
    size_t count = 0;

    mnl_attr_put_strz(h, NFTA_RULE_CHAIN, chain);
    return nfnetlink_dump(h, count_rule, &count) == 0 && count == 0;
}

static void add_rule_packets(const struct nlmsghdr *h, void *user)
{
    const struct nlattr *expressions = nfnetlink_attr(h, NFTA_RULE_EXPRESSIONS);
    const struct nlattr *expression;
    uint64_t *sum = user;

    if (!expressions)
        return;
    const char *end = (const char *)expressions + expressions->nla_len;

    for (expression = mnl_attr_get_payload(expressions); (const char *)expression < end;
         expression = mnl_attr_next(expression)) {
        const struct nlattr *name = nfnetlink_nested(expression, NFTA_EXPR_NAME);
        const struct nlattr *packets =
            nfnetlink_nested(nfnetlink_nested(expression, NFTA_EXPR_DATA), NFTA_COUNTER_PACKETS);

        if (name && packets && str_eq(mnl_attr_get_str(name), "counter"))
            *sum += be64toh(mnl_attr_get_u64(packets));
    }
}

int nft_chain_packets(int *fd, uint8_t family, const char *table, const char *chain, uint64_t *sum)
{
    union nfnetlink_request request = { .bytes = "" };
    struct nlmsghdr *h = put_request(&request, NFT_MSG_GETRULE, NLM_F_DUMP, family, table);

    mnl_attr_put_strz(h, NFTA_RULE_CHAIN, chain);
    return nfnetlink_dump_on(fd, h, add_rule_packets, sum);
}
