/* SPDX-License-Identifier: Apache-2.0 */
#include "firewall.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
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

#define NEXT_COMMAND "\n    → "

char *firewalld_commands_for_bridge(const char *all_zones, const char *bridge, int64_t overlay_port)
{
    AUTO(free) char *port = xasprintf("%" PRId64, overlay_port);
    AUTO(buf_done) struct buf out = BUF_TEXT;

    if (!strstr(all_zones, bridge))
        buf_printf(&out,
                   NEXT_COMMAND "firewall-cmd --permanent --zone=trusted --add-interface=%s --add-interface=flannel.1",
                   bridge);
    if (!strstr(all_zones, port))
        buf_printf(&out,
                   NEXT_COMMAND "firewall-cmd --permanent --add-rich-rule='rule family=ipv4 source address=NODE_SUBNET "
                                "port port=%s protocol=udp accept'",
                   port);
    return out.len ? xasprintf("%s" NEXT_COMMAND "firewall-cmd --reload", out.data) : NULL;
}

char *ufw_commands_for_bridge(const char *verbose_status, const char *bridge, int64_t overlay_port)
{
    AUTO(free) char *port = xasprintf("%" PRId64, overlay_port);
    AUTO(buf_done) struct buf out = BUF_TEXT;

    if (!strstr(verbose_status, "Status: active"))
        return NULL;
    if (!strstr(verbose_status, bridge) && !strstr(verbose_status, "allow (routed)"))
        buf_printf(&out, NEXT_COMMAND "ufw allow in on %s && ufw route allow in on %s && ufw route allow out on %s",
                   bridge, bridge, bridge);
    if (!strstr(verbose_status, port) && !strstr(verbose_status, "allow (incoming)"))
        buf_printf(&out, NEXT_COMMAND "ufw allow proto udp from NODE_SUBNET to any port %s", port);
    return out.len ? buf_take(&out) : NULL;
}

/* ---- queries ---- */

/* Returns the program's output, or NULL if it is missing or fails. Its minimal environment selects English. */
static char *firewall_query(const char *program, const char *argument, const char *second_argument)
{
    const char *const argv[] = { program, argument, second_argument, NULL };
    AUTO(buf_done) struct buf output = BUF_INIT(LIMIT_NFT_BYTES);
    struct proc_exit exit = { .code = 0 };
    const int r = proc_run(&(struct proc_spec){ .path = program, .argv = argv }, QUERY_MS, &output, NULL, &exit, NULL);

    return r < 0 || exit.code || exit.timed_out ? NULL : xstrdup(buf_str(&output));
}

char *firewall_port_warning(int64_t port)
{
    AUTO(free) char *default_zone = firewall_query("firewall-cmd", "--get-default-zone", NULL);
    AUTO(free) char *zones = default_zone ? firewall_query("firewall-cmd", "--list-all-zones", NULL) : NULL;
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

char *firewall_bridge_warning(const char *bridge, int64_t overlay_port)
{
    AUTO(free) char *zones = firewall_query("firewall-cmd", "--list-all-zones", NULL);
    AUTO(free) char *status = zones ? NULL : firewall_query("ufw", "status", "verbose");
    AUTO(free)
    char *commands = zones ? firewalld_commands_for_bridge(zones, bridge, overlay_port)
                           : ufw_commands_for_bridge(str_or(status, ""), bridge, overlay_port);

    if (!commands)
        return NULL;
    return xasprintf("%s may block the traffic of pods%s", zones ? "firewalld" : "ufw", commands);
}
