/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oarsman-dns - answers the pods' DNS queries from a fixed zone; protocol.h has its interface.
 *
 * It reads its two files, and gives up all privileges before it receives a packet. From then on it can open no file,
 * start no process, and create only IP sockets.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <signal.h>

#include "base/confine.h"
#include "base/file.h"
#include "base/presence.h"
#include "base/str.h"
#include "message.h"
#include "protocol.h"
#include "server.h"

enum { DNS_PORT = 53 };

static bool parse_server(const char *text, uint16_t port, union dns_address *ret)
{
    AUTO(free) char *address = xstrndup(text, strcspn(text, "%"));
    const char *scope = strchr(text, '%');

    *ret = (union dns_address){ .v6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) } };
    ret->v6.sin6_scope_id = scope ? if_nametoindex(scope + 1) : 0;
    if (inet_pton(AF_INET6, address, &ret->v6.sin6_addr) == 1)
        return true;
    ret->v4 = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons(port) };
    return inet_pton(AF_INET, address, &ret->v4.sin_addr) == 1;
}

static int read_upstreams(const char *path, char *const *own_addresses, struct dns_upstreams *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_RESOLV_CONF_BYTES);

    if (file_read_optional(AT_FDCWD, path, &text, err) < 0)
        return err->code;
    for (char *rest = text.data; rest && ret->len < LIMIT_DNS_UPSTREAMS;) {
        const char *line = strsep(&rest, "\n");
        char address[64];

        if (sscanf(line, " nameserver %63s", address) != 1 || strv_has(own_addresses, address))
            continue;
        if (parse_server(address, DNS_PORT, &ret->items[ret->len]))
            ret->len++;
    }
    return 0;
}

static int confine_responder(struct err *err)
{
    const struct confine_limit limits[] = {
        { RLIMIT_NOFILE, 2 * LIMIT_DNS_SESSIONS + 8 },
        { RLIMIT_AS, 4 * LIMIT_DNS_ZONE_BYTES },
    };
    const struct confine_profile profile = {
        .keeps_all_fds = true, /* the listeners */
        .limits = limits,
        .limits_len = ARRAY_LEN(limits),
        .calls = "poll ppoll ppoll_time64 accept4 connect recvmsg sendmsg",
        .has_ip_sockets = true,
    };

    (void)close(DNS_ZONE_FD);
    return confine_self(&profile, err);
}

static int run(char *const *argv, struct err *err)
{
    const char *domain = argv[1], *resolv_conf = argv[2], *pod_address = argv[3], *pod_port = argv[4];
    char *const *own_addresses = argv + 5;
    uint64_t port;
    AUTO(buf_done) struct buf input = BUF_INIT(LIMIT_DNS_ZONE_BYTES);
    struct dns_upstreams upstreams = { .len = 0 };
    struct dns_zone zone;

    if (!dns_name_is_valid(domain))
        return err_set(err, -EINVAL, "\"%s\" is not a domain name", domain);
    if (str_to_u64(pod_port, UINT16_MAX, &port) == 0) {
        if (parse_server(pod_address, (uint16_t)port, upstreams.items))
            upstreams.len++;
    }
    if (file_read(AT_FDCWD, "/dev/stdin", &input, err) < 0)
        return err->code;
    if (read_upstreams(resolv_conf, own_addresses, &upstreams, err) < 0)
        return err->code;
    if (confine_responder(err) < 0)
        return err->code;
    AUTO(free) char *text = buf_take(&input);
    dns_zone_init(&zone, domain, text);
    const int r = dns_serve(&zone, &upstreams, err);
    dns_zone_done(&zone);
    return r;
}

int main(int argc, char **argv)
{
    struct err err = ERR_INIT;

    if (argc < 5) {
        (void)fputs("usage: oarsman-dns DOMAIN RESOLV-CONF POD-ADDRESS POD-PORT [OWN-ADDRESS...]\n"
                    "This is an internal helper of oarsman.\n",
                    stderr);
        return 2;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    (void)run(argv, &err);
    (void)fprintf(stderr, "%s\n", err.msg);
    return 1;
}
