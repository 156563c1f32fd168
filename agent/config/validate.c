/* SPDX-License-Identifier: Apache-2.0 */
/*
 * validate.c - checks what a single value's type cannot express: addresses, labels, quantities, TLS names, the kernel's
 * settings, and settings that depend on each other. It runs before anything is changed, so nothing is left
 * half-registered.
 */
#include "setting.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/cidr.h"
#include "base/err.h"
#include "base/file.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/rlimits.h"
#include "base/str.h"
#include "base/sysctl.h"
#include "config/labels.h"
#include "images/access.h"
#include "k8s/quantity.h"

enum { INTERFACE_NAME_MAX = 15, LABEL_NAME_MAX = 63, SUBDOMAIN_MAX = 253 };
enum { HANDLER_NAME_MAX = LABEL_NAME_MAX - 8 }; /* it becomes a label of the node, behind "runtime-" */

struct check {
    const struct config *c;
    struct findings *findings;
};

#define REFUSE(check, member, ...) \
    findings_refuse_value((check)->findings, (check)->c, &(check)->c->member, __VA_ARGS__)

/* ---- addresses ---- */

/* Returns its length, which depends on the family; 0: no address. */
static size_t address_bytes(const char *text)
{
    unsigned char address[16];

    return ip_parse(text, address);
}

static void check_addresses(const struct check *k)
{
    const struct config *c = k->c;

    if (!address_bytes(c->address))
        REFUSE(k, address, "expected an IP address, got \"%s\"", str_or(c->address, ""));
    if (!address_bytes(c->healthz_bind_address))
        REFUSE(k, healthz_bind_address, "expected an IP address, got \"%s\"", str_or(c->healthz_bind_address, ""));
    for (char **ip = c->node_ips; ip && *ip; ip++) {
        if (!address_bytes(*ip))
            REFUSE(k, node_ips, "expected an IP address, got \"%s\"", *ip);
        for (char **before = c->node_ips; address_bytes(*ip) && before < ip; before++)
            if (address_bytes(*before) == address_bytes(*ip))
                REFUSE(k, node_ips, "expected at most one address of each family, got %s and %s", *before, *ip);
    }
}

/* Returns the first part that is no address range; NULL: all are. The caller frees it. */
static char *find_no_cidr(const char *text)
{
    AUTO(strv_free) char **parts = strv_split(str_or(text, ""), ',');
    struct cidr range;

    for (char **p = parts; *p; p++)
        if (cidr_parse(*p, &range) < 0)
            return xstrdup(*p);
    return NULL;
}

static void check_pod_cidr_pool(const struct check *k)
{
    AUTO(strv_free) char **parts = strv_split(str_or(k->c->pod_cidr_pool, ""), ',');
    size_t previous_len = 0;

    for (size_t i = 0; parts[i]; i++) {
        struct cidr range = { .address_len = 0 };
        const bool is_cidr = cidr_parse(parts[i], &range) == 0;

        if (!is_cidr || range.prefix_len < 8 || range.prefix_len > (range.address_len == 4 ? 24 : 64))
            REFUSE(k, pod_cidr_pool, "expected a range between /8 and /24, or /64 for IPv6, got \"%s\"", parts[i]);
        else if (i > 1 || range.address_len == previous_len)
            REFUSE(k, pod_cidr_pool, "expected at most one range of each IP family, got \"%s\"", k->c->pod_cidr_pool);
        previous_len = range.address_len;
    }
}

static void check_cidr_list(const struct check *k, char **const *setting)
{
    struct cidr range;

    for (char **cidr = *setting; cidr && *cidr; cidr++)
        if (cidr_parse(*cidr, &range) < 0)
            findings_refuse_value(k->findings, k->c, setting, "expected a CIDR such as 10.244.0.0/16, got \"%s\"",
                                  *cidr);
}

static void check_encryption(const struct check *k)
{
    const struct config *c = k->c;

    check_cidr_list(k, &c->wireguard_cluster_cidrs);
    if (!str_eq(c->network_encryption, "wireguard")) {
        if (!str_empty(c->wireguard_preshared_key_file))
            findings_warn_value(k->findings, c, &c->wireguard_preshared_key_file,
                                "not honoured: network.encryption is not wireguard");
        return;
    }
    if (!str_eq(c->network_services, "builtin"))
        REFUSE(k, network_encryption, "wireguard needs network.services builtin, got %s",
               str_or(c->network_services, "none"));
    if (str_eq(c->overlay_mode, "never") || str_eq(c->overlay_mode, "cross-subnet"))
        REFUSE(k, network_encryption, "wireguard tunnels to all nodes, but network.overlay.mode is %s",
               c->overlay_mode);
}

static void check_network(const struct check *k)
{
    const struct config *c = k->c;
    size_t len = c->bridge_name ? strlen(c->bridge_name) : 0;
    AUTO(free) char *bridge_cidr = find_no_cidr(c->bridge_cidr);
    AUTO(free) char *pod_cidr = find_no_cidr(c->pod_cidr);

    if (len == 0 || len > INTERFACE_NAME_MAX || strpbrk(c->bridge_name, "/ \t:"))
        REFUSE(k, bridge_name, "expected the name of an interface, got \"%s\"", str_or(c->bridge_name, ""));
    if (str_eq(c->network_services, "builtin") && !str_eq(c->network_mode, "bridge"))
        REFUSE(k, network_services, "builtin needs network.mode bridge, got %s", str_or(c->network_mode, "none"));
    if (bridge_cidr)
        REFUSE(k, bridge_cidr, "expected a range such as 10.85.0.0/16, got \"%s\"", bridge_cidr);
    if (pod_cidr)
        REFUSE(k, pod_cidr, "expected a range such as 10.85.0.0/16, got \"%s\"", pod_cidr);
    check_pod_cidr_pool(k);
    check_cidr_list(k, &c->bridge_non_masquerade_cidrs);
    check_encryption(k);
    for (char **r = c->insecure_registries; r && *r; r++)
        if (!**r || strpbrk(*r, "/ \t"))
            REFUSE(k, insecure_registries, "expected host[:port], got \"%s\"", *r);
}

/* Earlier releases ran with any allowlist, so these are warnings. An invalid entry allows no image. */
static void check_image_allowlist(const struct check *k)
{
    const struct config *c = k->c;

    if (strv_len(c->image_verification_allowlist) &&
        rt_access_mode_from_name(c->image_verification_policy) != RT_ACCESS_NEVER_VERIFY_ALLOWLISTED)
        findings_warn_value(k->findings, c, &c->image_verification_allowlist,
                            "not honoured: imagePullCredentialsVerificationPolicy is not NeverVerifyAllowlistedImages");
    for (char **pattern = c->image_verification_allowlist; pattern && *pattern; pattern++) {
        struct err err = ERR_INIT;

        if (rt_access_pattern_check(*pattern, &err) < 0)
            findings_warn_value(k->findings, c, &c->image_verification_allowlist, "not honoured: %s", err.msg);
    }
}

/* ---- folders ---- */

static void check_dirs(const struct check *k)
{
    const struct config *c = k->c;
    char *const *const dirs[] = { &c->root_dir, &c->state_dir, &c->run_dir, &c->pod_logs_dir, &c->cgroup_root };

    for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
        if (str_empty(*dirs[i]) || **dirs[i] != '/')
            findings_refuse_value(k->findings, c, dirs[i], "expected an absolute path, got \"%s\"",
                                  str_or(*dirs[i], ""));
}

/* ---- names, labels and taints ---- */

static bool is_lower_alnum(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

/* RFC 1123 subdomain, as the name of a Node must be. */
static bool is_subdomain(const char *s)
{
    size_t len = strlen(s);

    if (len == 0 || len > SUBDOMAIN_MAX)
        return false;
    for (size_t i = 0; i < len; i++) {
        bool edge = i == 0 || i == len - 1 || s[i - 1] == '.' || s[i + 1] == '.';
        if (!is_lower_alnum(s[i]) && (edge || (s[i] != '-' && s[i] != '.')))
            return false;
    }
    return true;
}

/* Letters, digits, '-', '_' and '.', a letter or digit at both ends. */
static bool is_label_name(const char *s)
{
    size_t len = strlen(s);

    if (len == 0 || len > LABEL_NAME_MAX)
        return false;
    for (size_t i = 0; i < len; i++) {
        bool alnum = is_lower_alnum(s[i]) || (s[i] >= 'A' && s[i] <= 'Z');
        if (!alnum && (i == 0 || i == len - 1 || !strchr("-_.", s[i])))
            return false;
    }
    return true;
}

/* [subdomain/]name */
static bool is_label_key(const char *key)
{
    const char *slash = strchr(key, '/');
    AUTO(free) char *domain = xstrndup(key, slash ? (size_t)(slash - key) : 0);

    return is_label_name(slash ? slash + 1 : key) && (!slash || is_subdomain(domain));
}

static bool is_label_value(const char *value)
{
    return str_empty(value) || is_label_name(value);
}

/* NodeRestriction lets a node set only these of the kubernetes.io and k8s.io labels. */
bool config_label_is_restricted(const char *key)
{
    static const char *const allowed[] = {
        "kubernetes.io/hostname",
        "kubernetes.io/arch",
        "kubernetes.io/os",
        "beta.kubernetes.io/arch",
        "beta.kubernetes.io/os",
        "beta.kubernetes.io/instance-type",
        "node.kubernetes.io/instance-type",
        "failure-domain.beta.kubernetes.io/region",
        "failure-domain.beta.kubernetes.io/zone",
        "topology.kubernetes.io/region",
        "topology.kubernetes.io/zone",
    };
    static const char *const free_domains[] = { "kubelet.kubernetes.io", "node.kubernetes.io" };
    size_t domain_len = strcspn(key, "/");
    AUTO(free) char *domain = xasprintf(".%.*s", (int)domain_len, key);

    if (key[domain_len] != '/' || (!str_has_suffix(domain, ".kubernetes.io") && !str_has_suffix(domain, ".k8s.io")))
        return false;
    for (size_t i = 0; i < ARRAY_LEN(free_domains); i++)
        if (str_has_suffix(domain, free_domains[i]) && domain[strlen(domain) - strlen(free_domains[i]) - 1] == '.')
            return false;
    for (size_t i = 0; i < ARRAY_LEN(allowed); i++)
        if (str_eq(allowed[i], key))
            return false;
    return true;
}

/* OpenShift's kubelet and API server let a node set its role, and all its nodes have that label of their system. */
static bool is_openshift_role(const struct config_map *labels, const char *key)
{
    for (size_t i = 0; i < labels->len; i++)
        if (str_eq(labels->items[i].key, "node.openshift.io/os_id"))
            return str_has_prefix(key, "node-role.kubernetes.io/");
    return false;
}

static void check_labels(const struct check *k)
{
    const struct config *c = k->c;

    for (size_t i = 0; i < c->node_labels.len; i++) {
        const struct config_pair *l = &c->node_labels.items[i];
        if (!is_label_key(l->key) || !is_label_value(l->value))
            REFUSE(k, node_labels, "\"%s=%s\" is not a label", l->key, l->value);
        else if (config_label_is_restricted(l->key) && !is_openshift_role(&c->node_labels, l->key))
            REFUSE(k, node_labels, "a node may not set the label \"%s\" on itself", l->key);
    }
    for (size_t i = 0; i < c->register_with_taints.len; i++) {
        const struct config_taint *t = &c->register_with_taints.items[i];
        if (str_empty(t->key) || str_empty(t->effect))
            REFUSE(k, register_with_taints, "[%zu]: key and effect are required", i);
        else if (!is_label_key(t->key) || !is_label_value(t->value))
            REFUSE(k, register_with_taints, "\"%s=%s\" is not a taint", t->key, str_or(t->value, ""));
    }
}

/* ---- rlimits ---- */

int config_rlimits(const struct config_map *setting, struct rlimits *ret, struct err *err)
{
    *ret = (struct rlimits){ 0 };
    for (size_t i = 0; i < setting->len; i++)
        if (rlimits_add_text(ret, setting->items[i].key, setting->items[i].value, err) < 0)
            return err->code;
    return 0;
}

static void check_rlimits(const struct check *k)
{
    struct err defaults = ERR_INIT, maximums = ERR_INIT;
    struct rlimits parsed;

    if (config_rlimits(&k->c->rlimits, &parsed, &defaults) < 0)
        REFUSE(k, rlimits, "%s", defaults.msg);
    if (config_rlimits(&k->c->max_rlimits, &parsed, &maximums) < 0)
        REFUSE(k, max_rlimits, "%s", maximums.msg);
    for (int i = 0; !maximums.code && i < RLIMITS_COUNT; i++)
        if (parsed.of[i].soft != parsed.of[i].hard)
            REFUSE(k, max_rlimits, "%s: expected one value, the highest hard limit", rlimits_name(i));
}

/* ---- handlers of runtime classes ---- */

static bool validate_is_one_of(const char *const *names, const char *name)
{
    for (; *names; names++)
        if (str_eq(*names, name))
            return true;
    return false;
}

static bool is_handler(const char *name)
{
    return is_subdomain(name) && strlen(name) <= HANDLER_NAME_MAX && !strchr(name, '.');
}

static void check_cri_endpoint(const struct check *k)
{
    const char *endpoint = k->c->cri_endpoint;

    if (str_empty(endpoint))
        return;
    if (!str_has_prefix(endpoint, CONFIG_CRI_SCHEME "/"))
        REFUSE(k, cri_endpoint, "expected unix:// and an absolute path, got \"%s\"", endpoint);
    else if (str_has_suffix(endpoint, "/run/oarsman/cri.sock"))
        REFUSE(k, cri_endpoint, "this is oarsman's own socket; omit the setting to use the built-in backend");
    if (!str_empty(k->c->runtime_handler))
        REFUSE(k, cri_endpoint, "cannot be combined with runtime.defaultHandler");
}

static const char *handler_program(const struct config *c, const char *handler)
{
    for (size_t i = 0; i < c->runtime_handlers.len; i++)
        if (str_eq(c->runtime_handlers.items[i].key, handler))
            return c->runtime_handlers.items[i].value;
    return "";
}

static void check_handler_options(const struct check *k)
{
    for (char **h = k->c->sandboxed_handlers; h && *h; h++)
        if (str_empty(handler_program(k->c, *h)) || str_has_prefix(handler_program(k->c, *h), CONFIG_CRI_SCHEME))
            REFUSE(k, sandboxed_handlers, "\"%s\" has no OCI runtime in runtime.handlers", *h);
    for (char **h = k->c->writable_cgroup_handlers; h && *h; h++)
        if (!is_handler(*h))
            REFUSE(k, writable_cgroup_handlers, "expected up to %d lower-case letters, digits and '-', got \"%s\"",
                   HANDLER_NAME_MAX, *h);
        else if (str_has_prefix(handler_program(k->c, *h), CONFIG_CRI_SCHEME))
            REFUSE(k, writable_cgroup_handlers, "\"%s\" is a CRI endpoint; set the option in that runtime", *h);
        else if (strv_has(k->c->sandboxed_handlers, *h))
            REFUSE(k, writable_cgroup_handlers, "\"%s\" is a sandboxed handler", *h);
        else if (strv_has(k->c->wasm_handlers, *h))
            REFUSE(k, writable_cgroup_handlers, "\"%s\" is a WebAssembly handler", *h);
}

static void check_class_handlers(const struct check *k)
{
    char **handlers = k->c->wasm_handlers;
    const struct config_map *runtimes = &k->c->runtime_handlers;

    for (const struct config_pair *p = runtimes->items; p && p < runtimes->items + runtimes->len; p++)
        if (!is_handler(p->key))
            REFUSE(k, runtime_handlers, "expected up to %d lower-case letters, digits and '-', got \"%s\"",
                   HANDLER_NAME_MAX, p->key);
        else if (str_empty(p->value))
            REFUSE(k, runtime_handlers, "\"%s\" has no program", p->key);
        else if (str_eq(p->key, "oarsman"))
            REFUSE(k, runtime_handlers, "\"%s\" is the handler of oarsman-run", p->key);
        else if (strv_has(handlers, p->key))
            REFUSE(k, runtime_handlers, "\"%s\" is a WebAssembly handler", p->key);
    for (char **h = handlers; h && *h; h++) {
        char **before = handlers;
        while (!str_eq(*before, *h))
            before++;
        if (!is_handler(*h))
            REFUSE(k, wasm_handlers, "expected up to %d lower-case letters, digits and '-', got \"%s\"",
                   HANDLER_NAME_MAX, *h);
        else if (str_eq(*h, "crun") || str_eq(*h, "runc") || str_eq(*h, "oarsman"))
            REFUSE(k, wasm_handlers, "\"%s\" is the handler of an OCI runtime", *h);
        else if (before != h)
            REFUSE(k, wasm_handlers, "\"%s\" is listed twice", *h);
    }
    check_handler_options(k);
}

/* ---- amounts ---- */

static bool is_amount(const char *text)
{
    struct k8s_quantity q;
    return k8s_quantity_parse(text, strlen(text), &q) == 0 && q.whole >= 0 && q.nano >= 0;
}

static bool is_percentage(const char *text)
{
    AUTO(free) char *number = xstrndup(text, strcspn(text, "%"));
    size_t digits = strspn(number, "0123456789");
    bool one_point = number[digits] == '.' && number[digits + 1] &&
                     !number[digits + 1 + strspn(number + digits + 1, "0123456789")];
    AUTO(free) char *whole = xstrndup(number, digits);
    int64_t percent;

    return str_eq(text + strlen(number), "%") && (!number[digits] || one_point) &&
           str_to_i64(whole, 0, 100, &percent) == 0;
}

#define HUGE_PAGES "hugepages-"

/* Returns 0 unless the resource is a size of huge pages, such as "hugepages-2Mi". */
static int64_t huge_page_bytes_of(const char *resource)
{
    struct k8s_quantity size;

    if (!str_has_prefix(resource, HUGE_PAGES))
        return 0;
    const char *text = resource + strlen(HUGE_PAGES);
    return k8s_quantity_parse(text, strlen(text), &size) == 0 && size.whole > 0 ? k8s_quantity_value(&size) : 0;
}

static bool is_multiple_of(const char *amount, int64_t unit)
{
    struct k8s_quantity q;

    return k8s_quantity_parse(amount, strlen(amount), &q) == 0 && k8s_quantity_value(&q) % unit == 0;
}

static void check_reserved(const struct check *k, const struct config_map *map)
{
    static const char *const resources[] = { "cpu", "memory", "ephemeral-storage", "pid", NULL };

    for (size_t i = 0; i < map->len; i++) {
        const struct config_pair *p = &map->items[i];
        const int64_t page_bytes = huge_page_bytes_of(p->key);

        if (!page_bytes && !validate_is_one_of(resources, p->key))
            findings_refuse_value(k->findings, k->c, map,
                                  "expected cpu, memory, ephemeral-storage, pid or hugepages-SIZE, got \"%s\"", p->key);
        else if (!is_amount(p->value))
            findings_refuse_value(k->findings, k->c, map, "%s: expected a quantity such as 500m or 1Gi, got \"%s\"",
                                  p->key, p->value);
        else if (page_bytes && !is_multiple_of(p->value, page_bytes))
            findings_refuse_value(k->findings, k->c, map, "%s: expected a multiple of the page size, got \"%s\"",
                                  p->key, p->value);
    }
}

/* The kubelet's words. */
static void check_enforcement(const struct check *k)
{
    static const struct {
        const char *name;
        const char *field, *flag, *usual; /* of the group that it needs; NULL: none */
        size_t group;
    } known[] = {
        { .name = "pods" },
        { "system-reserved", "systemReservedCgroup", "system-reserved-cgroup", "system-reserved",
          offsetof(struct config, system_reserved_cgroup) },
        { "system-reserved-compressible", "systemReservedCgroup", "system-reserved-cgroup", "system-reserved",
          offsetof(struct config, system_reserved_cgroup) },
        { "kube-reserved", "kubeReservedCgroup", "kube-reserved-cgroup", "kube-reserved",
          offsetof(struct config, kube_reserved_cgroup) },
        { "kube-reserved-compressible", "kubeReservedCgroup", "kube-reserved-cgroup", "kube-reserved",
          offsetof(struct config, kube_reserved_cgroup) },
        { .name = "none" },
    };
    char *const *given = k->c->enforce_node_allocatable;

    if (strv_len(given) > 1 && config_enforces(k->c, "none"))
        REFUSE(k, enforce_node_allocatable, "may not contain additional enforcements when \"none\" is specified");
    for (; given && *given; given++) {
        size_t i = 0;
        while (i < ARRAY_LEN(known) && !str_eq(known[i].name, *given))
            i++;
        if (i == ARRAY_LEN(known)) {
            REFUSE(k, enforce_node_allocatable,
                   "option \"%s\" specified. Valid options are \"pods\", \"system-reserved\", "
                   "\"system-reserved-compressible\", \"kube-reserved\", \"kube-reserved-compressible\" or \"none\"",
                   *given);
            continue;
        }
        if (known[i].field && str_empty(*(char *const *)(const void *)((const char *)k->c + known[i].group)))
            REFUSE(k, enforce_node_allocatable,
                   "%s (--%s) must be specified when \"%s\" or \"%s-compressible\" included", known[i].field,
                   known[i].flag, known[i].usual, known[i].usual);
        if (known[i].field && str_has_suffix(*given, "-compressible") && config_enforces(k->c, known[i].usual))
            REFUSE(k, enforce_node_allocatable, "both \"%s\" and \"%s\" cannot be specified together", known[i].usual,
                   *given);
    }
}

static void check_thresholds(const struct check *k, const struct config_map *map)
{
    static const char *const signals[] = {
        "memory.available",      "allocatableMemory.available",
        "nodefs.available",      "nodefs.inodesFree",
        "imagefs.available",     "imagefs.inodesFree",
        "containerfs.available", "containerfs.inodesFree",
        "pid.available",         NULL,
    };

    for (size_t i = 0; i < map->len; i++) {
        const struct config_pair *p = &map->items[i];
        if (!validate_is_one_of(signals, p->key))
            findings_refuse_value(k->findings, k->c, map, "\"%s\" is not a signal such as memory.available", p->key);
        else if (map != &k->c->eviction_soft_grace && !is_amount(p->value) && !is_percentage(p->value))
            findings_refuse_value(k->findings, k->c, map, "%s: expected a quantity or a percentage, got \"%s\"", p->key,
                                  p->value);
        else if (map == &k->c->eviction_soft_grace && config_soft_grace_ms(k->c, p->key) < 0)
            findings_refuse_value(k->findings, k->c, map, "%s: expected a duration such as 1m30s, got \"%s\"", p->key,
                                  p->value);
    }
}

static void check_eviction(const struct check *k)
{
    const struct config *c = k->c;

    check_thresholds(k, &c->eviction_hard);
    check_thresholds(k, &c->eviction_soft);
    check_thresholds(k, &c->eviction_soft_grace);
    check_thresholds(k, &c->eviction_min_reclaim);
    for (size_t i = 0; i < c->eviction_soft.len; i++) {
        size_t n = 0;
        while (n < c->eviction_soft_grace.len &&
               !str_eq(c->eviction_soft_grace.items[n].key, c->eviction_soft.items[i].key))
            n++;
        if (n == c->eviction_soft_grace.len)
            REFUSE(k, eviction_soft, "grace period must be specified for the soft eviction threshold %s",
                   c->eviction_soft.items[i].key);
    }
}

/* ---- the rest ---- */

/* A sysctl without a namespace would change the node, so it cannot be allowed. */
static void check_allowed_sysctls(const struct check *k)
{
    static const char *const namespaced[] = { "net.",       "net/",       "kernel.shm", "kernel.msg",
                                              "kernel.sem", "fs.mqueue.", "fs/mqueue/", "kernel.domainname",
                                              "kernel/shm", "kernel/msg", "kernel/sem", "kernel/domainname",
                                              "user.",      "user/" };

    for (char **pattern = k->c->allowed_unsafe_sysctls; pattern && *pattern; pattern++) {
        bool known = false;

        for (size_t i = 0; i < ARRAY_LEN(namespaced); i++)
            known = known || str_has_prefix(*pattern, namespaced[i]);
        if (!known)
            REFUSE(k, allowed_unsafe_sysctls, "the sysctls \"%s\" are not known to be namespaced", *pattern);
    }
}

static void check_default_sysctls(const struct check *k)
{
    const struct config_map *sysctls = &k->c->default_pod_sysctls;
    AUTO(strv_free) char **seen = strv_new();

    for (size_t i = 0; i < sysctls->len; i++) {
        const char *name = sysctls->items[i].key;
        AUTO(free) char *dotted = xstrdup(name);

        sysctl_separate_by(dotted, '.');
        if (!sysctl_name_is_valid(name))
            REFUSE(k, default_pod_sysctls, "\"%s\" is not a valid sysctl name", name);
        else if (sysctl_scope_of(dotted) == SYSCTL_OF_NODE)
            REFUSE(k, default_pod_sysctls, "\"%s\" is not known to be namespaced", name);
        else if (strv_has(seen, dotted))
            REFUSE(k, default_pod_sysctls, "duplicate sysctl \"%s\"", dotted);
        strv_push(&seen, dotted);
    }
}

static void check_shutdown(const struct check *k)
{
    static const char zero_or_more[] = "must be either zero or otherwise >= 1 sec";
    const struct config *c = k->c;

    if (c->shutdown_graces.len && (c->shutdown_grace_ms || c->shutdown_critical_ms))
        REFUSE(k, shutdown_graces,
               "Cannot specify both shutdownGracePeriodByPodPriority and shutdownGracePeriod at the same time");
    if (c->shutdown_critical_ms > c->shutdown_grace_ms)
        REFUSE(k, shutdown_critical_ms, "must be <= shutdownGracePeriod");
    if (c->shutdown_grace_ms && c->shutdown_grace_ms < 1000)
        REFUSE(k, shutdown_grace_ms, "%s", zero_or_more);
    if (c->shutdown_critical_ms && c->shutdown_critical_ms < 1000)
        REFUSE(k, shutdown_critical_ms, "%s", zero_or_more);
}

/* ---- TLS of the kubelet API: GnuTLS's words for Go's names ----
 *
 * GnuTLS chooses key exchange, cipher and digest independently, so it also offers suites that combine parts of several
 * named ones. As with kubelets, suites are those of TLS 1.2 and have no effect from 1.3 on. */
#define FROM_1_2 "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1"

struct part {
    const char *name;
    const char *words; /* of the library; "": nothing of TLS 1.2 */
};

static const struct part exchanges[] = {
    { "TLS_ECDHE_ECDSA_WITH_", ":+ECDHE-ECDSA" },
    { "TLS_ECDHE_RSA_WITH_", ":+ECDHE-RSA" },
    { "TLS_RSA_WITH_", ":+RSA" },
    { "TLS_", "" },
};
static const struct part ciphers[] = {
    { "AES_128_GCM_SHA256", ":+AES-128-GCM:+AEAD" },
    { "AES_256_GCM_SHA384", ":+AES-256-GCM:+AEAD" },
    { "CHACHA20_POLY1305_SHA256", ":+CHACHA20-POLY1305:+AEAD" },
    { "CHACHA20_POLY1305", ":+CHACHA20-POLY1305:+AEAD" },
    { "AES_128_CBC_SHA256", ":+AES-128-CBC:+SHA256" },
    { "AES_128_CBC_SHA", ":+AES-128-CBC:+SHA1" },
    { "AES_256_CBC_SHA", ":+AES-256-CBC:+SHA1" },
    { "3DES_EDE_CBC_SHA", ":+3DES-CBC:+SHA1" },
    { "RC4_128_SHA", ":+ARCFOUR-128:+SHA1" },
};
static const struct part curves[] = {
    { "23", ":+GROUP-SECP256R1" },
    { "24", ":+GROUP-SECP384R1" },
    { "25", ":+GROUP-SECP521R1" },
    { "29", ":+GROUP-X25519" },
};

static const char *part_find(const struct part *parts, size_t len, const char *name)
{
    for (size_t i = 0; i < len; i++)
        if (str_eq(parts[i].name, name))
            return parts[i].words;
    return NULL;
}

/* false: there is no such suite. */
static bool put_suite(const char *suite, struct buf *out)
{
    size_t i = 0;

    while (i < ARRAY_LEN(exchanges) && !str_has_prefix(suite, exchanges[i].name))
        i++;
    const char *cipher =
        i < ARRAY_LEN(exchanges) ? part_find(ciphers, ARRAY_LEN(ciphers), suite + strlen(exchanges[i].name)) : NULL;
    if (cipher)
        buf_printf(out, "%s%s", exchanges[i].words, cipher);
    return cipher;
}

static void tls_check(const struct config *c, struct findings *findings)
{
    AUTO(buf_done) struct buf unused = BUF_INIT(LIMIT_CONFIG_BYTES);

    for (char **suite = c->tls_cipher_suites; suite && *suite; suite++)
        if (!put_suite(*suite, &unused))
            findings_refuse_value(findings, c, &c->tls_cipher_suites, "Cipher suite %s not supported or doesn't exist",
                                  *suite);
    for (char **curve = c->tls_curves; curve && *curve; curve++) {
        int64_t id;
        if (str_to_i64(*curve, 1, UINT16_MAX, &id) < 0)
            findings_refuse_value(findings, c, &c->tls_curves, "expected numbers such as 29, got \"%s\"", *curve);
        else if (!part_find(curves, ARRAY_LEN(curves), *curve))
            findings_warn_value(findings, c, &c->tls_curves, "%s is ignored: supported curves are 23, 24, 25 and 29",
                                *curve);
    }
}

char *config_tls_priorities(const struct config *c)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_CONFIG_BYTES);
    bool newest = str_eq(c->tls_min_version, "VersionTLS13");

    buf_puts(&out, newest ? FROM_1_2 ":-VERS-TLS1.2" : FROM_1_2);
    if (!newest && strv_len(c->tls_cipher_suites)) {
        buf_puts(&out, ":-KX-ALL:-CIPHER-ALL:-MAC-ALL");
        for (char **suite = c->tls_cipher_suites; *suite; suite++)
            (void)put_suite(*suite, &out);
        if (!strstr(buf_str(&out), "+AEAD")) /* all that TLS 1.3 has */
            buf_puts(&out, ":-VERS-TLS1.3");
    }
    bool any = false;
    for (char **curve = c->tls_curves; curve && *curve; curve++) {
        const char *words = part_find(curves, ARRAY_LEN(curves), *curve);
        if (words)
            buf_printf(&out, "%s%s", TAKE(any, true) ? "" : ":-GROUP-ALL", words);
    }
    return buf_take(&out);
}

/* ---- protectKernelDefaults: the kernel's settings that a kubelet expects, or else changes ---- */

const struct config_kernel_parameter config_kernel_parameters[] = {
    { "vm/overcommit_memory", 1 },
    { "vm/panic_on_oom", 0 },
    { "kernel/panic", 10 },
    { "kernel/panic_on_oops", 1 },
    { "kernel/keys/root_maxkeys", 1000000 },
    { "kernel/keys/root_maxbytes", 25000000 },
    { NULL, 0 },
};

enum { VALUE_BYTES = 64 };

void kernel_check(const struct config *c, const char *proc_sys, struct findings *findings)
{
    if (!c->protect_kernel_defaults)
        return;
    for (const struct config_kernel_parameter *p = config_kernel_parameters; p->path; p++) {
        AUTO(buf_done) struct buf value = BUF_INIT(VALUE_BYTES);
        AUTO(free) char *path = xasprintf("%s/%s", proc_sys, p->path);
        int64_t actual;

        if (file_read(AT_FDCWD, path, &value, NULL) < 0)
            continue; /* a kernel without it */
        AUTO(free) char *word = xstrndup(buf_str(&value), strcspn(buf_str(&value), "\n"));
        if (str_to_i64(word, INT64_MIN, INT64_MAX, &actual) < 0 || actual != p->value)
            findings_refuse_value(findings, c, &c->protect_kernel_defaults,
                                  "invalid kernel flag: %s, expected value: %lld, actual value: %s", p->path,
                                  (long long)p->value, word);
    }
}

static void check_nri(const struct check *k)
{
    static const char *const kinds[] = {
        "hooks", "namespaces", "sysctls", "runtimeDefaultSeccomp", "unconfinedSeccomp", "customSeccomp"
    };
    const struct config *c = k->c;
    char *const *const paths[] = { &c->nri_socket, &c->nri_plugin_dir };

    for (size_t i = 0; i < ARRAY_LEN(paths); i++)
        if (str_or(*paths[i], "/")[0] != '/' && !str_eq(*paths[i], "none"))
            findings_refuse_value(k->findings, c, paths[i], "expected an absolute path or none, got \"%s\"", *paths[i]);
    for (char *const *kind = c->nri_rejected_adjustments; kind && *kind; kind++)
        if (!strings_have(kinds, ARRAY_LEN(kinds), *kind))
            REFUSE(k, nri_rejected_adjustments, "unknown kind of adjustment \"%s\"", *kind);
}

static void check_sleep_overcommit(const struct check *k)
{
    if (k->c->pod_sleep_overcommit > 1 && !k->c->pod_sleep)
        REFUSE(k, pod_sleep_overcommit, "needs podSleep");
}

void config_check(const struct config *c, struct findings *findings)
{
    const struct check k = { c, findings };
    AUTO(free) char *name = xstrdup(str_or(c->hostname_override, "n"));

    for (char *s = name; *s; s++)
        *s = (char)tolower((unsigned char)*s); /* as in the node's name */
    if (!is_subdomain(name))
        REFUSE(&k, hostname_override, "expected letters, digits, '-' and '.', got \"%s\"", c->hostname_override);
    if (str_empty(c->tls_cert_file) && !str_empty(c->tls_private_key_file))
        REFUSE(&k, tls_private_key_file, "tlsCertFile is missing");
    if (!str_empty(c->tls_cert_file) && str_empty(c->tls_private_key_file))
        REFUSE(&k, tls_cert_file, "tlsPrivateKeyFile is missing");
    if (c->ids_per_pod % 65536)
        REFUSE(&k, ids_per_pod, "must be a multiple of 65536");
    check_shutdown(&k);
    check_labels(&k);
    check_addresses(&k);
    check_network(&k);
    check_dirs(&k);
    check_image_allowlist(&k);
    if (c->image_gc_low_percent >= c->image_gc_high_percent)
        REFUSE(&k, image_gc_low_percent, "expected less than imageGCHighThresholdPercent (%lld), got %lld",
               (long long)c->image_gc_high_percent, (long long)c->image_gc_low_percent);
    if (c->image_gc_max_age_ms > 0 && c->image_gc_max_age_ms <= c->image_gc_min_age_ms)
        REFUSE(&k, image_gc_max_age_ms, "expected more than imageMinimumGCAge");
    check_class_handlers(&k);
    check_cri_endpoint(&k);
    check_rlimits(&k);
    check_nri(&k);
    check_sleep_overcommit(&k);
    check_allowed_sysctls(&k);
    check_default_sysctls(&k);
    check_reserved(&k, &c->kube_reserved);
    check_reserved(&k, &c->system_reserved);
    check_enforcement(&k);
    check_eviction(&k);
    api_server_settings_check(c, findings);
    pinning_settings_check(c, findings);
    feature_gates_check(c, findings);
    tls_check(c, findings);
    kernel_check(c, "/proc/sys", findings);
}
