/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sandbox_life.c - the lifecycle of a sandbox, driven by the event loop.
 *
 * Creation plans the network and writes the record. One worker then creates the namespaces, while another creates the
 * files and the cgroup. The last steps start oarsman-pause if it is needed, attach the network, set the network
 * sysctls, start the sandbox container if there is one, and write the record again.
 *
 * Teardown has two steps that can be requested separately. Stop detaches the network and releases the namespaces.
 * Remove does the same if necessary, and then deletes the rest. Both work from any state.
 *
 * A user namespace owns the other namespaces, so the pod's root can configure its network. An oarsman-pause that was
 * started but not recorded is found by its arguments.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "sandbox_internal.h"
#include "selinux_labels/label.h"

/* ---- the configuration ---- */

const void *sandbox_copy_config(struct arena *a, const void *config)
{
    const struct rt_sandbox_config *from = config;
    struct rt_sandbox_config *to = arena_copy(a, from, sizeof(*from));
    struct rt_port_mapping *ports = arena_copy(a, from->ports, from->ports_len * sizeof(*ports));
    struct rt_sysctl *sysctls = arena_copy(a, from->sysctls, from->sysctls_len * sizeof(*sysctls));

    if (arena_failed(a))
        return NULL;
    for (size_t i = 0; i < from->ports_len; i++)
        ports[i].host_ip = arena_strdup(a, ports[i].host_ip);
    for (size_t i = 0; i < from->sysctls_len; i++)
        sysctls[i] = (struct rt_sysctl){ arena_strdup(a, sysctls[i].name), arena_strdup(a, sysctls[i].value) };
    to->ports = ports;
    to->sysctls = sysctls;
    to->uid = arena_strdup(a, from->uid);
    to->name = arena_strdup(a, from->name);
    to->namespace_ = arena_strdup(a, from->namespace_);
    to->hostname = arena_strdup(a, from->hostname);
    to->log_directory = arena_strdup(a, from->log_directory);
    to->cgroup_parent = arena_strdup(a, from->cgroup_parent);
    to->runtime_handler = arena_strdup(a, from->runtime_handler);
    to->selinux = selinux_options_copy(a, &from->selinux);
    to->dns_servers = rt_strings_copy(a, &from->dns_servers);
    to->dns_searches = rt_strings_copy(a, &from->dns_searches);
    to->dns_options = rt_strings_copy(a, &from->dns_options);
    to->labels = rt_labels_copy(a, &from->labels);
    to->annotations = rt_labels_copy(a, &from->annotations);
    to->sandbox_volumes = rt_labels_copy(a, &from->sandbox_volumes);
    return to;
}

void sandbox_describe(struct rt_objects *all, const void *config, struct arena *a, void *record)
{
    const struct rt_sandbox_config *c = config;
    struct sandbox_record *r = record;
    char machine[HOST_NAME_MAX + 1] = "";

    (void)all;
    if (!c->hostname)
        (void)gethostname(machine, sizeof(machine));
    r->uid = arena_strdup(a, c->uid);
    r->name = arena_strdup(a, c->name);
    r->namespace_ = arena_strdup(a, c->namespace_);
    r->attempt = c->attempt;
    r->hostname = arena_strdup(a, c->hostname ? c->hostname : machine);
    r->log_directory = arena_strdup(a, c->log_directory);
    r->cgroup_parent = arena_strdup(a, c->cgroup_parent);
    r->runtime_handler = arena_strdup(a, c->runtime_handler);
    r->own_network = c->network != RT_NS_NODE;
    r->own_ipc = c->ipc != RT_NS_NODE;
    r->shared_pid = c->pid == RT_NS_POD;
    r->host_pid = c->pid == RT_NS_NODE;
    r->users = c->users;
    r->labels = rt_labels_copy(a, &c->labels);
    r->annotations = rt_labels_copy(a, &c->annotations);
    r->created_wall_ns = clock_wall_ns();
    r->resources = c->resources;
    r->size = c->size;
    r->overhead = c->overhead;
}

/* ---- create ---- */

static struct namespaces_request namespaces_request_of(const struct rt_operation *o)
{
    const struct sandbox *b = o->object;
    const struct rt_sandbox_config *config = o->config;

    return (struct namespaces_request){
        .net_path = b->place.net_ns,
        .ipc_path = b->place.ipc_ns,
        .uts_path = b->place.uts_ns,
        .user_path = b->place.user_ns,
        .users = b->record.users,
        .hostname = b->record.hostname,
        .sysctls = config->sysctls,
        .sysctls_len = config->sysctls_len,
        .disable_ipv6 = b->disable_ipv6,
    };
}

static void sandbox_complete(struct rt_operation *o)
{
    struct sandbox *b = o->object;

    if (o->err.code < 0) {
        rt_create_fail(o);
        return;
    }
    b->record.made = true;
    if (rt_object_save(b, &o->err) < 0) {
        b->record.made = false;
        rt_create_fail(o);
        return;
    }
    sandbox_watch_pause(b, false);
    standby_enable(b);
    sandbox_kind.view(o);
}

static void sandbox_created(struct rt_operation *o)
{
    if (o->err.code < 0)
        rt_create_fail(o);
    else
        sandbox_notify_plugins(o, NRI_RUN_POD, sandbox_complete);
}

/* A sandboxed runtime copies the addresses and routes when it starts, so it comes last. */
static void sandbox_on_network_ready(struct rt_operation *o)
{
    if (o->err.code == 0 && container_of(o, struct sandbox_operation, op)->runtime.path)
        sandbox_container_start(o, sandbox_created);
    else
        sandbox_created(o);
}

static void sandbox_set_network_sysctls(struct rt_operation *o)
{
    const struct namespaces_request req = namespaces_request_of(o);

    (void)namespaces_set_network_sysctls(&req, &o->err);
}

static void sandbox_configure_network(struct rt_operation *o)
{
    const struct rt_sandbox_config *config = o->config;

    if (namespaces_have_network_sysctls(config->sysctls, config->sysctls_len))
        rt_operation_worker(o, WORKER_RUNTIME, sandbox_set_network_sysctls, sandbox_on_network_ready);
    else
        sandbox_on_network_ready(o);
}

static void sandbox_on_attached(void *user, const struct err *err, const void *result)
{
    const struct rt_attachment *attachment = result;
    struct rt_operation *o = user;
    struct sandbox *b = o->object;
    struct arena *a = b->object.arena;

    if (err) {
        err_copy(&o->err, err);
        rt_create_fail(o);
        return;
    }
    const struct rt_strings ips = rt_strings_copy(a, &attachment->addresses);
    b->record.ips.items = ips.items;
    b->record.ips.len = ips.len;
    b->record.network.text = arena_strndup(a, attachment->record.text, attachment->record.len);
    b->record.network.len = attachment->record.len;
    sandbox_configure_network(o);
}

static int sandbox_plan_network(struct rt_operation *o)
{
    struct sandbox *b = o->object;
    const struct rt_sandbox_config *config = o->config;
    AUTO(free) char *cgroup = sandbox_has_cgroup(b) ? rt_cgroup_name(b->s->cgroups, b->record.cgroup_parent) : NULL;
    const struct rt_network_pod pod = {
        .sandbox_id = b->record.id,
        .netns_path = b->net_path,
        .uid = b->record.uid,
        .name = b->record.name,
        .namespace_ = b->record.namespace_,
        .ports = config->ports,
        .ports_len = config->ports_len,
        .ingress_bits = config->ingress_bits,
        .egress_bits = config->egress_bits,
        .annotations = b->record.annotations,
        .cgroup = cgroup,
        .dns_servers = config->dns_servers,
        .dns_searches = config->dns_searches,
        .dns_options = config->dns_options,
    };

    if (!b->record.own_network || !b->s->network)
        return 0;
    const int r = rt_network_plan(b->s->network, &pod, b->object.arena, &b->record.network, &o->err);
    const struct rt_strings ips = rt_network_planned_addresses(b->s->network, b->record.id);
    if (ips.len > 0)
        b->disable_ipv6 = ips.len == 1 && !strchr(ips.items[0], ':') ? "1" : "0";
    return r;
}

static void sandbox_on_resources_created(struct rt_operation *op)
{
    struct sandbox_operation *o = container_of(op, struct sandbox_operation, op);
    struct sandbox *b = o->op.object;

    b->record.pause_pid = o->pause.pid;
    b->record.pause_start_ticks = o->pause.start_ticks;
    if (o->op.err.code == 0 && o->op.task.reported) /* The call was cancelled or has timed out. */
        (void)err_set(&o->op.err, -ECANCELED, "cancelled");
    if (o->op.err.code == 0 && o->pause.pid > 0)
        (void)rt_object_save(b, &o->op.err);
    if (o->op.err.code < 0)
        rt_create_fail(&o->op);
    else if (b->record.network.len > 0)
        (void)rt_network_attach(b->s->network, b->record.id,
                                &(struct rt_call){ .done = sandbox_on_attached, .user = &o->op });
    else
        sandbox_configure_network(&o->op);
}

/* A rollback must not start before both jobs have finished. */
static void sandbox_on_job_done(struct rt_operation *op)
{
    struct sandbox_operation *o = container_of(op, struct sandbox_operation, op);
    const struct sandbox *b = op->object;

    o->pending_jobs--;
    if (o->pending_jobs > 0)
        return;
    if (op->err.code == 0 && o->files.err.code < 0)
        err_copy(&op->err, &o->files.err);
    if (op->err.code == 0 && b->record.shared_pid && !o->runtime.path)
        rt_operation_worker(op, WORKER_RUNTIME, sandbox_start_pause, sandbox_on_resources_created);
    else
        sandbox_on_resources_created(op);
}

static void sandbox_on_files_done(struct worker_job *job)
{
    sandbox_on_job_done(&container_of(job, struct sandbox_operation, files.job)->op);
}

static void sandbox_create_resources(struct sandbox_operation *o)
{
    o->pending_jobs = 2;
    sandbox_copy_limits(o->op.object, o->op.arena, &o->limits);
    rt_operation_worker(&o->op, WORKER_RUNTIME, sandbox_create_namespaces, sandbox_on_job_done);
    worker_submit(o->op.all->loop, WORKER_RUNTIME, &o->files.job, sandbox_create_files_and_cgroup,
                  sandbox_on_files_done);
}

void sandbox_build(struct rt_operation *o)
{
    const struct sandbox *b = o->object;
    const struct rt_sandbox_config *config = o->config;

    sandbox_fill_place(o->object);
    int r = sandbox_assign_level(o->object, &config->selinux, &o->err);
    if (r == 0)
        r = sandbox_plan_network(o);
    if (r == 0)
        r = rt_object_begin(o);
    if (r == 0) {
        sandbox_create_resources(container_of(o, struct sandbox_operation, op));
        return;
    }
    if (b->s->network && !b->object.has_dir) /* Otherwise the rollback detaches the network first. */
        rt_network_forget(b->s->network, b->record.id);
    rt_create_fail(o);
}

/* ---- stop ---- */

static void sandbox_release_done(struct rt_operation *o)
{
    struct sandbox *b = o->object;
    const struct json_raw network = b->record.network;

    if (o->err.code == 0) {
        b->record.stopped = true;
        b->record.network = (struct json_raw){ .len = 0 };
        if (rt_object_save(b, &o->err) < 0) {
            b->record.stopped = false;
            b->record.network = network;
        } else if (b->s->network) {
            rt_network_forget(b->s->network, b->record.id);
        }
    }
    o->next(o);
}

static void sandbox_on_detached(void *user, const struct err *err, const void *result)
{
    struct rt_operation *o = user;
    const struct sandbox *b = o->object;

    (void)result;
    if (err) {
        err_copy(&o->err, err);
        (void)err_wrap(&o->err, "network of sandbox %s", b->record.id);
        o->next(o);
        return;
    }
    rt_operation_worker(o, WORKER_RUNTIME, sandbox_release, sandbox_release_done);
}

void sandbox_detach_and_release(struct rt_operation *o)
{
    const struct sandbox *b = o->object;
    const struct rt_call call = { .done = sandbox_on_detached, .user = o };

    if (b->record.network.len > 0 && b->s->network)
        (void)rt_network_detach(b->s->network, b->record.id, b->net_path, &call);
    else
        sandbox_on_detached(o, NULL, NULL);
}

static void sandbox_stop_standby(struct rt_operation *o)
{
    struct sandbox *b = o->object;

    standby_disable(b);
    if (b->standby.is_busy)
        b->standby.teardown = o;
    else
        sandbox_detach_and_release(o);
}

static void sandbox_tear_down(struct rt_operation *o, rt_operation_fn next)
{
    o->next = next;
    sandbox_notify_plugins(o, NRI_STOP_POD, sandbox_stop_standby);
}

static void sandbox_stop(struct rt_operation *o)
{
    const struct sandbox *b = o->object;

    if (!b || b->record.stopped)
        rt_operation_end(o);
    else
        sandbox_tear_down(o, rt_operation_end);
}

struct rt_op *sandbox_stop_call(struct rt_sandboxes *h, const char *id, const struct rt_call *call)
{
    return sandbox_once_awake(
        rt_operation_start(&container_of(h, struct sandboxes, handle)->objects, id, call, sandbox_stop));
}

/* ---- remove ---- */

static void sandbox_erase_rest(struct rt_operation *o)
{
    if (o->err.code < 0) {
        o->destroyed(o);
        return;
    }
    sandbox_notify_plugins(o, NRI_REMOVE_POD, NULL);
    rt_operation_worker(o, WORKER_RUNTIME, sandbox_erase, o->destroyed);
}

void sandbox_end(struct rt_operation *o)
{
    const struct sandbox *b = o->object;

    if (b->record.stopped)
        sandbox_erase_rest(o);
    else
        sandbox_tear_down(o, sandbox_erase_rest);
}

/* ---- the resources, which workers create ---- */

/* All files and mounts are below the sandbox's directory, whose record is written first. Everything in that
 * directory therefore belongs to the sandbox. */

#define PAUSE_DEADLINE_MS 10000
#define SHM_DEFAULT_BYTES (64 * MIB)
#define FILES_BYTES       (256 * KIB) /* for hostname, and for what containers add to resolv.conf */
#define CGROUP_TIMEOUT_MS 10000

static int create_namespace_file(const char *path, struct err *err)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0444);

    if (fd < 0)
        return err_errno(err, errno, "create %s", path);
    (void)close(fd);
    return 0;
}

/* Creates a file as the mount point for each of the pod's own namespaces. */
static int create_namespace_mount_points(const struct sandbox *b, struct err *err)
{
    AUTO(free) char *ns_dir = xasprintf("%s/ns", b->object.dir);
    const char *const files[] = { b->place.net_ns, b->place.ipc_ns, b->place.uts_ns, b->place.user_ns,
                                  b->place.pid_ns };
    int r;

    effect("namespace files");
    r = path_mkdirs(ns_dir, 0700, err);
    for (size_t i = 0; r == 0 && i < ARRAY_LEN(files); i++)
        r = files[i] ? create_namespace_file(files[i], err) : 0;
    return r;
}

static int sandbox_mount_tmpfs(const struct sandbox *b, const char *path, unsigned mode, uint64_t bytes,
                               struct err *err)
{
    const unsigned root = b->record.users.first; /* the host id of the pod's root user */
    char options[96];

    if (mkdir(path, 0700) < 0 && errno != EEXIST)
        return err_errno(err, errno, "create %s", path);
    (void)snprintf(options, sizeof(options), "mode=%o,uid=%u,gid=%u,size=%llu", mode, root, root,
                   (unsigned long long)bytes);
    effect("mount tmpfs");
    if (mount("oarsman", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, options) < 0)
        return err_errno(err, errno, "mount %s", path);
    return 0;
}

static int write_pod_file(const struct sandbox *b, const char *path, const struct buf *text, struct err *err)
{
    const uid_t root = b->record.users.first;

    if (file_write_atomic(AT_FDCWD, path, buf_str(text), text->len, 0644, 0, err) < 0)
        return err->code;
    if (!root)
        return 0;
    return chown(path, root, root) < 0 ? err_errno(err, errno, "chown %s", path) : 0;
}

static void resolv_conf_line(const char *keyword, const struct rt_strings *values, struct buf *out)
{
    if (values->len == 0)
        return;
    buf_puts(out, keyword);
    for (size_t i = 0; i < values->len; i++)
        buf_printf(out, " %s", values->items[i]);
    buf_putc(out, '\n');
}

void sandbox_resolv_conf(const struct rt_strings *servers, const struct rt_strings *searches,
                         const struct rt_strings *options, struct buf *out)
{
    resolv_conf_line("search", searches, out);
    for (size_t i = 0; i < servers->len; i++)
        buf_printf(out, "nameserver %s\n", servers->items[i]);
    resolv_conf_line("options", options, out);
}

static int sandbox_mount_files(const struct sandbox *b, const struct rt_sandbox_config *config, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_POD_FILE_BYTES);
    int r;

    if (config->dns_servers.len + config->dns_searches.len + config->dns_options.len > 0) {
        sandbox_resolv_conf(&config->dns_servers, &config->dns_searches, &config->dns_options, &text);
    } else {
        r = file_read_optional(AT_FDCWD, "/etc/resolv.conf", &text, err);
        if (r < 0)
            return r;
    }
    if (buf_too_large(&text))
        return err_set(err, -E2BIG, "resolv.conf is larger than %llu bytes", LIMIT_POD_FILE_BYTES);
    r = sandbox_mount_tmpfs(b, b->files_path, 0755, FILES_BYTES + text.len, err);
    if (r < 0)
        return r;
    effect("sandbox files");
    r = write_pod_file(b, b->resolv_path, &text, err);
    if (r < 0)
        return r;
    buf_clear(&text);
    buf_printf(&text, "%s\n", str_or(b->record.hostname, ""));
    return write_pod_file(b, b->hostname_path, &text, err);
}

/*
 * ---- oarsman-pause ----
 *
 * The program joins the pod's namespaces, creates the pid namespace and its init process, prints that process's pid and
 * exits. The sandbox's directory is one of its arguments, so that an unrecorded process can be found.
 */

int pin_pid_namespace(const struct sandbox *b, int64_t pid, struct err *err)
{
    char source[64];

    (void)snprintf(source, sizeof(source), "/proc/%lld/ns/pid", (long long)pid);
    effect("hold pid namespace");
    if (mount(source, b->pid_path, NULL, MS_BIND, NULL) < 0)
        return err_errno(err, errno, "bind-mount %s", source);
    return 0;
}

/* The pause process gets its own cgroup below the pod's, because cgroup v2 allows processes only in leaf cgroups. */
char *pause_cgroup(const struct sandbox *b)
{
    return xasprintf("%s/pause", b->record.cgroup_parent);
}

int pause_create_cgroup(const struct sandbox *b, char ***ret_procs, struct err *err)
{
    AUTO(free) char *path = NULL;
    int r;

    if (!sandbox_has_cgroup(b))
        return 0;
    path = pause_cgroup(b);
    r = rt_cgroup_make_recorded(b->s->cgroups, path, NULL, err);
    if (r == 0)
        *ret_procs = rt_cgroup_join_files(b->s->cgroups, path, RT_CGROUP_JOIN_ALL);
    return r;
}

int pause_spawn(const struct sandbox *b, const char *selinux_label, int64_t *ret_pid, struct err *err)
{
    AUTO(buf_done) struct buf out = BUF_INIT(64);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(strv_free) char **procs = NULL;
    const char *net = b->place.net_ns ? "net" : "-";
    const char *ipc = b->place.ipc_ns ? "ipc" : "-";
    const char *uts = b->place.uts_ns ? "uts" : "-";
    const char *user = b->place.user_ns ? "user" : "-";
    const char *argv[] = { "oarsman-pause", b->object.dir, net, ipc, uts, user, selinux_label, NULL };
    struct proc_spec spec = { .path = b->s->pause, .argv = argv };
    struct proc_exit exit;
    int r;

    if (!b->s->pause)
        return err_set(err, -ENOTSUP, "oarsman-pause is not installed: the containers cannot share a pid namespace");
    r = pause_create_cgroup(b, &procs, err);
    if (r < 0)
        return r;
    spec.cgroup_procs = (const char *const *)procs;
    effect("pause");
    r = proc_run(&spec, PAUSE_DEADLINE_MS, &out, &text, &exit, err);
    if (r < 0)
        return r;
    if (exit.code != 0 || str_to_i64(buf_str(&out), 2, INT32_MAX, ret_pid) < 0)
        return err_set(err, -EIO, "oarsman-pause: %s", str_or(buf_str(&text), "no error message"));
    return 0;
}

static int pause_start(const struct sandbox *b, struct sandbox_operation *o, struct err *err)
{
    int64_t pid = 0;
    int r = pause_spawn(b, b->pause_label, &pid, err);

    if (r < 0)
        return r;
    r = proc_start_time((pid_t)pid, &o->pause.start_ticks);
    if (r < 0)
        return err_errno(err, -r, "read the start time of oarsman-pause");
    o->pause.pid = pid;
    return pin_pid_namespace(b, pid, err);
}

/* ---- creating all resources ---- */

void sandbox_create_namespaces(struct rt_operation *o)
{
    const struct namespaces_request req = namespaces_request_of(o);

    if (create_namespace_mount_points(o->object, &o->err) == 0)
        (void)namespaces_make(&req, &o->err);
}

void sandbox_create_files_and_cgroup(struct worker_job *job)
{
    struct sandbox_operation *o = container_of(job, struct sandbox_operation, files.job);
    const struct sandbox *b = o->op.object;
    const struct rt_sandbox_config *config = o->op.config;
    struct err *err = &o->files.err;
    int r = 0;

    if (b->s->find_runtime &&
        b->s->find_runtime(b->s->find_runtime_user, b->place.runtime_handler, &o->runtime, err) < 0)
        return;
    /* Files that containers can write are on separate file systems. A container that fills them takes no space that
     * the agent or other pods need. */
    if (b->record.own_ipc)
        r = sandbox_mount_tmpfs(b, b->shm_path, 01777, config->shm_bytes ? config->shm_bytes : SHM_DEFAULT_BYTES, err);
    if (r == 0)
        r = sandbox_mount_files(b, config, err);
    if (r == 0)
        r = sandbox_restore_parents(&o->limits, err);
    if (r == 0 && sandbox_has_cgroup(b)) {
        effect("pod group");
        (void)rt_cgroup_make_pod(b->s->cgroups, b->record.cgroup_parent, &config->resources, err);
    }
}

void sandbox_start_pause(struct rt_operation *o)
{
    (void)pause_start(o->object, container_of(o, struct sandbox_operation, op), &o->err);
}

/* ---- teardown ---- */

static int kill_pause_process(struct rt_operation *o)
{
    const struct sandbox *b = o->object;
    AUTO(close) int fd = -1;

    if (b->standby.state != STANDBY_ABSENT)
        return standby_kill(b, &o->err);
    if (b->record.shared_pid && !b->record.made)
        rt_object_kill_strays(o); /* A killed agent may have started a pause process without recording it. */
    if (o->err.code < 0 || b->record.pause_pid <= 0)
        return o->err.code;
    int r = proc_open((pid_t)b->record.pause_pid, b->record.pause_start_ticks, &fd);
    effect("end pause");
    /* The pause process has no state to save. Its exit kills the other processes of the pid namespace. */
    if (r == 0) {
        if (syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0) < 0)
            r = -errno;
    }
    return r < 0 && r != -ESRCH ? err_errno(&o->err, -r, "kill oarsman-pause") : 0;
}

void sandbox_release(struct rt_operation *o)
{
    const struct sandbox *b = o->object;
    const char *const mounts[] = { b->shm_path, b->files_path };
    const char *const pinned[] = { b->net_path, b->ipc_path, b->uts_path, b->user_path, b->pid_path };
    int r = sandbox_stop_waker(o);

    if (r == 0)
        r = kill_pause_process(o);
    if (r == 0 && b->record.runtime)
        r = sandbox_container_remove(b, &o->err);
    effect("release namespaces");
    for (size_t i = 0; i < ARRAY_LEN(pinned) && r == 0; i++)
        r = namespaces_drop(pinned[i], &o->err);
    for (size_t i = 0; i < ARRAY_LEN(mounts) && r == 0; i++)
        if (umount2(mounts[i], MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
            r = err_errno(&o->err, errno, "unmount %s", mounts[i]);
    if (r < 0)
        (void)err_wrap(&o->err, "stop sandbox %s", b->record.id);
}

void sandbox_erase(struct rt_operation *o)
{
    const struct sandbox *b = o->object;
    int r = 0;

    if (sandbox_has_cgroup(b)) {
        effect("remove pod group");
        r = rt_cgroup_remove_recorded(b->s->cgroups, b->record.cgroup_parent, CGROUP_TIMEOUT_MS, &o->err);
    }
    if (r == 0) {
        effect("remove sandbox");
        r = path_remove_tree(b->object.dir, &o->err);
    }
    if (r < 0)
        (void)err_wrap(&o->err, "remove sandbox %s", b->record.id);
}
