/* SPDX-License-Identifier: Apache-2.0 */
/* admission.c - texts for the API server: answers to admission requests, trusted certificates, labels of nodes. */
#include <errno.h>
#include <string.h>

#include "base/json_write.h"
#include "base/limits.h"
#include "base/str.h"
#include "world.h"

#define GATE_REQUEST_FIELDS(F)                        \
    F(value, const char *, uid, "uid", JSON_REQUIRED) \
    F(embed, hook_pod, pod, "object", 0)
JSON_STRUCT(gate_request, GATE_REQUEST_FIELDS);
JSON_TYPE(gate_request, GATE_REQUEST_FIELDS);

#define GATE_REVIEW_FIELDS(F) F(embed, gate_request, request, "request", JSON_REQUIRED)
JSON_STRUCT(gate_review, GATE_REVIEW_FIELDS);
JSON_TYPE(gate_review, GATE_REVIEW_FIELDS);

/* NULL: no gate. A pod that has a node cannot be held back. */
static const char *gate_patch(const struct hook_pod *pod)
{
    if (!str_empty(pod->spec.node_name) || plan_is_waiting(pod))
        return NULL;
    if (pod->spec.gates.len > 0)
        return "[{\"op\":\"add\",\"path\":\"/spec/schedulingGates/-\",\"value\":{\"name\":\"" PLAN_GATE "\"}}]";
    return "[{\"op\":\"add\",\"path\":\"/spec/schedulingGates\",\"value\":[{\"name\":\"" PLAN_GATE "\"}]}]";
}

int gate_review(const char *body, size_t len, bool open, struct buf *answer, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct json_writer w = JSON_WRITER(answer);
    struct gate_review review;
    int r = json_decode(&gate_review_type, body, len, NULL, arena, &review, err);
    if (r < 0)
        return r;
    const char *patch = open ? NULL : gate_patch(&review.request.pod);
    json_write_object(&w);
    json_write_key_string(&w, "apiVersion", "admission.k8s.io/v1");
    json_write_key_string(&w, "kind", "AdmissionReview");
    json_write_key_object(&w, "response");
    json_write_key_string(&w, "uid", review.request.uid);
    json_write_key_bool(&w, "allowed", true);
    if (patch) {
        json_write_key_string(&w, "patchType", "JSONPatch");
        json_write_key(&w, "patch");
        json_write_base64(&w, patch, strlen(patch));
    }
    json_write_end(&w);
    json_write_end(&w);
    return buf_too_large(answer) ? err_set(err, -E2BIG, "the response is too large") : 0;
}

#define PEM_END "-----END CERTIFICATE-----\n"

void gate_authorities(const char *ours, const char *before, size_t before_len, struct buf *ret)
{
    const char *end = before;
    for (int i = 1; end && i < GATE_CERTIFICATES; i++) {
        const char *next = memmem(end, before_len - (size_t)(end - before), PEM_END, strlen(PEM_END));
        if (!next)
            break;
        end = next + strlen(PEM_END);
    }
    buf_puts(ret, ours);
    buf_add(ret, before, (size_t)(end - before));
}

/* ---- labels ---- */

static bool handler_is_there(const struct hook_node *node, const char *name)
{
    for (size_t i = 0; i < node->status.handlers.len; i++)
        if (str_eq(node->status.handlers.items[i].name, name))
            return true;
    return false;
}

bool runtime_labels_patch(const struct hook_node *node, struct buf *patch)
{
    struct json_writer w = JSON_WRITER(patch);
    const struct json_map *labels = &node->metadata.labels;
    size_t changes = 0, before = patch->len;
    if (node->status.handlers.len == 0)
        return false; /* this kubelet does not report them */
    json_write_object(&w);
    json_write_key_object(&w, "metadata");
    json_write_key_object(&w, "labels");
    for (size_t i = 0; i < node->status.handlers.len; i++) {
        AUTO(buf_done) struct buf key = BUF_TEXT;
        buf_printf(&key, RUNTIME_LABEL "%s", str_or(node->status.handlers.items[i].name, ""));
        if (str_empty(node->status.handlers.items[i].name) || json_map_get(labels, buf_str(&key)))
            continue;
        json_write_key_string(&w, buf_str(&key), "true");
        changes++;
    }
    for (size_t i = 0; i < labels->len; i++) {
        if (!str_has_prefix(labels->items[i].key, RUNTIME_LABEL) ||
            handler_is_there(node, labels->items[i].key + strlen(RUNTIME_LABEL)))
            continue;
        json_write_key(&w, labels->items[i].key);
        json_write_null(&w);
        changes++;
    }
    for (int i = 0; i < 3; i++)
        json_write_end(&w);
    if (!changes)
        buf_consume(patch, patch->len - before);
    return changes > 0;
}
