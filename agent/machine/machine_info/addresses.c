/* SPDX-License-Identifier: Apache-2.0 */
/*
 * addresses.c - the node's addresses: those that were given, if they are ours and others can reach them; or the one
 * that the API server sees, since other nodes make routes to our pods over it; or the first global one of the interface
 * that the default route goes through (as the kubelet chooses), which 0.0.0.0 and :: ask for, too. If that
 * interface has none, as with unnumbered BGP, a global address of lo is used.
 */
#include "machine_private.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/local_addresses.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"

#define ROUTES_BYTES (8 * MIB)

enum { LOOPBACK_INDEX = 1 }; /* in every network namespace */

#define ROUTE_UP     1u
#define ROUTE_REJECT 0x200u

char *default_route_v4(const char *route)
{
    char best[64] = "";
    unsigned best_metric = ~0u;
    for (const char *line = facts_next_line(route); *line; line = facts_next_line(line)) {
        char name[64];
        unsigned destination, gateway, flags, refs, use, metric, mask;
        if (sscanf(line, "%63s %x %x %x %u %u %u %x", name, &destination, &gateway, &flags, &refs, &use, &metric,
                   &mask) != 8)
            continue;
        if (destination == 0 && mask == 0 && (flags & ROUTE_UP) && !(flags & ROUTE_REJECT) && metric < best_metric) {
            best_metric = metric;
            (void)snprintf(best, sizeof best, "%s", name);
        }
    }
    return best[0] ? xstrdup(best) : NULL;
}

char *default_route_v6(const char *route)
{
    char best[64] = "";
    unsigned best_metric = ~0u;
    for (const char *line = route; *line; line = facts_next_line(line)) {
        char destination[33], source[33], next[33], name[64];
        unsigned prefix, source_prefix, metric, refs, use, flags;
        if (sscanf(line, "%32s %x %32s %x %32s %x %x %x %x %63s", destination, &prefix, source, &source_prefix, next,
                   &metric, &refs, &use, &flags, name) != 10)
            continue;
        if (prefix == 0 && (flags & ROUTE_UP) && !(flags & ROUTE_REJECT) && metric < best_metric &&
            !str_eq(name, "lo")) {
            best_metric = metric;
            (void)snprintf(best, sizeof best, "%s", name);
        }
    }
    return best[0] ? xstrdup(best) : NULL;
}

static bool to_text(const struct sockaddr *a, char out[INET6_ADDRSTRLEN])
{
    const void *raw = NULL;
    if (!a)
        return false;
    if (a->sa_family == AF_INET)
        raw = &((const struct sockaddr_in *)(const void *)a)->sin_addr;
    else if (a->sa_family == AF_INET6)
        raw = &((const struct sockaddr_in6 *)(const void *)a)->sin6_addr;
    return raw && inet_ntop(a->sa_family, raw, out, INET6_ADDRSTRLEN);
}

/* Not loopback, link-local, multicast or unspecified. */
static bool is_global(int family, const char *text)
{
    unsigned char raw[16];
    if (inet_pton(family, text, raw) != 1)
        return false;
    if (family == AF_INET)
        return raw[0] != 0 && raw[0] != 127 && raw[0] < 224 && !(raw[0] == 169 && raw[1] == 254);
    const struct in6_addr *six = (const void *)raw;
    return !IN6_IS_ADDR_LOOPBACK(six) && !IN6_IS_ADDR_UNSPECIFIED(six) && !IN6_IS_ADDR_LINKLOCAL(six) &&
           !IN6_IS_ADDR_MULTICAST(six);
}

/* wanted: addresses, each of another family, as the configuration has made sure of. */
static int check_wanted(char *const *wanted, char ***ret, struct err *err)
{
    for (size_t i = 0; wanted[i]; i++) {
        AUTO(local_addresses_done) struct local_addresses all = { .len = 0 };
        unsigned char raw[16] = { 0 };
        char text[INET6_ADDRSTRLEN];
        int family = strchr(wanted[i], ':') ? AF_INET6 : AF_INET;
        (void)inet_pton(family, wanted[i], raw);
        (void)inet_ntop(family, raw, text, sizeof text);
        if (!is_global(family, text))
            return err_set(err, -EINVAL, "--node-ip: %s cannot be reached from other machines", wanted[i]);
        int r = local_addresses_list(family, &all, err);
        if (r < 0)
            return r;
        bool ours = false;
        for (size_t k = 0; k < all.len && !ours; k++)
            ours = memcmp(all.items[k].bytes, raw, sizeof(raw)) == 0;
        if (!ours)
            return err_set(err, -EADDRNOTAVAIL, "--node-ip: no network interface of this machine has %s", wanted[i]);
        strv_push(ret, text);
    }
    return 0;
}

/* kube-vip and keepalived add a virtual IP as a /32 within the interface's subnet. It moves between nodes, so this
 * returns the address that has that subnet. Any other address is returned itself. */
static const struct local_address *machine_address_behind(const struct local_addresses *all,
                                                          const struct local_address *a)
{
    for (size_t i = 0; a->family == AF_INET && a->prefix_len == 32 && i < all->len; i++) {
        const struct local_address *other = &all->items[i];
        if (other->family == AF_INET && other->interface_index == a->interface_index && other->prefix_len < 32 &&
            local_address_covers(other, a->bytes))
            return other;
    }
    return a;
}

static int replace_virtual_ip(char text[INET6_ADDRSTRLEN], struct err *err)
{
    AUTO(local_addresses_done) struct local_addresses all = { .len = 0 };
    unsigned char bytes[4];

    if (inet_pton(AF_INET, text, bytes) != 1)
        return 0;
    const int r = local_addresses_list(AF_INET, &all, err);
    for (size_t i = 0; r == 0 && i < all.len; i++)
        if (memcmp(all.items[i].bytes, bytes, sizeof(bytes)) == 0)
            (void)inet_ntop(AF_INET, machine_address_behind(&all, &all.items[i])->bytes, text, INET6_ADDRSTRLEN);
    return r;
}

bool machine_address_of_interface(const struct local_addresses *all, unsigned index, char *ret)
{
    const unsigned candidates[] = { index, LOOPBACK_INDEX };

    for (size_t i = 0; i < ARRAY_LEN(candidates); i++)
        for (size_t k = 0; k < all->len; k++) {
            const struct local_address *a = machine_address_behind(all, &all->items[k]);
            if (a->interface_index == candidates[i] && inet_ntop(a->family, a->bytes, ret, INET6_ADDRSTRLEN) &&
                is_global(a->family, ret))
                return true;
        }
    return false;
}

/* Nothing is sent. Only for a server that is given by its address: names may take long at a machine's start. */
static bool find_towards(const char *server, char out[INET6_ADDRSTRLEN])
{
    const char *host = server ? strstr(server, "//") : NULL;
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM };
    struct sockaddr_storage own;
    socklen_t len = sizeof(own);
    struct addrinfo *info = NULL;

    if (!host)
        return false;
    host += host[2] == '[' ? 3 : 2;
    AUTO(free) char *name = xstrndup(host, strcspn(host, host[-1] == '[' ? "]" : ":/"));
    if (getaddrinfo(name, "443", &hints, &info) != 0)
        return false;
    AUTO(close) int fd = socket(info->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool found = fd >= 0 && connect(fd, info->ai_addr, info->ai_addrlen) == 0 &&
                 getsockname(fd, (struct sockaddr *)&own, &len) == 0 && to_text((struct sockaddr *)&own, out) &&
                 is_global(own.ss_family, out);
    freeaddrinfo(info);
    return found;
}

static int addresses_choose(bool six_first, char ***ret, struct err *err)
{
    static const struct {
        int family;
        const char *file;
        char *(*interface)(const char *routes);
    } ways[] = {
        { AF_INET, "/proc/net/route", default_route_v4 },
        { AF_INET6, "/proc/net/ipv6_route", default_route_v6 },
    };
    for (size_t turn = 0; turn < ARRAY_LEN(ways); turn++) {
        size_t i = turn ^ six_first;
        AUTO(buf_done) struct buf routes = BUF_INIT(ROUTES_BYTES);
        const int r = file_read(AT_FDCWD, ways[i].file, &routes, NULL);
        if (errno_is_transient(r))
            return err_errno(err, -r, "read %s", ways[i].file);
        if (r < 0)
            continue;
        AUTO(free) char *interface = ways[i].interface(buf_str(&routes));
        AUTO(local_addresses_done) struct local_addresses all = { .len = 0 };
        const unsigned index = interface ? if_nametoindex(interface) : 0;
        const int listed = index ? local_addresses_list(ways[i].family, &all, err) : 0;
        if (listed < 0)
            return listed;
        char text[INET6_ADDRSTRLEN];
        if (machine_address_of_interface(&all, index, text)) {
            strv_push(ret, text);
            return 0;
        }
    }
    return err_set(err, -EADDRNOTAVAIL,
                   "this machine has no default route with an address: set the node's address with --node-ip");
}

static bool is_unspecified(const char *address)
{
    return str_eq(address, "0.0.0.0") || str_eq(address, "::");
}

/* Appends an address of one family, or returns -EADDRNOTAVAIL. */
static int address_of_family(bool is_six, const char *server, char ***ret, struct err *err)
{
    AUTO(strv_free) char **chosen = strv_new();
    char towards[INET6_ADDRSTRLEN];
    int r;

    if (find_towards(server, towards) && is_six == (strchr(towards, ':') != NULL)) {
        r = replace_virtual_ip(towards, err);
        strv_push(&chosen, towards);
    } else {
        r = addresses_choose(is_six, &chosen, err);
    }
    if (r < 0)
        return r;
    if (is_six != (strchr(chosen[0], ':') != NULL))
        return err_set(err, -EADDRNOTAVAIL, "this machine has no default route with an IPv%d address", is_six ? 6 : 4);
    strv_push(ret, chosen[0]);
    return 0;
}

/* The second address may come later. The first is required, so that the node's primary family never changes. */
static int addresses_of_both_families(bool six_first, const char *server, char ***ret, struct err *err)
{
    struct err cause = ERR_INIT;
    int r = address_of_family(six_first, server, ret, err);

    if (r < 0)
        return r;
    r = address_of_family(!six_first, server, ret, &cause);
    if (r == 0 || r == -EADDRNOTAVAIL)
        return 0;
    err_copy(err, &cause);
    return r;
}

int machine_addresses(char *const *wanted, const char *server, char ***ret, struct err *err)
{
    char towards[INET6_ADDRSTRLEN];
    AUTO(strv_free) char **found = strv_new();
    int r = 0;
    const char *only = wanted && wanted[0] && !wanted[1] ? wanted[0] : NULL;
    if (is_unspecified(only))
        r = addresses_choose(str_eq(only, "::"), &found, err);
    else if (wanted && is_unspecified(wanted[0]) && is_unspecified(wanted[1]))
        r = addresses_of_both_families(str_eq(wanted[0], "::"), server, &found, err);
    else if (wanted && wanted[0])
        r = check_wanted(wanted, &found, err);
    else if (!find_towards(server, towards))
        r = addresses_choose(false, &found, err);
    else if ((r = replace_virtual_ip(towards, err)) == 0)
        strv_push(&found, towards);
    if (r == 0)
        *ret = TAKE_PTR(found);
    return r;
}

char *machine_default_address(void)
{
    AUTO(close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(9), .sin_addr = { htonl(0xc0000201) } };
    socklen_t len = sizeof(at);
    struct in_addr address = { htonl(INADDR_LOOPBACK) };
    struct ifaddrs *all = NULL;
    char text[INET_ADDRSTRLEN];

    /* Connecting a datagram socket sends nothing: it asks the routing table which address would be used. */
    if (fd >= 0 && connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0 &&
        getsockname(fd, (struct sockaddr *)&at, &len) == 0)
        address = at.sin_addr;
    else
        (void)getifaddrs(&all);
    for (struct ifaddrs *i = all; i; i = i->ifa_next)
        if (i->ifa_addr && i->ifa_addr->sa_family == AF_INET && !(i->ifa_flags & IFF_LOOPBACK)) {
            address = ((struct sockaddr_in *)(void *)i->ifa_addr)->sin_addr;
            break;
        }
    if (all)
        freeifaddrs(all);
    return xstrdup(inet_ntop(AF_INET, &address, text, sizeof(text)));
}
