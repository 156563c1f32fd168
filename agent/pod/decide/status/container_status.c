/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The status of one container: what it does, and if it waits, the first reason that holds:
 *
 *   something the pod asks for is not supported   CreateContainerConfigError
 *   it could not be created or started            CreateContainerError, RunContainerError …
 *   the image could not be pulled                 ErrImagePull, then ImagePullBackOff …
 *   it ended and waits to be restarted            CrashLoopBackOff
 *   nothing has gone wrong                        ContainerCreating, or PodInitializing before the main containers
 */
#include "decide_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/utf8.h"
#include "decide/containers.h"
#include "decide/resources.h"
#include "k8s/duration.h"

/* ---- one run, to the API ---- */

static const char *display_id(const struct rt_container *run, const char *runtime_name, struct arena *arena)
{
    return run->id ? arena_printf(arena, "%s://%s", str_or(run->id_scheme, runtime_name), run->id) : NULL;
}

static struct k8s_time time_or_none(int64_t wall_ns)
{
    return wall_ns ? k8s_time_at(wall_ns) : (struct k8s_time){ .has = false };
}

/* NULL: the arena is full. */
static struct k8s_container_state_terminated *terminated_state(const struct rt_container *run, const char *message,
                                                               const char *runtime_name, struct arena *arena)
{
    struct k8s_container_state_terminated *t = ARENA_NEW(arena, struct k8s_container_state_terminated);
    if (!t)
        return NULL;
    t->exit_code = run->exit_code;
    t->reason = run->reason;
    t->message = message;
    t->started_at = time_or_none(run->started_wall_ns);
    if (run->started_wall_ns || run->exit_code != EXIT_CODE_KILLED) /* what was killed before it began has no times */
        t->finished_at = time_or_none(run->finished_wall_ns);
    t->container_id = display_id(run, runtime_name, arena);
    return t;
}

/* An image can name IDs of 32 bits. The API server rejects the whole status for a group of more than 31, and older
 * servers also for such a user. */
static bool user_fits_api(const struct rt_user *who)
{
    for (size_t i = 0; i < who->groups.len; i++)
        if (who->groups.items[i] > INT32_MAX)
            return false;
    return who->uid <= INT32_MAX && who->gid <= INT32_MAX;
}

static const struct k8s_container_user *user_status(const struct rt_user *who, struct arena *arena)
{
    struct k8s_container_user *user = ARENA_NEW(arena, struct k8s_container_user);
    struct k8s_linux_container_user *ids = ARENA_NEW(arena, struct k8s_linux_container_user);
    if (!user || !ids)
        return NULL;
    *ids = (struct k8s_linux_container_user){ who->uid, who->gid, { who->groups.items, who->groups.len } };
    user->linux = ids;
    return user;
}

/* Its id, and how its process runs. false: the arena is full. */
static bool run_state(const struct rt_container *run, const char *runtime_name, struct arena *arena,
                      struct k8s_container_status *ret)
{
    ret->container_id = display_id(run, runtime_name, arena);
    ret->user = run->user && user_fits_api(run->user) ? user_status(run->user, arena) : NULL;
    if (run->state != RT_CONTAINER_RUNNING)
        return !arena_failed(arena);
    struct k8s_container_state_running *running = ARENA_NEW(arena, struct k8s_container_state_running);
    if (running)
        running->started_at = time_or_none(run->started_wall_ns);
    ret->state.running = running;
    return !arena_failed(arena);
}

/* ---- one container ---- */

#define POD_LAST_WORDS_BYTES (12 * KIB)

struct waiting {
    const char *reason, *message;
};

static struct waiting wait_for_word(const struct container_status_in *in, enum pod_reason reason_id, const char *text)
{
    return (struct waiting){ reason_name(reason_id), arena_strdup(in->arena, text) };
}

static bool waits_for_support(const struct container_status_in *in, const struct container_ref *c,
                              const struct container_record *rec, struct waiting *ret)
{
    (void)c, (void)rec;
    if (!in->r->live.unsupported)
        return false;
    *ret = wait_for_word(in, in->r->live.replaced ? REASON_REPLACED : REASON_CONFIG_ERROR, in->r->live.unsupported);
    return true;
}

static bool waits_for_creation(const struct container_status_in *in, const struct container_ref *c,
                               const struct container_record *rec, struct waiting *ret)
{
    (void)c;
    const struct retry *create = &rec->live.create;
    if (!create->reason ||
        (str_eq(create->reason, reason_name(REASON_POST_START_ERROR)) && backoff_due(create, in->now)))
        return false; /* it is the crash loop now that it waits for */
    ret->reason = arena_strdup(in->arena, create->reason);
    ret->message = arena_strdup(in->arena, create->message);
    return true;
}

static bool waits_for_image(const struct container_status_in *in, const struct container_ref *c,
                            const struct container_record *rec, struct waiting *ret)
{
    const struct retry *pull = &rec->live.pull;
    if (!pull->reason)
        return false;
    struct image_want image; /* the container's own, or that of a volume */
    (void)container_image_at(in->pod, c->spec, rec->live.images_present, &image);
    int64_t shown_boot_ns = pull_backoff_shown_boot_ns(rec);
    if (shown_boot_ns && shown_boot_ns <= in->now->boot_ns) {
        ret->reason = reason_name(REASON_PULL_BACKOFF);
        ret->message =
            reason_message(REASON_PULL_BACKOFF, in->arena, image.image, pull->reason, str_or(pull->message, ""));
        return true;
    }
    static const enum pod_reason with_image[] = { REASON_ERR_NEVER_PULL, REASON_INVALID_IMAGE, REASON_IMAGE_INSPECT };
    *ret = (struct waiting){ arena_strdup(in->arena, pull->reason), arena_strdup(in->arena, pull->message) };
    for (size_t i = 0; i < ARRAY_LEN(with_image); i++)
        if (str_eq(pull->reason, reason_name(with_image[i])))
            ret->message = reason_message(with_image[i], in->arena, image.image, str_or(pull->message, ""));
    return true;
}

static bool waits_for_restart(const struct container_status_in *in, const struct container_ref *c,
                              const struct container_record *rec, struct waiting *ret)
{
    if (rec->current->state != RT_CONTAINER_EXITED || container_is_done(in->pod, c, rec) || restart_is_counted(rec) ||
        restart_due_boot_ns(rec, in->policy) <= in->now->boot_ns)
        return false;
    char delay[32], name[640];
    ret->reason = reason_name(REASON_CRASH_LOOP);
    ret->message = reason_message(REASON_CRASH_LOOP, in->arena,
                                  k8s_duration_print(restart_wait_ms(rec, in->policy) * NS_PER_MS, delay), rec->name,
                                  pod_display_name(in->pod, name, sizeof(name)));
    return true;
}

typedef bool (*waits_fn)(const struct container_status_in *in, const struct container_ref *c,
                         const struct container_record *rec, struct waiting *ret);

static const waits_fn reasons_to_wait[] = { waits_for_support, waits_for_creation, waits_for_image, waits_for_restart };

static bool find_wait(const struct container_status_in *in, const struct container_ref *c,
                      const struct container_record *rec, struct waiting *ret)
{
    for (size_t i = 0; i < sizeof(reasons_to_wait) / sizeof(reasons_to_wait[0]); i++)
        if (reasons_to_wait[i](in, c, rec, ret))
            return true;
    return false;
}

/* The last words of all containers together are bounded, and each has its part of that; whole characters are shown. */
static const char *last_words(const struct container_status_in *in, const char *message)
{
    size_t room = POD_LAST_WORDS_BYTES / containers_len(in->pod), len = message ? strlen(message) : 0;
    if (len <= room)
        return message;
    return arena_strndup(in->arena, message, utf8_prefix_length(message, room));
}

static const struct k8s_container_state_terminated *terminated(const struct container_status_in *in,
                                                               const struct rt_container *i)
{
    return terminated_state(i, last_words(in, i->message), in->policy->runtime_name, in->arena);
}

/* A container that was only created leaves no record. The exit of a sidecar does not show whether its postStart hook
 * had ended, but the earlier status does. */
bool containers_have_initialized(const struct container_status_in *in)
{
    size_t inits = in->pod->spec.init_containers.len;
    for (size_t i = inits; i < inits + in->pod->spec.containers.len; i++) {
        const struct container_record *rec = container_record_at(in->r, i, containers_at(in->pod, i).spec->name);
        if (rec && (rec->current->state == RT_CONTAINER_EXITED || rec->previous->state == RT_CONTAINER_EXITED))
            return true;
    }
    if (!inits)
        return true;
    struct container_ref last = containers_at(in->pod, inits - 1);
    const struct container_record *rec = container_record_at(in->r, inits - 1, last.spec->name);
    if (last.kind != CONTAINER_INIT)
        return in->was_initialized && rec && rec->stop == RUN_STOP_POD &&
               container_has_passed(&last, rec, PROBE_STARTUP);
    bool was_stopped = in->r->stop != STOP_NONE && rec && rec->current->finished_wall_ns >= in->r->stop_wall_ns;
    return container_is_ready(&last, rec) && !was_stopped;
}

/* Returns true if a container that never ran counts as killed when its pod is over. As on a kubelet, a pod that never
 * initialized shows its first init container in this way, so that a Job's failure policy finds an exit code. */
static bool was_due(const struct container_status_in *in, const struct container_ref *c)
{
    if (c->kind == CONTAINER_MAIN)
        return in->has_initialized;
    return c->kind != CONTAINER_EPHEMERAL && c->index == 0;
}

/* A container of a pod that is over and that nobody saw end. */
static const struct k8s_container_state_terminated *lost(const struct container_status_in *in)
{
    struct k8s_container_state_terminated *t = ARENA_NEW(in->arena, struct k8s_container_state_terminated);
    if (!t)
        return NULL;
    t->exit_code = EXIT_CODE_KILLED;
    t->reason = reason_name(REASON_STATUS_UNKNOWN);
    t->message = reason_info(REASON_STATUS_UNKNOWN)->format;
    return t;
}

static void state_waiting(const struct container_status_in *in, struct waiting w, struct k8s_container_state *state)
{
    struct k8s_container_state_waiting *waiting = ARENA_NEW(in->arena, struct k8s_container_state_waiting);
    if (waiting)
        *waiting = (struct k8s_container_state_waiting){ w.reason, w.message };
    state->waiting = waiting;
}

/* An end that was reported could not be taken back: the API lets only those run again whose exit code says so. */
static bool comes_again_anyhow(const struct k8s_pod *pod, const struct container_ref *c,
                               const struct container_record *rec)
{
    return run_is_replaced(rec) ||
           (!container_is_done(pod, c, rec) && !container_restarts(pod, c, rec->current->exit_code));
}

/* Returns true if a completed init container must run again, as in a new sandbox, and cannot be pulled or created. */
static bool rerun_fails(const struct container_ref *c, const struct container_record *rec)
{
    const char *create = rec->live.create.reason;

    if (c->kind != CONTAINER_INIT || !container_is_ready(c, rec) || rec->live.end_is_final)
        return false;
    /* An error of the start belongs to the completed run: a runtime can start a container after the call timed out. */
    return rec->live.pull.reason || (create && !str_eq(create, reason_name(REASON_RUN_ERROR)));
}

/* The state of one that does not run. Returns the run that is shown as its last. */
static const struct rt_container *idle_state(const struct container_status_in *in, const struct container_ref *c,
                                             const struct container_record *rec, struct k8s_container_status *s)
{
    const struct rt_container *i = rec->current, *last = rec->previous;
    struct waiting w = { NULL, NULL };
    if (i->state == RT_CONTAINER_EXITED && !in->over && (!container_is_done(in->pod, c, rec) || rerun_fails(c, rec)) &&
        in->r->stop == STOP_NONE && find_wait(in, c, rec, &w)) {
        last = i;
        state_waiting(in, w, &s->state);
    } else if (i->state == RT_CONTAINER_EXITED && !in->over && in->r->stop == STOP_NONE &&
               comes_again_anyhow(in->pod, c, rec)) {
        last = i;
        const bool all = rec->stop == RUN_STOP_RESTART_ALL;
        const enum pod_reason reason_id = all ? REASON_RESTARTING_ALL : REASON_CONTAINER_CREATING;
        state_waiting(in, wait_for_word(in, reason_id, all ? reason_info(reason_id)->format : NULL), &s->state);
    } else if (i->state == RT_CONTAINER_EXITED) {
        s->state.terminated = terminated(in, i);
    } else if (in->over && last->state != RT_CONTAINER_EXITED && was_due(in, c)) {
        s->state.terminated = lost(in);
    } else if (last->state == RT_CONTAINER_EXITED &&
               (in->over || (in->r->stop != STOP_NONE && rec->live.in_flight != ACT_CONTAINER_START))) {
        s->state.terminated = terminated(in, last);
        s->container_id = s->state.terminated ? s->state.terminated->container_id : NULL;
        last = NULL;
    } else if (!in->pod->metadata.deletion_timestamp.has && find_wait(in, c, rec, &w)) {
        state_waiting(in, w, &s->state);
    } else {
        bool init = in->pod->spec.init_containers.len > 0;
        state_waiting(in, wait_for_word(in, init ? REASON_POD_INITIALIZING : REASON_CONTAINER_CREATING, NULL),
                      &s->state);
    }
    return last;
}

/* The status repeats the spec's mounts. If the pod then outgrew etcd's limit, no status would be accepted, and the pod
 * could not even be deleted. */
static bool mounts_fit_in_status(const struct k8s_pod *pod)
{
    enum { ENTRY_BYTES = 16, MOUNTS_BYTES_MAX = 128 * KIB };
    size_t bytes = 0;

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t k = 0; k < c->volume_mounts.len; k++) {
            const struct k8s_volume_mount *m = &c->volume_mounts.items[k];

            bytes += ENTRY_BYTES + strlen(str_or(m->name, "")) + strlen(str_or(m->mount_path, ""));
        }
    }
    return bytes <= MOUNTS_BYTES_MAX;
}

static bool add_mounts(const struct container_status_in *in, const struct container_ref *c,
                       struct k8s_container_status *s)
{
    size_t len = c->spec->volume_mounts.len;
    struct k8s_volume_mount_status *mounts = arena_alloc(in->arena, (len + 1) * sizeof(*mounts));
    if (!mounts)
        return false;
    for (size_t i = 0; i < len; i++) {
        const struct k8s_volume_mount *m = &c->spec->volume_mounts.items[i];
        bool deep;
        (void)mount_recursive_readonly(m, &deep, NULL);
        mounts[i] = (struct k8s_volume_mount_status){
            .name = m->name,
            .mount_path = m->mount_path,
            .read_only = m->read_only,
            .recursive_read_only = !m->read_only ? NULL
                                   : deep        ? "Enabled"
                                                 : "Disabled",
        };
    }
    s->volume_mounts.items = mounts;
    s->volume_mounts.len = len;
    return true;
}

static bool container_status_fill(const struct container_status_in *in, const struct container_ref *c,
                                  const struct container_record *rec, struct k8s_container_status *s)
{
    const struct rt_container *i = rec->current;
    const char *image = i->state == RT_CONTAINER_NONE ? rec->previous->image : i->image;
    uint32_t count = i->state == RT_CONTAINER_NONE ? rec->next_attempt : i->attempt;
    image = str_or(image, str_or(c->spec->image, ""));
    *s = (struct k8s_container_status){
        .name = c->spec->name,
        .image = str_or(arena_strndup(in->arena, image, strnlen(image, 2 * LIMIT_IMAGE_REF_BYTES)), ""),
        .image_id = str_or(arena_strdup(in->arena, str_or(rec->image_ref, i->image_id)), ""),
        .restart_count = (int32_t)count,
        .ready = c->kind != CONTAINER_EPHEMERAL && container_is_ready(c, rec),
        .started = { .has = c->kind != CONTAINER_EPHEMERAL, .value = container_is_started(c, rec) },
    };
    bool fits = run_state(i, in->policy->runtime_name, in->arena, s);
    /* The field belongs to an alpha feature. A spec can name a signal only where the cluster has enabled that. */
    if (c->spec->lifecycle && c->spec->lifecycle->stop_signal)
        s->stop_signal = i->stop_signal;
    const struct rt_container *last = i->state == RT_CONTAINER_RUNNING ? rec->previous : idle_state(in, c, rec, s);
    if (last && last->state == RT_CONTAINER_EXITED)
        s->last_state.terminated = terminated(in, last);
    if (i->id) {
        s->resources = i->state == RT_CONTAINER_RUNNING ? resources_in_force(&c->spec->resources, &i->resources,
                                                                             rec->applied.memory_request, in->arena)
                                                        : &c->spec->resources;
        if (!s->resources)
            return false;
        s->allocated_resources = c->spec->resources.requests;
    }
    if (in->observed->devices && c->kind == CONTAINER_MAIN) {
        s->allocated_resources_status.items = in->observed->devices[c->index].items;
        s->allocated_resources_status.len = in->observed->devices[c->index].len;
    }
    return fits;
}

static int container_status_by_name(const void *a, const void *b)
{
    const struct k8s_container_status *x = a, *y = b;
    return strcmp(x->name, y->name);
}

static const struct k8s_container_status *status_named(const struct k8s_container_status *items, size_t len,
                                                       const char *name)
{
    for (size_t i = 0; i < len; i++)
        if (str_eq(items[i].name, name))
            return &items[i];
    return NULL;
}

const struct k8s_container_status *pod_status_container(const struct k8s_pod_status *s, const char *name)
{
    const struct k8s_container_status *c = NULL;

    if (s)
        c = status_named(s->container_statuses.items, s->container_statuses.len, name);
    if (s && !c)
        c = status_named(s->init_container_statuses.items, s->init_container_statuses.len, name);
    if (s && !c)
        c = status_named(s->ephemeral_container_statuses.items, s->ephemeral_container_statuses.len, name);
    return c;
}

/* The statuses of init containers are in the order of the spec, unless another client has written them. */
static const struct k8s_container_status *reported_init_status(const struct k8s_pod *pod, const struct container_ref *c)
{
    const struct k8s_container_status *items = pod->status.init_container_statuses.items;
    const size_t len = pod->status.init_container_statuses.len;

    if (c->index < len && str_eq(items[c->index].name, c->spec->name))
        return &items[c->index];
    return status_named(items, len, c->spec->name);
}

/*
 * An init container runs again in a new sandbox. But unless its policy is Always, the API server rejects the whole
 * status if that takes back a reported exit, and the pod would stay Ready at its old address. Only the exits of such a
 * container are shown. Returns rec, or a changed shallow copy in *copy.
 */
static const struct container_record *record_to_show(const struct k8s_pod *pod, const struct container_ref *c,
                                                     const struct container_record *rec, bool may_restart_all,
                                                     struct container_record *copy)
{
    if (c->kind != CONTAINER_INIT)
        return rec;
    const struct k8s_container_status *reported = reported_init_status(pod, c);
    const struct container_ref as_main = { .kind = CONTAINER_MAIN, .spec = c->spec }; /* as the API server treats it */

    if (!reported || !reported->state.terminated || may_restart_all ||
        container_restarts(pod, &as_main, reported->state.terminated->exit_code))
        return rec;
    *copy = *rec;
    if (rec->current->state != RT_CONTAINER_EXITED && rec->previous->state == RT_CONTAINER_EXITED)
        copy->current = TAKE(copy->previous, &rt_container_none);
    copy->stop = RUN_STOP_NONE;
    copy->live.end_is_final = true;
    return copy;
}

bool container_statuses(const struct container_status_in *in, struct k8s_pod_status *status)
{
    const struct k8s_pod_spec *spec = &in->pod->spec;
    const bool may_restart_all = pod_may_restart_all(in->pod);
    const bool shows_mounts = mounts_fit_in_status(in->pod);
    size_t all = containers_len(in->pod);
    struct k8s_container_status *s = arena_alloc(in->arena, (all + 1) * sizeof(*s));
    if (!s)
        return false;
    for (size_t i = 0; i < all; i++) {
        struct container_ref c = containers_at(in->pod, i);
        const struct container_record *rec = container_record_at(in->r, i, c.spec->name);
        static const struct container_record none = { .current = &rt_container_none, .previous = &rt_container_none };
        struct container_record copy;
        if (!container_status_fill(in, &c, record_to_show(in->pod, &c, rec ? rec : &none, may_restart_all, &copy),
                                   &s[i]))
            return false;
        if (shows_mounts && !add_mounts(in, &c, &s[i]))
            return false;
    }
    if (in->r->verdict == VERDICT_REJECTED)
        return true; /* a refused pod has no container statuses */
    /* Init containers in their order, all others by name: as everybody is used to. */
    qsort(s + spec->init_containers.len, spec->containers.len, sizeof(*s), container_status_by_name);
    qsort(s + spec->init_containers.len + spec->containers.len, spec->ephemeral_containers.len, sizeof(*s),
          container_status_by_name);
    status->init_container_statuses.items = s;
    status->init_container_statuses.len = spec->init_containers.len;
    status->container_statuses.items = s + spec->init_containers.len;
    status->container_statuses.len = spec->containers.len;
    status->ephemeral_container_statuses.items = s + spec->init_containers.len + spec->containers.len;
    status->ephemeral_container_statuses.len = spec->ephemeral_containers.len;
    return true;
}

/* ---- one run, from the API ---- */

static const char *id_of(const char *reported)
{
    const char *at = reported ? strstr(reported, "://") : NULL;
    return at ? at + 3 : NULL;
}

struct rt_container run_of_end(const struct k8s_container_state_terminated *reported, uint32_t attempt)
{
    return (struct rt_container){ .state = RT_CONTAINER_EXITED,
                                  .attempt = attempt,
                                  .id = id_of(reported->container_id),
                                  .reason = reported->reason,
                                  .message = reported->message,
                                  .started_wall_ns = reported->started_at.unix_ns,
                                  .finished_wall_ns = reported->finished_at.unix_ns,
                                  .exit_code = reported->exit_code };
}

const struct k8s_container_state_terminated *run_reported_end(const struct k8s_container_status *reported)
{
    if (reported->state.terminated)
        return reported->state.terminated;
    const struct k8s_container_state_terminated *last = reported->last_state.terminated;
    bool same = last && reported->state.waiting && str_eq(last->container_id, reported->container_id);
    return same ? last : NULL;
}

struct rt_container run_of_status(const struct k8s_container_status *reported, uint32_t attempt,
                                  struct rt_user *ret_user)
{
    const struct k8s_linux_container_user *who = reported->user ? reported->user->linux : NULL;
    const struct k8s_container_state_terminated *end = run_reported_end(reported);
    struct rt_container run =
        end ? run_of_end(end, attempt)
            : (struct rt_container){ .state = RT_CONTAINER_RUNNING,
                                     .attempt = attempt,
                                     .started_wall_ns = reported->state.running->started_at.unix_ns };
    run.id = id_of(reported->container_id);
    run.stop_signal = reported->stop_signal;
    if (who) {
        *ret_user =
            (struct rt_user){ who->uid, who->gid, { who->supplemental_groups.items, who->supplemental_groups.len } };
        run.user = ret_user;
    }
    return run;
}
