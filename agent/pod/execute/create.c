/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creating sandboxes and containers: the pod's fields are translated for the runtime, with what the pod refers to as it
 * is now (the plan has waited until that is known), and the runtime is asked. Each step's failure is the failure of the
 * creation, and is tried again.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/str.h"
#include "translate.h"
#include "worker.h"

/* ---- sandboxes ---- */

static int choose_users(const struct pod_call *call, struct rt_sandbox_config *config, struct err *err)
{
    const struct rt_runtime *runtime = call->all->ports->runtime;
    const struct user_pool *pool = &call->all->settings->users;
    bool can = false;
    if (!pod_has_own_users(K8S_OBJECT_AS(call->object, k8s_pod)))
        return 0;
    for (size_t i = 0; i < runtime->handlers_len; i++)
        can = can ||
              (runtime->handlers[i].user_namespaces && str_eq(runtime->handlers[i].name, config->runtime_handler));
    if (!can && str_empty(config->runtime_handler))
        return err_set(err, -ENOTSUP, "can't set `spec.hostUsers: false`, runtime does not support user namespaces");
    if (!can)
        return err_set(
            err, -ENOTSUP,
            "can't set `spec.hostUsers: false`, RuntimeClass handler \"%s\" does not support user namespaces",
            config->runtime_handler);
    config->users = call->worker->record->users;
    return config->users.len
               ? 0
               : err_set(err, -ENOSPC, "create user namespace: %s",
                         str_or(pool->why_not, "could not find an empty slot to allocate a user namespace"));
}

static int find_handler(struct pod_call *call, struct fetched_set *set, const char **ret)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    struct pod_refs *refs = call->all->ports->refs;
    AUTO(references_done) struct references class = { .len = 0 };
    references_of_sandbox(&class, pod);
    if (refs->ops->get(refs, call->object, &class, set, &call->err) < 0)
        return err_wrap(&call->err, "failed to lookup RuntimeClass %s", pod->spec.runtime_class_name);
    return translate_handler(pod, set, call->all->ports->runtime, ret, &call->err);
}

static void create_sandbox_of(struct pod_call *call)
{
    const struct pods *p = call->all;
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    const struct pod_record *r = call->worker->record;
    struct rt_sandboxes *sandboxes = p->ports->runtime->sandboxes;
    struct rt_sandbox_config config;
    struct dns_config dns;
    struct pod_settings settings = *p->settings;
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    settings.compute = worker_compute_facts(call->worker);
    settings.resolv_conf = call->resolv_conf;
    if (translate_sandbox(&settings, pod, call->attempt, call->arena, &config, &call->err) < 0 ||
        find_handler(call, &set, &config.runtime_handler) < 0 || choose_users(call, &config, &call->err) < 0) {
        act_end_kept(call);
        return;
    }
    if (translate_dns(&settings, pod, call->arena, &dns) == 0) {
        report_warnings(call->worker, WORD_DNS_CONFIG, dns.warnings);
        if (dns.no_cluster && p->ports->cluster->ops->status) /* without a cluster nobody misses its DNS */
            report_warning(call->worker, WORD_NO_CLUSTER_DNS,
                           arena_printf(call->arena, "%s_%s(%s)", r->name, r->namespace_, r->uid));
    }
    effect("sandbox create");
    call->op = sandboxes->ops->create(sandboxes, &config, &(struct rt_call){ .done = act_on_answer, .user = call });
}

static void on_resolver(void *user, const struct err *err, const char *text)
{
    struct pod_call *call = user;
    if (!call->worker || err) {
        act_end(call, err, NULL);
        return;
    }
    call->resolv_conf = arena_strdup(call->arena, text);
    create_sandbox_of(call);
}

void create_sandbox(struct pod_call *call)
{
    const char *path = call->all->settings->resolv_conf_path;
    call->arena = arena_new(2 * MIB);
    if (path)
        pod_files_read_resolver(call->all->ports->files, path, on_resolver, call);
    else
        create_sandbox_of(call);
}

/* ---- containers ---- */

static const char *path_of_volume(const struct pod_call *call, const char *name)
{
    return pod_volume_path(call->all->settings->root_dir, K8S_OBJECT_AS(call->object, k8s_pod), name, call->arena);
}

/* true: the creation has ended here, with err or, if that is NULL, because its pod has gone. */
static bool create_has_failed(struct pod_call *call, const struct err *err)
{
    if (call->worker && !err)
        return false;
    err_copy(&call->err, err);
    (void)err_reason_default(&call->err, word_reason(WORD_CONFIG_ERROR));
    act_end(call, &call->err, NULL);
    return true;
}

/* The runs in the pod's record keep their warnings, so a restart repeats none. */
static bool is_new_warning(const struct pod_record *r, const struct rt_container *created)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        const struct rt_container *runs[] = { r->containers[i].current, r->containers[i].previous };

        for (size_t k = 0; k < ARRAY_LEN(runs); k++)
            if (!str_eq(runs[k]->id, created->id) && str_eq(runs[k]->warning, created->warning))
                return false;
    }
    return true;
}

static void on_container_created(void *user, const struct err *err, const void *result)
{
    const struct rt_container *created = err ? NULL : result;
    struct pod_call *call = user;

    if (call->worker && created && created->warning && is_new_warning(call->worker->record, created))
        report_warning(call->worker, WORD_VOLUME_ACCESS, created->warning);
    act_on_answer(call, err, result);
}

static void on_parts(void *user, const struct err *err)
{
    struct pod_call *call = user;
    if (create_has_failed(call, err))
        return;
    struct rt_containers *containers = call->all->ports->runtime->containers;
    call->asked_boot_ns = clock_boot_ns();
    effect("container create");
    call->op = containers->ops->create(containers, &call->made->config,
                                       &(struct rt_call){ .done = on_container_created, .user = call });
}

/* One after the other, each on the folder that its volume has: it was not known before that they are here. */
static void create_mount_images(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    struct container_ref ref;
    struct image_want want;
    (void)result;
    call->op = NULL;
    if (create_has_failed(call, err))
        return;
    struct rt_images *images = call->worker->backend->images;
    if (images->ops->mount && containers_find(pod, call->container, &ref) &&
        container_image_at(pod, ref.spec, ++call->images_mounted, &want)) {
        const struct container_record *rec = pod_record_container(call->worker->record, call->container);
        char *const *ids = rec ? rec->live.volume_image_ids : NULL;
        effect("image mount");
        call->op = images->ops->mount(images,
                                      call->images_mounted <= strv_len(ids) ? ids[call->images_mounted - 1] : "",
                                      path_of_volume(call, want.volume), &call->worker->record->users,
                                      &(struct rt_call){ .done = create_mount_images, .user = call });
        return;
    }
    if (call->made->parts_len)
        pod_volumes_mount_parts(call->all->ports->volumes, call->made->parts, call->made->parts_len, on_parts, call);
    else
        on_parts(call, NULL);
}

static void on_files(void *user, const struct err *err)
{
    create_mount_images(user, err, NULL);
}

static void create_write_files(struct pod_call *call, const struct translate_container_in *in)
{
    const struct pods *p = call->all;
    struct arena *arena = call->arena;
    const char *hosts = in->hosts_path ? translate_hosts(p->settings, in->pod, in->facts, arena) : "";
    struct pod_file files[2];
    size_t len = 0;
    if (!hosts) {
        (void)err_set(&call->err, -E2BIG, "the pod's /etc/hosts is too large");
        (void)create_has_failed(call, &call->err);
        return;
    }
    files[len++] = (struct pod_file){ .path = in->termination_log, .text = "", .mode = 0666, .only_if_absent = true };
    if (in->hosts_path)
        files[len++] = (struct pod_file){ .path = in->hosts_path, .text = hosts, .mode = 0644 };
    const char *logs =
        path_of_logs(p, in->pod->metadata.namespace, in->pod->metadata.name, call->worker->record->uid, arena);
    pod_files_write(p->ports->files, files, len, arena_printf(arena, "%s/%s", logs, in->ref.spec->name), on_files,
                    call);
}

/* All that the translation needs to know. */
static int gather(struct pod_call *call, struct fetched_set *set, struct translate_container_in *in)
{
    struct pod_worker *w = call->worker;
    const struct pods *p = call->all;
    struct pod_refs *refs = p->ports->refs;
    const struct container_record *rec = pod_record_container(w->record, call->container);
    struct rt_sandbox_list sandboxes = observe_sandboxes(w);
    const struct rt_sandbox *sandbox = sandboxes.len ? &sandboxes.items[0] : NULL;
    struct pod_facts *facts = ARENA_NEW(call->arena, struct pod_facts);
    AUTO(references_done) struct references want = { .len = 0 };
    references_of_container(&want, in->pod, in->ref.spec);
    if (refs->ops->get(refs, call->object, &want, set, &call->err) < 0)
        return call->err.code;
    /* Another sandbox begins anew: whose turn it is there was not asked. */
    if (!sandbox || sandbox->state != RT_SANDBOX_READY || !str_eq(sandbox->id, call->id) || !rec || !facts)
        return err_set_reason(&call->err, -EAGAIN, word_reason(WORD_CREATE_ERROR), "the pod sandbox is not ready");
    *facts = p->settings->facts;
    bool host = in->pod->spec.host_network;
    facts->pod_ips = p->settings->policy.host_ips;
    facts->pod_ips_len = host ? p->settings->policy.host_ips_len
                              : observe_addresses(w, sandbox, call->arena, &facts->pod_ips);
    facts->env_files = call->env_files;
    in->settings = p->settings;
    in->facts = facts;
    in->fetched = set;
    in->sandbox_id = sandbox->id;
    in->attempt = call->attempt;
    in->image_id = rec->live.image_id;
    in->volume_image_ids = w->backend->images->ops->mount ? NULL : rec->live.volume_image_ids;
    in->image_has_uid = call->image_has_uid;
    in->image_uid = call->image_uid;
    in->image_username = call->image_username;
    in->termination_log = path_of_termination_log(p, w->record->uid, call->container, call->attempt, call->arena);
    if (translate_wants_hosts(&in->ref))
        in->hosts_path = arena_printf(call->arena, "%s/pods/%s/etc-hosts", p->settings->root_dir, w->record->uid);
    const struct container_record *target = in->ref.target ? pod_record_container(w->record, in->ref.target) : NULL;
    in->target_id = target && target->current->state == RT_CONTAINER_RUNNING ? target->current->id : NULL;
    return pod_devices_of(p->ports->devices, in->pod, in->ref.spec, call->arena, &in->plugged, &call->err);
}

static void create_translated(struct pod_call *call, const struct container_ref *ref)
{
    struct translate_container_in in = { .pod = K8S_OBJECT_AS(call->object, k8s_pod), .ref = *ref };
    struct translate_container_out *made = ARENA_NEW(call->arena, struct translate_container_out);
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    if (gather(call, &set, &in) < 0 || translate_container(&in, call->arena, made, &call->err) < 0) {
        (void)create_has_failed(call, &call->err);
        return;
    }
    report_warnings(call->worker, WORD_ENV_NAMES, made->skipped);
    pinning_configure(call, ref, &made->config);
    boost_configure(call, ref, &made->config);
    call->made = made;
    create_write_files(call, &in);
}

static void create_on_env_file(void *user, const char *text);

/* One after the other (fileKeyRef). */
static void create_read_env_files(struct pod_call *call)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    struct container_ref ref;
    (void)containers_find(pod, call->container, &ref); /* create_container() has found it */
    for (; call->env_read < ref.spec->env.len; call->env_read++) {
        const struct k8s_env_var_source *from = ref.spec->env.items[call->env_read].value_from;
        const struct k8s_file_key_selector *file = from ? from->file_key_ref : NULL;
        if (!file)
            continue;
        if (!pod_mounts_volume(pod, file->volume_name)) {
            err_set(&call->err, -ENOENT, "cannot find the volume \"%s\" referenced by FileKeyRef", file->volume_name);
            (void)create_has_failed(call, &call->err);
            return;
        }
        pod_volumes_read(call->all->ports->volumes, path_of_volume(call, file->volume_name),
                         pod_volume_is_external(pod, file->volume_name), file->path, create_on_env_file, call);
        return;
    }
    create_translated(call, &ref);
}

static void create_on_env_file(void *user, const char *text)
{
    struct pod_call *call = user;
    if (create_has_failed(call, NULL))
        return;
    call->env_files[call->env_read++] = arena_strdup(call->arena, text);
    create_read_env_files(call);
}

static void create_on_pre_start(void *user, const struct err *err)
{
    struct pod_call *call = user;
    if (!create_has_failed(call, err))
        create_read_env_files(call);
}

static void create_pre_start_devices(struct pod_call *call)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    struct container_ref ref;
    struct err err = ERR_INIT;
    (void)containers_find(pod, call->container, &ref); /* create_container() has found it. */
    const int r = pod_devices_pre_start(call->all->ports->devices, pod, ref.spec, create_on_pre_start, call, &err);
    if (r <= 0)
        create_on_pre_start(call, r < 0 ? &err : NULL);
}

static void create_on_image(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    const struct rt_image *image = err ? NULL : result;
    call->op = NULL;
    if (create_has_failed(call, NULL))
        return;
    if (image) {
        call->image_has_uid = image->has_uid;
        call->image_uid = image->uid;
        call->image_username = arena_strdup(call->arena, image->username);
    }
    create_pre_start_devices(call);
}

void create_container(struct pod_call *call)
{
    struct rt_images *images = call->worker->backend->images;
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    const struct container_record *rec = pod_record_container(call->worker->record, call->container);
    struct container_ref ref;
    call->arena = arena_new(LIMIT_POD_MANIFEST_BYTES * 16);
    if (containers_find(pod, call->container, &ref))
        call->env_files = arena_alloc(call->arena, (ref.spec->env.len + 1) * sizeof(*call->env_files));
    if (!call->env_files) {
        (void)translate_too_large(&call->err, word_reason(WORD_CONFIG_ERROR));
        (void)create_has_failed(call, &call->err);
    } else if (translate_needs_image_user(pod, &ref)) { /* a rule depends on it (runAsNonRoot) */
        /* By its id: the name may lead to another image by now. */
        call->op = images->ops->status(images, str_or(rec ? rec->live.image_id : NULL, ""),
                                       &(struct rt_call){ .done = create_on_image, .user = call });
    } else {
        create_pre_start_devices(call);
    }
}
