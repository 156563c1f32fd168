/* SPDX-License-Identifier: Apache-2.0 */
/*
 * accounts.c - fetches a pod's service account, then a token that is bound to the pod. A token is cached for 80% of
 * its lifetime. Right after a binding, the API server may not know yet that the pod is on this node, so 403 and 404
 * are retried with a back-off for about a second.
 */
#include "refs/accounts.h"

#include <stdlib.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/rest.h"
#include "k8s/service_account.h"
#include "k8s/token_request.h"
#include "refs_private.h"

enum { ACCOUNT_QUIET_MS = 1000, ACCOUNT_RETRY_MS = 50, TOKEN_S = 3600 };

struct accounts {
    struct credentials_accounts port;
    struct k8s_client *client;
    struct list lookups, tokens;
};

struct account_token {
    struct list node;
    char *pod_uid, *account_uid, *audience, *text;
    int64_t until_boot_ms;
};

struct account_lookup {
    struct list node;
    struct accounts *accounts;
    const struct k8s_pod *pod;
    char *audience;
    struct k8s_object *account; /* This is NULL until the account has been fetched. */
    int64_t begun_boot_ms;
    struct backoff backoff;
    struct k8s_call call;
    struct loop_timer retry;
    void (*done)(void *user, const struct err *err, const struct credentials_account *account);
    void *user;
};

static void account_lookup_free(struct account_lookup *a)
{
    k8s_call_cancel(&a->call);
    loop_timer_stop(&a->retry);
    k8s_object_unref(a->account);
    list_remove(&a->node);
    free(a->audience);
    free(a);
}

static void account_token_free(struct account_token *t)
{
    list_remove(&t->node);
    free(t->pod_uid);
    free(t->account_uid);
    free(t->audience);
    free(t->text);
    free(t);
}

static void account_lookup_finish(struct account_lookup *a, const struct err *err, const char *token)
{
    struct credentials_account account = { .token = token };

    if (a->account) {
        const struct k8s_object_meta *meta = k8s_object_metadata(a->account);
        const struct opt_bool automount =
            K8S_OBJECT_AS(a->account, k8s_service_account)->automount_service_account_token;

        account.requests_automount = automount.has && automount.value;
        account.uid = meta->uid;
        account.annotations = &meta->annotations;
    }
    a->done(a->user, err, err ? NULL : &account);
    account_lookup_free(a);
}

static const char *account_cached_token(struct account_lookup *a)
{
    const char *account_uid = k8s_object_metadata(a->account)->uid, *found = NULL;
    const int64_t now_ms = clock_boot_ms();
    struct account_token *t;

    list_each(t, &a->accounts->tokens, struct account_token, node) {
        if (t->until_boot_ms <= now_ms)
            account_token_free(t);
        else if (str_eq(t->pod_uid, a->pod->metadata.uid) && str_eq(t->account_uid, account_uid) &&
                 str_eq(t->audience, a->audience))
            found = t->text;
    }
    return found;
}

static void account_cache_token(struct account_lookup *a, const struct k8s_token_request *request)
{
    struct account_token *t = NEW(struct account_token);

    *t = (struct account_token){ .pod_uid = xstrdup(a->pod->metadata.uid),
                                 .account_uid = xstrdup(k8s_object_metadata(a->account)->uid),
                                 .audience = xstrdup(a->audience),
                                 .text = xstrdup(request->status.token),
                                 .until_boot_ms = clock_boot_ms() + token_use_ms(request, TOKEN_S) };
    list_push_back(&a->accounts->tokens, &t->node);
}

static int get_account(struct account_lookup *a, struct err *err)
{
    const struct k8s_request request = { .verb = K8S_GET,
                                         .kind = K8S_KIND_SERVICE_ACCOUNT,
                                         .namespace = a->pod->metadata.namespace,
                                         .name = a->pod->spec.service_account_name };

    return k8s_call_start(&a->call, a->accounts->client, &request, err);
}

static int get_token(struct account_lookup *a, struct err *err)
{
    const struct k8s_token_want want = { .namespace = a->pod->metadata.namespace,
                                         .account = a->pod->spec.service_account_name,
                                         .account_uid = k8s_object_metadata(a->account)->uid,
                                         .pod_name = a->pod->metadata.name,
                                         .pod_uid = a->pod->metadata.uid,
                                         .audience = a->audience,
                                         .expiration_s = TOKEN_S };

    return k8s_call_for_token(&a->call, a->accounts->client, &want, err);
}

static void account_next(struct account_lookup *a)
{
    const char *token = a->account ? account_cached_token(a) : NULL;
    struct err err = ERR_INIT;

    if (token || (a->account && !a->audience))
        account_lookup_finish(a, NULL, token);
    else if ((a->account ? get_token(a, &err) : get_account(a, &err)) < 0)
        account_lookup_finish(a, &err, NULL);
}

static void account_on_retry(struct loop_timer *t)
{
    account_next(container_of(t, struct account_lookup, retry));
}

static void account_on_response(struct k8s_call *c, const struct k8s_result *result)
{
    struct account_lookup *a = container_of(c, struct account_lookup, call);
    const bool lagging = result->outcome == K8S_FORBIDDEN || result->outcome == K8S_NOT_FOUND;

    if (result->outcome == K8S_OK && a->account) {
        const struct k8s_token_request *request = K8S_OBJECT_AS(result->object, k8s_token_request);
        account_cache_token(a, request);
        account_lookup_finish(a, NULL, request->status.token);
    } else if (result->outcome == K8S_OK) {
        a->account = k8s_object_ref(result->object);
        account_next(a);
    } else if (lagging && clock_boot_ms() - a->begun_boot_ms < ACCOUNT_QUIET_MS) {
        loop_timer_start(&a->retry, backoff_next_ms(&a->backoff, 0));
    } else {
        account_lookup_finish(a, &result->err, NULL);
    }
}

static void accounts_start_lookup(struct credentials_accounts *port, const struct k8s_pod *pod, const char *audience,
                                  void (*done)(void *user, const struct err *err,
                                               const struct credentials_account *account),
                                  void *user)
{
    struct accounts *all = container_of(port, struct accounts, port);
    struct account_lookup *a = NEW(struct account_lookup);

    *a = (struct account_lookup){ .accounts = all,
                                  .pod = pod,
                                  .audience = xstrdup(audience),
                                  .begun_boot_ms = clock_boot_ms(),
                                  .backoff = { .first_ms = ACCOUNT_RETRY_MS, .max_ms = ACCOUNT_QUIET_MS / 2 },
                                  .done = done,
                                  .user = user };
    k8s_call_init(&a->call, account_on_response);
    loop_timer_init(&a->retry, k8s_client_loop(all->client), "service account", account_on_retry);
    list_push_back(&all->lookups, &a->node);
    loop_timer_start(&a->retry, 0);
}

static void accounts_cancel_lookups(struct credentials_accounts *port, void *user)
{
    struct account_lookup *a;

    list_each(a, &container_of(port, struct accounts, port)->lookups, struct account_lookup, node)
        if (a->user == user)
            account_lookup_free(a);
}

struct accounts *accounts_new(struct k8s_client *client)
{
    struct accounts *a = NEW(struct accounts);

    *a = (struct accounts){ .port = { .fetch = accounts_start_lookup, .forget = accounts_cancel_lookups },
                            .client = client };
    list_init(&a->lookups);
    list_init(&a->tokens);
    return a;
}

struct accounts *accounts_free(struct accounts *a)
{
    if (!a)
        return NULL;
    list_destroy(&a->lookups, struct account_lookup, node, account_lookup_free);
    list_destroy(&a->tokens, struct account_token, node, account_token_free);
    free(a);
    return NULL;
}

struct credentials_accounts *accounts_port(struct accounts *a)
{
    return &a->port;
}
