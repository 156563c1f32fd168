/* SPDX-License-Identifier: Apache-2.0 */
#include "kubelet_api/server.h"

#include <errno.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json_nul.h"
#include "base/json_write.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/rest.h"
#include "k8s/subject_access_review.h"
#include "k8s/token_review.h"

/* A failed review is sent again after 250, 500 and 1,000 ms, unless its client has waited for RETRY_WITHIN_MS. */
#define RETRIES         3
#define RETRY_FIRST_MS  250
#define RETRY_WITHIN_MS 5000

struct webhook {
    struct k8s_client *client;
    char *node_name;
    bool tokens;
    struct list questions;
};

struct question {
    struct list node;
    struct k8s_client *client;
    struct k8s_request request; /* It borrows body. */
    struct buf body;
    struct k8s_call call;
    struct loop_timer retry;
    unsigned retries;
    int64_t started_boot_ms;
    struct loop_defer soon; /* an answer that needs no asking, still not from within the question */
    struct err err;
    void (*on_token)(void *arg, const struct server_identity *identity, const struct err *err);
    void (*on_access)(void *arg, bool allowed, const struct err *err);
    void *arg;
};

static void question_free(struct question *q)
{
    k8s_call_cancel(&q->call);
    loop_timer_stop(&q->retry);
    loop_defer_stop(&q->soon);
    buf_done(&q->body);
    list_remove(&q->node);
    free(q);
}

static void webhook_fail(struct question *q, const struct err *err)
{
    if (q->on_token)
        q->on_token(q->arg, NULL, err->code ? err : NULL);
    else
        q->on_access(q->arg, false, err->code ? err : NULL);
    question_free(q);
}

static void webhook_on_soon(struct loop_defer *d)
{
    struct question *q = container_of(d, struct question, soon);
    webhook_fail(q, &q->err);
}

static void review_send(struct question *q)
{
    if (k8s_call_start(&q->call, q->client, &q->request, &q->err) < 0)
        loop_defer_start(&q->soon);
}

static void review_on_retry(struct loop_timer *t)
{
    review_send(container_of(t, struct question, retry));
}

/* Without a retry, one reset connection would reject a valid client. */
static void review_retry_or_fail(struct question *q, const struct k8s_result *result)
{
    bool transient = result->outcome == K8S_UNREACHABLE || result->outcome == K8S_SERVER_ERROR;

    if (transient && q->retries < RETRIES && clock_boot_ms() - q->started_boot_ms < RETRY_WITHIN_MS)
        loop_timer_start(&q->retry, backoff_delay_ms(RETRY_FIRST_MS, RETRY_WITHIN_MS, q->retries++));
    else
        webhook_fail(q, &result->err);
}

static void on_token_review(struct k8s_call *c, const struct k8s_result *result)
{
    struct question *q = container_of(c, struct question, call);
    const struct k8s_token_review *review = K8S_OBJECT_AS(result->object, k8s_token_review);

    if (!review) {
        review_retry_or_fail(q, result);
        return;
    }
    const struct k8s_user_info *user = &review->status.user;
    const struct server_identity identity = { .user = user->username,
                                              .uid = user->uid,
                                              .groups = user->groups.items,
                                              .groups_len = user->groups.len,
                                              .extra = user->extra };
    bool known = review->status.authenticated && !str_empty(user->username);
    q->on_token(q->arg, known ? &identity : NULL, NULL);
    question_free(q);
}

static void on_access_review(struct k8s_call *c, const struct k8s_result *result)
{
    struct question *q = container_of(c, struct question, call);
    const struct k8s_subject_access_review *review = K8S_OBJECT_AS(result->object, k8s_subject_access_review);

    if (!review) {
        review_retry_or_fail(q, result);
        return;
    }
    q->on_access(q->arg, review->status.allowed && !review->status.denied, NULL);
    question_free(q);
}

static struct question *question_new(struct webhook *w, k8s_done_fn done, void *arg)
{
    struct question *q = NEW(struct question);

    q->arg = arg;
    q->client = w->client;
    q->started_boot_ms = clock_boot_ms();
    buf_init(&q->body, SIZE_MAX);
    k8s_call_init(&q->call, done);
    loop_timer_init(&q->retry, k8s_client_loop(w->client), "webhook", review_on_retry);
    loop_defer_init(&q->soon, k8s_client_loop(w->client), "webhook", webhook_on_soon);
    list_push_back(&w->questions, &q->node);
    return q;
}

/* Sends q->body. k8s_call_start() checks its size. */
static void webhook_ask(struct question *q, enum k8s_purpose purpose, enum k8s_kind_id kind)
{
    q->request = (struct k8s_request){
        .purpose = purpose, .verb = K8S_CREATE, .kind = kind, .body = q->body.data, .body_len = q->body.len
    };
    review_send(q);
}

static void review_token(void *user, const char *token,
                         void (*done)(void *arg, const struct server_identity *identity, const struct err *err),
                         void *arg)
{
    struct webhook *w = user;
    struct question *q = question_new(w, on_token_review, arg);
    const struct k8s_token_review review = { .api_version = "authentication.k8s.io/v1",
                                             .kind = "TokenReview",
                                             .spec = { .token = token } };

    q->on_token = done;
    (void)json_encode(&k8s_token_review_type, &review, &q->body);
    if (w->tokens)
        webhook_ask(q, K8S_FOR_TOKEN_REVIEWS, K8S_KIND_TOKEN_REVIEW);
    else
        loop_defer_start(&q->soon);
}

/* A name from a certificate can contain NUL. Without it, the name would be another user's. */
static void write_name(struct json_writer *w, const char *name)
{
    AUTO(buf_done) struct buf bytes = BUF_INIT(SIZE_MAX);

    json_text_to_bytes(name, &bytes);
    json_write_string_n(w, buf_str(&bytes), bytes.len);
}

static void write_access_review(const struct k8s_resource_attributes *attributes,
                                const struct server_identity *identity, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    json_write_object(&w);
    json_write_key_string(&w, "kind", "SubjectAccessReview");
    json_write_key_string(&w, "apiVersion", "authorization.k8s.io/v1");
    json_write_key_object(&w, "spec");
    json_write_key(&w, "resourceAttributes");
    json_encode_value(&k8s_resource_attributes_type, attributes, &w);
    json_write_key(&w, "user");
    write_name(&w, identity->user);
    json_write_key_array(&w, "groups");
    for (size_t i = 0; i < identity->groups_len; i++)
        write_name(&w, identity->groups[i]);
    json_write_end(&w);
    json_write_key(&w, "extra");
    json_encode_value(&json_multimap_type, &identity->extra, &w);
    json_write_key(&w, "uid");
    write_name(&w, str_or(identity->uid, ""));
    json_write_end(&w);
    json_write_end(&w);
}

static void review_access(void *user, const struct server_identity *identity, const char *verb, const char *subresource,
                          void (*done)(void *arg, bool allowed, const struct err *err), void *arg)
{
    struct webhook *w = user;
    struct question *q = question_new(w, on_access_review, arg);
    const struct k8s_resource_attributes attributes = {
        .verb = verb, .version = "v1", .resource = "nodes", .subresource = subresource, .name = w->node_name
    };

    q->on_access = done;
    write_access_review(&attributes, identity, &q->body);
    webhook_ask(q, K8S_FOR_ACCESS_REVIEWS, K8S_KIND_SUBJECT_ACCESS_REVIEW);
}

static void cancel_review(void *user, void *arg)
{
    struct webhook *w = user;
    struct question *q;

    list_each(q, &w->questions, struct question, node)
        if (q->arg == arg)
            question_free(q);
}

const struct server_auth_ops webhook_auth_ops = { .review_token = review_token,
                                                  .review_access = review_access,
                                                  .cancel = cancel_review };

struct webhook *webhook_new(struct k8s_client *client, const char *node_name, bool tokens)
{
    struct webhook *w = NEW(struct webhook);

    *w = (struct webhook){ .client = client, .node_name = xstrdup(node_name), .tokens = tokens };
    list_init(&w->questions);
    return w;
}

struct webhook *webhook_free(struct webhook *w)
{
    struct question *q;
    struct err err = ERR_INIT;

    if (!w)
        return NULL;
    err_set(&err, -ECANCELED, "the agent is stopping");
    while ((q = list_first(&w->questions, struct question, node)) != NULL)
        webhook_fail(q, &err);
    free(w->node_name);
    free(w);
    return NULL;
}
