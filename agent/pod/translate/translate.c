/* SPDX-License-Identifier: Apache-2.0 */
#include "translate/translate.h"

#include <errno.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/duration.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/features.h"
#include "decide/sleep_request.h"
#include "environment/environment.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod_index.h"
#include "k8s/quantity.h"
#include "k8s/runtime_class.h"
#include "pod/selinux.h"
#include "sysctls.h"
#include "wasm/wasm.h"

#define TERMINATION_PATH "/dev/termination-log"

int translate_too_large(struct err *err, const char *reason)
{
    return err_set_reason(err, -E2BIG, reason, "the pod is too large");
}

/* ---- what both have ---- */

const char *translate_qos_cgroup(const struct pod_settings *settings, enum qos q, struct arena *arena)
{
    static const char *const folders[QOS_NR] = {
        [QOS_GUARANTEED] = "",
        [QOS_BURSTABLE] = "/burstable",
        [QOS_BEST_EFFORT] = "/besteffort",
    };
    return arena_printf(arena, "%s%s", settings->cgroup_root, folders[q]);
}

const char *translate_hash(const struct k8s_container *c, struct arena *arena)
{
    const char *text = arena_printf(arena, "%s\n%s", c->name, str_or(c->image, ""));
    return text ? arena_printf(arena, "%llx", (unsigned long long)str_hash(text, strlen(text))) : NULL;
}

/* A sandbox has the pod's own labels, too: monitoring reads them there. */
static struct json_map pod_labels(const struct k8s_pod *pod, const char *container, struct arena *arena)
{
    const struct json_map *own = &pod->metadata.labels;
    struct json_pair *items = arena_alloc(arena, (own->len + 4) * sizeof(*items));
    size_t len = 0;
    if (!items)
        return (struct json_map){ .len = 0 };
    if (container) {
        items[len++] = (struct json_pair){ "io.kubernetes.container.name", container };
    } else {
        for (size_t i = 0; i < own->len; i++)
            if (!str_has_prefix(own->items[i].key, "io.kubernetes.pod."))
                items[len++] = own->items[i];
    }
    items[len++] = (struct json_pair){ "io.kubernetes.pod.name", pod->metadata.name };
    items[len++] = (struct json_pair){ "io.kubernetes.pod.namespace", pod->metadata.namespace };
    items[len++] = (struct json_pair){ "io.kubernetes.pod.uid", pod->metadata.uid };
    return (struct json_map){ items, len };
}

/* ---- the sandbox ---- */

static struct json_map pod_annotations(const struct k8s_pod *pod, struct arena *arena)
{
    const struct json_map *from = &pod->metadata.annotations;
    struct json_pair *items = arena_alloc(arena, (from->len + 1) * sizeof(*items));
    size_t len = 0;
    if (!items)
        return (struct json_map){ .len = 0 };
    for (size_t i = 0; i < from->len; i++)
        if (!str_eq(from->items[i].key, "kubectl.kubernetes.io/last-applied-configuration"))
            items[len++] = (struct json_pair){ from->items[i].key, from->items[i].value };
    return (struct json_map){ items, len };
}

static enum rt_protocol protocol_of(const char *name)
{
    if (str_eq(name, "UDP"))
        return RT_UDP;
    if (str_eq(name, "SCTP"))
        return RT_SCTP;
    return RT_TCP;
}

static struct rt_resources to_rt(struct compute c, struct rt_hugepages hugepages, int64_t pids)
{
    return (struct rt_resources){
        .cpu_shares = c.cpu_shares,
        .cpu_quota_us = c.cpu_quota_us,
        .cpu_period_us = c.cpu_period_us,
        .memory_bytes = c.memory_bytes,
        .memory_high_bytes = c.memory.high_bytes,
        .memory_min_bytes = c.memory.min_bytes,
        .memory_low_bytes = c.memory.low_bytes,
        .swap_bytes = c.memory.swap_bytes,
        .hugepages = hugepages,
        .pids = pids,
        .oom_score_adj = c.oom_score_adj,
    };
}

static int ports(const struct k8s_pod *pod, struct arena *arena, struct rt_sandbox_config *config)
{
    size_t all = 0, len = 0;
    for (size_t i = 0; i < containers_len(pod); i++)
        all += containers_at(pod, i).spec->ports.len;
    struct rt_port_mapping *items = arena_alloc(arena, (all + 1) * sizeof(*items));
    if (!items)
        return -E2BIG;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;
        for (size_t n = 0; n < c->ports.len; n++) {
            const struct k8s_container_port *p = &c->ports.items[n];
            if (p->host_port > 0 && p->host_port < 65536 && p->container_port > 0 && p->container_port < 65536)
                items[len++] = (struct rt_port_mapping){
                    .protocol = protocol_of(p->protocol),
                    .container_port = (uint16_t)p->container_port,
                    .host_port = (uint16_t)p->host_port,
                    .host_ip = p->host_ip,
                };
        }
    }
    config->ports = items;
    config->ports_len = pod->spec.host_network ? 0 : len;
    return 0;
}

/* The annotations that the kubelet leaves to its runtime, with the limits and words that it has there. */
static int rate_of(const struct k8s_pod *pod, const char *annotation, uint64_t *ret_bits, struct err *err)
{
    static const int64_t least = 1000, most = 1000000000000000;
    const char *text = json_map_get(&pod->metadata.annotations, annotation), *wrong = NULL;
    struct k8s_quantity q;
    if (!text || pod->spec.host_network)
        return 0;
    if (k8s_quantity_parse(text, strlen(text), &q) < 0)
        wrong = "it is not a quantity, such as 10M";
    else if (k8s_quantity_value(&q) < least)
        wrong = "resource is unreasonably small (< 1kbit)";
    else if (k8s_quantity_value(&q) > most)
        wrong = "resource is unreasonably large (> 1Pbit)";
    else
        *ret_bits = (uint64_t)k8s_quantity_value(&q);
    return wrong ? err_set_reason(err, -EINVAL, reason_name(REASON_SANDBOX_FAILED),
                                  "reading pod bandwidth annotations: %s: \"%.64s\": %s", annotation, text, wrong)
                 : 0;
}

enum rt_namespace_mode translate_pid_mode(const struct k8s_pod_spec *spec)
{
    if (spec->host_pid)
        return RT_NS_NODE;
    bool share = spec->share_process_namespace.has && spec->share_process_namespace.value;
    return share ? RT_NS_POD : RT_NS_CONTAINER;
}

static bool has_privileged_container(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_security_context *context = containers_at(pod, i).spec->security_context;
        if (context && context->privileged.value)
            return true;
    }
    return false;
}

int translate_sandbox(const struct pod_settings *settings, const struct k8s_pod *pod, uint32_t attempt,
                      struct arena *arena, struct rt_sandbox_config *config, struct err *err)
{
    const char *reason = reason_name(REASON_SANDBOX_FAILED);
    struct pod_names names;
    struct dns_config dns;
    const char *qos_cgroup = translate_qos_cgroup(settings, pod_qos(pod), arena);
    const char *pod_cgroup = qos_cgroup ? arena_printf(arena, "%s/pod%s", qos_cgroup, pod->metadata.uid) : NULL;
    const enum rt_namespace_mode network = pod->spec.host_network ? RT_NS_NODE : RT_NS_POD;
    const enum rt_namespace_mode ipc = pod->spec.host_ipc ? RT_NS_NODE : RT_NS_POD;
    *config = (struct rt_sandbox_config){
        .uid = pod->metadata.uid,
        .name = pod->metadata.name,
        .namespace_ = pod->metadata.namespace,
        .attempt = attempt,
        .log_directory = arena_printf(arena, "%s/%s_%s_%s", settings->logs_dir, pod->metadata.namespace,
                                      pod->metadata.name, pod->metadata.uid),
        .labels = pod_labels(pod, NULL, arena),
        .annotations = pod_annotations(pod, arena),
        .sandbox_volumes = translate_sandbox_volumes(settings, pod, arena),
        .cgroup_parent = pod_cgroup,
        .resources = to_rt(pod_compute(pod, &settings->compute), pod_hugepages(pod, &settings->all_pods.hugepages),
                           settings->pids_limit),
        .size = sandbox_size(pod, &settings->compute),
        .overhead = sandbox_overhead(pod, &settings->compute),
        .network = network,
        .pid = translate_pid_mode(&pod->spec),
        .ipc = ipc,
        .selinux = pod_selinux_options(pod, NULL),
        .runtime_handler = "",
        .privileged = has_privileged_container(pod),
    };
    const int r = translate_names(settings, pod, arena, &names, err);
    if (r < 0)
        return r;
    if (translate_dns(settings, pod, arena, &dns) < 0)
        return translate_too_large(err, reason);
    config->hostname = names.hostname;
    config->dns_servers = dns.servers;
    config->dns_searches = dns.searches;
    config->dns_options = dns.options;
    if (rate_of(pod, "kubernetes.io/ingress-bandwidth", &config->ingress_bits, err) < 0)
        return -EINVAL;
    if (rate_of(pod, "kubernetes.io/egress-bandwidth", &config->egress_bits, err) < 0)
        return -EINVAL;
    if (ports(pod, arena, config) < 0)
        return translate_too_large(err, reason);
    if (translate_sysctls(&settings->default_sysctls, pod, arena, config) < 0)
        return translate_too_large(err, reason);
    if (arena_failed(arena) || !config->cgroup_parent)
        return translate_too_large(err, reason);
    return 0;
}

int translate_handler(const struct k8s_pod *pod, const struct fetched_set *set, const struct rt_runtime *runtime,
                      const char **ret, struct err *err)
{
    const char *reason = reason_name(REASON_SANDBOX_FAILED), *name = pod->spec.runtime_class_name;
    const struct k8s_runtime_class *class =
        K8S_OBJECT_AS(fetched_get(set, REFERENCE_RUNTIME_CLASS, name), k8s_runtime_class);
    const char *handler = class ? str_or(class->handler, "") : "";
    if (!str_empty(name) && !class)
        return err_set_reason(err, -ENOENT, reason, "runtimeclass.node.k8s.io \"%s\" not found", name);
    if (!str_empty(name) && !rt_handlers_have(runtime->handlers, runtime->handlers_len, handler))
        return err_set_reason(err, -ENOENT, reason,
                              "failed to get sandbox runtime: no runtime for \"%s\" is configured", handler);
    *ret = handler;
    return 0;
}

bool translate_prefers_wasm(const struct k8s_pod *pod, const struct fetched_set *set, const struct rt_runtime *runtime)
{
    const char *handler = NULL;
    if (translate_handler(pod, set, runtime, &handler, NULL) < 0)
        return false;
    for (size_t i = 0; i < runtime->handlers_len; i++)
        if (str_eq(runtime->handlers[i].name, handler))
            return runtime->handlers[i].wasm;
    return false;
}

/* ---- the container ---- */

static int expand(const struct env *env, const char *field, const char *const *items, size_t len,
                  struct rt_strings *ret, struct err *err)
{
    const char **out = arena_alloc(env->arena, (len + 1) * sizeof(*out));

    if (!out)
        return translate_too_large(err, reason_name(REASON_CONFIG_ERROR));
    for (size_t i = 0; i < len; i++) {
        out[i] = env_expand(env, items[i], env->arena);
        if (!out[i])
            return err_set(err, -E2BIG, "%s[%zu]: with their variables expanded, the arguments are too long", field, i);
    }
    *ret = (struct rt_strings){ out, len };
    return 0;
}

/* What the container's process finds, and with it the names in its command and arguments. */
static int environment(const struct translate_container_in *in, struct env *env, struct translate_container_out *out,
                       struct err *err)
{
    const struct k8s_container *c = in->ref.spec;
    struct rt_container_config *config = &out->config;
    int r = env_build(env, in->pod, c, in->facts, in->fetched, &out->skipped, err);
    if (r < 0)
        return r;
    const struct json_map *plugged = &in->plugged.envs;
    struct json_pair *envs = arena_alloc(env->arena, (plugged->len + env->len + 1) * sizeof(*envs));
    size_t len = 0;
    if (!envs)
        return translate_too_large(err, reason_name(REASON_CONFIG_ERROR));
    for (size_t i = 0; i < plugged->len; i++)
        if (!env_get(env, plugged->items[i].key)) /* the pod's own counts */
            envs[len++] = plugged->items[i];
    for (size_t i = 0; i < env->len; i++)
        envs[len++] = (struct json_pair){ env->items[i].name, env->items[i].value };
    config->envs = envs;
    config->envs_len = len;
    if (expand(env, "command", c->command.items, c->command.len, &config->command, err) < 0)
        return err->code;
    return expand(env, "args", c->args.items, c->args.len, &config->args, err);
}

/* ---- mounts and devices ---- */

/* The API accepts paths such as "a//b/../c/". The runtime gets them absolute and clean. */
static int clean_pod_path(const char *field, const char *path, struct arena *arena, const char **ret, struct err *err)
{
    AUTO(free) char *clean = path_clean(str_or(path, ""));

    if (strlen(clean) >= LIMIT_PATH_BYTES)
        return err_set(err, -ENAMETOOLONG, "%s \"%.64s...\" has %zu bytes, but Linux accepts at most %d in a path",
                       field, clean, strlen(clean), LIMIT_PATH_BYTES - 1);
    *ret = arena_strdup(arena, clean);
    return *ret ? 0 : translate_too_large(err, reason_name(REASON_CONFIG_ERROR));
}

static enum rt_mount_propagation propagation_of(const char *reason_id)
{
    if (str_eq(reason_id, "Bidirectional"))
        return RT_PROPAGATION_BIDIRECTIONAL;
    return str_eq(reason_id, "HostToContainer") ? RT_PROPAGATION_HOST_TO_CONTAINER : RT_PROPAGATION_PRIVATE;
}

/* What the cluster's objects and images say, no container may change, whether or not it asks for that; nor what a claim
 * is lent for. */
static bool is_readonly(const struct k8s_volume *v)
{
    if (v->config_map || v->secret || v->downward_api || v->projected || v->image)
        return true;
    if (v->nfs && v->nfs->read_only)
        return true;
    if (v->persistent_volume_claim && v->persistent_volume_claim->read_only)
        return true;
    return v->csi && v->csi->read_only.value;
}

static const struct k8s_volume *volume_named(const struct k8s_pod *pod, const char *name)
{
    static const struct k8s_volume none;
    const struct k8s_volume *volume = k8s_pod_find_volume(pod, name);

    return volume ? volume : &none;
}

/* The API server validates these options, but nothing has validated those of a local manifest. */
static int denied_by(const struct k8s_volume_mount *m, unsigned *ret, struct err *err)
{
    static const struct {
        const char *name;
        unsigned bit;
    } options[] = { { "noexec", RT_MOUNT_NOEXEC }, { "nodev", RT_MOUNT_NODEV }, { "nosuid", RT_MOUNT_NOSUID } };
    *ret = 0;
    for (size_t i = 0; i < m->bind_mount_options.len; i++) {
        unsigned bit = 0;
        for (size_t k = 0; k < ARRAY_LEN(options); k++)
            if (str_eq(m->bind_mount_options.items[i], options[k].name))
                bit = options[k].bit;
        if (!bit)
            return err_set(
                err, -EINVAL,
                "bindMountOptions: Unsupported value: \"%s\": supported values: \"nodev\", \"noexec\", \"nosuid\"",
                m->bind_mount_options.items[i]);
        *ret |= bit;
    }
    return 0;
}

/* The part of the volume that a mount asks for; NULL: all of it. */
static int sub_path(const struct env *env, const struct k8s_volume_mount *m, const char **ret, struct err *err)
{
    *ret = str_empty(m->sub_path) ? NULL : m->sub_path;
    if (!str_empty(m->sub_path_expr))
        *ret = env_expand_all(env, m->sub_path_expr, env->arena, err);
    if (!*ret)
        return err ? err->code : 0;
    if (**ret == '/')
        return err_set(err, -EINVAL, "error SubPath `%s` must not be an absolute path", *ret);
    AUTO(free) char *enclosed = xasprintf("/%s/", *ret);
    if (strstr(enclosed, "/../"))
        return err_set(err, -EINVAL, "unable to provision SubPath `%s`: must not contain '..'", *ret);
    if (clean_pod_path("subPath", *ret, env->arena, ret, err) < 0)
        return err->code;
    *ret = str_or(*ret + 1, ".");
    return 0;
}

const char *translate_image_mount_point(const char *volume_dir, const char *image_id, struct arena *arena)
{
    const char *colon = strchr(image_id, ':');

    return arena_printf(arena, "%s.%s", volume_dir, colon ? colon + 1 : image_id); /* A volume's name has no dot. */
}

/* Maps the names of the container's image volumes to the IDs of their images. */
static void find_image_ids(const struct translate_container_in *in, struct map *ret)
{
    size_t len;
    AUTO(free) const struct k8s_volume **volumes = container_image_volumes(in->pod, in->ref.spec, &len);

    if (!in->volume_image_ids)
        return;
    for (size_t i = 0; i < len && in->volume_image_ids[i]; i++)
        (void)map_put(ret, volumes[i]->name, in->volume_image_ids[i]);
}

static int translate_mount(const struct translate_container_in *in, const struct env *env, const struct map *image_ids,
                           size_t index, struct translate_container_out *out, struct rt_mount *ret, struct err *err)
{
    const struct k8s_volume_mount *m = &in->ref.spec->volume_mounts.items[index];
    const struct k8s_volume *volume = volume_named(in->pod, m->name);
    struct arena *arena = env->arena;
    unsigned denied;
    bool deep;
    const bool external = pod_volume_is_external(in->pod, m->name);
    const char *path = pod_volume_path(in->settings->root_dir, in->pod, m->name, arena), *part, *mount_path;
    if (!path)
        return err_set_reason(err, -ENOENT, reason_name(REASON_CONFIG_ERROR),
                              "cannot find volume \"%s\" to mount into container \"%s\"", str_or(m->name, ""),
                              in->ref.spec->name);
    if (mount_recursive_readonly(m, &deep, err) < 0)
        return err->code;
    if (denied_by(m, &denied, err) < 0)
        return err->code;
    if (sub_path(env, m, &part, err) < 0)
        return err->code;
    if (clean_pod_path("mountPath", m->mount_path, arena, &mount_path, err) < 0)
        return err->code;
    const char *image_id = volume->image ? arena_strdup(arena, map_get(image_ids, m->name)) : NULL;
    if (image_id && in->backend_mounts_images) {
        *ret = (struct rt_mount){ .container_path = mount_path,
                                  .readonly = true,
                                  .denied = denied,
                                  .image_id = image_id,
                                  .image_sub_path = part };
        return 0;
    }
    if (image_id)
        path = translate_image_mount_point(path, image_id, arena);
    const struct k8s_persistent_volume *pv =
        K8S_OBJECT_AS(fetched_persistent_volume(in->fetched, volume), k8s_persistent_volume);
    const struct k8s_host_path_volume_source *host = pv ? pv->spec.host_path : volume->host_path;
    if (part || host) {
        const char *name = str_or(pv ? pv->metadata.name : NULL, m->name);
        const char *target = part ? arena_printf(arena, "%s/pods/%s/volume-subpaths/%s/%s/%zu", in->settings->root_dir,
                                                 in->pod->metadata.uid, name, in->ref.spec->name, index)
                                  : NULL;
        const char *host_path = host ? arena_strdup(arena, host->path) : NULL;
        const char *host_path_type = host ? arena_strdup(arena, str_or(host->type, "")) : NULL;
        ((struct pod_volume_part *)out->parts)[out->parts_len++] = (struct pod_volume_part){
            .volume = path,
            .path = str_or(part, ""),
            .target = target,
            .host_path = host_path,
            .host_path_type = host_path_type,
            .mount = m->name,
            .container = in->ref.spec->name,
            .external = external,
            .has_content = volume_has_content(volume),
            .is_image = volume->image,
        };
        path = part ? target : path;
    }
    if (volume->image)
        denied |= RT_MOUNT_NODEV | RT_MOUNT_NOSUID;
    const bool is_in_memory = volume->empty_dir && str_eq(volume->empty_dir->medium, "Memory");
    *ret = (struct rt_mount){ .container_path = mount_path,
                              .host_path = path,
                              .volume_name = m->name,
                              .readonly = m->read_only || is_readonly(volume),
                              .recursive_readonly = deep,
                              .denied = denied,
                              .allowed = is_in_memory ? RT_MOUNT_DATA : 0,
                              .mapped = volume->image,
                              .selinux_relabel = volume_needs_relabel(volume, pv),
                              .managed = volume_has_content(volume),
                              .external = external,
                              .propagation = propagation_of(m->mount_propagation) };
    return 0;
}

static int translate_mounts(const struct translate_container_in *in, const struct env *env,
                            struct translate_container_out *out, struct err *err)
{
    const struct k8s_container *c = in->ref.spec;
    struct rt_mount *items =
        arena_alloc(env->arena, (c->volume_mounts.len + in->plugged.mounts_len + 2) * sizeof(*items));
    size_t len = 0;
    out->parts = arena_alloc(env->arena, (c->volume_mounts.len + 1) * sizeof(*out->parts));
    if (!items || !out->parts)
        return translate_too_large(err, reason_name(REASON_CONFIG_ERROR));
    AUTO(map_done) struct map image_ids = MAP_INIT;

    find_image_ids(in, &image_ids);
    for (; len < c->volume_mounts.len; len++)
        if (translate_mount(in, env, &image_ids, len, out, &items[len], err) < 0)
            return err->code;
    if (in->hosts_path)
        items[len++] =
            (struct rt_mount){ .container_path = "/etc/hosts", .host_path = in->hosts_path, .selinux_relabel = true };
    items[len] = (struct rt_mount){ .host_path = in->termination_log, .selinux_relabel = true };
    if (clean_pod_path("terminationMessagePath", str_or(c->termination_message_path, TERMINATION_PATH), env->arena,
                       &items[len].container_path, err) < 0)
        return err->code;
    len++;
    for (size_t i = 0; i < in->plugged.mounts_len; i++) {
        items[len] = in->plugged.mounts[i];
        items[len++].external = true;
    }
    out->config.mounts = items;
    out->config.mounts_len = len;
    return 0;
}

static int translate_devices(const struct translate_container_in *in, const struct env *env,
                             struct translate_container_out *out, struct err *err)
{
    const struct k8s_container *c = in->ref.spec;
    size_t len = c->volume_devices.len;
    struct rt_device *items = arena_alloc(env->arena, (len + in->plugged.devices_len + 1) * sizeof(*items));
    if (!items)
        return translate_too_large(err, reason_name(REASON_CONFIG_ERROR));
    for (size_t i = 0; i < c->volume_devices.len; i++) {
        const struct k8s_volume_device *d = &c->volume_devices.items[i];
        const char *path = pod_volume_path(in->settings->root_dir, in->pod, d->name, env->arena);
        if (str_empty(d->device_path) || d->device_path[0] != '/')
            return err_set(err, -EINVAL, "error DevicePath `%s` must be an absolute path", str_or(d->device_path, ""));
        if (!path)
            return err_set(err, -ENOENT, "cannot find volume \"%s\" to pass into container \"%s\"", str_or(d->name, ""),
                           c->name);
        items[i] = (struct rt_device){ .host_path = path,
                                       .permissions = is_readonly(volume_named(in->pod, d->name)) ? "r" : "rwm" };
        if (clean_pod_path("devicePath", d->device_path, env->arena, &items[i].container_path, err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < in->plugged.devices_len; i++)
        items[len++] = in->plugged.devices[i];
    out->config.devices = items;
    out->config.devices_len = len;
    out->config.cdi_devices = in->plugged.cdi;
    return 0;
}

/* ---- the container ---- */

/* The annotations of a pod that a backend may read: a pod's author gives no other orders to it. */
static const char *const passed_on[] = {
    WASM_POD_VARIANT,
    WASM_POD_HANDLER,
    WASM_POD_ALLOWED_HOSTS,
    WASM_POD_MAX_OUTBOUND,
    WASM_POD_MAX_REQUESTS,
    WASM_POD_VOLUMES,
    WASM_POD_PATHS,
    WASM_POD_KRUSTLET_ALLOWED_DOMAINS,
    WASM_POD_KRUSTLET_MAX_REQUESTS,
};

static struct json_map container_annotations(const struct translate_container_in *in, struct arena *arena)
{
    enum { OWN = 5 };
    const struct k8s_container *c = in->ref.spec;
    const struct json_map *plugged = &in->plugged.annotations;
    struct json_pair *items = arena_alloc(arena, (OWN + ARRAY_LEN(passed_on) + plugged->len) * sizeof(*items));
    size_t len = 0;
    if (!items)
        return (struct json_map){ .len = 0 };
    items[len++] = (struct json_pair){ "io.kubernetes.container.hash", translate_hash(c, arena) };
    items[len++] = (struct json_pair){ "io.kubernetes.container.restartCount", arena_printf(arena, "%u", in->attempt) };
    items[len++] = (struct json_pair){ "io.kubernetes.container.terminationMessagePath",
                                       str_or(c->termination_message_path, TERMINATION_PATH) };
    items[len++] = (struct json_pair){ "io.kubernetes.container.terminationMessagePolicy",
                                       str_or(c->termination_message_policy, "File") };
    items[len++] = (struct json_pair){ "io.kubernetes.pod.terminationGracePeriod",
                                       arena_printf(arena, "%lld", (long long)spec_grace_ms(in->pod) / 1000) };
    for (size_t i = 0; i < ARRAY_LEN(passed_on); i++) {
        const char *value = json_map_get(&in->pod->metadata.annotations, passed_on[i]);
        if (value)
            items[len++] = (struct json_pair){ passed_on[i], value };
    }
    for (size_t i = 0; i < plugged->len; i++)
        items[len++] = plugged->items[i];
    return (struct json_map){ items, len };
}

/* The first that is declared, of TCP; 0: none. */
static uint16_t listen_port(const struct k8s_container *c)
{
    for (size_t i = 0; i < c->ports.len; i++) {
        const struct k8s_container_port *p = &c->ports.items[i];
        if (protocol_of(p->protocol) == RT_TCP && p->container_port > 0 && p->container_port < 65536)
            return (uint16_t)p->container_port;
    }
    return 0;
}

/* As the pod's annotation says, else that of its RuntimeClass. */
static int translate_sleep(const struct translate_container_in *in, uint32_t *ret_idle_ms, struct err *err)
{
    static const char *const names[] = { WASM_POD_SLEEP_AFTER, WASM_POD_SCALEDOWN };
    const char *class_name = in->pod->spec.runtime_class_name, *value = NULL;
    const struct k8s_runtime_class *class =
        str_empty(class_name)
            ? NULL
            : K8S_OBJECT_AS(fetched_get(in->fetched, REFERENCE_RUNTIME_CLASS, class_name), k8s_runtime_class);
    int64_t ns;
    for (size_t i = 0; !value && i < ARRAY_LEN(names); i++)
        value = json_map_get(&in->pod->metadata.annotations, names[i]);
    if (!value && class && !json_map_get(&in->pod->metadata.annotations, SLEEP_ANNOTATION))
        value = json_map_get(&class->metadata.annotations, WASM_POD_SLEEP_AFTER);
    if (!value) { /* If this request cannot be honoured, the pod still runs, and gets an event. */
        const int64_t ms = sleep_after_ms(&in->pod->metadata, class ? &class->metadata : NULL, NULL);
        *ret_idle_ms = ms > 0 && in->backend_sleeps ? (uint32_t)ms : 0;
        return 0;
    }
    if (duration_parse(value, &ns) < 0 || ns < 0 || ns / 1000000 > UINT32_MAX)
        return err_set(err, -EINVAL, "annotation " WASM_POD_SLEEP_AFTER ": \"%s\" is not a duration such as \"60s\"",
                       value);
    *ret_idle_ms = (uint32_t)(ns / 1000000);
    return 0;
}

static struct rt_resources container_resources(const struct translate_container_in *in)
{
    return to_rt(container_compute(in->pod, &in->ref, &in->settings->compute),
                 container_hugepages(in->pod, in->ref.spec, &in->settings->all_pods.hugepages), 0);
}

static int check_container_support(const struct translate_container_in *in, struct err *err)
{
    const char *field = container_unsupported_field(in->pod, in->ref.spec);

    return field ? err_set(err, -ENOTSUP, "%s is not supported by oarsman", field) : 0;
}

int translate_container(const struct translate_container_in *in, struct arena *arena,
                        struct translate_container_out *ret, struct err *err)
{
    const struct k8s_container *c = in->ref.spec;
    const char *working_dir = str_empty(c->working_dir) ? NULL : c->working_dir;
    AUTO(env_done) struct env env = { 0 };
    struct err ours = ERR_INIT;
    env_init(&env, arena);
    *ret = (struct translate_container_out){ .config = {
                                                 .sandbox_id = arena_strdup(arena, in->sandbox_id),
                                                 .name = c->name,
                                                 .attempt = in->attempt,
                                                 .image = str_or(c->image, ""),
                                                 .image_id = arena_strdup(arena, in->image_id),
                                                 .working_dir = working_dir,
                                                 .labels = pod_labels(in->pod, c->name, arena),
                                                 .annotations = container_annotations(in, arena),
                                                 .log_path = arena_printf(arena, "%s/%u.log", c->name, in->attempt),
                                                 .listen_port = listen_port(c),
                                                 .stdin_open = c->stdin,
                                                 .stdin_once = c->stdin_once,
                                                 .tty = c->tty,
                                                 .resources = container_resources(in),
                                                 .stop_signal = c->lifecycle ? c->lifecycle->stop_signal : NULL,
                                             } };
    int r = check_container_support(in, &ours);
    if (r == 0)
        r = translate_security(in, arena, &ret->config.security, &ours);
    if (r == 0)
        r = translate_sleep(in, &ret->config.idle_ms, &ours);
    if (r == 0)
        r = rlimit_policy_decide(&in->settings->rlimits, &in->pod->metadata.annotations, c->name, &ret->config.rlimits,
                                 &ours);
    if (r == 0)
        r = environment(in, &env, ret, &ours);
    if (r == 0)
        r = translate_mounts(in, &env, ret, &ours);
    if (r == 0)
        r = translate_devices(in, &env, ret, &ours);
    if (r < 0) {
        (void)err_reason_default(&ours, reason_name(REASON_CONFIG_ERROR));
        err_copy(err, &ours);
    }
    return r;
}
