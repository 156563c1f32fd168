/* SPDX-License-Identifier: Apache-2.0 */
/* former.c - collects the evidence for former_decide.c. It reads /proc only if a pod may be another agent's. */
#include "leftovers/former.h"

#include <errno.h>
#include <fcntl.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "instance/layout.h"
#include "leftovers_private.h"

#define K0S_ROOT_DIR "/var/lib/k0s/kubelet"

struct former_pod {
    bool has_kubelet_dir;
};

struct former_search {
    const struct config *config;
    struct arena *arena;
    struct err *err;
    const char *pods_dir;             /* It is being listed. */
    struct map pods;                  /* UID → struct former_pod */
    struct map foreign_cgroups;       /* a set */
    struct neighbours neighbours;     /* Their pods are not former ones. */
    struct former_process *processes; /* of all those pods */
};

static void former_search_done(struct former_search *s)
{
    map_done(&s->pods);
    map_done(&s->foreign_cgroups);
    neighbours_done(&s->neighbours);
}
DEFINE_CLEANUP_DONE(struct former_search, former_search_done)

/* ---- the pods ---- */

static struct former_pod *former_add_pod(struct former_search *s, const char *uid)
{
    struct former_pod *pod = map_get(&s->pods, uid);

    if (!pod) {
        pod = ARENA_NEW(s->arena, struct former_pod);
        (void)map_put(&s->pods, uid, pod);
    }
    return pod;
}

static int former_visit_pod_dir(int dir_fd, const char *name, void *user)
{
    struct former_search *s = user;

    (void)dir_fd;
    if (is_pod_uid(name) && pod_dir_is_of_kubelet(s->pods_dir, name))
        former_add_pod(s, name)->has_kubelet_dir = true;
    return 0;
}

/* A former agent with another root directory still shares the logs. */
static int former_visit_log_dir(int dir_fd, const char *name, void *user)
{
    struct former_search *s = user;
    const char *separator = strrchr(name, '_');

    (void)dir_fd;
    if (separator && is_pod_uid(separator + 1) && !leftovers_may_exist(s->pods_dir, separator + 1))
        (void)former_add_pod(s, separator + 1);
    return 0;
}

/* An unusable directory is reported by the code that needs it. */
static int former_list(struct former_search *s, const char *dir, path_each_fn fn)
{
    struct err cause = ERR_INIT;

    return path_each(dir, fn, s, &cause) < 0 ? err_if_transient(s->err, &cause) : 0;
}

static int former_list_root(struct former_search *s, const char *root_dir)
{
    s->pods_dir = arena_printf(s->arena, "%s/pods", root_dir);
    return former_list(s, s->pods_dir, former_visit_pod_dir);
}

static int former_list_pods(struct former_search *s, enum former_scope scope)
{
    static const char *const usual_roots[] = { KUBELET_ROOT_DIR, K0S_ROOT_DIR };

    for (size_t i = 0; scope != FORMER_OWN_DIRS && i < ARRAY_LEN(usual_roots); i++) {
        const int is_in_use = scope == FORMER_ALL_DIRS ? 0 : kubelet_listens_in(usual_roots[i], s->err);

        if (is_in_use < 0)
            return is_in_use;
        if (!is_in_use && former_list_root(s, usual_roots[i]) < 0)
            return s->err->code;
    }
    if (former_list_root(s, s->config->root_dir) < 0)
        return s->err->code;
    return former_list(s, s->config->pod_logs_dir, former_visit_log_dir);
}

/* ---- their processes ---- */

/* The file counts as empty if the process has exited. */
static int former_read_proc(const struct former_search *s, pid_t pid, const char *name, struct buf *ret)
{
    AUTO(free) char *path = xasprintf("/proc/%d/%s", (int)pid, name);
    struct err cause = ERR_INIT;

    return file_read(AT_FDCWD, path, ret, &cause) < 0 ? err_if_transient(s->err, &cause) : 0;
}

static int former_visit_process(int dir_fd, const char *name, void *user)
{
    struct former_search *s = user;
    AUTO(buf_done) struct buf cgroups = BUF_INIT(LIMIT_CONFIG_BYTES), stat = BUF_INIT(LIMIT_PATH_BYTES);
    struct former_process p = { .next = s->processes };
    int64_t pid;

    (void)dir_fd;
    if (str_to_i64(name, 1, INT32_MAX, &pid) < 0)
        return 0;
    p.pid = (pid_t)pid;
    if (former_read_proc(s, p.pid, "cgroup", &cgroups) < 0)
        return s->err->code;
    if (!former_parse_cgroup(buf_str(&cgroups), s->arena, &p) || !map_get(&s->pods, p.pod_uid))
        return 0;
    if (former_read_proc(s, p.pid, "stat", &stat) < 0)
        return s->err->code;
    if (former_parse_stat(buf_str(&stat), s->arena, &p))
        s->processes = arena_copy(s->arena, &p, sizeof(p));
    return 0;
}

static bool former_agent_uses_cri(const struct config *c)
{
    return !str_empty(c->cri_endpoint) || leftovers_may_exist(c->run_dir, INSTANCE_BACKENDS_DIR);
}

/* A parent inside the container is no evidence, because a pod can give its processes any name. */
static int former_examine(struct former_search *s, struct former_process *p)
{
    AUTO(buf_done) struct buf cgroups = BUF_INIT(LIMIT_CONFIG_BYTES), stat = BUF_INIT(LIMIT_PATH_BYTES);
    AUTO(free) char *records_dir = instance_records_dir(s->config);
    const struct former_pod *pod = map_get(&s->pods, p->pod_uid);
    struct former_process parent = { .name = "" };

    if (former_read_proc(s, p->parent_pid, "cgroup", &cgroups) < 0)
        return s->err->code;
    if (former_parse_cgroup(buf_str(&cgroups), s->arena, &parent) && str_eq(parent.cgroup, p->cgroup))
        return 0;
    if (former_read_proc(s, p->parent_pid, "stat", &stat) < 0)
        return s->err->code;
    (void)former_parse_stat(buf_str(&stat), s->arena, &parent);
    const bool is_own_program = former_supervisor_of(p->name) == SUPERVISOR_OARSMAN;
    const struct former_evidence evidence = {
        .supervisor = is_own_program ? SUPERVISOR_OARSMAN : former_supervisor_of(parent.name),
        .has_kubelet_dir = pod->has_kubelet_dir,
        .has_record = leftovers_may_exist(records_dir, p->pod_uid),
        .uses_cri = former_agent_uses_cri(s->config),
    };
    p->is_leader = true;
    p->has_shim = evidence.supervisor == SUPERVISOR_SHIM;
    if (former_is_foreign(&evidence) && !is_pod_of_neighbour(&s->neighbours, p->pod_uid))
        (void)map_put(&s->foreign_cgroups, p->cgroup, p);
    return 0;
}

int former_find(const struct config *config, enum former_scope scope, struct arena *arena, struct former_process **ret,
                struct err *err)
{
    AUTO(former_search_done) struct former_search s = { .config = config, .arena = arena, .err = err };

    *ret = NULL;
    if (former_list_pods(&s, scope) < 0)
        return err->code;
    if (map_len(&s.pods) == 0)
        return 0;
    if (path_each("/proc", former_visit_process, &s, err) < 0)
        return err->code;
    if (s.processes && neighbours_find(config, &s.neighbours, err) < 0)
        return err->code;
    for (struct former_process *p = s.processes; p; p = p->next)
        if (former_examine(&s, p) < 0)
            return err->code;
    while (s.processes) {
        struct former_process *p = s.processes;

        s.processes = p->next;
        if (!map_get(&s.foreign_cgroups, p->cgroup))
            continue;
        p->next = *ret;
        *ret = p;
    }
    return 0;
}

int former_refuse(const struct config *config, enum former_scope scope, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct former_process *found;

    if (former_find(config, scope, arena, &found, err) < 0)
        return err->code;
    if (!found)
        return 0;
    return err_set(err, -EBUSY,
                   "the containers of a former node agent still run (such as pid %d of the pod with UID %s), so their "
                   "pods would run twice: convert the node with oarsman join --replace, or disable that agent and end "
                   "them with k3s-killall.sh, rke2-killall.sh or a reboot",
                   (int)found->pid, found->pod_uid);
}
