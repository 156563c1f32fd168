/* SPDX-License-Identifier: Apache-2.0 */
#include "firewall.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"

enum { QUERY_MS = 10000, KUBELET_SERVICE_PORT = 10250 };

/* The list has a form such as "80,10000-11000/tcp" or "10000:11000", and ends at a space. */
static bool port_list_has(const char *list, int64_t port)
{
    const char *end = list + strspn(list, "0123456789,:-");
    AUTO(free) char *numbers = xstrndup(list, (size_t)(end - list));
    AUTO(strv_free) char **ranges = strv_split(numbers, ',');

    if (*end && *end != ' ' && !str_has_prefix(end, "/tcp"))
        return false;
    for (char **range = ranges; *range; range++) {
        char *separator = strpbrk(*range, "-:");
        int64_t bound;

        if (separator)
            *separator = '\0';
        if (str_to_i64(*range, 0, port, &bound) == 0 &&
            str_to_i64(separator ? separator + 1 : *range, port, UINT16_MAX, &bound) == 0)
            return true;
    }
    return false;
}

/* Firewalls often trust the bridges of containers, but the API server does not connect through those. */
static bool is_container_interface(const char *name)
{
    static const char *const prefixes[] = { "br-", "cali", "cni", "docker", "flannel", "oarsman", "podman", "virbr" };

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (str_has_prefix(name, prefixes[i]))
            return true;
    return false;
}

/* ---- firewalld ---- */

struct firewalld_zone {
    const char *name;
    bool has_interface, has_source, accepts;
};

/* Whether a rich rule of firewalld with the action "accept" covers this TCP port. */
static bool rich_rule_covers_port(const char *rule, int64_t port)
{
    const char *ports = strstr(rule, " port port=\"");

    if (ports) {
        AUTO(free) char *list = xstrdup(strchr(ports, '"') + 1);

        list[strcspn(list, "\"")] = '\0';
        return port_list_has(list, port) && strstr(rule, "protocol=\"tcp\"");
    }
    if (strstr(rule, " service name=\"kube"))
        return true;
    /* A rule that names no kind of traffic covers all of it. */
    return !strstr(rule, " service ") && !strstr(rule, " protocol ") && !strstr(rule, " icmp-");
}

static void firewalld_zone_read(struct firewalld_zone *zone, const char *line, int64_t port)
{
    static const char *const services[] = { "kubelet", "kube-api", "kube-worker", "kubelet-worker", NULL };
    AUTO(strv_free) char **fields = strv_split(line + strspn(line, " \t"), ' ');
    const char *key = fields[0];

    if (str_eq(key, "rule") && strstr(line, " accept") && rich_rule_covers_port(line, port))
        zone->accepts = true;
    for (size_t i = 1; key && !str_empty(fields[i]); i++) {
        const char *value = fields[i];

        if (str_eq(key, "interfaces:") && !is_container_interface(value))
            zone->has_interface = true;
        if (str_eq(key, "sources:"))
            zone->has_source = true;
        if (str_eq(key, "target:") && str_eq(value, "ACCEPT"))
            zone->accepts = true;
        if (str_eq(key, "ports:") && port_list_has(value, port))
            zone->accepts = true;
        if (str_eq(key, "services:") && port == KUBELET_SERVICE_PORT) {
            for (const char *const *service = services; *service; service++)
                if (str_eq(value, *service))
                    zone->accepts = true;
        }
    }
}

/* The default zone counts only if no other has one of the machine's interfaces. */
char *firewalld_command_to_open(const char *all_zones, const char *default_zone, int64_t port)
{
    AUTO(strv_free) char **lines = strv_split(all_zones, '\n');
    struct firewalld_zone chosen = { .name = default_zone };

    for (char **line = lines; *line;) {
        char *title = *line++;
        struct firewalld_zone zone = { .name = title };

        title[strcspn(title, " ")] = '\0';
        for (; *line && (**line == ' ' || **line == '\t'); line++)
            firewalld_zone_read(&zone, *line, port);
        if (zone.accepts && (zone.has_interface || zone.has_source))
            return NULL;
        if (!chosen.has_interface && (zone.has_interface || str_eq(zone.name, default_zone)))
            chosen = zone;
    }
    if (chosen.accepts)
        return NULL;
    return xasprintf("firewall-cmd --permanent --zone=%s --add-port=%" PRId64 "/tcp && firewall-cmd --reload",
                     chosen.name, port);
}

/* ---- ufw ---- */

/* The destination has the form "[ADDRESS | Anywhere] [PORTS] [(REMARK)] [on INTERFACE]". */
static bool ufw_destination_has(const char *destination, int64_t port)
{
    const char *interface = strstr(destination, " on ");
    const size_t first_len = strcspn(destination, " ");
    const char *colon = memchr(destination, ':', first_len);
    const bool is_ipv4 = memchr(destination, '.', first_len);
    const bool is_ipv6 = colon && colon != memrchr(destination, ':', first_len) && !memchr(destination, ',', first_len);
    const bool has_address = str_has_prefix(destination, "Anywhere") || is_ipv4 || is_ipv6;
    const char *ports = has_address ? destination + first_len + strspn(destination + first_len, " ") : destination;

    if (interface && is_container_interface(interface + strlen(" on ")))
        return false;
    if (*ports >= '0' && *ports <= '9')
        return port_list_has(ports, port);
    return has_address && !strstr(destination, "/udp");
}

char *ufw_command_to_open(const char *verbose_status, int64_t port)
{
    AUTO(strv_free) char **lines = strv_split(verbose_status, '\n');

    if (!strv_has(lines, "Status: active") || strstr(verbose_status, "allow (incoming)"))
        return NULL;
    for (char **line = lines; *line; line++) {
        char *action = strstr(*line, " ALLOW IN");

        if (!action)
            action = strstr(*line, " LIMIT IN");
        if (!action)
            continue;
        *action = '\0';
        if (ufw_destination_has(*line, port))
            return NULL;
    }
    return xasprintf("ufw allow %" PRId64 "/tcp", port);
}

/* ---- the built-in network ---- */

#define FIREWALLD_COMMAND "\n    → firewall-cmd --permanent "

static bool has_listed_word(const char *listing, const char *word)
{
    for (const char *at = strstr(listing, word); at; at = strstr(at + 1, word))
        if ((at == listing || strchr(" \n\"", at[-1])) && strchr(" \n\"/", at[strlen(word)]))
            return true;
    return false;
}

/* k3s's manual recommends the pod network as a trusted source. */
static bool firewalld_trusts_pods(const char *zones, const struct firewall_needs *needs)
{
    AUTO(strv_free) char **words = strv_split(zones, ' ');
    struct cidr source;

    for (char **word = words; *word; word++) {
        (*word)[strcspn(*word, "\n")] = '\0';
        if (cidr_parse(*word, &source) < 0)
            continue;
        for (int f = 0; f < FIREWALL_FAMILIES; f++)
            if (cidr_contains(&source, needs->pods[f].address, needs->pods[f].address_len))
                return true;
    }
    return false;
}

/* A zone accepts only the packets that come from it. Those that a direct route brings to a pod need a policy. */
static void put_firewalld_zone(const char *zones, const char *policies, const struct firewall_needs *needs,
                               struct buf *out)
{
    const bool has_policy = has_listed_word(policies, "to-oarsman");

    if (firewalld_trusts_pods(zones, needs) || (has_policy && has_listed_word(zones, needs->bridge)))
        return;
    if (!has_listed_word(zones, "oarsman"))
        buf_puts(out, FIREWALLD_COMMAND "--new-zone=oarsman");
    buf_puts(out, FIREWALLD_COMMAND "--zone=oarsman --set-target=ACCEPT");
    buf_printf(out, FIREWALLD_COMMAND "--zone=oarsman --change-interface=%s", needs->bridge);
    if (!has_policy)
        buf_puts(out, FIREWALLD_COMMAND "--new-policy=to-oarsman");
    buf_puts(out, FIREWALLD_COMMAND "--policy=to-oarsman --add-ingress-zone=ANY");
    buf_puts(out, FIREWALLD_COMMAND "--policy=to-oarsman --add-egress-zone=oarsman");
    buf_puts(out, FIREWALLD_COMMAND "--policy=to-oarsman --set-target=ACCEPT");
}

char *firewalld_commands_for_network(const char *zones, const char *policies, const struct firewall_needs *needs)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    put_firewalld_zone(zones, policies, needs, &out);
    for (size_t i = 0; i < needs->tunnels_len; i++) {
        const struct firewall_tunnel *tunnel = &needs->tunnels[i];
        const bool is_ipv6 = tunnel->family == FIREWALL_IPV6;
        AUTO(free) char *port = xasprintf("%" PRId64, tunnel->port);
        const bool is_new_link = i == 0 || !str_eq(tunnel->link, needs->tunnels[i - 1].link);

        if (is_new_link && !has_listed_word(zones, tunnel->link) && !firewalld_trusts_pods(zones, needs))
            buf_printf(&out, FIREWALLD_COMMAND "--zone=trusted --add-interface=%s", tunnel->link);
        if (!has_listed_word(zones, port))
            buf_printf(&out,
                       FIREWALLD_COMMAND "--add-rich-rule='rule family=%s source address=%s port port=%s protocol=udp "
                                         "accept'",
                       is_ipv6 ? "ipv6" : "ipv4", is_ipv6 ? "NODE_IPV6_SUBNET" : "NODE_SUBNET", port);
    }
    return out.len ? xasprintf("%s\n    → firewall-cmd --reload", out.data) : NULL;
}

static const unsigned char *bytes_of_sockaddr(const struct sockaddr *address, int family)
{
    const size_t offset = family == FIREWALL_IPV4 ? offsetof(struct sockaddr_in, sin_addr)
                                                  : offsetof(struct sockaddr_in6, sin6_addr);

    return (const unsigned char *)address + offset;
}

static void add_interface_address(struct firewall_needs *needs, const struct ifaddrs *a)
{
    const int family = a->ifa_addr->sa_family == AF_INET ? FIREWALL_IPV4 : FIREWALL_IPV6;
    const unsigned char *mask = bytes_of_sockaddr(a->ifa_netmask, family);
    struct cidr range = { .address_len = family == FIREWALL_IPV4 ? 4 : 16 };

    memcpy(range.address, bytes_of_sockaddr(a->ifa_addr, family), range.address_len);
    if (family == FIREWALL_IPV6 && range.address[0] == 0xfe) /* link-local */
        return;
    if (!str_eq(a->ifa_name, needs->bridge)) {
        range.prefix_len = 8 * (unsigned)range.address_len;
        if (!is_container_interface(a->ifa_name) && needs->addresses_len < ARRAY_LEN(needs->addresses))
            needs->addresses[needs->addresses_len++] = range;
        return;
    }
    for (size_t i = 0; i < range.address_len; i++)
        range.prefix_len += (unsigned)__builtin_popcount(mask[i]);
    needs->pods[family] = range;
    needs->has_family[family] = true;
}

void firewall_add_cluster_dns(struct firewall_needs *needs, char *const *addresses)
{
    for (; addresses && *addresses; addresses++) {
        const struct ip_address address = ip_address_parse(*addresses);
        struct cidr *services = &needs->services[address.len == 4 ? FIREWALL_IPV4 : FIREWALL_IPV6];

        if (address.len == 0)
            continue;
        *services = (struct cidr){ .address_len = address.len, .prefix_len = 8U * address.len };
        memcpy(services->address, address.bytes, address.len);
    }
}

void firewall_add_addresses(struct firewall_needs *needs)
{
    struct ifaddrs *all = NULL;

    if (getifaddrs(&all) == 0) {
        for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
            if (!a->ifa_addr || !a->ifa_netmask)
                continue;
            if (a->ifa_addr->sa_family == AF_INET || a->ifa_addr->sa_family == AF_INET6)
                add_interface_address(needs, a);
        }
        freeifaddrs(all);
    }
    if (!needs->has_family[FIREWALL_IPV6])
        needs->has_family[FIREWALL_IPV4] = true;
}

static void add_tunnel(struct firewall_needs *needs, const struct firewall_tunnel *tunnel, bool is_planned)
{
    if (is_planned || if_nametoindex(tunnel->link))
        needs->tunnels[needs->tunnels_len++] = *tunnel;
}

void firewall_add_vxlan(struct firewall_needs *needs, int64_t port, bool is_planned)
{
    static const char *const links[FIREWALL_FAMILIES] = { "flannel.1", "flannel-v6.1" };

    for (int f = 0; f < FIREWALL_FAMILIES; f++)
        add_tunnel(needs, &(struct firewall_tunnel){ links[f], f, port }, is_planned && needs->has_family[f]);
}

void firewall_add_wireguard(struct firewall_needs *needs, int64_t port, const char *mode, bool is_planned)
{
    static const char *const single_family_modes[FIREWALL_FAMILIES] = { "ipv4", "ipv6" };
    const bool is_separate = str_eq(mode, "separate");
    const bool follows_pods = is_separate || str_eq(mode, "auto");

    for (int f = 0; f < FIREWALL_FAMILIES; f++) {
        const bool is_used = follows_pods ? needs->has_family[f] : str_eq(mode, single_family_modes[f]);

        if (!is_used)
            continue;
        if (is_separate && f == FIREWALL_IPV6)
            add_tunnel(needs, &(struct firewall_tunnel){ "flannel-wg-v6", f, port + 1 }, is_planned);
        else
            add_tunnel(needs, &(struct firewall_tunnel){ "flannel-wg", f, port }, is_planned);
    }
}

/* ---- queries ---- */

/* Returns the program's output, or NULL if it is missing or fails. Its minimal environment selects English. */
#define firewall_query(...) firewall_run((const char *const[]){ __VA_ARGS__, NULL })
static char *firewall_run(const char *const *argv)
{
    AUTO(buf_done) struct buf output = BUF_INIT(LIMIT_NFT_BYTES);
    struct proc_exit exit = { .code = 0 };
    const int r = proc_run(&(struct proc_spec){ .path = argv[0], .argv = argv }, QUERY_MS, &output, NULL, &exit, NULL);

    return r < 0 || exit.code || exit.timed_out ? NULL : xstrdup(buf_str(&output));
}

char *firewall_port_warning(int64_t port)
{
    AUTO(free) char *default_zone = firewall_query("firewall-cmd", "--get-default-zone");
    AUTO(free) char *zones = default_zone ? firewall_query("firewall-cmd", "--list-all-zones") : NULL;
    AUTO(free) char *command = NULL;
    const char *name = "firewalld";

    if (zones) {
        default_zone[strcspn(default_zone, "\n")] = '\0';
        command = firewalld_command_to_open(zones, default_zone, port);
    }
    if (!command) {
        AUTO(free) char *status = firewall_query("ufw", "status", "verbose");

        name = "ufw";
        command = status ? ufw_command_to_open(status, port) : NULL;
    }
    return command ? xasprintf("%s blocks port %" PRId64 ", so kubectl logs, exec and metrics fail\n    → %s", name,
                               port, command)
                   : NULL;
}

/* Returns false if firewalld does not run. */
static bool check_firewalld(const struct firewall_needs *needs, char ***warnings)
{
    AUTO(free) char *zones = firewall_query("firewall-cmd", "--list-all-zones");

    if (!zones)
        return false;
    AUTO(free) char *policies = firewall_query("firewall-cmd", "--get-policies");
    AUTO(free) char *commands = firewalld_commands_for_network(zones, str_or(policies, ""), needs);

    if (commands)
        strv_pushf(warnings, "firewalld may block the traffic of pods%s", commands);
    return true;
}

/* Returns false if the program cannot list its rules. */
static bool check_iptables(const char *program, int family, const struct firewall_needs *needs, char ***warnings)
{
    AUTO(free) char *rules = firewall_query(program, "-w", "-S");

    if (!rules || !strstr(rules, "-P FORWARD "))
        return false;
    ruleset_check_iptables(rules, program, family, needs, warnings);
    return true;
}

/* iptables-legacy would create the table that it is asked to list. */
static bool has_legacy_filter(const char *path)
{
    AUTO(buf_done) struct buf names = BUF_INIT(LIMIT_CONFIG_BYTES);

    return file_read(AT_FDCWD, path, &names, NULL) >= 0 && has_listed_word(buf_str(&names), "filter");
}

static void check_spoofing(const char *rules, const char *bridge, char ***warnings)
{
    AUTO(free) char *ours = xasprintf("table inet %s {", bridge);
    AUTO(free) char *owners = xasprintf("table bridge %s {", bridge);

    if (strstr(rules, ours) && !strstr(rules, owners))
        strv_push(warnings, "pods can use each other's addresses (this kernel has no NF_TABLES_BRIDGE)\n"
                            "    → keep pods that do not trust each other on nodes whose kernel has it");
}

char **firewall_network_warnings(const struct firewall_needs *needs)
{
    static const struct {
        const char *nft_program, *nft_table, *legacy_program, *legacy_tables;
    } families[FIREWALL_FAMILIES] = {
        { "iptables-nft", "ip filter", "iptables-legacy", "/proc/net/ip_tables_names" },
        { "ip6tables-nft", "ip6 filter", "ip6tables-legacy", "/proc/net/ip6_tables_names" },
    };
    AUTO(strv_free) char **checked_tables = strv_new();
    char **warnings = strv_new();

    if (check_firewalld(needs, &warnings))
        strv_push(&checked_tables, "inet firewalld");
    for (int f = 0; f < FIREWALL_FAMILIES; f++) {
        if (check_iptables(families[f].nft_program, f, needs, &warnings))
            strv_push(&checked_tables, families[f].nft_table);
        if (has_legacy_filter(families[f].legacy_tables))
            (void)check_iptables(families[f].legacy_program, f, needs, &warnings);
    }
    AUTO(free) char *rules = firewall_query("nft", "--terse", "list", "ruleset");

    check_spoofing(str_or(rules, ""), needs->bridge, &warnings);
    ruleset_check_nftables(str_or(rules, ""), checked_tables, needs, &warnings);
    return warnings;
}
