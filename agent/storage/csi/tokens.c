/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tokens.c - the service account tokens that a driver gets with NodePublishVolume.
 *
 * A driver that republishes may log in to a vault with each new token. So a target keeps its tokens for 80% of their
 * lifetime, but at most a day. If they cannot be renewed then, it uses them until they expire.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/str.h"
#include "csi_private.h"
#include "k8s/token_request.h"

enum { TOKEN_USE_PERCENT = 80, TOKEN_USE_MAX_MS = 24 * 3600 * 1000 };

static uint64_t token_requests_hash(const struct k8s_csi_driver_spec *driver)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < driver->token_requests.len; i++)
        hash = json_hash_mix(hash, json_hash(&k8s_csi_token_request_type, &driver->token_requests.items[i]));
    return hash;
}

static void cache_tokens(struct csi_operation *op)
{
    struct csi_tokens *cache = &op->target->tokens;
    const int64_t use_ms = op->token_life_ms / 100 * TOKEN_USE_PERCENT;
    const int64_t now_ms = clock_boot_ms();

    free(TAKE(cache->json, xstrdup(op->tokens)));
    cache->renew_ms = now_ms + (use_ms < TOKEN_USE_MAX_MS ? use_ms : TOKEN_USE_MAX_MS);
    cache->expiry_ms = now_ms + op->token_life_ms;
}

/* The server may grant another lifetime than was requested. Without one, the token is not reused. */
static int64_t granted_life_ms(const struct k8s_token_request *token)
{
    const int64_t life_s = token->spec.expiration_seconds.value;

    return life_s > 0 && life_s <= UINT32_MAX ? life_s * 1000 : 0;
}

/* op->tokens collects the members of {"AUDIENCE":{"token":…,"expirationTimestamp":…},…}. */
static void on_driver_token(struct k8s_call *request, const struct k8s_result *r)
{
    struct csi_operation *op = container_of(request, struct csi_operation, request);
    const struct k8s_token_request *token = K8S_OBJECT_AS(r->object, k8s_token_request);
    const struct csi_tokens *cache = &op->target->tokens;
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (token) {
        (void)json_encode(&k8s_token_request_status_type, &token->status, &text);
        op->tokens = arena_printf(op->arena, "%s:%s", op->tokens, buf_str(&text));
        if (op->tokens_len == 1 || granted_life_ms(token) < op->token_life_ms)
            op->token_life_ms = granted_life_ms(token);
        op->step--; /* The step runs again for the next audience. */
    } else if (cache->json && clock_boot_ms() < cache->expiry_ms) {
        op->tokens = arena_strdup(op->arena, cache->json);
    } else {
        err_set(&op->err, -EIO, CSI_LOG "mounter.SetUpAt failed to get service accoount token attributes: %s",
                r->err.msg);
    }
    csi_resume(op);
}

static int request_next_token(struct csi_operation *op)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(op->target->pod, k8s_pod);
    const struct k8s_csi_token_request *wanted = &op->driver->token_requests.items[op->tokens_len++];
    const char *audience = str_or(wanted->audience, "");
    const struct k8s_token_want want = { .namespace = pod->metadata.namespace,
                                         .account = pod->spec.service_account_name,
                                         .pod_name = pod->metadata.name,
                                         .pod_uid = pod->metadata.uid,
                                         .audience = str_or(audience, NULL),
                                         .expiration_s = wanted->expiration_seconds.value };
    AUTO(buf_done) struct buf key = BUF_TEXT;

    (void)json_encode(&json_string_type, &audience, &key);
    op->tokens = arena_printf(op->arena, "%s%s%s", str_or(op->tokens, ""), op->tokens ? "," : "", buf_str(&key));
    k8s_call_init(&op->request, on_driver_token);
    const int r = k8s_call_for_token(&op->request, op->volume->csi->opts.client, &want, &op->err);
    return r < 0 ? r : CSI_PENDING;
}

int csi_get_tokens(struct csi_operation *op)
{
    struct csi_tokens *cache = &op->target->tokens;
    const uint64_t hash = token_requests_hash(op->driver);

    if (hash != cache->requests_hash) { /* The CSIDriver can also change between two requests. */
        free(cache->json);
        *cache = (struct csi_tokens){ .requests_hash = hash };
        op->tokens = NULL;
        op->tokens_len = 0;
    }
    if (op->tokens_len == 0 && cache->json && clock_boot_ms() < cache->renew_ms) {
        op->tokens = arena_strdup(op->arena, cache->json);
        return CSI_CONTINUE;
    }
    if (op->tokens_len < op->driver->token_requests.len)
        return request_next_token(op);
    cache_tokens(op);
    return CSI_CONTINUE;
}
