/* SPDX-License-Identifier: Apache-2.0 */
/* cri_containers.c - ListContainers and ContainerStatus. */
#include <errno.h>
#include <fcntl.h>

#include "base/err.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "cri_private.h"
#include "images/image.h"
#include "init/oci_config.h"
#include "rt/wait.h"

/* Returns the CRI's ContainerState value. A container whose creation was interrupted is UNKNOWN. */
static int32_t cri_state_of(const struct rt_container *c)
{
    static const int32_t states[RT_CONTAINER_STATE_NR] = {
        [RT_CONTAINER_NONE] = 3, [RT_CONTAINER_CREATED] = 0, [RT_CONTAINER_RUNNING] = 1, [RT_CONTAINER_EXITED] = 2
    };

    return states[c->state];
}

/* Returns the image's repository digest, or its ID if it did not come from a registry or has been removed. */
static const char *image_ref_of(struct cri *c, const struct rt_container *x)
{
    const struct rt_image_detail *image = x->image_id ? rt_images_get(c->images, x->image_id) : NULL;

    return image && image->image.repo_digests.len ? image->image.repo_digests.items[0] : x->image_id;
}

static bool container_matches(const struct rt_container *x, const struct cri_container_filter *f)
{
    if (!f)
        return true;
    if (!cri_id_matches(x->id, f->id) || !cri_id_matches(x->sandbox_id, f->pod_sandbox_id))
        return false;
    if (f->state && f->state->state != cri_state_of(x))
        return false;
    return cri_labels_match(&x->labels, &f->label_selector);
}

/* Listing the images reloads their index if the agent has pulled one since. Only a cancellation is an error. */
static int reload_images(struct cri *c, struct err *err)
{
    struct rt_wait wait;

    rt_wait_init(&wait, 0, NULL, NULL);
    const int r = rt_wait(&wait, c->images->ops->list(c->images, &wait.call), err);
    return r == -ECANCELED ? r : 0;
}

static int serve_container_list(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    const struct cri_list_containers_request *q = request;

    int r = reload_images(c, err);
    if (r < 0)
        return r;

    r = cri_refresh(c, err);
    if (r < 0)
        return r;

    struct rt_container_list list = c->containers->ops->list(c->containers, NULL);
    struct cri_container *items = arena_alloc(grpc_call_arena(call), (list.len + 1) * sizeof(*items));
    struct cri_list_containers_response response = { .containers = { items, 0 } };
    if (!items) { /* The arena records the failure. */
        grpc_respond(call, &response);
        return 0;
    }
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_container *x = list.items[i];
        if (container_matches(x, q->filter))
            items[response.containers.len++] = (struct cri_container){
                .id = x->id,
                .pod_sandbox_id = x->sandbox_id,
                .metadata = { .name = x->name, .attempt = x->attempt },
                .image = { .image = x->image },
                .image_ref = image_ref_of(c, x),
                .image_id = x->image_id,
                .state = cri_state_of(x),
                .created_at = x->created_wall_ns,
                .labels = x->labels,
                .annotations = x->annotations,
            };
    }
    grpc_respond(call, &response);
    return 0;
}

void cri_list_containers(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_container_list);
}

/* ---- details from the bundle's config.json ---- */

/* text receives the raw JSON, for clients that parse it. Both results are empty if the bundle is being removed. */
static void cri_read_spec(const struct cri *c, const struct rt_container *x, struct arena *arena, struct buf *text,
                          struct oci_config *ret)
{
    AUTO(free) char *path = xasprintf("%s/containers/%s/config.json", c->opts.config->run_dir, x->id);

    if (file_read(AT_FDCWD, path, text, NULL) == 0) {
        if (json_decode(&oci_config_type, buf_str(text), text->len, NULL, arena, ret, NULL) == 0)
            return;
    }
    buf_clear(text);
    *ret = (struct oci_config){ .mounts = { .len = 0 } };
}

/* The first device rule of a privileged container allows all devices. */
static bool spec_is_privileged(const struct oci_config *spec)
{
    return spec->linux_.resources.devices.len && spec->linux_.resources.devices.items[0].allow;
}

/* The value of the CRI's enum MountPropagation. */
static int32_t cri_mount_propagation(const struct oci_mount *m)
{
    enum { PRIVATE = 0, HOST_TO_CONTAINER = 1, BIDIRECTIONAL = 2 };

    if (STRINGS_HAVE(m->options, "rshared"))
        return BIDIRECTIONAL;
    if (STRINGS_HAVE(m->options, "rslave"))
        return HOST_TO_CONTAINER;
    return PRIVATE;
}

static void list_mounts(const struct oci_config *spec, struct arena *arena, struct cri_container_status *status)
{
    struct cri_mount *items = arena_alloc(arena, (spec->mounts.len + 1) * sizeof(*items));

    status->mounts.items = items;
    if (!items)
        return;
    for (size_t i = 0; i < spec->mounts.len; i++) {
        const struct oci_mount *m = &spec->mounts.items[i];
        if (STRINGS_HAVE(m->options, "bind") || STRINGS_HAVE(m->options, "rbind") || str_eq(m->type, "bind"))
            items[status->mounts.len++] = (struct cri_mount){
                .container_path = m->destination,
                .host_path = m->source,
                .readonly = STRINGS_HAVE(m->options, "ro") || STRINGS_HAVE(m->options, "rro"),
                .propagation = cri_mount_propagation(m),
            };
    }
}

/* ---- verbose information, which crictl inspect prints and Falco reads ---- */

static void cri_write_strings(struct json_writer *w, const char *key, const char *const *items, size_t len)
{
    json_write_key_array(w, key);
    for (size_t i = 0; i < len; i++)
        json_write_string(w, items[i]);
    json_write_end(w);
}

static void write_envs(struct json_writer *w, const struct oci_process *process)
{
    json_write_key_array(w, "envs");
    for (size_t i = 0; i < process->env.len; i++) {
        const char *env = process->env.items[i], *equals = strchr(env, '=');
        json_write_object(w);
        json_write_key(w, "key");
        json_write_string_n(w, env, equals ? (size_t)(equals - env) : strlen(env));
        json_write_key_string(w, "value", equals ? equals + 1 : "");
        json_write_end(w);
    }
    json_write_end(w);
}

static void write_container_info(const struct rt_container *x, const struct oci_config *spec, const struct buf *text,
                                 struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);
    bool privileged = spec_is_privileged(spec);

    json_write_object(&w);
    json_write_key_string(&w, "sandboxID", x->sandbox_id);
    json_write_key_int(&w, "pid", x->pid);
    json_write_key_bool(&w, "privileged", privileged);
    json_write_key_object(&w, "config");
    json_write_key_object(&w, "metadata");
    json_write_key_string(&w, "name", x->name);
    json_write_key_int(&w, "attempt", x->attempt);
    json_write_end(&w);
    json_write_key_object(&w, "image");
    json_write_key_string(&w, "image", str_or(x->image_id, ""));
    json_write_key_string(&w, "user_specified_image", str_or(x->image, ""));
    json_write_end(&w);
    cri_write_strings(&w, "command", spec->process.args.items, spec->process.args.len);
    write_envs(&w, &spec->process);
    json_write_key_object(&w, "linux");
    json_write_key_object(&w, "security_context");
    json_write_key_bool(&w, "privileged", privileged);
    json_write_end(&w);
    json_write_end(&w);
    json_write_end(&w);
    if (text->len) {
        json_write_key(&w, "runtimeSpec");
        json_write_raw(&w, buf_str(text), text->len);
    }
    json_write_end(&w);
}

struct cri_container_status cri_describe_container(struct cri *c, const struct rt_container *x, struct arena *arena,
                                                   struct buf *info)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct oci_config spec;

    cri_read_spec(c, x, arena, &text, &spec);
    const struct rt_resources *r = &x->resources;
    const struct cri_linux_container_resources limits = { .cpu_period = (int64_t)r->cpu_period_us,
                                                          .cpu_quota = r->cpu_quota_us,
                                                          .cpu_shares = (int64_t)r->cpu_shares,
                                                          .memory_limit_in_bytes = r->memory_bytes,
                                                          .oom_score_adj = r->oom_score_adj };
    const struct cri_container_resources resources = { .linux_ = arena_copy(arena, &limits, sizeof(limits)) };
    struct cri_container_status status = {
        .id = x->id,
        .metadata = { .name = x->name, .attempt = x->attempt },
        .state = cri_state_of(x),
        .created_at = x->created_wall_ns,
        .started_at = x->started_wall_ns,
        .finished_at = x->finished_wall_ns,
        .exit_code = x->exit_code,
        .image = { .image = x->image },
        .image_ref = image_ref_of(c, x),
        .image_id = x->image_id,
        .reason = x->reason,
        .message = x->message,
        .labels = x->labels,
        .annotations = x->annotations,
        .log_path = x->log_path,
        .resources = arena_copy(arena, &resources, sizeof(resources)),
    };
    if (x->user) {
        const struct cri_linux_container_user ids = { .uid = x->user->uid,
                                                      .gid = x->user->gid,
                                                      .supplemental_groups = { x->user->groups.items,
                                                                               x->user->groups.len } };
        const struct cri_container_user owner = { .linux_ = arena_copy(arena, &ids, sizeof(ids)) };
        status.user = arena_copy(arena, &owner, sizeof(owner));
    }
    list_mounts(&spec, arena, &status);
    if (info)
        write_container_info(x, &spec, &text, info);
    return status;
}

static int serve_container_status(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    const struct cri_container_status_request *q = request;
    struct arena *arena = grpc_call_arena(call);
    AUTO(buf_done) struct buf info = BUF_TEXT;

    const int r = reload_images(c, err);
    if (r < 0)
        return r;

    const struct rt_container *x = cri_find_container(c, q->container_id, err);
    if (!x)
        return err->code;

    const struct cri_container_status status = cri_describe_container(c, x, arena, q->verbose ? &info : NULL);
    struct cri_container_status_response response = { .status = &status };
    if (q->verbose)
        response.info = cri_info(arena, "info", &info);
    grpc_respond(call, &response);
    return 0;
}

void cri_container_status(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_container_status);
}
