/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gvisor.c - what differs for a container in a gVisor sandbox.
 *
 * Such a container has no process and no cgroup on the node. Its recorded pid is that of a proxy process, which
 * forwards signals and exits with the container (programs/oarsman-run/gvisor_proxy.c).
 */
#include "rt/gvisor.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cpuset.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "container_private.h"

enum { KILL_DEADLINE_MS = 30 * 1000 };

bool container_is_in_gvisor(const struct container *c)
{
    return c && container_method(c)->runtime == RT_RUNTIME_GVISOR;
}

/* The state remains if the supervisor was killed, and in the pods of 0.2.0, where each container is a sandbox. */
int gvisor_remove_state(const struct container *c, struct err *err)
{
    if (container_method(c)->cgroup != RT_CGROUP_BY_RUNTIME)
        return 0;
    const char *sandbox_id = container_is_in_gvisor(c) ? c->record.sandbox_id : c->record.id;
    AUTO(free) char *path = xasprintf("%s/%s_sandbox:%s.state", c->s->state_dir, c->record.id, sandbox_id);
    const int r = path_presence(path, err);

    if (r == PATH_PRESENT)
        return rt_sandbox_remove_runtime_state(c->s->run_dir, c->record.id, err);
    return r < 0 ? r : 0;
}

/* ---- limits ---- */

void gvisor_report_ignored(struct container_operation *o)
{
    const struct rt_container_config *config = o->bundle.config;
    const struct rt_resources *own = &config->resources, *pod = &o->pod_limits.pod.limits;
    const bool ignores_memory = own->memory_bytes > 0 && pod->memory_bytes <= 0;
    const bool ignores_cpu = own->cpu_quota_us > 0 && pod->cpu_quota_us <= 0;

    if (ignores_memory || ignores_cpu)
        rt_bundle_report(&o->bundle, RT_EVENT_SETTING_IGNORED,
                         "resources.limits: gVisor limits only whole pods; set limits for every container or the pod");
    if (config->security.selinux.type || config->security.app_armor == RT_APP_ARMOR_LOCALHOST)
        rt_bundle_report(&o->bundle, RT_EVENT_SETTING_IGNORED,
                         "securityContext: gVisor applies neither seLinuxOptions nor appArmorProfile");
}

struct pod_cpusets {
    struct cpuset cpus, mems;
};

static void add_container_cpusets(void *user, void *item)
{
    struct pod_cpusets *all = user;
    const struct container *c = item;
    struct cpuset set;

    if (container_is_alive(c) && cpuset_parse(c->record.resources.cpuset_cpus, &set) == 0)
        all->cpus = cpuset_union(&all->cpus, &set);
    if (container_is_alive(c) && cpuset_parse(c->record.resources.cpuset_mems, &set) == 0)
        all->mems = cpuset_union(&all->mems, &set);
}

static void gvisor_pin_write(struct rt_operation *op)
{
    const struct container_operation *o = container_of(op, struct container_operation, op);

    (void)rt_cgroup_update(((struct container *)op->object)->s->cgroups, o->gvisor_cgroup, &o->resources, &op->err);
}

/* The operations of a pod's containers overlap, so this repeats until what it has written is current. */
static void gvisor_pin_reconcile(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    const struct container *c = op->object;
    const struct rt_sandbox_place *sandbox = rt_sandboxes_place(c->s->sandboxes, c->record.sandbox_id);
    struct pod_cpusets all = { CPUSET_EMPTY, CPUSET_EMPTY };

    rt_by_pod_each(&c->s->objects.by_pod, container_kind.pod_uid(&c->record), add_container_cpusets, &all);
    AUTO(free) char *cpus = cpuset_format(&all.cpus), *mems = cpuset_format(&all.mems);
    const struct rt_resources wanted = { .cpuset_cpus = str_or(cpus, NULL), .cpuset_mems = str_or(mems, NULL) };
    if (op->err.code < 0 || !sandbox || json_equal(&rt_resources_type, &wanted, &o->resources)) {
        op->next(op);
        return;
    }
    if (!op->arena)
        op->arena = arena_new(SIZE_MAX);
    AUTO(free) char *cgroup = rt_sandbox_gvisor_cgroup(c->s->cgroups, sandbox);
    o->gvisor_cgroup = arena_strdup(op->arena, cgroup);
    o->resources = rt_resources_copy(op->arena, &wanted);
    rt_operation_worker(op, WORKER_RUNTIME, gvisor_pin_write, gvisor_pin_reconcile);
}

void gvisor_pin(struct rt_operation *o, rt_operation_fn next)
{
    container_of(o, struct container_operation, op)->resources = (struct rt_resources){ .cpuset_cpus = NULL };
    o->next = next;
    gvisor_pin_reconcile(o);
}

static void gvisor_repin_run(struct rt_operation *o)
{
    if (o->object)
        gvisor_pin(o, rt_operation_end);
    else
        rt_operation_end(o);
}

static void gvisor_repin_done(void *user, const struct err *err, const void *result)
{
    (void)user;
    (void)result;
    if (err && err->code < 0 && err->code != -ENOENT) /* The sandbox may have ended too. */
        log_warn("container", "cannot narrow the CPUs of a gVisor pod", "error=" LOG_Q, LOG_QUOTE(err->msg));
}

void gvisor_release_cpus(struct container *c)
{
    if (c->record.resources.cpuset_cpus && container_is_in_gvisor(c) && !c->s->objects.observed)
        (void)rt_operation_start(&c->s->objects, c->record.id, &(struct rt_call){ .done = gvisor_repin_done },
                                 gvisor_repin_run);
}

/* ---- start ---- */

int gvisor_has_started(const struct container *c, struct err *err)
{
    AUTO(free) char *started = xasprintf("%s/" RT_GVISOR_STARTED, c->object.dir);
    AUTO(free) char *refused = xasprintf("%s/" RT_GVISOR_REFUSED, c->object.dir);
    AUTO(buf_done) struct buf text = BUF_INIT(ERR_MSG_MAX);
    int r = path_presence(started, err);

    if (r == PATH_PRESENT)
        return 1;
    if (r < 0)
        return r;
    r = file_read_optional(AT_FDCWD, refused, &text, err);
    if (r < 0)
        return r;
    (void)err_set(err, -EIO, "%s", str_or(buf_str(&text), "the container was killed during its start"));
    return 0;
}

static void gvisor_on_start_result(struct loop_fd *f, int events)
{
    struct container_operation *o = container_of(f, struct container_operation, start_socket.watch);

    (void)events;
    loop_fd_stop(f);
    cleanup_close(&o->start_socket.fd);
    o->op.next(&o->op);
}

/* The proxy limits the time of the start. */
int gvisor_start(struct container_operation *o, rt_operation_fn next)
{
    const struct container *c = o->op.object;
    AUTO(close) int dir_fd = open(c->object.dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(close) int fd = dir_fd < 0 ? -1 : socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct sockaddr_un address = { .sun_family = AF_UNIX };

    if (fd < 0)
        return err_errno(&o->op.err, errno, "create the start socket");
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/" RT_GVISOR_START_SOCKET, dir_fd);
    loop_fd_init(&o->start_socket.watch, c->s->loop, "gVisor start", gvisor_on_start_result);
    effect("start");
    const int r = connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0
                      ? -errno
                      : loop_fd_start(&o->start_socket.watch, fd, LOOP_READ);
    if (r == -ECONNREFUSED) {
        next(&o->op);
        return 0;
    }
    if (r < 0)
        return err_errno(&o->op.err, -r, "request the container's start");
    o->start_socket.fd = TAKE_FD(fd);
    o->op.next = next;
    return 0;
}

/* ---- kill ---- */

struct kill_command {
    struct proc proc;
    struct list node;
};

static void kill_command_free(struct kill_command *k)
{
    list_remove(&k->node);
    proc_done(&k->proc);
    free(k);
}

/* A failure means that the process or the sandbox has already exited. */
static void kill_command_on_exit(struct proc *p, const struct proc_exit *exit)
{
    (void)exit;
    kill_command_free(container_of(p, struct kill_command, proc));
}

int gvisor_kill(const struct container *c, int64_t pid)
{
    AUTO(free) char *which = pid ? xasprintf("--pid=%lld", (long long)pid) : xstrdup("--all");
    const char *const args[] = { which, c->record.id, "KILL", NULL };
    AUTO(strv_free) char **argv = runtime_command_line(c->s, c->record.runtime, "kill", args);
    const struct proc_spec spec = { .path = argv[0], .argv = (const char *const *)argv };
    const struct proc_opts opts = { .deadline_ms = KILL_DEADLINE_MS, .outlives_owner = true };
    struct kill_command *k = NEW(struct kill_command);
    struct err err = ERR_INIT;

    list_push_back(&c->s->kills, &k->node);
    proc_init(&k->proc, c->s->loop, "runsc kill", kill_command_on_exit);
    effect("kill in gVisor");
    if (proc_start(&k->proc, &spec, &opts, &err) < 0)
        kill_command_free(k);
    return err.code;
}

void gvisor_abandon_kills(struct rt_container_manager *s)
{
    struct kill_command *k;

    list_each(k, &s->kills, struct kill_command, node)
        kill_command_free(k);
}

/* ---- statistics ---- */

#define RUNSC_AMOUNT_FIELDS(F) F(value, uint64_t, total, "total", 0) F(value, uint64_t, usage, "usage", 0)
JSON_DEFINE(runsc_amount, RUNSC_AMOUNT_FIELDS);
#define RUNSC_RESOURCE_FIELDS(F) F(embed, runsc_amount, used, "usage", 0) F(value, uint64_t, current, "current", 0)
JSON_DEFINE(runsc_resource, RUNSC_RESOURCE_FIELDS);
#define RUNSC_STATS_FIELDS(F)                     \
    F(embed, runsc_resource, cpu, "cpu", 0)       \
    F(embed, runsc_resource, memory, "memory", 0) \
    F(embed, runsc_resource, pids, "pids", 0)
JSON_DEFINE(runsc_stats, RUNSC_STATS_FIELDS);
#define RUNSC_EVENT_FIELDS(F) F(embed, runsc_stats, data, "data", JSON_REQUIRED)
JSON_DEFINE(runsc_event, RUNSC_EVENT_FIELDS);

struct rt_container_usage gvisor_usage(struct rt_containers *cs, const char *id)
{
    const struct container *c = map_get(&manager_of(cs)->objects.by_id, id);
    struct rt_container_usage usage = { .cgroup = NULL };

    if (!container_is_in_gvisor(c) || !container_is_alive(c))
        return usage;
    AUTO(free) char *path = xasprintf("%s/" RT_GVISOR_STATS, c->object.dir);
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    struct runsc_event event;
    struct stat st;

    if (stat(path, &st) < 0)
        return usage;
    if (file_read(AT_FDCWD, path, &text, NULL) < 0)
        return usage;
    if (json_decode(&runsc_event_type, buf_str(&text), text.len, NULL, arena, &event, NULL) < 0)
        return usage;
    usage.reported = (struct rt_container_stats){ .cpu_usage_ns = event.data.cpu.used.total,
                                                  .memory_usage_bytes = event.data.memory.used.usage,
                                                  .memory_working_set_bytes = event.data.memory.used.usage,
                                                  .pids = event.data.pids.current };
    usage.reported_wall_ns = ns_from_seconds(st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
    return usage;
}

/* ---- port-forward: runsc connects to our socket, passes its end into the sandbox, and exits ---- */

static void gvisor_forward_finish(struct runtime_command *command, const struct err *failure)
{
    struct gvisor_forward *f = container_of(command, struct gvisor_forward, command);
    const int fd = failure ? -1 : accept4(f->listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    struct err err = ERR_INIT;

    if (fd < 0 && !failure) {
        (void)err_errno(&err, errno, "accept runsc's connection");
        failure = &err;
    }
    (void)unlinkat(f->dir_fd, f->name, 0);
    cleanup_close(&f->listen_fd);
    cleanup_close(&f->dir_fd);
    f->fn(f, fd, failure);
}

void gvisor_forward(struct gvisor_forward *f, const struct rt_container_manager *s,
                    const struct rt_sandbox_place *sandbox, uint16_t port, gvisor_forward_fn fn)
{
    AUTO(free) char *dir = xasprintf("%s/sandboxes/%s/ns", s->run_dir, sandbox->id); /* Only root can enter it. */
    AUTO(free) char *number = xasprintf("%u", port);
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const char *const args[] = { "--stream", address.sun_path, sandbox->id, number, NULL };
    struct err err = ERR_INIT;

    f->fn = fn;
    f->dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    f->listen_fd = f->dir_fd < 0 ? -1 : socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    (void)snprintf(f->name, sizeof(f->name), "port.%lld.%d", (long long)clock_wall_ns(), f->listen_fd);
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "/proc/%d/fd/%d/%s", (int)getpid(), f->dir_fd, f->name);
    int r = -1;
    if (f->listen_fd >= 0)
        r = bind(f->listen_fd, (const struct sockaddr *)&address, sizeof(address));
    if (r >= 0)
        r = listen(f->listen_fd, 1);
    if (r < 0)
        (void)err_errno(&err, errno, "create a socket in %s", dir);
    else
        (void)runtime_command_start(&f->command, s, sandbox->runtime, "port-forward", args, gvisor_forward_finish,
                                    &err);
    if (err.code < 0)
        gvisor_forward_finish(&f->command, &err);
}
