/* SPDX-License-Identifier: Apache-2.0 */
#include "announce.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "k8s/patch.h"

enum { CHECK_WRITE_MS = 2000 }; /* The watch normally shows a write within this time. */

static bool condition_is_outdated(const struct announcer *a)
{
    if (!a->stored.is_known || !a->wanted.is_known)
        return false;
    return !str_eq(str_or(a->stored.reason, ""), str_or(a->wanted.reason, ""));
}

static void write_condition(const struct announcer *a, struct json_writer *w)
{
    const struct k8s_time now = k8s_time_at(clock_wall_ns());
    const struct k8s_node_condition condition = { .type = NODE_NETWORK_UNAVAILABLE,
                                                  .status = a->wanted.reason ? "True" : "False",
                                                  .reason = str_or(a->wanted.reason, "BuiltinNetworkIsUp"),
                                                  .message = str_or(a->message, "The built-in network is running"),
                                                  .last_heartbeat_time = now,
                                                  .last_transition_time = now };

    json_write_key_object(w, "status");
    json_write_key_array(w, "conditions");
    json_encode_value(&k8s_node_condition_type, &condition, w);
    json_write_end(w);
    json_write_end(w);
}

static void send_announcement(struct announcer *a, const struct buf *annotations, bool writes_condition)
{
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    struct json_writer w = JSON_WRITER(&patch);

    json_write_object(&w);
    if (annotations->len > 0) {
        json_write_key_object(&w, "metadata");
        json_write_key(&w, "annotations");
        json_write_raw(&w, annotations->data, annotations->len);
        json_write_end(&w);
    }
    if (writes_condition)
        write_condition(a, &w);
    json_write_end(&w);
    const struct k8s_request request = { .verb = K8S_PATCH,
                                         .kind = K8S_KIND_NODE,
                                         .name = a->node_name,
                                         .subresource = "status",
                                         .body = buf_str(&patch),
                                         .body_len = patch.len,
                                         .discard_response = true };
    effect("route annotations");
    if (k8s_call_start(&a->call, a->client, &request, &a->err) < 0)
        loop_timer_start(&a->timer, CHECK_WRITE_MS);
}

static void announcer_on_timer(struct loop_timer *t)
{
    struct announcer *a = container_of(t, struct announcer, timer);
    const struct route_node *self = K8S_OBJECT_AS(k8s_watch_get(a->nodes, NULL, a->node_name), route_node);
    const bool writes_condition = condition_is_outdated(a);
    AUTO(buf_done) struct buf annotations = BUF_TEXT;

    if (!self || !a->desired || !k8s_watch_listed(a->nodes) || k8s_call_running(&a->call))
        return;
    if (!k8s_patch_diff(K8S_MERGE_PATCH, &route_announcement_type, &self->metadata.annotations.announced, a->desired,
                        &annotations) &&
        !writes_condition) {
        err_clear(&a->err);
        return;
    }
    const uint64_t desired =
        json_hash_mix(json_hash(&route_announcement_type, a->desired), json_hash_string(str_or(a->wanted.reason, "")));
    const int64_t now_ms = clock_boot_ms(), due_ms = k8s_writer_due_ms(&a->writer, desired, 0);
    if (due_ms > now_ms) {
        loop_timer_start(&a->timer, due_ms - now_ms);
        return;
    }
    k8s_writer_sent(&a->writer, desired, 0, now_ms);
    send_announcement(a, &annotations, writes_condition);
}

static void announcer_on_response(struct k8s_call *c, const struct k8s_result *result)
{
    struct announcer *a = container_of(c, struct announcer, call);

    if (result->outcome != K8S_OK && !a->err.code)
        log_warn("routes", "cannot annotate the Node, retrying", "error=" LOG_Q, LOG_QUOTE(result->err.msg));
    a->err = result->err;
    loop_timer_start(&a->timer, CHECK_WRITE_MS);
}

void announcer_init(struct announcer *a, struct k8s_client *client, const struct k8s_watch *nodes,
                    const char *node_name)
{
    *a = (struct announcer){ .client = client, .nodes = nodes, .node_name = node_name };
    k8s_call_init(&a->call, announcer_on_response);
    loop_timer_init(&a->timer, k8s_client_loop(client), "route annotations", announcer_on_timer);
}

void announcer_set_plan(struct announcer *a, const struct route_plan *plan)
{
    a->desired = plan->announcement ? json_replace(&a->arena, &route_announcement_type, plan->announcement) : NULL;
    loop_timer_start(&a->timer, 0);
}

static void set_network_condition(struct announcer *a, struct network_condition *condition, const char *reason)
{
    free(condition->reason);
    *condition = (struct network_condition){ .is_known = true, .reason = xstrdup(reason) };
    if (condition_is_outdated(a) && !loop_timer_running(&a->timer))
        loop_timer_start(&a->timer, 0);
}

void announcer_set_condition(struct announcer *a, const char *reason, const char *message)
{
    free(a->message);
    a->message = xstrdup(message);
    set_network_condition(a, &a->wanted, reason);
}

void announcer_set_node(struct announcer *a, const struct k8s_node *node)
{
    const char *reason = NULL;

    for (size_t i = 0; i < node->status.conditions.len; i++) {
        const struct k8s_node_condition *c = &node->status.conditions.items[i];
        if (str_eq(c->type, NODE_NETWORK_UNAVAILABLE) && !str_eq(c->status, "False"))
            reason = str_or(c->reason, "Unknown");
    }
    set_network_condition(a, &a->stored, reason);
}
