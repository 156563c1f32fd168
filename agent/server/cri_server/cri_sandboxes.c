/* SPDX-License-Identifier: Apache-2.0 */
/* cri_sandboxes.c - lists, describes, stops and removes pod sandboxes. */
#include <errno.h>
#include <unistd.h>

#include "base/err.h"
#include "base/fiber_child.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "cri_private.h"

enum { NAMESPACE_POD = 0, NAMESPACE_CONTAINER = 1, NAMESPACE_NODE = 2 };
enum { TEARDOWN_TIMEOUT_MS = 30000, TEARDOWN_STDERR_BYTES = 4096 };

struct cri_pod_sandbox_metadata cri_sandbox_metadata(const struct rt_sandbox *s)
{
    return (struct cri_pod_sandbox_metadata){
        .name = s->name, .uid = s->uid, .namespace_ = s->namespace_, .attempt = s->attempt
    };
}

static bool cri_sandbox_matches(const struct rt_sandbox *s, const struct cri_pod_sandbox_filter *filter)
{
    if (!filter)
        return true;
    if (!cri_id_matches(s->id, filter->id) || !cri_labels_match(&s->labels, &filter->label_selector))
        return false;
    return !filter->state || filter->state->state == (int32_t)s->state;
}

void cri_list_sandboxes(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_pod_sandbox_filter *filter = ((const struct cri_list_pod_sandbox_request *)request)->filter;
    struct cri *c = user;
    struct err err = ERR_INIT;

    if (cri_refresh(c, &err) < 0) {
        cri_fail(call, &err);
        return;
    }
    struct rt_sandbox_list list = c->sandboxes->ops->list(c->sandboxes, NULL);
    struct cri_pod_sandbox *items = arena_alloc(grpc_call_arena(call), (list.len + 1) * sizeof(*items));
    struct cri_list_pod_sandbox_response response = { .items = { items, 0 } };
    if (!items) { /* The arena records the failure. */
        grpc_respond(call, &response);
        return;
    }
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_sandbox *s = &list.items[i];
        const struct rt_sandbox_place *details = rt_sandboxes_place(c->sandboxes, s->id);
        if (!cri_sandbox_matches(s, filter))
            continue;
        items[response.items.len++] = (struct cri_pod_sandbox){
            .id = s->id,
            .metadata = cri_sandbox_metadata(s),
            .state = (int32_t)s->state,
            .created_at = s->created_wall_ns,
            .labels = s->labels,
            .annotations = s->annotations,
            .runtime_handler = details ? details->runtime_handler : NULL,
        };
    }
    grpc_respond(call, &response);
}

/* ---- PodSandboxStatus ---- */

static void cri_write_map(struct json_writer *w, const char *key, const struct json_map *map)
{
    json_write_key_object(w, key);
    for (size_t i = 0; i < map->len; i++)
        json_write_key_string(w, map->items[i].key, map->items[i].value);
    json_write_end(w);
}

static void write_sandbox_info(const struct cri *c, const struct rt_sandbox *s, const struct rt_sandbox_place *details,
                               struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);
    AUTO(free) char *cgroup = rt_cgroup_name(c->view->cgroups, details->cgroup_parent);

    json_write_object(&w);
    json_write_key_string(&w, "runtimeHandler", str_or(details->runtime_handler, ""));
    json_write_key_string(&w, "netNS", str_or(details->net_ns, ""));
    json_write_key_object(&w, "config");
    json_write_key_object(&w, "metadata");
    json_write_key_string(&w, "name", s->name);
    json_write_key_string(&w, "uid", s->uid);
    json_write_key_string(&w, "namespace", s->namespace_);
    json_write_key_int(&w, "attempt", s->attempt);
    json_write_end(&w);
    json_write_key_string(&w, "hostname", str_or(details->hostname, ""));
    json_write_key_string(&w, "log_directory", str_or(details->log_directory, ""));
    cri_write_map(&w, "labels", &s->labels);
    cri_write_map(&w, "annotations", &s->annotations);
    json_write_key_object(&w, "linux");
    json_write_key_string(&w, "cgroup_parent", cgroup);
    json_write_end(&w);
    json_write_end(&w);
    json_write_end(&w);
}

struct cri_pod_sandbox_status cri_describe_sandbox(struct cri *c, const struct rt_sandbox *s, struct arena *arena)
{
    const struct rt_sandbox_place *details = rt_sandboxes_place(c->sandboxes, s->id);
    struct cri_pod_ip *more = arena_alloc(arena, (s->ips.len + 1) * sizeof(*more));
    struct cri_pod_sandbox_network_status network = { .ip = s->ips.len ? s->ips.items[0] : NULL };
    if (more) {
        for (size_t i = 1; i < s->ips.len; i++)
            more[network.additional_ips.len++] = (struct cri_pod_ip){ .ip = s->ips.items[i] };
    }
    network.additional_ips.items = more;
    struct cri_namespace_option options = { .pid = NAMESPACE_CONTAINER };
    options.network = details->net_ns ? NAMESPACE_POD : NAMESPACE_NODE;
    options.ipc = details->ipc_ns ? NAMESPACE_POD : NAMESPACE_NODE;
    if (details->pid == RT_NS_POD)
        options.pid = NAMESPACE_POD;
    else if (details->pid == RT_NS_NODE)
        options.pid = NAMESPACE_NODE;
    const struct cri_namespace namespaces = { .options = arena_copy(arena, &options, sizeof(options)) };
    const struct cri_linux_pod_sandbox_status linux_ = { .namespaces =
                                                             arena_copy(arena, &namespaces, sizeof(namespaces)) };
    return (struct cri_pod_sandbox_status){
        .id = s->id,
        .metadata = cri_sandbox_metadata(s),
        .state = (int32_t)s->state,
        .created_at = s->created_wall_ns,
        .network = arena_copy(arena, &network, sizeof(network)),
        .linux_ = arena_copy(arena, &linux_, sizeof(linux_)),
        .labels = s->labels,
        .annotations = s->annotations,
        .runtime_handler = details->runtime_handler,
    };
}

void cri_sandbox_status(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_pod_sandbox_status_request *q = request;
    struct arena *arena = grpc_call_arena(call);
    struct cri *c = user;
    AUTO(buf_done) struct buf info = BUF_TEXT;
    struct err err = ERR_INIT;

    const struct rt_sandbox *s = cri_find_sandbox(c, q->pod_sandbox_id, &err);
    if (!s) {
        cri_fail(call, &err);
        return;
    }
    const struct cri_pod_sandbox_status status = cri_describe_sandbox(c, s, arena);
    struct cri_pod_sandbox_status_response response = { .status = &status };
    if (q->verbose) {
        write_sandbox_info(c, s, rt_sandboxes_place(c->sandboxes, s->id), &info);
        response.info = cri_info(arena, "info", &info);
    }
    grpc_respond(call, &response);
}

/* ---- stopping and removing: a child process does this, because it may have to act as the agent briefly ---- */

/* Teardowns run one at a time, because only one process can be the agent. A repeated call, which kubeadm sends after
 * two seconds, waits for the same teardown. */
struct cri_teardown {
    struct list link; /* in cri.teardowns; the first one is running */
    struct grpc_call **calls;
    size_t calls_len, calls_cap;
    const char *action; /* static */
    char *id;
};

static void cri_teardown_free(struct cri_teardown *e)
{
    list_remove(&e->link);
    free(e->calls);
    free(e->id);
    free(e);
}

static int cri_teardown_run(const struct cri *c, const struct cri_teardown *e, struct err *err)
{
    AUTO(fiber_child_done) struct fiber_child child = { 0 };
    AUTO(strv_free) char **argv = strv_copy(c->opts.end_command);

    strv_push(&argv, e->action);
    strv_push(&argv, e->id);
    const struct proc_spec spec = { .path = argv[0],
                                    .argv = (const char *const *)argv,
                                    .env = (const char *const *)environ };
    const struct proc_opts opts = { .deadline_ms = TEARDOWN_TIMEOUT_MS,
                                    .capture_error = true,
                                    .capture_max_bytes = TEARDOWN_STDERR_BYTES };
    const int r = fiber_child_run(&child, "sandbox teardown", &spec, &opts, err);
    if (r < 0)
        return r;

    const char *text = str_or(buf_str(&child.proc.error_out), "the sandbox teardown failed without an error message");
    if (child.exit.timed_out)
        return err_set(err, -ETIMEDOUT, "timed out waiting for the pod to terminate");
    if (child.exit.code)
        return err_set(err, -EIO, "%.*s", (int)strcspn(text, "\n"), text);
    return 0;
}

static void cri_teardowns_run(void *user)
{
    struct cri *c = user;

    while (!list_empty(&c->teardowns)) {
        struct cri_teardown *e = container_of(c->teardowns.next, struct cri_teardown, link);
        struct err err = ERR_INIT;
        const int r = cri_teardown_run(c, e, &err);

        for (size_t i = 0; i < e->calls_len; i++) {
            if (r < 0)
                cri_fail(e->calls[i], &err);
            else
                grpc_respond(e->calls[i], &(struct protobuf_nothing){ .unused = false });
        }
        cri_teardown_free(e);
    }
}

/* Returns true if the sandbox and all its containers have stopped. */
static bool has_stopped(struct cri *c, const struct rt_sandbox *s)
{
    struct rt_container_list list = c->containers->ops->list(c->containers, NULL);

    for (size_t i = 0; i < list.len; i++)
        if (str_eq(list.items[i]->sandbox_id, s->id) && list.items[i]->state != RT_CONTAINER_EXITED)
            return false;
    return s->state != RT_SANDBOX_READY;
}

static void cri_tear_down_sandbox(struct cri *c, struct grpc_call *call, const char *action, const char *id)
{
    struct err err = ERR_INIT;
    const struct rt_sandbox *s = cri_find_sandbox(c, id, &err);
    struct cri_teardown *e = NULL, *other;

    if (!s && err.code != -ENOENT) {
        cri_fail(call, &err);
        return;
    }
    /* Clients repeat these calls during cleanup, so they are idempotent. */
    if (!s || (str_eq(action, "stop") && has_stopped(c, s))) {
        grpc_respond(call, &(struct protobuf_nothing){ .unused = false });
        return;
    }
    bool idle = list_empty(&c->teardowns);
    list_each(other, &c->teardowns, struct cri_teardown, link)
        if (str_eq(other->id, s->id) && str_eq(other->action, action))
            e = other;
    if (!e) {
        e = NEW(struct cri_teardown);
        e->action = action;
        e->id = xstrdup(s->id);
        list_push_back(&c->teardowns, &e->link);
    }
    e->calls = xgrow(e->calls, &e->calls_cap, e->calls_len + 1, sizeof(struct grpc_call *));
    e->calls[e->calls_len++] = call;
    if (idle)
        fiber_spawn(NULL, c->loop, "sandbox teardown", cri_teardowns_run, c);
}

void cri_stop_sandbox(void *user, struct grpc_call *call, const void *request)
{
    cri_tear_down_sandbox(user, call, "stop", ((const struct cri_stop_pod_sandbox_request *)request)->pod_sandbox_id);
}

void cri_remove_sandbox(void *user, struct grpc_call *call, const void *request)
{
    cri_tear_down_sandbox(user, call, "remove",
                          ((const struct cri_remove_pod_sandbox_request *)request)->pod_sandbox_id);
}
