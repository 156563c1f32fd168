/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token.c - TokenRequests.
 *
 * A token is asked for again after 80 % of its life, or a day, by itself: until the new one has come the old one
 * serves, and changed() is called. Its life is counted from when it came: expirationTimestamp is on the server's
 * clock. Right after a binding the server may not know yet that the pod is ours: 403 and 404 are tried again for a
 * second, but only for the first request.
 */
#include <stdlib.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/backoff.h"
#include "k8s/rest.h"
#include "k8s/token_request.h"
#include "refs_private.h"

enum { QUIET_MS = 1000, RENEW_RETRY_MS = 15000, LOOK_MS = 60000 };

static const struct renewal token_renewal = { .first_permille = 800,
                                              .last_permille = 800,
                                              .spread_ms = 10000,
                                              .least_ms = RENEW_RETRY_MS,
                                              .most_ms = INT64_C(86400000) };

struct token {
    struct list node;
    struct k8s_client *client;
    char *namespace_, *account, *pod_name, *pod_uid, *audience;
    int64_t expiration_s;
    struct k8s_object *object;
    struct err err;
    struct backoff backoff; /* of those that failed before there was an object */
    int64_t asked_boot_ms;  /* when this try began; 0: it has ended */
    int64_t renew_boot_ms;  /* when object is to be replaced */
    struct k8s_call call;
    struct loop_timer retry;
    void (*changed)(void *user);
    void *user;
};

/* The server may grant another life than was asked for. */
int64_t token_use_ms(const struct k8s_token_request *request, int64_t expiration_s)
{
    const struct opt_i64 *granted = &request->spec.expiration_seconds;
    int64_t life_s = granted->has && granted->value > 0 ? granted->value : expiration_s;

    return renewal_after_ms(&token_renewal, life_s * 1000, backoff_chance(str_or(request->status.token, "")));
}

/* Timers do not count the time that a machine sleeps. */
static void token_wait(struct token *t)
{
    int64_t left_ms = t->renew_boot_ms - clock_boot_ms();

    loop_timer_start(&t->retry, left_ms < LOOK_MS ? left_ms : LOOK_MS);
}

static void token_take(struct token *t, struct k8s_object *object)
{
    k8s_object_unref(t->object);
    t->object = k8s_object_ref(object);
    t->renew_boot_ms = clock_boot_ms() + token_use_ms(K8S_OBJECT_AS(object, k8s_token_request), t->expiration_s);
    token_wait(t);
    err_clear(&t->err);
    backoff_reset(&t->backoff);
}

/* One that is to be replaced serves on, and has a fifth of its life left. */
static void token_try_later(struct token *t)
{
    uint64_t chance = backoff_chance(t->pod_uid);

    loop_timer_start(&t->retry, t->object ? RENEW_RETRY_MS + (int64_t)(chance % RENEW_RETRY_MS)
                                          : backoff_next_ms(&t->backoff, chance));
}

static void token_on_answer(struct k8s_call *c, const struct k8s_result *result)
{
    struct token *t = container_of(c, struct token, call);
    bool lagging = result->outcome == K8S_FORBIDDEN || result->outcome == K8S_NOT_FOUND;
    const int64_t waited_ms = clock_boot_ms() - t->asked_boot_ms;

    if (lagging && !t->object && !t->err.code && waited_ms < QUIET_MS) {
        loop_timer_start(&t->retry, backoff_catch_up_ms(waited_ms));
        return;
    }
    t->asked_boot_ms = 0;
    if (K8S_OBJECT_AS(result->object, k8s_token_request)) {
        token_take(t, result->object);
        t->changed(t->user);
        return;
    }
    bool known = t->err.code && str_eq(t->err.msg, result->err.msg);
    err_copy(&t->err, &result->err);
    token_try_later(t);
    if (!known)
        t->changed(t->user);
}

static void token_ask(struct token *t)
{
    const struct k8s_token_want want = { .namespace = t->namespace_,
                                         .account = t->account,
                                         .pod_name = t->pod_name,
                                         .pod_uid = t->pod_uid,
                                         .audience = t->audience,
                                         .expiration_s = t->expiration_s };

    if (!t->asked_boot_ms)
        t->asked_boot_ms = clock_boot_ms();
    if (k8s_call_for_token(&t->call, t->client, &want, &t->err) < 0)
        token_try_later(t);
}

static void token_on_retry(struct loop_timer *timer)
{
    struct token *t = container_of(timer, struct token, retry);

    if (t->object && t->renew_boot_ms > clock_boot_ms())
        token_wait(t);
    else
        token_ask(t);
}

struct token *token_new(struct list *tokens, struct k8s_client *client, const struct k8s_pod *pod,
                        const struct reference *ref, void (*changed)(void *user), void *user)
{
    struct token *t = NEW(struct token);

    *t = (struct token){
        .client = client,
        .namespace_ = xstrdup(pod->metadata.namespace),
        .pod_name = xstrdup(pod->metadata.name),
        .pod_uid = xstrdup(pod->metadata.uid),
        .audience = xstrdup(ref->audience),
        .account = xstrdup(str_or(pod->spec.service_account_name, "default")),
        .expiration_s = ref->expiration_s,
        .backoff = { .first_ms = 1000, .max_ms = 60000, .jitter_percent = 20 },
        .changed = changed,
        .user = user,
    };
    k8s_call_init(&t->call, token_on_answer);
    loop_timer_init(&t->retry, k8s_client_loop(client), "token", token_on_retry);
    list_push_back(tokens, &t->node);
    token_ask(t);
    return t;
}

struct k8s_object *token_object(const struct token *t)
{
    return t->object;
}

const struct err *token_error(const struct token *t)
{
    return t->err.code ? &t->err : NULL;
}

void tokens_free(struct list *tokens)
{
    struct token *t;

    list_each(t, tokens, struct token, node) {
        k8s_call_cancel(&t->call);
        loop_timer_stop(&t->retry);
        k8s_object_unref(t->object);
        list_remove(&t->node);
        free(t->namespace_);
        free(t->account);
        free(t->pod_name);
        free(t->pod_uid);
        free(t->audience);
        free(t);
    }
}
