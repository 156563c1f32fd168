/* SPDX-License-Identifier: Apache-2.0 */
/* format.c - a network configuration, a plugin's input, and its output. */
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "base/file.h"
#include "base/ip.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "pods/cni/cni.h"
#include "services/kernel/elements.h"

/* ---- the configuration ---- */

/* The versions are in ascending order. The first is the default for a configuration that names none. */
static const char *const versions[] = { "0.1.0", "0.2.0", "0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0" };

JSON_DICT_TYPE(json_raw);

#define CNI_PLUGIN_JSON_FIELDS(F)                       \
    F(value, const char *, type, "type", JSON_REQUIRED) \
    F(dict, json_raw, capabilities, "capabilities", 0)
JSON_DEFINE(cni_plugin_json, CNI_PLUGIN_JSON_FIELDS);

#define CNI_LIST_JSON_FIELDS(F)                         \
    F(value, const char *, name, "name", JSON_REQUIRED) \
    F(value, const char *, version, "cniVersion", 0)    \
    F(values, const char *, versions, "cniVersions", 0) \
    F(value, const char *, type, "type", 0)             \
    F(values, struct json_raw, plugins, "plugins", 0)
JSON_DEFINE(cni_list_json, CNI_LIST_JSON_FIELDS);

static int rank(const char *version) /* -1: unknown */
{
    for (int i = (int)ARRAY_LEN(versions) - 1; i >= 0; i--)
        if (str_eq(versions[i], version))
            return i;
    return -1;
}

int cni_version_compare(const char *a, const char *b)
{
    return rank(a) - rank(b);
}

static int parse_plugin(const struct json_raw *raw, struct arena *arena, struct cni_plugin *ret, struct err *err)
{
    struct cni_plugin_json p;
    int r = json_decode(&cni_plugin_json_type, raw->text, raw->len, JSON_LIKE_GO, arena, &p, err);
    if (r < 0)
        return r;
    if (!path_is_name(p.type))
        return err_set(err, -EINVAL, "type \"%.64s\" is not the name of a program", p.type);
    *ret = (struct cni_plugin){ .type = p.type,
                                .capabilities = { p.capabilities.items, p.capabilities.len },
                                .config = *raw };
    return 0;
}

int cni_config_parse(const char *text, size_t len, struct arena *arena, struct cni_config *ret, struct err *err)
{
    struct json_decode_opts opts = { .max_bytes = LIMIT_CNI_CONFIG_BYTES };
    struct json_raw whole;
    struct cni_list_json list = { .version = NULL };
    struct cni_config c = { .name = NULL };
    int r = json_decode(&json_raw_type, text, len, &opts, arena, &whole, err);
    if (r < 0)
        return r;
    /* libcni reads a list as a map, whose keys are exact, and a single plugin as a struct, whose keys are not. */
    r = json_decode(&cni_list_json_type, whole.text, whole.len, &opts, arena, &list, err);
    if (r < 0 || list.plugins.len == 0)
        r = json_decode(&cni_list_json_type, whole.text, whole.len, JSON_LIKE_GO, arena, &list, err);
    if (r < 0)
        return r;
    int best = str_empty(list.version) && list.versions.len == 0 ? 0 : rank(list.version);
    for (size_t i = 0; i < list.versions.len; i++)
        if (rank(list.versions.items[i]) > best)
            best = rank(list.versions.items[i]);
    if (best < 0)
        return err_set(err, -ENOTSUP, "cniVersion \"%.32s\" is not supported (%s to %s are)", str_or(list.version, ""),
                       versions[0], versions[ARRAY_LEN(versions) - 1]);
    c.version = versions[best];
    c.name = list.name;
    c.text = whole;
    bool single = list.type && list.plugins.len == 0;
    c.plugins_len = single ? 1 : list.plugins.len;
    if (str_empty(c.name))
        return err_set(err, -EINVAL, "name: must not be empty");
    if (c.plugins_len == 0 || c.plugins_len > LIMIT_CNI_PLUGINS)
        return err_set(err, -EINVAL, "plugins: expected between 1 and %d entries, got %zu", LIMIT_CNI_PLUGINS,
                       c.plugins_len);
    struct cni_plugin *plugins = arena_alloc(arena, c.plugins_len * sizeof(*plugins));
    if (!plugins)
        return err_set(err, -E2BIG, "the configuration is too big");
    for (size_t i = 0; i < c.plugins_len; i++) {
        r = parse_plugin(single ? &whole : &list.plugins.items[i], arena, &plugins[i], err);
        if (r < 0)
            return single ? r : err_wrap(err, "plugins[%zu]", i);
    }
    c.plugins = plugins;
    *ret = c;
    return 0;
}

#define CNI_LIST_SOURCES_FIELDS(F)                                       \
    F(value, const char *, name, "name", 0)                              \
    F(value, struct json_raw, only_inlined, "loadOnlyInlinedPlugins", 0) \
    F(values, struct json_raw, plugins, "plugins", 0)
JSON_DEFINE(cni_list_sources, CNI_LIST_SOURCES_FIELDS);

const char *cni_config_plugin_dir(const struct buf *list, struct arena *arena)
{
    struct cni_list_sources s;
    if (json_decode(&cni_list_sources_type, buf_str(list), list->len, NULL, arena, &s, NULL) < 0)
        return NULL;
    const char *only = str_or(s.only_inlined.text, ""); /* libcni also accepts a string in any case. */
    return !str_eq(only, "true") && strcasecmp(only, "\"true\"") != 0 && path_is_name(str_or(s.name, "")) ? s.name
                                                                                                          : NULL;
}

/* Opens an object with the members of the given one, except for one key. */
static void write_members_except(struct json_writer *w, const struct cni_object *object, const char *key)
{
    json_write_object(w);
    for (size_t i = 0; i < object->len; i++) {
        if (str_eq(object->items[i].key, key) || !object->items[i].value.text)
            continue;
        json_write_key(w, object->items[i].key);
        json_write_raw(w, object->items[i].value.text, object->items[i].value.len);
    }
}

int cni_config_add_plugins(const struct buf *list, char *const *plugins, struct arena *arena, struct buf *ret,
                           struct err *err)
{
    struct json_writer w = JSON_WRITER(ret);
    struct cni_list_sources s;
    struct cni_object members;
    if (json_decode(&cni_list_sources_type, buf_str(list), list->len, NULL, arena, &s, err) < 0)
        return err->code;
    if (json_decode(&json_raw_dict_type, buf_str(list), list->len, NULL, arena, &members, err) < 0)
        return err->code;
    write_members_except(&w, &members, "plugins");
    json_write_key_array(&w, "plugins");
    for (size_t i = 0; i < s.plugins.len; i++)
        json_write_raw(&w, str_or(s.plugins.items[i].text, "null"), strlen(str_or(s.plugins.items[i].text, "null")));
    for (; *plugins; plugins++)
        json_write_raw(&w, *plugins, strlen(*plugins));
    json_write_end(&w);
    json_write_end(&w);
    return buf_too_large(ret) ? err_set(err, -E2BIG, "the list and its plugin files are too big") : 0;
}

/* ---- a plugin's input ---- */

#define CNI_VERSIONED_FIELDS(F) F(value, const char *, version, "cniVersion", 0)
JSON_DEFINE(cni_versioned, CNI_VERSIONED_FIELDS);

/* Plugins reject a result of another version than their configuration's. That is the case if the configuration has
 * changed since the ADD, or if the result names no version. Results have the same form from 0.3.0 on, so only the
 * version is replaced. An older result then counts as empty, which a DEL accepts. */
static void write_prev_result(struct json_writer *w, const struct cni_request *q, struct arena *arena)
{
    const struct json_raw *result = &q->prev_result;
    struct cni_versioned versioned;
    struct cni_object members;
    json_write_key(w, "prevResult");
    bool converts = false;
    if (json_decode(&cni_versioned_type, result->text, result->len, JSON_LIKE_GO, arena, &versioned, NULL) >= 0)
        converts = !str_eq(versioned.version, q->config->version);
    if (converts)
        converts = json_decode(&json_raw_dict_type, result->text, result->len, NULL, arena, &members, NULL) >= 0;
    if (!converts) {
        json_write_raw(w, result->text, result->len);
        return;
    }
    write_members_except(w, &members, "cniVersion");
    json_write_key_string(w, "cniVersion", q->config->version);
    json_write_end(w);
}

static void write_ports(struct json_writer *w, const struct network_record *pod)
{
    json_write_array(w);
    for (size_t i = 0; i < pod->ports.len; i++) {
        const struct network_port *p = &pod->ports.items[i];
        json_write_object(w);
        json_write_key_int(w, "hostPort", p->host_port);
        json_write_key_int(w, "containerPort", p->container_port);
        json_write_key_string(w, "protocol", service_protocol_name(p->protocol));
        json_write_key_string(w, "hostIP", str_or(p->host_ip, ""));
        json_write_end(w);
    }
    json_write_end(w);
}

/* Writes the capabilities that the plugin declares and the pod has. Returns false if there are none. */
static bool write_runtime_config(struct json_writer *w, const struct cni_plugin *plugin,
                                 const struct network_record *pod, const struct cni_object *values)
{
    bool begun = false;
    for (size_t i = 0; i < plugin->capabilities.len; i++) {
        const struct json_raw_entry *capability = &plugin->capabilities.items[i];
        const struct json_raw *value = NULL;
        for (size_t k = 0; k < values->len && !value; k++)
            if (str_eq(values->items[k].key, capability->key))
                value = &values->items[k].value;
        bool ports = str_eq(capability->key, "portMappings") && pod->ports.len > 0;
        if (!str_eq(capability->value.text, "true") || (!ports && !value))
            continue;
        if (!begun)
            json_write_key_object(w, "runtimeConfig");
        begun = true;
        json_write_key(w, capability->key);
        if (ports)
            write_ports(w, pod);
        else
            json_write_raw(w, value->text, value->len);
    }
    if (begun)
        json_write_end(w);
    return begun;
}

#define CALICO_WAIT_KEY "policy_setup_timeout_seconds"
enum { CALICO_WAIT_S = 10 }; /* After that, the plugin goes on without the rules. */

/* By default Calico's ADD returns before the pod has its rules, and only a kubelet's slowness saves the first packets.
 * Calico's operator writes that default as 0. */
static bool calico_needs_wait(const struct cni_request *q, const struct cni_plugin *plugin,
                              const struct cni_object *config)
{
    if (!q->may_await_calico || !str_eq(plugin->type, "calico"))
        return false;
    for (size_t i = 0; i < config->len; i++)
        if (str_eq(config->items[i].key, CALICO_WAIT_KEY) && config->items[i].value.text)
            return str_eq(config->items[i].value.text, "0");
    return true;
}

int cni_request_config(const struct cni_request *q, size_t i, struct arena *arena, struct buf *ret, struct err *err)
{
    const struct cni_plugin *plugin = &q->config->plugins[i];
    const struct json_raw *capabilities = &q->pod->cni_capabilities;
    struct json_writer w = JSON_WRITER(ret);
    const struct json_raw *static_config = NULL;
    struct cni_object map, values = { .len = 0 };
    int r = json_decode(&json_raw_dict_type, plugin->config.text, plugin->config.len, NULL, arena, &map, err);
    if (r == 0 && capabilities->text)
        r = json_decode(&json_raw_dict_type, capabilities->text, capabilities->len, NULL, arena, &values, err);
    if (r < 0)
        return r;
    const bool sets_calico_wait = calico_needs_wait(q, plugin, &map);
    json_write_object(&w);
    for (size_t k = 0; k < map.len; k++) {
        const char *key = map.items[k].key;
        if (sets_calico_wait && str_eq(key, CALICO_WAIT_KEY))
            continue;
        if (str_eq(key, "runtimeConfig") && map.items[k].value.text)
            static_config = &map.items[k].value;
        if (str_eq(key, "name") || str_eq(key, "cniVersion") || str_eq(key, "prevResult") ||
            str_eq(key, "runtimeConfig") || !map.items[k].value.text)
            continue;
        json_write_key(&w, key);
        json_write_raw(&w, map.items[k].value.text, map.items[k].value.len);
    }
    if (sets_calico_wait)
        json_write_key_int(&w, CALICO_WAIT_KEY, CALICO_WAIT_S);
    json_write_key_string(&w, "name", q->config->name);
    json_write_key_string(&w, "cniVersion", q->config->version);
    if (q->prev_result.text)
        write_prev_result(&w, q, arena);
    if (!write_runtime_config(&w, plugin, q->pod, &values) && static_config) { /* libcni does the same. */
        json_write_key(&w, "runtimeConfig");
        json_write_raw(&w, static_config->text, static_config->len);
    }
    json_write_end(&w);
    return buf_too_large(ret) ? err_set(err, -E2BIG, "configuration of plugin %s is too big", plugin->type) : 0;
}

/* CNI_ARGS has the form "K=V;K=V", so a value cannot contain ';' or '='. Kubernetes names never do. */
static const char *arg(const char *value)
{
    return value && !strpbrk(value, ";=") ? value : "";
}

/* Adds variables whose names are not there yet. */
static void cni_add_missing_variables(char ***env, const char *const *others)
{
    size_t ours = strv_len(*env);
    if (!others)
        return;
    for (; *others; others++) {
        size_t name = strcspn(*others, "=") + 1, i = 0;
        while (i < ours && strncmp((*env)[i], *others, name) != 0)
            i++;
        if (i == ours)
            strv_push(env, *others);
    }
}

char **cni_request_env(const struct cni_request *q)
{
    static const char *const defaults[] = { "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", NULL };
    static const char *const commands[] = { [CNI_ADD] = "ADD", [CNI_DEL] = "DEL", [CNI_STATUS] = "STATUS" };
    const struct network_record *pod = q->pod;
    struct buf path = BUF_TEXT;
    char **env = strv_new();
    for (size_t i = 0; q->bin_dirs[i]; i++)
        buf_printf(&path, "%s%s", i > 0 ? ":" : "", q->bin_dirs[i]);
    strv_pushf(&env, "CNI_COMMAND=%s", commands[q->command]);
    if (q->command != CNI_STATUS) {
        strv_pushf(&env, "CNI_CONTAINERID=%s", pod->sandbox_id);
        strv_pushf(&env, "CNI_NETNS=%s", q->netns_path);
        strv_push(&env, "CNI_IFNAME=" CNI_INTERFACE);
        strv_pushf(&env,
                   "CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAMESPACE=%s;K8S_POD_NAME=%s;K8S_POD_INFRA_"
                   "CONTAINER_ID=%s;K8S_POD_UID=%s",
                   arg(pod->namespace_), arg(pod->name), arg(pod->sandbox_id), arg(pod->uid));
    }
    strv_pushf(&env, "CNI_PATH=%s", buf_str(&path));
    cni_add_missing_variables(&env, q->inherited);
    cni_add_missing_variables(&env, defaults);
    buf_done(&path);
    return env;
}

static void write_strings(struct json_writer *w, const char *key, const struct rt_strings *s)
{
    json_write_key_array(w, key);
    for (size_t i = 0; i < s->len; i++)
        json_write_string(w, s->items[i]);
    json_write_end(w);
}

void cni_request_capabilities(const struct rt_network_pod *pod, struct buf *ret)
{
    const uint64_t burst = UINT32_MAX; /* The annotations specify no burst, but the plugin requires one. */
    struct json_writer w = JSON_WRITER(ret);
    json_write_object(&w);
    if (pod->ingress_bits || pod->egress_bits) {
        json_write_key_object(&w, "bandwidth");
        json_write_key(&w, "ingressRate");
        json_write_uint(&w, pod->ingress_bits);
        json_write_key(&w, "ingressBurst");
        json_write_uint(&w, pod->ingress_bits ? burst : 0);
        json_write_key(&w, "egressRate");
        json_write_uint(&w, pod->egress_bits);
        json_write_key(&w, "egressBurst");
        json_write_uint(&w, pod->egress_bits ? burst : 0);
        json_write_end(&w);
    }
    json_write_key_object(&w, "dns");
    write_strings(&w, "servers", &pod->dns_servers);
    write_strings(&w, "searches", &pod->dns_searches);
    write_strings(&w, "options", &pod->dns_options);
    json_write_end(&w);
    if (!str_empty(pod->cgroup))
        json_write_key_string(&w, "cgroupPath", pod->cgroup);
    json_write_key_object(&w, "io.kubernetes.cri.pod-annotations");
    for (size_t i = 0; i < pod->annotations.len; i++)
        json_write_key_string(&w, pod->annotations.items[i].key, str_or(pod->annotations.items[i].value, ""));
    json_write_end(&w);
    json_write_end(&w);
}

/* ---- a plugin's output ---- */

enum { MESSAGE_BYTES = ERR_MSG_MAX - 200 }; /* The callers add the names of the plugin and the sandbox. */

#define CNI_INTERFACE_FIELDS(F)             \
    F(value, const char *, name, "name", 0) \
    F(value, const char *, sandbox, "sandbox", 0)
JSON_DEFINE(cni_interface, CNI_INTERFACE_FIELDS);

#define CNI_IP_FIELDS(F)                                      \
    F(value, const char *, address, "address", JSON_REQUIRED) \
    F(value, struct opt_i32, interface, "interface", 0)
JSON_DEFINE(cni_ip, CNI_IP_FIELDS);

/* Before version 0.3.0, a result had one address of each family. */
#define CNI_LEGACY_IP_FIELDS(F) F(value, const char *, address, "ip", 0)
JSON_DEFINE(cni_legacy_ip, CNI_LEGACY_IP_FIELDS);

#define CNI_RESULT_FIELDS(F)                               \
    F(objects, cni_interface, interfaces, "interfaces", 0) \
    F(objects, cni_ip, ips, "ips", 0)                      \
    F(embed, cni_legacy_ip, ip4, "ip4", 0)                 \
    F(embed, cni_legacy_ip, ip6, "ip6", 0)
JSON_DEFINE(cni_result, CNI_RESULT_FIELDS);

#define CNI_ERROR_FIELDS(F)               \
    F(value, int64_t, code, "code", 0)    \
    F(value, const char *, msg, "msg", 0) \
    F(value, const char *, details, "details", 0)
JSON_DEFINE(cni_error, CNI_ERROR_FIELDS);

static bool is_sandboxed_eth0(const struct cni_interface *in)
{
    return !str_empty(in->sandbox) && str_eq(str_or(in->name, CNI_INTERFACE), CNI_INTERFACE);
}

/* The address of an interface on the node (a bridge's) is not the pod's, and the cluster does not use addresses of a
 * second network. The optional field "sandbox" counts only if the node's eth0 may be listed beside the pod's. */
static bool cni_is_pod_address(const struct cni_result *result, const struct cni_ip *ip)
{
    int32_t i = ip->interface.value;
    if (!ip->interface.has)
        return true;
    if (i < 0 || (size_t)i >= result->interfaces.len)
        return false;
    const struct cni_interface *in = &result->interfaces.items[i];
    for (size_t k = 0; k < result->interfaces.len; k++)
        if (is_sandboxed_eth0(&result->interfaces.items[k]))
            return is_sandboxed_eth0(in);
    return str_eq(in->name, CNI_INTERFACE);
}

int cni_result_addresses(const char *text, size_t len, struct arena *arena, struct rt_strings *ret, struct err *err)
{
    struct json_decode_opts opts = { .max_bytes = LIMIT_CNI_RESULT_BYTES, .like_go = true };
    struct cni_result result;
    int r = json_decode(&cni_result_type, text, len, &opts, arena, &result, err);
    if (r < 0)
        return err_wrap(err, "CNI result");
    const struct cni_ip legacy[] = { { .address = result.ip4.address }, { .address = result.ip6.address } };
    if (result.ips.len == 0) {
        result.ips.items = result.ip4.address ? legacy : legacy + 1;
        if (result.ip4.address)
            result.ips.len++;
        if (result.ip6.address)
            result.ips.len++;
    }
    const char **items = arena_alloc(arena, (result.ips.len + 1) * sizeof(*items));
    unsigned char bytes[16];
    size_t n = 0;
    if (!items)
        return err_set(err, -E2BIG, "CNI result: it is too big");
    for (size_t i = 0; i < result.ips.len; i++) {
        const struct cni_ip *ip = &result.ips.items[i];
        char *address = arena_strndup(arena, ip->address, strcspn(ip->address, "/"));
        if (!address)
            return err_set(err, -E2BIG, "CNI result: it is too big");
        if (ip_parse(address, bytes) == 0)
            return err_set(err, -EINVAL, "CNI result: ips[%zu].address: \"%.64s\" is not an address", i, ip->address);
        if (cni_is_pod_address(&result, ip))
            items[n++] = address;
    }
    if (n == 0)
        return err_set(err, -EINVAL, "CNI result: no address for the pod's " CNI_INTERFACE);
    *ret = (struct rt_strings){ items, n };
    return 0;
}

/* Omits the middle of a long text, because a chain of wrapped errors ends with the cause. Characters stay whole. */
static const char *shorten_message(const char *text, size_t len, size_t max_bytes, struct arena *arena)
{
    static const char gap[] = " [...] ";

    if (len <= max_bytes)
        return str_or(arena_strndup(arena, text, len), "");
    size_t head = max_bytes / 8, tail = max_bytes - head - strlen(gap);

    while (head > 0 && (text[head] & 0xc0) == 0x80)
        head--;
    while (tail > 0 && (text[len - tail] & 0xc0) == 0x80)
        tail--;
    return str_or(arena_printf(arena, "%.*s%s%.*s", (int)head, text, gap, (int)tail, text + len - tail), gap);
}

/* The details get a third of the space, and all that the message does not need. */
static void set_plugin_error(const char *msg, const char *details, struct arena *arena, struct err *ret)
{
    msg = shorten_message(msg, strlen(msg), MESSAGE_BYTES - strnlen(details, MESSAGE_BYTES / 3), arena);
    details = shorten_message(details, strlen(details), MESSAGE_BYTES - strlen(msg), arena);
    (void)err_set(ret, -EIO, "%s%s%s", msg, *details ? "; " : "", details);
}

void cni_result_error(const char *out, size_t out_len, const char *error_out, int exit_code, struct err *ret)
{
    struct arena *arena = arena_new(4 * LIMIT_CNI_RESULT_BYTES);
    size_t line = strcspn(str_or(error_out, ""), "\n");
    struct cni_error e;
    if (json_decode(&cni_error_type, out, out_len, JSON_LIKE_GO, arena, &e, NULL) == 0 && !str_empty(e.msg))
        set_plugin_error(e.msg, str_or(e.details, ""), arena, ret);
    else if (!str_empty(error_out))
        (void)err_set(ret, -EIO, "exit code %d: %s", exit_code, shorten_message(error_out, line, MESSAGE_BYTES, arena));
    else
        (void)err_set(ret, -EIO, "exit code %d without a message", exit_code);
    arena_unref(arena);
}

bool cni_error_means_deleted(const struct err *err, const char *netns_path)
{
    if (err->code != -EIO)
        return false;
    if (strstr(err->msg, "not found"))
        return true;
    /* A plugin that cannot connect to its daemon reports a missing file, too, but has not released anything. */
    return str_empty(netns_path) && strstr(err->msg, "no such file or directory") && !strstr(err->msg, "dial unix");
}
