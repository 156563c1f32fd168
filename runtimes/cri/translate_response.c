/* SPDX-License-Identifier: Apache-2.0 */
/* translate_response.c - interprets CRI responses. Pure. */
#include "base/file.h"
#include "base/str.h"
#include "translate.h"

enum { ID_MAX_BYTES = 128 };

/* CRI does not specify the verbose status, but containerd and CRI-O agree on these fields. */
#define CRI_INFO_LINUX_FIELDS(F) F(value, const char *, cgroups_path, "cgroupsPath", 0)
JSON_DEFINE(cri_info_linux, CRI_INFO_LINUX_FIELDS);
#define CRI_INFO_SPEC_FIELDS(F) F(embed, cri_info_linux, linux_, "linux", 0)
JSON_DEFINE(cri_info_spec, CRI_INFO_SPEC_FIELDS);
#define CRI_INFO_FIELDS(F)            \
    F(value, uint32_t, pid, "pid", 0) \
    F(embed, cri_info_spec, spec, "runtimeSpec", 0)
JSON_DEFINE(cri_info, CRI_INFO_FIELDS);

bool cri_id_is_valid(const char *id)
{
    const size_t len = strspn(id, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_.");

    return len > 0 && len <= ID_MAX_BYTES && !id[len] && id[0] != '.';
}

bool cri_is_owned(const struct json_map *labels, const char *owner)
{
    return str_eq(json_map_get(labels, CRI_LABEL_OWNER), owner);
}

/* Leaves the result empty if the text is absent or invalid. The object is still listed, so that it can be removed. */
static void decode_map_value(const struct json_map *map, const char *key, const struct json_type *type,
                             struct arena *arena, void *ret)
{
    const char *text = json_map_get(map, key);

    if (text) {
        if (json_decode(type, text, strlen(text), NULL, arena, ret, NULL) >= 0)
            return;
    }
    memset(ret, 0, type->size);
}

static int compare_pair_keys(const void *a, const void *b)
{
    return strcmp(((const struct json_pair *)a)->key, ((const struct json_pair *)b)->key);
}

/* Go sends a map in random order, which would look like a change. */
static struct json_map sorted_map_without(const struct json_map *map, const char *omitted, struct arena *arena)
{
    struct json_pair *items = arena_alloc(arena, (map->len + 1) * sizeof(*items));
    size_t len = 0;

    for (size_t i = 0; i < map->len; i++)
        if (!str_eq(map->items[i].key, omitted))
            items[len++] =
                (struct json_pair){ arena_strdup(arena, map->items[i].key), arena_strdup(arena, map->items[i].value) };
    qsort(items, len, sizeof(*items), compare_pair_keys);
    return (struct json_map){ items, len };
}

static struct rt_strings view_addresses(const struct cri_pod_sandbox_network_status *network, struct arena *arena)
{
    if (!network || str_empty(network->ip))
        return (struct rt_strings){ .len = 0 };
    const char **ips = arena_alloc(arena, (network->additional_ips.len + 1) * sizeof(*ips));

    ips[0] = arena_strdup(arena, network->ip);
    for (size_t i = 0; i < network->additional_ips.len; i++)
        ips[i + 1] = arena_strdup(arena, network->additional_ips.items[i].ip);
    return (struct rt_strings){ ips, network->additional_ips.len + 1 };
}

void cri_view_sandbox(const struct cri_pod_sandbox_status *status, struct arena *arena, struct cri_view *ret)
{
    struct cri_pod_sandbox_config *config = &ret->sandbox_config;
    const struct cri_namespace_option *namespaces = &config->linux_.security_context.namespace_options;
    const struct json_bytes *encoded = &ret->record.config;

    *ret = (struct cri_view){
        .pod_uid = arena_strdup(arena, status->metadata.uid),
        .state = status->state,
        .handler = arena_strdup(arena, status->runtime_handler),
    };
    decode_map_value(&status->annotations, CRI_ANNOTATION_RECORD, &cri_record_type, arena, &ret->record);
    /* No container can be created in a sandbox without its configuration, so such a sandbox is not ready. */
    bool has_config = false;
    if (encoded->len)
        has_config =
            protobuf_decode(&cri_pod_sandbox_config_message, encoded->data, encoded->len, arena, config, NULL) == 0;
    config->labels = sorted_map_without(&status->labels, CRI_LABEL_OWNER, arena);
    config->annotations = sorted_map_without(&status->annotations, CRI_ANNOTATION_RECORD, arena);
    AUTO(free) char *cgroup = str_empty(config->linux_.cgroup_parent) ? NULL : path_clean(config->linux_.cgroup_parent);
    ret->sandbox = (struct rt_sandbox){
        .id = arena_strdup(arena, status->id),
        .uid = ret->pod_uid,
        .name = arena_strdup(arena, status->metadata.name),
        .namespace_ = arena_strdup(arena, status->metadata.namespace_),
        .attempt = status->metadata.attempt,
        .state = has_config && status->state == CRI_SANDBOX_READY ? RT_SANDBOX_READY : RT_SANDBOX_NOTREADY,
        .created_wall_ns = status->created_at,
        .resources = ret->record.resources,
        .labels = config->labels,
        .annotations = config->annotations,
        .cgroup = arena_strdup(arena, cgroup),
        .cgroup_is_absolute = true,
        .own_network = namespaces->network != RT_NS_NODE,
    };
    if (ret->sandbox.own_network)
        ret->sandbox.ips = view_addresses(status->network, arena);
    if (namespaces->userns_options && namespaces->userns_options->uids.len) {
        const struct cri_id_mapping *mapping = namespaces->userns_options->uids.items;

        ret->sandbox.users = (struct rt_ids){ mapping->host_id, mapping->length };
    }
}

/* The path is "/POD/NAME" with the cgroupfs driver, and "SLICE:PREFIX:NAME" with the systemd driver. */
static const char *view_cgroup_name(const char *path, struct arena *arena)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    const char *first = strchr(name, ':'), *last = strrchr(name, ':');

    if (first && first != last)
        name = arena_printf(arena, "%.*s-%s.scope", (int)(last - first - 1), first + 1, last + 1);
    return path_is_name(name) ? name : NULL;
}

/* containerd aborts StartContainer when its client dies, and reports a StartError. Unless it had reached the last step,
 * the command has not run. */
static bool start_was_abandoned(const struct cri_container_status *status)
{
    const char *message = status->message;

    if (status->started_at || !str_eq(status->reason, "StartError") ||
        str_has_prefix(message, "failed to start containerd task"))
        return false;
    /* The abort kills a shim command that containerd is running, and the error then names only the signal. */
    if (strstr(message, ": signal: killed") && !strstr(message, "failed to create shim task"))
        return true;
    return str_has_suffix(message, "context canceled") || str_has_suffix(message, "context canceled: unknown");
}

static void view_container_state(const struct cri_container_status *status, uint32_t pid, struct rt_container *c)
{
    if (status->state == CRI_CONTAINER_CREATED) {
        c->state = RT_CONTAINER_CREATED;
    } else if (status->state != CRI_CONTAINER_EXITED) {
        /* A container in an unknown state may still run, so it has to be stopped before it is replaced. */
        c->state = RT_CONTAINER_RUNNING;
        c->unsupervised = status->state != CRI_CONTAINER_RUNNING;
        c->started_wall_ns = status->started_at > 0 ? status->started_at : status->created_at;
        c->pid = pid;
    } else if (!start_was_abandoned(status)) {
        c->state = RT_CONTAINER_EXITED;
        c->started_wall_ns = status->started_at > 0 ? status->started_at : 0;
        /* containerd takes the start time after the start, when a short command may have exited already. */
        c->finished_wall_ns = status->finished_at > c->started_wall_ns ? status->finished_at : c->started_wall_ns;
        c->exit_code = status->exit_code;
        c->oom_killed = str_eq(status->reason, "OOMKilled");
        c->reason = str_or(status->reason, status->exit_code ? "Error" : "Completed");
        c->message = str_or(status->message, NULL);
    }
}

void cri_view_container(const struct cri_container_status *status, const struct json_map *info, struct arena *arena,
                        struct cri_view *ret)
{
    AUTO(arena_unref) struct arena *scratch = arena_new(SIZE_MAX);
    const struct cri_linux_container_user *ids = status->user ? status->user->linux_ : NULL;
    char buffer[CRI_SIGNAL_NAME_BYTES];
    const char *stop_signal = cri_signal_name(status->stop_signal, buffer);
    struct cri_info details;
    struct rt_user user;

    *ret = (struct cri_view){ .state = status->state };
    decode_map_value(&status->annotations, CRI_ANNOTATION_RECORD, &cri_record_type, arena, &ret->record);
    decode_map_value(info, "info", &cri_info_type, scratch, &details);
    struct rt_container container = {
        .id = status->id,
        .sandbox_id = str_or(ret->record.sandbox_id, ""),
        .name = status->metadata.name,
        .attempt = status->metadata.attempt,
        .created_wall_ns = status->created_at,
        .image = str_or(ret->record.image, status->image.image),
        .image_id = str_or(ret->record.image_id, status->image_ref),
        .log_path = str_or(status->log_path, NULL),
        .stop_signal = str_eq(stop_signal, "SIGTERM") ? NULL : stop_signal,
        .resources = ret->record.resources,
        .labels = sorted_map_without(&status->labels, CRI_LABEL_OWNER, scratch),
        .annotations = sorted_map_without(&status->annotations, CRI_ANNOTATION_RECORD, scratch),
    };
    if (ids) {
        user = (struct rt_user){ ids->uid, ids->gid, { ids->supplemental_groups.items, ids->supplemental_groups.len } };
        container.user = &user;
    }
    view_container_state(status, details.pid, &container);
    ret->container = *(const struct rt_container *)json_dup(&rt_container_type, &container, arena);
    ret->pod_uid = str_or(json_map_get(&ret->container.labels, RT_LABEL_POD_UID), "");
    ret->cgroup_name = arena_strdup(arena, view_cgroup_name(str_or(details.spec.linux_.cgroups_path, ""), scratch));
}

struct rt_image cri_view_image(const struct cri_image *image)
{
    return (struct rt_image){
        .id = image->id,
        .repo_tags = { image->repo_tags.items, image->repo_tags.len },
        .repo_digests = { image->repo_digests.items, image->repo_digests.len },
        .size_bytes = image->size,
        .has_uid = image->uid != NULL,
        .uid = image->uid ? image->uid->value : 0,
        .username = str_or(image->username, NULL),
        .artifact_type = "",
        .pinned = image->pinned,
    };
}

uint64_t cri_view_number(const struct cri_uint64_value *number)
{
    return number ? number->value : 0;
}

struct rt_container_stats cri_view_stats(const struct cri_container_stats *stats)
{
    struct rt_container_stats to = { .cpu_usage_ns = stats->cpu ? cri_view_number(stats->cpu->usage_core_nano_seconds)
                                                                : 0 };

    if (stats->memory) {
        to.memory_usage_bytes = cri_view_number(stats->memory->usage_bytes);
        to.memory_working_set_bytes = cri_view_number(stats->memory->working_set_bytes);
        to.memory_rss_bytes = cri_view_number(stats->memory->rss_bytes);
        to.page_faults = cri_view_number(stats->memory->page_faults);
        to.major_page_faults = cri_view_number(stats->memory->major_page_faults);
    }
    if (stats->writable_layer) {
        to.rootfs_bytes = cri_view_number(stats->writable_layer->used_bytes);
        to.rootfs_inodes = cri_view_number(stats->writable_layer->inodes_used);
    }
    return to;
}
