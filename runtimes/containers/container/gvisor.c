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
#include "base/unix_socket.h"
#include "container_private.h"

enum { KILL_DEADLINE_MS = 30 * 1000 };

bool container_is_in_gvisor(const struct container *c)
{
    return c && container_method(c)->runtime == RT_RUNTIME_GVISOR;
}

/* The state remains if the supervisor was killed. */
int gvisor_remove_state(const struct container *c, struct err *err)
{
    if (!container_is_in_gvisor(c))
        return 0;
    AUTO(free) char *path = xasprintf("%s/%s_sandbox:%s.state", c->s->state_dir, c->record.id, c->record.sandbox_id);
    const int r = path_presence(path, err);

    if (r == PATH_PRESENT)
        return rt_sandbox_remove_runtime_state(c->s->run_dir, c->record.id, err);
    return r < 0 ? r : 0;
}

/* ---- limits ---- */

void gvisor_report_ignored(struct rt_bundle *b, const struct rt_resources *pod_limits)
{
    const struct rt_container_config *config = b->config;
    const struct rt_resources *own = &config->resources;
    const bool ignores_memory = own->memory_bytes > 0 && pod_limits->memory_bytes <= 0;
    const bool ignores_cpu = own->cpu_quota_us > 0 && pod_limits->cpu_quota_us <= 0;

    if (ignores_memory || ignores_cpu)
        rt_bundle_report(b, RT_EVENT_SETTING_IGNORED,
                         "resources.limits: gVisor limits only whole pods; set limits for every container or the pod");
    if (config->security.selinux.type || config->security.app_armor == RT_APP_ARMOR_LOCALHOST)
        rt_bundle_report(b, RT_EVENT_SETTING_IGNORED,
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

struct pin_job {
    struct rt_cgroups *cgroups;
    const char *cgroup;
    struct rt_resources cpusets;
};

static int pin_on_worker(void *user, struct err *err)
{
    const struct pin_job *job = user;

    return rt_cgroup_update(job->cgroups, job->cgroup, &job->cpusets, err);
}

static struct rt_resources wanted_cpusets(const struct container *c, struct arena *arena)
{
    struct pod_cpusets all = { CPUSET_EMPTY, CPUSET_EMPTY };

    rt_by_pod_each(&c->s->objects.by_pod, container_kind.pod_uid(&c->record), add_container_cpusets, &all);
    AUTO(free) char *cpus = cpuset_format(&all.cpus), *mems = cpuset_format(&all.mems);
    const struct rt_resources wanted = { .cpuset_cpus = str_or(cpus, NULL), .cpuset_mems = str_or(mems, NULL) };
    return rt_resources_copy(arena, &wanted);
}

/* The operations of a pod's containers overlap, so this repeats until what it has written is current. */
int gvisor_pin(const struct container *c, struct err *err)
{
    FIBER_UNCANCELLABLE;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct pin_job job = { .cgroups = c->s->cgroups };

    for (;;) {
        const struct rt_sandbox_place *sandbox = rt_sandboxes_place(c->s->sandboxes, c->record.sandbox_id);
        const struct rt_resources wanted = wanted_cpusets(c, arena);

        if (!sandbox || json_equal(&rt_resources_type, &wanted, &job.cpusets))
            return 0;

        AUTO(free) char *cgroup = rt_sandbox_gvisor_cgroup(c->s->cgroups, sandbox);
        job.cgroup = cgroup;
        job.cpusets = wanted;
        const int r = fiber_run_on_worker(WORKER_RUNTIME, pin_on_worker, &job, err);
        if (r < 0)
            return r;
    }
}

static int gvisor_repin(struct rt_operation *o, struct err *err)
{
    return o->object ? gvisor_pin(o->object, err) : 0;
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
                                 RT_OPERATION_BOUND_MS, gvisor_repin);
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

/* The proxy limits the time of the start. */
int gvisor_start(const struct container *c, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" RT_GVISOR_START_SOCKET, c->object.dir);

    effect("start");
    AUTO(close) int fd = unix_connect_at(AT_FDCWD, path, SOCK_STREAM | SOCK_NONBLOCK, NULL);
    if (fd == -ECONNREFUSED) /* The start has a result already. */
        return 0;

    const int r = fd < 0 ? fd : fiber_wait_fd(fd, LOOP_READ, -1);
    if (r < 0)
        return err_errno(err, -r, "request the container's start");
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

static int run_runsc_port_forward(const struct rt_container_manager *s, const struct rt_sandbox_place *sandbox,
                                  uint16_t port, const char *socket_path, struct err *err)
{
    AUTO(runtime_command_done) struct runtime_command command = { 0 };
    AUTO(free) char *number = xasprintf("%u", port);
    const char *const args[] = { "--stream", socket_path, sandbox->id, number, NULL };
    const int r = runtime_command_start(&command, s, sandbox->runtime, "port-forward", args, err);

    if (r < 0)
        return r;
    return runtime_command_wait(&command, err);
}

int gvisor_forward(const struct rt_container_manager *s, const struct rt_sandbox_place *sandbox, uint16_t port,
                   struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/sandboxes/%s/ns", s->run_dir, sandbox->id); /* Only root can enter it. */
    AUTO(close) int dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (dir_fd < 0)
        return err_errno(err, errno, "create a socket in %s", dir);
    AUTO(free) char *name = xasprintf("port.%lld.%d", (long long)clock_wall_ns(), dir_fd);
    AUTO(close) int listen_fd = unix_listen_at(dir_fd, name, SOCK_STREAM | SOCK_NONBLOCK, 0600, NULL);
    if (listen_fd < 0)
        return err_errno(err, -listen_fd, "create a socket in %s", dir);

    AUTO(free) char *short_path = xasprintf("/proc/%d/fd/%d/%s", (int)getpid(), dir_fd, name);
    const int r = run_runsc_port_forward(s, sandbox, port, short_path, err);
    (void)unlinkat(dir_fd, name, 0);
    if (r < 0)
        return r;

    const int fd = accept4(listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "accept runsc's connection");
    return fd;
}
