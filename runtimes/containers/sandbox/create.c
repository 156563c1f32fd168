/* SPDX-License-Identifier: Apache-2.0 */
/*
 * create.c - creates a sandbox. rt_sandbox_create(), at the end, names the steps in the order of this file.
 *
 * After a failure, rt_sandbox_destroy() removes whatever has been created. A user namespace owns the other namespaces,
 * so the pod's root can configure its network.
 */
#include <string.h>

#include "base/effect.h"
#include "base/mem.h"
#include "rt/wait.h"
#include "sandbox_internal.h"

/* What the steps of a creation share. It is on the fiber's stack. */
struct sandbox_creation {
    struct sandbox *sandbox;
    const struct rt_sandbox_config *config;
    struct rt_sandbox_limits limits;
    struct rt_sandbox_runtime runtime;
    struct pause_process pause;
    struct err files_err; /* of the job that runs beside the creation of the namespaces */
};

/* ---- the first record ---- */

static int plan_network(struct sandbox *b, const struct rt_sandbox_config *config, struct err *err)
{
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
    const int r = rt_network_plan(b->s->network, &pod, b->object.arena, &b->record.network, err);
    const struct rt_strings ips = rt_network_planned_addresses(b->s->network, b->record.id);
    if (ips.len > 0)
        b->disable_ipv6 = ips.len == 1 && !strchr(ips.items[0], ':') ? "1" : "0";
    return r;
}

static int plan_network_and_write_record(struct sandbox *b, const struct rt_sandbox_config *config, struct err *err)
{
    int r = plan_network(b, config, err);

    if (r == 0)
        r = rt_object_begin(b, err);
    if (r < 0 && b->s->network && !b->object.has_dir) /* Otherwise the rollback detaches the network first. */
        rt_network_forget(b->s->network, b->record.id);
    return r;
}

/* ---- the namespaces, in parallel with the files and the cgroup ---- */

static struct namespaces_request namespaces_request_of(const struct sandbox_creation *creation)
{
    const struct sandbox *b = creation->sandbox;

    return (struct namespaces_request){
        .net_path = b->place.net_ns,
        .ipc_path = b->place.ipc_ns,
        .uts_path = b->place.uts_ns,
        .user_path = b->place.user_ns,
        .users = b->record.users,
        .hostname = b->record.hostname,
        .sysctls = creation->config->sysctls,
        .sysctls_len = creation->config->sysctls_len,
        .disable_ipv6 = b->disable_ipv6,
    };
}

static int create_namespaces_on_worker(void *user, struct err *err)
{
    const struct sandbox_creation *creation = user;
    const struct namespaces_request request = namespaces_request_of(creation);
    const int r = sandbox_create_namespace_files(creation->sandbox, err);

    if (r < 0)
        return r;
    return namespaces_make(&request, err);
}

static int create_files_and_cgroup_on_worker(void *user, struct err *err)
{
    struct sandbox_creation *creation = user;
    const struct sandbox *b = creation->sandbox;
    int r = 0;

    if (b->s->find_runtime)
        r = b->s->find_runtime(b->s->find_runtime_user, b->place.runtime_handler, &creation->runtime, err);
    if (r < 0)
        return r;
    r = sandbox_mount_shm(b, creation->config->shm_bytes, err);
    if (r < 0)
        return r;
    r = sandbox_mount_files(b, creation->config, err);
    if (r < 0)
        return r;
    if (!sandbox_has_cgroup(b))
        return 0;

    r = sandbox_restore_parents(&creation->limits, err);
    if (r < 0)
        return r;
    effect("pod group");
    return rt_cgroup_make_pod(b->s->cgroups, b->record.cgroup_parent, &creation->config->resources, err);
}

static void create_files_and_cgroup(void *user)
{
    struct sandbox_creation *creation = user;

    (void)fiber_run_on_worker(WORKER_RUNTIME, create_files_and_cgroup_on_worker, creation, &creation->files_err);
}

static int create_namespaces_files_and_cgroup(struct sandbox_creation *creation, struct arena *arena, struct err *err)
{
    FIBER_UNCANCELLABLE; /* A rollback must not start before both jobs have finished. */

    sandbox_copy_limits(creation->sandbox, arena, &creation->limits);
    AUTO(fiber_free)
    struct fiber *files = fiber_start(fiber_loop(), "sandbox files", create_files_and_cgroup, creation);
    const int r = fiber_run_on_worker(WORKER_RUNTIME, create_namespaces_on_worker, creation, err);
    (void)fiber_join(files);

    if (r < 0)
        return r;
    err_copy(err, &creation->files_err);
    return creation->files_err.code;
}

/* ---- oarsman-pause ---- */

static int start_pause_on_worker(void *user, struct err *err)
{
    struct sandbox_creation *creation = user;

    return pause_start(creation->sandbox, &creation->pause, err);
}

/* With a sandboxed runtime, the sandbox container provides the pid namespace instead. */
static int create_shared_pid_namespace(struct sandbox_creation *creation, struct err *err)
{
    struct sandbox *b = creation->sandbox;

    if (!b->record.shared_pid || creation->runtime.path)
        return 0;
    const int r = fiber_run_on_worker(WORKER_RUNTIME, start_pause_on_worker, creation, err);
    b->record.pause_pid = creation->pause.pid;
    b->record.pause_start_ticks = creation->pause.start_ticks;
    if (r < 0)
        return r;
    return rt_object_save(b, err);
}

/* ---- the network ---- */

static void record_attachment(void *user, const void *result)
{
    const struct rt_attachment *attachment = result;
    struct sandbox *b = user;
    const struct rt_strings ips = rt_strings_copy(b->object.arena, &attachment->addresses);

    b->record.ips.items = ips.items;
    b->record.ips.len = ips.len;
    b->record.network.text = arena_strndup(b->object.arena, attachment->record.text, attachment->record.len);
    b->record.network.len = attachment->record.len;
}

static int attach_network(struct sandbox *b, struct err *err)
{
    struct rt_wait wait;

    if (b->record.network.len == 0)
        return 0;
    rt_wait_init(&wait, 0, record_attachment, b);
    return rt_wait(&wait, rt_network_attach(b->s->network, b->record.id, &wait.call), err);
}

static int set_network_sysctls_on_worker(void *user, struct err *err)
{
    const struct namespaces_request request = namespaces_request_of(user);

    return namespaces_set_network_sysctls(&request, err);
}

/* A slow network may outlast the call. It is completed anyway, so that the next call finds the sandbox. */
static int set_up_network(struct sandbox_creation *creation, struct err *err)
{
    FIBER_UNCANCELLABLE;
    const int r = attach_network(creation->sandbox, err);

    if (r < 0)
        return r;
    if (!namespaces_have_network_sysctls(creation->config->sysctls, creation->config->sysctls_len))
        return 0;
    return fiber_run_on_worker(WORKER_RUNTIME, set_network_sysctls_on_worker, creation, err);
}

/* ---- the sandbox container ---- */

/* A cancellation kills a runtime that is starting. One that came during set_up_network() is ignored here too, because
 * each further attempt would otherwise wait for the slow network again, and be rolled back as well. */
static int start_sandbox_container(const struct sandbox_creation *creation, struct err *err)
{
    if (!fiber_is_cancelled())
        return sandbox_container_start(creation->sandbox, creation->config, &creation->runtime, err);

    FIBER_UNCANCELLABLE;
    return sandbox_container_start(creation->sandbox, creation->config, &creation->runtime, err);
}

/* ---- all steps ---- */

static int record_sandbox_created(struct sandbox *b, struct err *err)
{
    b->record.made = true;
    const int r = rt_object_save(b, err);
    if (r < 0)
        b->record.made = false;
    return r;
}

int rt_sandbox_create(void *object, const void *config, struct rt_operation *o, struct err *err)
{
    struct sandbox *b = object;
    struct sandbox_creation creation = { .sandbox = b, .config = config };

    sandbox_fill_place(b);
    int r = sandbox_assign_level(b, &creation.config->selinux, err);
    if (r < 0)
        return r;
    r = plan_network_and_write_record(b, config, err); /* Nothing has been created before this. */
    if (r < 0)
        return r;

    r = create_namespaces_files_and_cgroup(&creation, o->arena, err);
    if (r < 0)
        return r;
    r = create_shared_pid_namespace(&creation, err);
    if (r < 0)
        return r;
    r = fiber_check_cancelled(err);
    if (r < 0)
        return r;

    r = set_up_network(&creation, err);
    if (r < 0)
        return r;
    r = start_sandbox_container(&creation, err); /* It copies the addresses and routes. */
    if (r < 0)
        return r;
    r = sandbox_call_plugins(b, NRI_RUN_POD, NULL, err);
    if (r < 0)
        return r;

    r = record_sandbox_created(b, err);
    if (r < 0)
        return r;
    sandbox_watch_pause(b, false);
    standby_enable(b);
    return 0;
}
