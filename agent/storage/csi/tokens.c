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

struct token_list {
    const char *json; /* the members of {"AUDIENCE":{"token":…,"expirationTimestamp":…},…}, in the operation's arena */
    size_t len;
    int64_t life_ms; /* the shortest */
};

static uint64_t token_requests_hash(const struct k8s_csi_driver_spec *driver)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < driver->token_requests.len; i++)
        hash = json_hash_mix(hash, json_hash(&k8s_csi_token_request_type, &driver->token_requests.items[i]));
    return hash;
}

static void cache_tokens(struct csi_tokens *cache, const struct token_list *tokens)
{
    const int64_t use_ms = tokens->life_ms / 100 * TOKEN_USE_PERCENT;
    const int64_t now_ms = clock_boot_ms();

    free(TAKE(cache->json, xstrdup(tokens->json)));
    cache->renew_ms = now_ms + (use_ms < TOKEN_USE_MAX_MS ? use_ms : TOKEN_USE_MAX_MS);
    cache->expiry_ms = now_ms + tokens->life_ms;
}

/* The server may grant another lifetime than was requested. Without one, the token is not reused. */
static int64_t granted_life_ms(const struct k8s_token_request *token)
{
    const int64_t life_s = token->spec.expiration_seconds.value;

    return life_s > 0 && life_s <= UINT32_MAX ? life_s * 1000 : 0;
}

enum { TOKEN_IS_REPLACED_BY_CACHE = 1 };

static int add_next_token(struct csi_operation *op, struct token_list *tokens)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(op->target->pod, k8s_pod);
    const struct k8s_csi_token_request *wanted = &csi_operation_driver(op)->token_requests.items[tokens->len++];
    const struct csi_tokens *cache = &op->target->tokens;
    const char *audience = str_or(wanted->audience, "");
    const struct k8s_token_want want = { .namespace = pod->metadata.namespace,
                                         .account = pod->spec.service_account_name,
                                         .pod_name = pod->metadata.name,
                                         .pod_uid = pod->metadata.uid,
                                         .audience = str_or(audience, NULL),
                                         .expiration_s = wanted->expiration_seconds.value };
    AUTO(buf_done) struct buf key = BUF_TEXT;
    AUTO(buf_done) struct buf value = BUF_TEXT;

    (void)json_encode(&json_string_type, &audience, &key);
    const struct k8s_result *result = csi_request_token(op, &want);
    if (!result)
        return op->err.code;

    const struct k8s_token_request *token = K8S_OBJECT_AS(result->object, k8s_token_request);
    if (!token && cache->json && clock_boot_ms() < cache->expiry_ms)
        return TOKEN_IS_REPLACED_BY_CACHE;
    if (!token)
        return err_set(&op->err, -EIO, CSI_LOG "mounter.SetUpAt failed to get service accoount token attributes: %s",
                       result->err.msg);

    (void)json_encode(&k8s_token_request_status_type, &token->status, &value);
    tokens->json = arena_printf(op->arena, "%s%s%s:%s", str_or(tokens->json, ""), tokens->json ? "," : "",
                                buf_str(&key), buf_str(&value));
    if (tokens->len == 1 || granted_life_ms(token) < tokens->life_ms)
        tokens->life_ms = granted_life_ms(token);
    return 0;
}

static int renew_tokens(struct csi_operation *op)
{
    struct csi_tokens *cache = &op->target->tokens;
    struct token_list tokens = { .len = 0 };

    for (;;) {
        const struct k8s_csi_driver_spec *driver = csi_operation_driver(op);
        const uint64_t hash = token_requests_hash(driver);

        if (hash != cache->requests_hash) { /* The CSIDriver can also change between two requests. */
            free(cache->json);
            *cache = (struct csi_tokens){ .requests_hash = hash };
            tokens = (struct token_list){ .len = 0 };
        }
        if (tokens.len == 0 && cache->json && clock_boot_ms() < cache->renew_ms)
            return 0;
        if (tokens.len >= driver->token_requests.len)
            break;

        const int r = add_next_token(op, &tokens);
        if (r != 0)
            return r < 0 ? r : 0;
    }
    cache_tokens(cache, &tokens);
    return 0;
}

int csi_get_tokens(struct csi_operation *op, const char **ret)
{
    const int r = renew_tokens(op);
    if (r < 0)
        return r;

    *ret = arena_strdup(op->arena, op->target->tokens.json);
    return 0;
}
