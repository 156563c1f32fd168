/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What stands in a pod's resolv.conf and /etc/hosts. Spec: kubernetes.io, "DNS for Services and Pods", "Pod's DNS
 * Policy", "Pod's DNS Config"; at most 3 servers, 32 search domains, 2048 characters of them.
 */
#include <errno.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "translate/resolver.h"
#include "translate/translate.h"

#define SERVERS_MAX      3
#define SEARCHES_MAX     32
#define SEARCH_CHARS_MAX 2048
#define SEARCH_NAME_MAX  253
#define WHITE_SPACE      " \t\r\v\f"

struct lists {
    char **servers, **searches, **options;
};

/* Keeps each entry's first position. An entry's name ends before the separator, if there is one, and a later entry
 * replaces an earlier one of its name. */
static void merge_duplicates(char ***list, const char *separator)
{
    AUTO(map_done) struct map latest = MAP_INIT;
    AUTO(strv_free) char **all = *list;
    const char *entry;

    for (char **candidate = all; *candidate; candidate++) {
        AUTO(free) char *name = xstrndup(*candidate, strcspn(*candidate, separator));

        (void)map_put(&latest, name, *candidate);
    }
    *list = strv_new();
    map_each(entry, &latest)
        strv_push(list, entry);
}

/* ---- the node's file: man 5 resolv.conf ---- */

static void read_line(struct lists *l, char *line)
{
    char *save = NULL;
    const char *keyword = strtok_r(line, WHITE_SPACE, &save);
    if (!keyword || keyword[0] == '#' || keyword[0] == ';')
        return;
    bool search = str_eq(keyword, "search"), options = str_eq(keyword, "options");
    if (str_eq(keyword, "nameserver")) {
        const char *server = strtok_r(NULL, WHITE_SPACE, &save);
        if (server)
            strv_push(&l->servers, server);
        return;
    }
    if (search) { /* the last line counts */
        strv_free(l->searches);
        l->searches = strv_new();
    }
    if (!search && !options)
        return;
    for (char *s; (s = strtok_r(NULL, WHITE_SPACE, &save));) {
        size_t len = strlen(s);
        if (search && s[len - 1] == '.')
            s[len - 1] = '\0';
        if (search && s[0])
            strv_push(&l->searches, s);
        else if (options)
            strv_push(&l->options, s);
    }
}

/* In a pod's network, a server on loopback is the pod itself, and CoreDNS exits when it forwards queries to itself.
 * Such a server may also listen on the node's address, as dnsmasq and Pi-hole do. */
static void replace_local_servers(struct lists *l, const struct pod_settings *settings)
{
    AUTO(strv_free) char **all = TAKE(l->servers, strv_new());
    const bool is_machines = resolver_file_is_machines(settings->resolv_conf_path);

    for (size_t i = 0; all[i]; i++)
        if (is_machines ? !resolver_is_local(all[i]) : !str_eq(all[i], "127.0.0.53"))
            strv_push(&l->servers, all[i]);
    if (is_machines && all[0] && !l->servers[0] && settings->policy.host_ips_len > 0)
        strv_push(&l->servers, settings->policy.host_ips[0]);
}

static void use_loopback(struct lists *l, const struct pod_policy *node)
{
    for (size_t i = 0; i < node->host_ips_len; i++)
        strv_push(&l->servers, strchr(node->host_ips[i], ':') ? "::1" : "127.0.0.1");
    if (!l->servers[0])
        strv_push(&l->servers, "127.0.0.1");
}

/* The zone of an address such as fe80::1%eth0 names an interface of the node, which a pod's network lacks. */
static void remove_unusable_servers(struct lists *l)
{
    AUTO(strv_free) char **all = TAKE(l->servers, strv_new());

    for (size_t i = 0; all[i]; i++)
        if (ip_address_parse(all[i]).len > 0)
            strv_push(&l->servers, all[i]);
}

static void adapt_servers_to_pod_network(struct lists *l, const struct pod_settings *settings)
{
    const bool had_servers = l->servers[0];

    remove_unusable_servers(l);
    if (!had_servers || l->servers[0])
        replace_local_servers(l, settings);
    else if (settings->policy.host_ips_len > 0) /* With loopback, CoreDNS would forward to itself and exit. */
        strv_push(&l->servers, settings->policy.host_ips[0]);
    else
        use_loopback(l, &settings->policy);
}

static void read_host(struct lists *l, const char *text)
{
    AUTO(strv_free) char **lines = strv_split(str_or(text, ""), '\n');
    for (size_t i = 0; lines && lines[i]; i++)
        read_line(l, lines[i]);
    merge_duplicates(&l->searches, "");
}

void translate_resolv_conf(const char *text, char ***ret_servers, char ***ret_searches)
{
    struct lists l = { strv_new(), strv_new(), strv_new() };
    read_host(&l, text);
    strv_free(l.options);
    *ret_servers = l.servers;
    *ret_searches = l.searches;
}

/* ---- policies ---- */

static void clear(char ***list)
{
    strv_free(*list);
    *list = strv_new();
}

static void use_cluster(struct lists *l, const struct pod_settings *settings, const struct k8s_pod *pod)
{
    clear(&l->servers);
    clear(&l->options);
    for (size_t i = 0; settings->cluster_dns[i]; i++)
        strv_push(&l->servers, settings->cluster_dns[i]);
    strv_push(&l->options, "ndots:5");
    if (str_empty(settings->cluster_domain))
        return;
    AUTO(strv_free) char **host = TAKE(l->searches, strv_new());
    const char *domain = settings->cluster_domain;
    strv_pushf(&l->searches, "%s.svc.%s", pod->metadata.namespace, domain);
    strv_pushf(&l->searches, "svc.%s", domain);
    strv_push(&l->searches, domain);
    for (size_t i = 0; host[i]; i++)
        strv_push(&l->searches, host[i]);
}

/* --resolv-conf="": nobody is asked but who listens on the pod's own loopback. */
static void use_nobody(struct lists *l, const struct pod_policy *node)
{
    use_loopback(l, node);
    strv_push(&l->searches, ".");
}

static bool apply_policy(struct lists *l, const struct pod_settings *settings, const struct k8s_pod *pod)
{
    const char *policy = str_or(pod->spec.dns_policy, "ClusterFirst");
    bool cluster = str_eq(policy, "ClusterFirstWithHostNet") ||
                   (str_eq(policy, "ClusterFirst") && !pod->spec.host_network);
    bool known = settings->cluster_dns && settings->cluster_dns[0];
    if (str_eq(policy, "None")) {
        clear(&l->servers);
        clear(&l->searches);
        clear(&l->options);
    } else if (cluster && known) {
        use_cluster(l, settings, pod);
    } else if (!settings->resolv_conf_path) {
        use_nobody(l, &settings->policy);
    }
    return known || !cluster;
}

static void apply_pod(struct lists *l, const struct k8s_pod_dns_config *config)
{
    if (!config)
        return;
    for (size_t i = 0; i < config->nameservers.len; i++)
        strv_push(&l->servers, config->nameservers.items[i]);
    merge_duplicates(&l->servers, "");
    for (size_t i = 0; i < config->searches.len; i++)
        strv_push(&l->searches, config->searches.items[i]);
    for (size_t i = 0; i < config->options.len; i++) {
        const struct k8s_pod_dns_config_option *o = &config->options.items[i];
        AUTO(free)
        char *option = str_empty(o->value) ? xstrdup(str_or(o->name, ""))
                                           : xasprintf("%s:%s", str_or(o->name, ""), o->value);
        strv_push(&l->options, option);
    }
}

/* ---- limits ---- */

static const char *dns_join(char *const *list, struct arena *arena)
{
    const char *line = "";
    for (size_t i = 0; list[i]; i++)
        line = arena_printf(arena, "%s%s%s", str_or(line, ""), i ? " " : "", list[i]);
    return str_or(line, "");
}

static bool truncate_list(char **list, size_t max)
{
    const size_t len = strv_len(list);

    strv_truncate(list, max);
    return len > max;
}

static bool limit_searches(char ***list)
{
    AUTO(strv_free) char **all = TAKE(*list, strv_new());
    bool cut = truncate_list(all, SEARCHES_MAX);
    size_t chars = 0;
    for (size_t i = 0; all[i]; i++) {
        size_t len = strlen(all[i]);
        if (len > SEARCH_NAME_MAX) {
            cut = true;
            continue;
        }
        if (chars + len + (chars ? 1 : 0) > SEARCH_CHARS_MAX)
            return true;
        chars += len + (chars ? 1 : 0);
        strv_push(list, all[i]);
    }
    return cut;
}

static const char *apply_limits(struct lists *l, struct arena *arena)
{
    const char *servers = "", *searches = "";
    if (truncate_list(l->servers, SERVERS_MAX))
        servers = arena_printf(arena,
                               "Nameserver limits were exceeded, some nameservers have been omitted, "
                               "the applied nameserver line is: %s\n",
                               dns_join(l->servers, arena));
    if (limit_searches(&l->searches))
        searches = arena_printf(arena,
                                "Search Line limits were exceeded, some search paths have been "
                                "omitted, the applied search line is: %s\n",
                                dns_join(l->searches, arena));
    return arena_printf(arena, "%s%s", str_or(servers, ""), str_or(searches, ""));
}

static int to_arena(char *const *list, struct arena *arena, struct rt_strings *ret)
{
    size_t len = strv_len(list);
    const char **items = arena_alloc(arena, (len + 1) * sizeof(*items));
    if (!items)
        return -E2BIG;
    for (size_t i = 0; i < len; i++) {
        items[i] = arena_strdup(arena, list[i]);
        if (!items[i])
            return -E2BIG;
    }
    *ret = (struct rt_strings){ items, len };
    return 0;
}

int translate_dns(const struct pod_settings *settings, const struct k8s_pod *pod, struct arena *arena,
                  struct dns_config *ret)
{
    struct lists l = { strv_new(), strv_new(), strv_new() };
    read_host(&l, settings->resolv_conf);
    if (!pod->spec.host_network)
        adapt_servers_to_pod_network(&l, settings);
    ret->no_cluster = !apply_policy(&l, settings, pod);
    apply_pod(&l, pod->spec.dns_config);
    merge_duplicates(&l.searches, "");
    merge_duplicates(&l.options, ":");
    ret->warnings = apply_limits(&l, arena);
    int r = to_arena(l.servers, arena, &ret->servers);
    if (r == 0)
        r = to_arena(l.searches, arena, &ret->searches);
    if (r == 0)
        r = to_arena(l.options, arena, &ret->options);
    strv_free(l.servers);
    strv_free(l.searches);
    strv_free(l.options);
    return r;
}

/* ---- /etc/hosts ---- */

/* The pod's names, too. Spec: kubernetes.io, "Adding entries to Pod /etc/hosts". */

#define HOSTNAME_MAX 63
#define FQDN_MAX     64

static const char *cut(const char *hostname, struct arena *arena)
{
    size_t len = strlen(hostname);
    if (len <= HOSTNAME_MAX)
        return hostname;
    len = HOSTNAME_MAX;
    while (len && (hostname[len - 1] == '-' || hostname[len - 1] == '.'))
        len--;
    return arena_strndup(arena, hostname, len);
}

int translate_names(const struct pod_settings *settings, const struct k8s_pod *pod, struct arena *arena,
                    struct pod_names *ret, struct err *err)
{
    const struct k8s_pod_spec *spec = &pod->spec;
    *ret = (struct pod_names){ .hostname = NULL };
    if (spec->host_network)
        return 0;
    if (!str_empty(spec->hostname_override)) {
        ret->hostname = ret->short_name = cut(spec->hostname_override, arena);
        return 0;
    }
    ret->hostname = ret->short_name = cut(str_or(spec->hostname, pod->metadata.name), arena);
    if (str_empty(spec->subdomain))
        return 0;
    ret->domain = arena_printf(arena, "%s.%s.svc.%s", spec->subdomain, pod->metadata.namespace,
                               str_or(settings->cluster_domain, ""));
    if (!(spec->set_hostname_as_fqdn.has && spec->set_hostname_as_fqdn.value))
        return 0;
    const char *fqdn = arena_printf(arena, "%s.%s", ret->hostname, ret->domain);
    if (fqdn && strlen(fqdn) > FQDN_MAX)
        return err_set_reason(err, -EINVAL, reason_name(REASON_SANDBOX_FAILED),
                              "failed to construct FQDN from pod hostname and cluster domain, FQDN %s "
                              "is too long (%d characters is the max, %zu characters requested)",
                              fqdn, FQDN_MAX, strlen(fqdn));
    ret->hostname = fqdn;
    return 0;
}

/* An alias without an address is one more name of the pod itself. No API server lets one through: `play` makes them. */
static void add_aliases(struct buf *out, const struct k8s_pod *pod, const struct pod_facts *facts)
{
    const char *own = facts->pod_ips_len ? facts->pod_ips[0] : "127.0.0.1";

    if (pod->spec.host_aliases.len == 0)
        return;
    buf_puts(out, "\n# Entries added by HostAliases.\n");
    for (size_t i = 0; i < pod->spec.host_aliases.len; i++) {
        const struct k8s_host_alias *alias = &pod->spec.host_aliases.items[i];
        buf_puts(out, str_or(alias->ip, own));
        for (size_t n = 0; n < alias->hostnames.len; n++)
            buf_printf(out, "\t%s", alias->hostnames.items[n]);
        buf_putc(out, '\n');
    }
}

static void add_own(struct buf *out, const struct pod_names *names, const struct pod_facts *facts)
{
    buf_puts(out, "# Kubernetes-managed hosts file.\n"
                  "127.0.0.1\tlocalhost\n"
                  "::1\tlocalhost ip6-localhost ip6-loopback\n"
                  "fe00::0\tip6-localnet\n"
                  "fe00::0\tip6-mcastprefix\n"
                  "fe00::1\tip6-allnodes\n"
                  "fe00::2\tip6-allrouters\n");
    for (size_t i = 0; i < facts->pod_ips_len; i++) {
        if (names->domain)
            buf_printf(out, "%s\t%s.%s\t%s\n", facts->pod_ips[i], names->short_name, names->domain, names->short_name);
        else
            buf_printf(out, "%s\t%s\n", facts->pod_ips[i], names->short_name);
    }
}

const char *translate_hosts(const struct pod_settings *settings, const struct k8s_pod *pod,
                            const struct pod_facts *facts, struct arena *arena)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct pod_names names;
    if (translate_names(settings, pod, arena, &names, NULL) < 0)
        return NULL;
    if (pod->spec.host_network)
        buf_printf(&out, "# Kubernetes-managed hosts file (host network).\n%s", str_or(settings->hosts, ""));
    else
        add_own(&out, &names, facts);
    add_aliases(&out, pod, facts);
    return arena_strndup(arena, buf_str(&out), out.len);
}

bool translate_wants_hosts(const struct container_ref *c)
{
    for (size_t i = 0; i < c->spec->volume_mounts.len; i++)
        if (str_eq(c->spec->volume_mounts.items[i].mount_path, "/etc/hosts"))
            return false;
    return true;
}
