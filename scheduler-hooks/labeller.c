/* SPDX-License-Identifier: Apache-2.0 */
/*
 * labeller.c - each node has its own k8s_writer. A node whose labels a policy rejects or a controller removes thus
 * causes no request loop, and does not delay the other nodes.
 */
#include "labeller.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/writer.h"
#include "world.h"

enum { PAUSE_MS = 50, RETRY_MS = 10000 }; /* between two requests, and after a failure that may affect all nodes */

struct labelled_node {
    char *name;
    char *patch; /* NULL: the labels are correct */
    struct k8s_writer writer;
};

static void labeller_forget(struct labeller *l, struct labelled_node *node)
{
    (void)map_remove(&l->nodes, node->name);
    free(node->name);
    free(node->patch);
    free(node);
}

static void labeller_send(struct labeller *l, struct labelled_node *node, int64_t now_ms)
{
    const uint64_t hash = json_hash_string(node->patch);
    const struct k8s_request request = { .verb = K8S_PATCH,
                                         .patch_type = K8S_MERGE_PATCH,
                                         .kind = K8S_KIND_NODE,
                                         .name = node->name,
                                         .body = node->patch,
                                         .body_len = strlen(node->patch),
                                         .discard_response = true };
    struct err err = ERR_INIT;

    k8s_writer_sent(&node->writer, hash, hash, now_ms);
    k8s_writer_set_remaining(&node->writer, hash); /* This holds until the watch shows the labels. */
    l->active = node;
    effect("label node");
    if (k8s_call_start(&l->call, l->client, &request, &err) == 0)
        return;
    log_warn("hooks", "a node cannot be labelled", "node=%s error=" LOG_Q, node->name, LOG_QUOTE(err.msg));
    loop_timer_start(&l->timer, PAUSE_MS);
}

/* Returns when the node is to be patched, or to be forgotten if its labels are correct. */
static int64_t labelled_node_due_ms(const struct labelled_node *node)
{
    if (!node->patch)
        return node->writer.sent_ms + K8S_WRITER_RESYNC_MS;
    const uint64_t hash = json_hash_string(node->patch);
    return k8s_writer_due_ms(&node->writer, hash, hash);
}

static void labeller_on_timer(struct loop_timer *t)
{
    struct labeller *l = container_of(t, struct labeller, timer);
    const int64_t now_ms = clock_boot_ms();
    struct labelled_node *next = NULL;
    int64_t next_ms = INT64_MAX;
    struct labelled_node *node;

    map_each(node, &l->nodes) {
        const int64_t due_ms = labelled_node_due_ms(node);
        if (!node->patch && due_ms <= now_ms) {
            labeller_forget(l, node);
        } else if (due_ms < next_ms) {
            next = node;
            next_ms = due_ms;
        }
    }
    if (next && next_ms <= now_ms)
        labeller_send(l, next, now_ms);
    else if (next)
        loop_timer_start(t, next_ms - now_ms);
}

static void labeller_on_response(struct k8s_call *call, const struct k8s_result *result)
{
    struct labeller *l = container_of(call, struct labeller, call);
    struct labelled_node *node = TAKE_PTR(l->active);
    const enum k8s_outcome outcome = result->outcome;
    const bool transient = outcome != K8S_OK && outcome != K8S_NOT_FOUND && outcome != K8S_FORBIDDEN &&
                           outcome != K8S_INVALID;
    const int64_t pause_ms = transient ? RETRY_MS : PAUSE_MS;

    if (outcome == K8S_NOT_FOUND)
        labeller_forget(l, node);
    else if (outcome != K8S_OK)
        log_warn("hooks", "a node cannot be labelled", "node=%s error=" LOG_Q, node->name, LOG_QUOTE(result->err.msg));
    if (transient)
        k8s_writer_forget(&node->writer);
    l->paused_until_ms = clock_boot_ms() + pause_ms;
    loop_timer_start(&l->timer, pause_ms);
}

void labeller_on_node(struct labeller *l, const struct hook_node *node)
{
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    const bool differs = runtime_labels_patch(node, &patch);
    struct labelled_node *known = map_get(&l->nodes, node->metadata.name);
    const int64_t pause_ms = l->paused_until_ms - clock_boot_ms();

    if (!known && !differs)
        return;
    if (!known) {
        known = NEW(struct labelled_node);
        known->name = xstrdup(node->metadata.name);
        (void)map_put(&l->nodes, known->name, known);
    }
    free(known->patch);
    known->patch = differs ? buf_take(&patch) : NULL;
    if (!differs)
        k8s_writer_set_remaining(&known->writer, 0);
    if (!k8s_call_running(&l->call))
        loop_timer_start(&l->timer, pause_ms > 0 ? pause_ms : 0);
}

void labeller_init(struct labeller *l, struct k8s_client *client)
{
    *l = (struct labeller){ .client = client };
    k8s_call_init(&l->call, labeller_on_response);
    loop_timer_init(&l->timer, k8s_client_loop(client), "labels", labeller_on_timer);
}

void labeller_done(struct labeller *l)
{
    void *node;

    k8s_call_cancel(&l->call);
    loop_timer_stop(&l->timer);
    for (size_t i = 0; map_next(&l->nodes, &i, NULL, &node);)
        labeller_forget(l, node);
    map_done(&l->nodes);
}
