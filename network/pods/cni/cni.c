/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cni.c - the cni mode: the plugins that /etc/cni/net.d configures make the node's network.
 *
 *   plan:    the configuration in force
 *   attach:  lo up → the record on disk → the named namespace → plugins ADD → their result, also on disk
 *   detach:  plugins DEL with the recorded configuration and result → the named namespace and the record are removed
 *
 * If the recorded configuration fails and the directory has another one by then, that one decides.
 */
#include "pods/cni/cni.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/program.h"
#include "base/str.h"
#include "base/transient.h"
#include "kernel/netlink.h"
#include "pods/cni/records.h"
#include "pods/network_internal.h"
#include "pods/transit/transit.h"

enum { BUSY_RETRY_MS = 200, BUSY_RETRIES_MAX = 25 }; /* libcni also waits five seconds. */

/* ---- a chain of plugins ---- */

static size_t current(const struct cni_chain *c)
{
    return c->request.command == CNI_DEL ? c->request.config->plugins_len - 1 - c->ran : c->ran;
}

static int find_plugin(const struct cni_chain *c, const char *type, char **ret_path, struct err *err)
{
    AUTO(buf_done) struct buf dirs = BUF_TEXT;
    const int r = c->host_process ? cni_host_find_plugin(c->host_process, c->request.bin_dirs, type, ret_path, err)
                                  : program_find_in(c->request.bin_dirs, type, ret_path, err);
    if (r != -ENOENT)
        return r;
    for (const char *const *dir = c->request.bin_dirs; *dir; dir++)
        buf_printf(&dirs, "%s%s", dirs.len > 0 ? " " : "", *dir);
    return err_set(err, -ENOENT, "failed to find plugin \"%s\" in path [%s]", type, buf_str(&dirs));
}

static void cni_chain_start_next(struct cni_chain *c);

/* As with containerd, a plugin may say that it has nothing to delete, and a pod that never had a network can end while
 * the plugin is still broken. */
static bool may_reject_del(const struct cni_chain *c, const struct err *err)
{
    return c->ran < c->unused_plugins || cni_error_means_deleted(err, c->request.netns_path);
}

/* rejected: the plugin cannot be executed, or has reported an error itself. */
static void cni_chain_ended(struct cni_chain *c, struct err *err, bool rejected)
{
    static const char *const verbs[] = { [CNI_ADD] = "add", [CNI_DEL] = "delete", [CNI_STATUS] = "status" };
    if (c->request.command == CNI_ADD)
        c->unused_plugins = c->request.config->plugins_len - c->ran - !rejected;
    if (c->request.command == CNI_DEL && rejected && may_reject_del(c, err))
        err_clear(err);
    if (err->code) {
        (void)err_wrap(err, "plugin type=\"%s\" failed (%s)", c->request.config->plugins[current(c)].type,
                       verbs[c->request.command]);
        if (!c->err.code)
            err_copy(&c->err, err);
    }
    c->ran++;
    if (c->ran == c->request.config->plugins_len || (err->code && c->request.command != CNI_DEL))
        c->fn(c, c->err.code ? &c->err : NULL);
    else
        cni_chain_start_next(c);
}

static void cni_chain_on_exit(struct proc *p, const struct proc_exit *exit)
{
    struct cni_chain *c = container_of(p, struct cni_chain, proc);
    struct json_decode_opts opts = { .max_bytes = LIMIT_CNI_RESULT_BYTES, .like_go = true };
    struct err err = ERR_INIT;
    if (exit->timed_out)
        (void)err_set(&err, -ETIMEDOUT, "the plugin did not exit within %lld s and was killed",
                      (long long)c->timeout_ms / 1000);
    else if (exit->code != 0)
        cni_result_error(buf_str(&p->out), p->out.len, buf_str(&p->error_out), exit->code, &err);
    else if (c->request.command == CNI_ADD && p->out.len > LIMIT_CNI_RESULT_BYTES)
        (void)err_set(&err, -E2BIG, "the plugin's result is too long");
    else if (c->request.command == CNI_ADD && json_decode(&json_raw_type, buf_str(&p->out), p->out.len, &opts, c->arena,
                                                          &c->request.prev_result, &err) < 0)
        (void)err_wrap(&err, "the plugin's result");
    const bool rejected = exit->code != 0 && !exit->signal && !exit->timed_out;
    proc_done(p);
    cni_chain_ended(c, &err, rejected);
}

static int cni_chain_run_plugin(struct cni_chain *c, struct err *err)
{
    AUTO(free) char *program = NULL;
    int r = find_plugin(c, c->request.config->plugins[current(c)].type, &program, err);
    c->lacks_plugin = c->lacks_plugin || (r < 0 && !errno_is_transient(r));
    if (r < 0)
        return r;
    buf_clear(&c->input);
    r = cni_request_config(&c->request, current(c), c->arena, &c->input, err);
    if (r < 0)
        return r;
    AUTO(strv_free) char **env = cni_request_env(&c->request);
    const char *const argv[] = { program, NULL };
    struct proc_spec spec = {
        .path = program, .argv = argv, .env = (const char *const *)env, .death_signal = SIGKILL
    }; /* ADD must not run beside our successor's DEL */
    struct proc_opts opts = { .deadline_ms = c->timeout_ms,
                              .capture_out = true,
                              .capture_error = true,
                              .capture_max_bytes = LIMIT_CNI_RESULT_BYTES + 1,
                              .input = c->input.data,
                              .input_len = c->input.len };
    proc_init(&c->proc, c->loop, "cni plugin", cni_chain_on_exit);
    if (c->request.command != CNI_STATUS)
        effect("cni plugin");
    r = c->host_process ? cni_host_start_plugin(c, &spec, &opts, err) : proc_start(&c->proc, &spec, &opts, err);
    if (r < 0)
        proc_done(&c->proc);
    return r;
}

static void cni_chain_start_next(struct cni_chain *c)
{
    struct err err = ERR_INIT;
    const int r = cni_chain_run_plugin(c, &err);
    if (r == -ETXTBSY && c->busy_retries++ < BUSY_RETRIES_MAX)
        loop_timer_start(&c->busy_timer, BUSY_RETRY_MS);
    else if (r < 0)
        cni_chain_ended(c, &err, !errno_is_transient(r) && r != -EAGAIN);
}

static void cni_chain_on_busy_timer(struct loop_timer *timer)
{
    cni_chain_start_next(container_of(timer, struct cni_chain, busy_timer));
}

static void cni_chain_on_later(struct loop_defer *d)
{
    cni_chain_start_next(container_of(d, struct cni_chain, later));
}

void cni_chain_start(struct cni_chain *c)
{
    c->ran = 0;
    c->lacks_plugin = false;
    c->busy_retries = 0;
    loop_timer_init(&c->busy_timer, c->loop, "cni", cni_chain_on_busy_timer);
    proc_init(&c->proc, c->loop, "cni plugin", cni_chain_on_exit);
    err_clear(&c->err);
    c->arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    buf_init(&c->input, 2 * LIMIT_CNI_CONFIG_BYTES + LIMIT_CNI_RESULT_BYTES + LIMIT_NETWORK_RECORD_BYTES);
    loop_defer_init(&c->later, c->loop, "cni", cni_chain_on_later);
    loop_defer_start(&c->later);
}

void cni_chain_done(struct cni_chain *c)
{
    proc_done(&c->proc);
    loop_defer_stop(&c->later);
    loop_timer_stop(&c->busy_timer);
    buf_done(&c->input);
    arena_unref(c->arena);
    c->arena = NULL;
}

/* ---- the mode ---- */

static struct rt_network_health cni_health(struct rt_network *n)
{
    const struct cni_found *found = &n->cni.watch.found;
    if (found->arena)
        return (struct rt_network_health){ n->cni.status.failure.code == 0, n->cni.status.failure.msg };
    (void)snprintf(n->message, sizeof(n->message), "cni plugin not initialized: %.900s", found->message);
    return (struct rt_network_health){ false, n->message };
}

static int cni_plan(struct rt_network *n, struct network_record *want, struct arena *arena, struct err *err)
{
    struct rt_network_health h = cni_health(n);
    if (!h.ready)
        return err_set(err, -EAGAIN, "%s", h.message);
    want->cni_config = n->cni.watch.found.config->text;
    if (network_has_transit(n))
        transit_plan(want, arena);
    return 0;
}

void cni_chain_fill(struct cni_chain *c, struct rt_network *n, enum cni_command command,
                    const struct cni_config *config, const struct network_record *pod)
{
    c->loop = n->loop;
    /* A kubelet also waits twice as long for a new sandbox, and Cilium sizes its queue by that. */
    c->timeout_ms = command == CNI_ADD ? 2 * n->cni.timeout_ms : n->cni.timeout_ms;
    c->host_process = n->cni.host_process;
    c->unused_plugins = 0;
    c->request = (struct cni_request){
        .command = command,
        .config = config,
        .bin_dirs = (const char *const *)n->cni.bin_dirs,
        .inherited = (const char *const *)environ,
        .pod = pod,
        .may_await_calico = command == CNI_ADD && path_presence("/run/calico/endpoint-status", NULL) == PATH_PRESENT,
    };
    if (command == CNI_DEL && cni_version_compare(config->version, "0.4.0") >= 0)
        c->request.prev_result = pod->cni_result;
}

/* ---- attach ---- */

static int record_result(struct net_op *op, struct err *err)
{
    struct network_record r = *network_record_get(&op->n->records, op->sandbox_id);
    const struct json_raw *result = &op->chain.request.prev_result;
    struct rt_strings ips;
    int rc = cni_result_addresses(result->text, result->len, op->chain.arena, &ips, err);
    if (rc < 0)
        return rc;
    r.addresses.items = ips.items;
    r.addresses.len = ips.len;
    r.cni_result = *result;
    r.attached = !network_has_transit(op->n);
    network_record_put(&op->n->records, &r);
    return 0;
}

/* This stays in memory. After a restart, the DEL of every plugin must succeed. */
static void record_unused_plugins(struct net_op *op)
{
    struct network_record r = *network_record_get(&op->n->records, op->sandbox_id);
    r.cni_unused_plugins = (int32_t)op->chain.unused_plugins;
    network_record_put(&op->n->records, &r);
}

/* An error is ignored, because the file from before the ADD is enough for a DEL. */
static void cni_on_file_updated(void *user, const struct err *err)
{
    (void)err;
    net_mode_end(user, NULL);
}

static void cni_end_attach(struct net_op *op, const struct err *err)
{
    if (err || !op->n->cni.record_dir)
        net_mode_end(op, err);
    else
        cni_record_write_later(op->n, network_record_get(&op->n->records, op->sandbox_id), cni_on_file_updated, op);
}

static void cni_attach_transit(struct net_op *op)
{
    const char *path = cni_netns_path(op->arena, op->n->cni.netns_dir, op->sandbox_id);
    const int lender_fd = open(path, O_RDONLY | O_CLOEXEC);
    struct err err = ERR_INIT;

    if (lender_fd >= 0) {
        transit_attach(op, lender_fd, cni_end_attach);
        return;
    }
    (void)err_errno(&err, errno, "open network namespace %s", path);
    net_mode_end(op, &err);
}

static void added(struct cni_chain *c, const struct err *err)
{
    struct net_op *op = container_of(c, struct net_op, chain);
    struct err failure = ERR_INIT;
    if (err) {
        err_copy(&failure, err);
        record_unused_plugins(op);
    } else {
        (void)record_result(op, &failure);
    }
    cni_chain_done(c);
    if (failure.code) {
        cni_collect_hurry(op->n); /* A stale attachment may hold the last address. */
        net_mode_end(op, &failure);
    } else if (network_has_transit(op->n)) {
        cni_attach_transit(op);
    } else {
        cni_end_attach(op, NULL);
    }
}

static void cni_add_now(void *user, const struct err *err)
{
    struct net_op *op = user;
    if (err) {
        net_mode_end(op, err);
        return;
    }
    op->chain.fn = added;
    cni_chain_start(&op->chain);
}

struct netns_work {
    struct work work;
    const char *source, *path;
};

static int netns_work_run(void *request, struct err *err)
{
    const struct netns_work *w = request;
    return cni_netns_add(w->source, w->path, err);
}

static void cni_name_then_add(void *user, const struct err *err)
{
    struct net_op *op = user;
    const char *named = cni_netns_path(op->arena, op->n->cni.netns_dir, op->sandbox_id);
    op->chain.request.netns_path = named ? named : op->link.netns_path;
    if (err || !named) {
        cni_add_now(op, err);
        return;
    }
    struct netns_work *w = work_new(sizeof(*w));
    w->source = network_has_transit(op->n) ? NULL : op->link.netns_path;
    w->path = named;
    work_start(&w->work, op->n->loop, WORKER_RUNTIME, netns_work_run, cni_add_now, op);
}

static void cni_record_then_add(struct net_op *op)
{
    if (op->n->cni.record_dir)
        cni_record_write_later(op->n, op->chain.request.pod, cni_name_then_add, op);
    else
        cni_name_then_add(op, NULL);
}

/* Does the job of the loopback plugin, without a program. */
static void lo_up(struct worker_job *job)
{
    struct bridge_link *l = container_of(job, struct bridge_link, job);
    AUTO(netlink_close) struct netlink *pod = NULL;
    int lo, r;
    AUTO(close) int netns = open(l->netns_path, O_RDONLY | O_CLOEXEC);
    if (netns < 0)
        r = err_errno(&l->err, errno, "open network namespace %s", l->netns_path);
    else
        r = netlink_open_in(netns, &pod, &l->err);
    if (r == 0)
        r = netlink_index(pod, "lo", &lo, &l->err);
    if (r == 0)
        (void)netlink_set_up(pod, lo, &l->err);
}

static void lo_is_up(struct worker_job *job)
{
    struct bridge_link *l = container_of(job, struct bridge_link, job);
    struct net_op *op = container_of(l, struct net_op, link);
    if (l->err.code)
        net_mode_end(op, &l->err);
    else
        cni_collect_before_add(op, cni_record_then_add);
}

static void cni_attach(struct net_op *op, net_step_fn then)
{
    const struct network_record *r = network_record_get(&op->n->records, op->sandbox_id);
    struct cni_config *config = ARENA_NEW(op->arena, struct cni_config);
    struct err err = ERR_INIT;
    op->mode_then = then;
    if (cni_config_parse(r->cni_config.text, r->cni_config.len, op->arena, config, &err) < 0) {
        net_mode_end(op, &err);
        return;
    }
    cni_chain_fill(&op->chain, op->n, CNI_ADD, config, r);
    op->link.netns_path = arena_strdup(op->arena, r->netns_path);
    err_clear(&op->link.err);
    worker_submit(op->n->loop, WORKER_RUNTIME, &op->link.job, lo_up, lo_is_up);
}

/* ---- detach ---- */

static void deleted(struct cni_chain *c, const struct err *err);

/* The sandboxes of earlier releases have no named namespace, so their DEL gets the same path as their ADD did. */
static const char *netns_for_del(const struct net_op *op, const struct network_record *r)
{
    const char *named = cni_netns_path(op->arena, op->n->cni.netns_dir, op->sandbox_id);
    const char *own = op->netns_path ? op->netns_path : r->netns_path;
    if (network_has_transit(op->n)) /* The plugins have never seen the pod's own namespace. */
        own = NULL;
    return cni_netns_exists(named) ? named : cni_netns_exists(own) ? own : "";
}

static int delete_by(struct net_op *op, const struct json_raw *text, struct err *err)
{
    const struct network_record *r = network_record_get(&op->n->records, op->sandbox_id);
    struct cni_config *config = ARENA_NEW(op->arena, struct cni_config);
    int rc = cni_config_parse(text->text, text->len, op->arena, config, err);
    if (rc < 0)
        return rc;
    cni_chain_fill(&op->chain, op->n, CNI_DEL, config, r);
    op->chain.fn = deleted;
    op->chain.request.netns_path = netns_for_del(op, r);
    op->chain.unused_plugins = op->tried_current ? 0 : (size_t)r->cni_unused_plugins;
    cni_chain_start(&op->chain);
    return 0;
}

/* A plugin may have been uninstalled since the ADD, or its configuration may have been corrected. */
static bool try_current(struct net_op *op)
{
    const struct network_record *r = network_record_get(&op->n->records, op->sandbox_id);
    const struct cni_found *found = &op->n->cni.watch.found;
    struct err ignored = ERR_INIT;
    if (op->tried_current || !found->arena || str_eq(found->config->text.text, r->cni_config.text))
        return false;
    op->tried_current = true;
    return delete_by(op, &found->config->text, &ignored) == 0;
}

static void cni_on_removed(void *user, const struct err *err)
{
    net_mode_end(user, err);
}

static void deleted(struct cni_chain *c, const struct err *err)
{
    struct net_op *op = container_of(c, struct net_op, chain);
    struct err failure = ERR_INIT;
    if (err)
        err_copy(&failure, err);
    cni_chain_done(c);
    if (!err) {
        cni_collect_after_del(op->n, op->sandbox_id);
        cni_record_remove_later(op->n, op->sandbox_id, cni_on_removed, op);
    } else if (!try_current(op)) {
        net_mode_end(op, &failure);
    }
}

static void cni_detach_now(struct net_op *op)
{
    const struct network_record *r = network_record_get(&op->n->records, op->sandbox_id);
    struct err err = ERR_INIT;
    if (delete_by(op, &r->cni_config, &err) < 0) {
        (void)err_wrap(&err, "network record of sandbox %s", op->sandbox_id);
        net_mode_end(op, &err);
    }
}

static void cni_on_transit_detached(struct net_op *op, const struct err *err)
{
    if (err)
        net_mode_end(op, err);
    else
        cni_collect_before_del(op, cni_detach_now);
}

static void cni_detach(struct net_op *op, net_step_fn then)
{
    op->mode_then = then;
    if (network_has_transit(op->n))
        transit_detach(op, cni_on_transit_detached);
    else
        cni_collect_before_del(op, cni_detach_now);
}

const struct network_mode network_cni = {
    .name = "cni", .health = cni_health, .plan = cni_plan, .attach = cni_attach, .detach = cni_detach
};
