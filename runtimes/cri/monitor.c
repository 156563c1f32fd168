/* SPDX-License-Identifier: Apache-2.0 */
/*
 * monitor.c - watches the runtime: its identity, its health, its events and its lists.
 *
 * Some runtimes accept GetContainerEvents and send nothing, and others drop events. So the runtime is polled every
 * second until an event arrives, and again after a list has shown a change that no event announced.
 */
#include <errno.h>

#include "backend.h"
#include "base/file.h"
#include "base/str.h"

enum { TICK_MS = 1000, IDLE_TICKS = 10 };

static void emit_health_change(struct cri_client *client)
{
    cri_client_emit(client, &(struct rt_event){ .kind = RT_EVENT_HEALTH_CHANGED });
}

/* Takes the new text, and returns true if it differs. */
static bool swap_message(char **message, char *text)
{
    const bool changed = !str_eq(*message, text);

    free(*message);
    *message = text;
    return changed;
}

static void report_outage(struct cri_client *client, const char *cause)
{
    struct cri_monitor *m = &client->monitor;

    m->is_current = m->has_listed = false;
    if (swap_message(&m->failure, xasprintf("container runtime %s is down: %.512s", client->config.endpoint, cause)))
        emit_health_change(client);
}

struct rt_health cri_monitor_health(struct rt_runtime *rt)
{
    const struct cri_monitor *m = &CLIENT_OF(rt, runtime)->monitor;

    return (struct rt_health){
        .runtime_ready = m->is_current,
        .runtime_message = m->failure,
        .network_ready = m->is_current && m->network_ready,
        .network_message = m->is_current ? m->network_message : m->failure,
        .lists_are_stale = !m->is_current,
    };
}

void cri_monitor_check_cache(struct cri_client *client)
{
    struct cri_monitor *m = &client->monitor;
    struct err err = ERR_INIT;

    if (m->is_current || !m->has_listed)
        return;
    if (cri_cache_check(client, &err) == -EAGAIN)
        return;
    if (err.code) {
        report_outage(client, err.msg);
        return;
    }
    m->is_current = true;
    m->is_due = true; /* The runtime may still be finishing the calls of a killed agent. */
    free(TAKE_PTR(m->failure));
    cri_stats_poll_now(client);
    emit_health_change(client);
    cri_client_emit(client, &(struct rt_event){ .kind = RT_EVENT_IMAGES_CHANGED });
}

/* ---- Events ---- */

static void on_runtime_event(struct grpc_client_call *call, const void *message)
{
    struct cri_client *client = CLIENT_OF(call, monitor.events);
    const struct cri_container_event_response *event = message;
    const struct cri_pod_sandbox_status *sandbox = &event->pod_sandbox_status;
    const char *id = event->container_id;
    const bool is_sandbox = str_eq(id, sandbox->id) || map_get(&client->cache.entries[CRI_SANDBOX], id);
    const enum cri_kind kind = is_sandbox ? CRI_SANDBOX : CRI_CONTAINER;

    if (!client->monitor.events_work)
        client->monitor.events_work = client->monitor.is_due = true; /* Earlier events may have been missed. */
    if (map_get(&client->cache.entries[kind], id) ||
        (event->container_event_type != CRI_EVENT_DELETED && cri_is_owned(&sandbox->labels, client->config.owner)))
        cri_cache_refresh(client, kind, id, NULL);
}

static void on_runtime_events_end(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct cri_monitor *m = container_of(call, struct cri_monitor, events);

    (void)response;
    m->lacks_events = status->code == GRPC_UNIMPLEMENTED || (status->code == GRPC_OK && !m->events_work);
    m->is_subscribed = m->events_work = false;
    m->is_due = true;
    if (!m->lacks_events)
        m->is_identified = false; /* The runtime may have been upgraded. */
}

static void subscribe_to_events(struct cri_client *client)
{
    struct grpc_rpc rpc = *RUNTIME_RPC("GetContainerEvents", protobuf_nothing, cri_container_event_response, 0);
    struct cri_monitor *m = &client->monitor;

    if (m->is_subscribed || m->lacks_events)
        return;
    m->is_subscribed = true;
    rpc.on_message = on_runtime_event;
    grpc_client_start_unix(&m->events, client->pool, client->socket, &rpc, NULL, on_runtime_events_end);
}

/* ---- Pod CIDRs ---- */

static void on_pod_cidrs_sent(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    container_of(call, struct cri_monitor, cidr_update)->cidrs_sent = response || status->code == GRPC_UNIMPLEMENTED;
}

static void send_pod_cidrs(struct cri_client *client)
{
    struct cri_monitor *m = &client->monitor;
    const struct cri_update_runtime_config_request request = { .runtime_config.network_config.pod_cidr = m->pod_cidrs };

    if (m->cidrs_sent || str_empty(m->pod_cidrs))
        return;
    m->cidrs_sent = true;
    grpc_client_cancel(&m->cidr_update);
    grpc_client_start_unix(
        &m->cidr_update, client->pool, client->socket,
        RUNTIME_RPC("UpdateRuntimeConfig", cri_update_runtime_config_request, protobuf_nothing, CRI_QUERY_MS), &request,
        on_pod_cidrs_sent);
}

void cri_monitor_set_pod_cidrs(struct rt_runtime *rt, const char *cidrs)
{
    struct cri_client *client = CLIENT_OF(rt, runtime);

    if (!swap_message(&client->monitor.pod_cidrs, xstrdup(cidrs)))
        return;
    client->monitor.cidrs_sent = false;
    send_pod_cidrs(client);
}

/* ---- Handlers ---- */

/* A handler keeps its index, because the runtime lists them in random order. Returns true after a change. */
static bool offer_handler(struct cri_client *client, const char *name, struct cri_runtime_handler_features features)
{
    size_t i = 0;

    while (i < client->runtime.handlers_len && !str_eq(client->handlers[i].name, name))
        i++;
    if (i == CRI_HANDLERS_MAX || strlen(name) >= CRI_NAME_BYTES)
        return false;
    struct rt_handler *handler = &client->handlers[i];
    const bool is_new = i == client->runtime.handlers_len;
    const bool changed = is_new || handler->recursive_readonly_mounts != features.recursive_read_only_mounts ||
                         handler->user_namespaces != features.user_namespaces;

    if (is_new)
        client->runtime.handlers_len++;
    *handler = (struct rt_handler){
        .name = memcpy(client->handler_names[i], name, strlen(name) + 1),
        .recursive_readonly_mounts = features.recursive_read_only_mounts,
        .user_namespaces = features.user_namespaces,
    };
    return changed;
}

static bool update_handlers(struct cri_client *client, const struct cri_status_response *status)
{
    static const struct cri_runtime_handler_features none;
    bool changed = false;

    if (!client->monitor.is_identified) {
        client->runtime.handlers_len = 0;
        changed = offer_handler(client, "", none);
    }
    for (size_t i = 0; i < status->runtime_handlers.len; i++) {
        const struct cri_runtime_handler *handler = &status->runtime_handlers.items[i];

        changed |= offer_handler(client, handler->name, handler->features);
    }
    if (!status->runtime_handlers.len) {
        for (size_t i = 0; i < client->config.handlers.len; i++)
            changed |= offer_handler(client, client->config.handlers.items[i], none);
    }
    return changed;
}

/* ---- The poll. The message of its error is the cause of an outage. ---- */

static int poll_failed(struct cri_task *t, int code, struct err *err)
{
    t->client->monitor.is_identified = false;
    return err_set(err, code, "%s", str_or(t->status.message, ""));
}

/* Two clients of one runtime would both list its pods. Links can be compared only once the socket exists. */
static const char *find_socket_alias(const struct cri_client *client)
{
    const struct rt_strings *others = &client->config.other_sockets;
    struct stat own, other;

    for (size_t i = 0; i < others->len; i++)
        if (stat(client->socket, &own) == 0 && stat(others->items[i], &other) == 0 && file_is_same(&own, &other))
            return others->items[i];
    return NULL;
}

static int poll_identity(struct cri_task *t, struct err *err)
{
    struct cri_client *client = t->client;
    const struct cri_version_response *version = NULL;
    const struct cri_runtime_config_response *config = NULL;

    int r =
        cri_call(t, RUNTIME_RPC("Version", protobuf_nothing, cri_version_response, CRI_QUERY_MS), NULL, &version, NULL);
    if (r < 0)
        return poll_failed(t, r, err);
    if (str_eq(version->runtime_name, "oarsman"))
        return err_set(err, -EINVAL, "this is oarsman's own CRI socket, which cannot create pods");
    const char *alias = find_socket_alias(client);
    if (alias)
        return err_set(err, -EINVAL, "it is the same socket as %s; use one path in all settings", alias);

    (void)snprintf(client->name, sizeof(client->name), "%s",
                   cri_id_is_valid(version->runtime_name) ? version->runtime_name : "cri");
    (void)snprintf(client->version, sizeof(client->version), "%s", version->runtime_version);
    client->monitor.lacks_events = client->monitor.cidrs_sent = false;

    r = cri_call(t, RUNTIME_RPC("RuntimeConfig", protobuf_nothing, cri_runtime_config_response, CRI_QUERY_MS), NULL,
                 &config, NULL);
    if (r < 0 && r != -ENOTSUP)
        return poll_failed(t, r, err);

    client->runtime.uses_slices = config && config->linux_ ? config->linux_->cgroup_driver == CRI_DRIVER_SYSTEMD
                                                           : client->config.systemd_cgroups;
    return 0;
}

/* Returns NULL if the condition is true, and otherwise a message, which the caller frees. */
static char *unmet_condition(const struct cri_runtime_status *status, const char *type)
{
    if (status) {
        for (size_t i = 0; i < status->conditions.len; i++) {
            const struct cri_runtime_condition *c = &status->conditions.items[i];

            if (str_eq(c->type, type))
                return c->status ? NULL : xasprintf("%.512s", str_or(c->message, str_or(c->reason, "not ready")));
        }
    }
    return xasprintf("the runtime does not report the condition %s", type);
}

static int poll_status(struct cri_task *t, struct err *err)
{
    struct cri_client *client = t->client;
    struct cri_monitor *m = &client->monitor;
    const struct cri_status_response *reported = NULL;

    const int r =
        cri_call(t, RUNTIME_RPC("Status", protobuf_nothing, cri_status_response, CRI_QUERY_MS), NULL, &reported, NULL);
    if (r < 0)
        return poll_failed(t, r, err);
    AUTO(free) char *problem = unmet_condition(reported->status, "RuntimeReady");
    if (problem)
        return err_set(err, -EIO, "%s", problem);

    bool changed = update_handlers(client, reported);
    changed |= swap_message(&m->network_message, unmet_condition(reported->status, "NetworkReady"));
    m->network_ready = !m->network_message;
    m->is_identified = true;
    client->features = reported->features ? *reported->features
                                          : (struct cri_runtime_features){ .mount_options = false };

    subscribe_to_events(client);
    send_pod_cidrs(client);
    if (changed)
        emit_health_change(client);
    return 0;
}

static int poll_sandboxes(struct cri_task *t, struct err *err)
{
    struct cri_client *client = t->client;
    const struct json_pair owner = { CRI_LABEL_OWNER, client->config.owner };
    const struct cri_pod_sandbox_filter filter = { .label_selector = { &owner, 1 } };
    const struct cri_list_pod_sandbox_response *list = NULL;
    bool missed = false;

    const int r = cri_call(
        t, RUNTIME_RPC("ListPodSandbox", cri_list_pod_sandbox_request, cri_list_pod_sandbox_response, CRI_QUERY_MS),
        &(struct cri_list_pod_sandbox_request){ &filter }, &list, NULL);
    if (r < 0)
        return poll_failed(t, r, err);

    cri_cache_list_begin(client, CRI_SANDBOX);
    for (size_t i = 0; i < list->items.len; i++) {
        const struct cri_pod_sandbox *s = &list->items.items[i];

        if (cri_is_owned(&s->labels, client->config.owner))
            missed |= cri_cache_list_item(client, CRI_SANDBOX, s->id, s->state);
    }
    if (cri_cache_list_end(client, CRI_SANDBOX) || missed)
        client->monitor.events_work = false;
    return 0;
}

static int poll_containers(struct cri_task *t, struct err *err)
{
    struct cri_client *client = t->client;
    const struct json_pair owner = { CRI_LABEL_OWNER, client->config.owner };
    const struct cri_container_filter filter = { .label_selector = { &owner, 1 } };
    const struct cri_list_containers_response *list = NULL;
    bool missed = false;

    const int r = cri_call(
        t, RUNTIME_RPC("ListContainers", cri_list_containers_request, cri_list_containers_response, CRI_QUERY_MS),
        &(struct cri_list_containers_request){ &filter }, &list, NULL);
    if (r < 0)
        return poll_failed(t, r, err);

    cri_cache_list_begin(client, CRI_CONTAINER);
    for (size_t i = 0; i < list->containers.len; i++) {
        const struct cri_container *c = &list->containers.items[i];

        if (cri_is_owned(&c->labels, client->config.owner))
            missed |= cri_cache_list_item(client, CRI_CONTAINER, c->id, c->state);
    }
    if (cri_cache_list_end(client, CRI_CONTAINER) || missed)
        client->monitor.events_work = false;
    return 0;
}

static int poll_runtime(struct cri_task *t, struct err *err)
{
    struct cri_client *client = t->client;
    struct cri_monitor *m = &client->monitor;
    int r = 0;

    if (!m->is_identified)
        r = poll_identity(t, err);
    if (r == 0)
        r = poll_status(t, err);
    if (r == 0)
        r = poll_sandboxes(t, err);
    if (r == 0)
        r = poll_containers(t, err);

    m->is_polling = false;
    if (r == -ECANCELED) /* The backend is closing. */
        return r;
    if (r < 0) {
        report_outage(client, err->msg);
        return r;
    }

    m->has_listed = true;
    if (m->is_current) {
        cri_cache_remove_orphans(client);
        cri_sandboxes_collect_cgroups(client);
    }
    cri_monitor_check_cache(client);
    return 0;
}

static void cri_monitor_on_tick(struct loop_timer *timer)
{
    static const struct cri_task_kind poll = { .skips_health_check = true, .run = poll_runtime };
    struct cri_client *client = CLIENT_OF(timer, monitor.tick);
    struct cri_monitor *m = &client->monitor;
    const bool needs_lists = !m->events_work && map_len(&client->cache.entries[CRI_SANDBOX]) > 0;
    const bool is_urgent = m->is_due || needs_lists || !m->is_current || !m->network_ready;

    loop_timer_start(timer, TICK_MS);
    if (m->is_polling)
        return;
    if (!is_urgent) {
        m->idle_ticks++;
        if (m->idle_ticks < IDLE_TICKS)
            return;
    }
    m->is_due = false;
    m->idle_ticks = 0;
    m->is_polling = true;
    (void)cri_task_start(cri_task_new(client, &poll, NULL, NULL), NULL);
}

void cri_monitor_start(struct cri_client *client)
{
    (void)update_handlers(client, &(struct cri_status_response){ .status = NULL });
    client->monitor.failure = xasprintf("container runtime %s has not responded yet", client->config.endpoint);
    loop_timer_init(&client->monitor.tick, client->loop, "CRI monitor", cri_monitor_on_tick);
    loop_timer_start(&client->monitor.tick, 0);
}

void cri_monitor_stop(struct cri_client *client)
{
    struct cri_monitor *m = &client->monitor;

    loop_timer_stop(&m->tick);
    grpc_client_cancel(&m->events);
    grpc_client_cancel(&m->cidr_update);
    m->has_listed = false;
    free(TAKE_PTR(m->failure));
    free(TAKE_PTR(m->network_message));
    free(TAKE_PTR(m->pod_cidrs));
}
