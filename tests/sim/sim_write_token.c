/* SPDX-License-Identifier: Apache-2.0 */
/* sim_write_token.c - token requests have a minimum interval, whatever the API server grants. */
#include "api_server.h"
#include "fact.h"
#include "refs/accounts.h"
#include "refs_private.h"

enum { MINUTE_MS = 60000 };

static struct list tokens;

static void on_changed(void *user)
{
    (void)user;
}

static void setup(void)
{
    api_server_start(1);
    list_init(&tokens);
}

static void teardown(void)
{
    tokens_free(&tokens);
    api_server_stop();
}

EACH_FACT(setup, teardown);

static void request_token(void)
{
    static const struct reference reference = { .kind = REFERENCE_TOKEN, .expiration_s = 600 };
    static const struct k8s_pod pod = { .metadata = { .name = "p", .namespace = "ns", .uid = "u" } };

    (void)token_new(&tokens, NULL, &pod, &reference, on_changed, NULL);
}

FACT(a_shortened_or_missing_lifetime_causes_no_loop)
{
    static const struct {
        const char *mutation;
        unsigned requests; /* in ten minutes */
    } cases[] = {
        { "{'spec':{'expirationSeconds':1}}", 40 },
        { "{'spec':{'expirationSeconds':0}}", 2 },
        { "{'spec':null,'status':{'expirationTimestamp':'2000-01-01T00:00:00Z'}}", 2 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        teardown();
        setup();
        api.kinds[K8S_KIND_TOKEN_REQUEST].mutation = cases[i].mutation;
        request_token();
        sim_run_for(api.loop, 10LL * MINUTE_MS);
        assert_int_equal(api.kinds[K8S_KIND_TOKEN_REQUEST].requests[K8S_CREATE], cases[i].requests);
    }
}

static enum k8s_outcome reject(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored, (void)written;
    return K8S_FORBIDDEN;
}

FACT(only_the_first_rejection_is_retried_quickly)
{
    api.kinds[K8S_KIND_TOKEN_REQUEST].validate = reject;
    request_token();
    assert_in_range(api_requests_during(K8S_KIND_TOKEN_REQUEST, 5LL * MINUTE_MS), 15, 30);
    assert_in_range(api_requests_during(K8S_KIND_TOKEN_REQUEST, 10LL * MINUTE_MS), 8, 10);
}

FACT(a_rejected_renewal_is_not_retried_quickly)
{
    request_token();
    sim_run_for(api.loop, MINUTE_MS);
    api.kinds[K8S_KIND_TOKEN_REQUEST].validate = reject;
    sim_run_for(api.loop, 10LL * MINUTE_MS);
    assert_in_range(api_requests_during(K8S_KIND_TOKEN_REQUEST, 10LL * MINUTE_MS), 20, 40);
}

static void on_account(void *user, const struct err *err, const struct credentials_account *account)
{
    (void)account;
    *(int *)user = err ? err->code : 1;
}

FACT(a_rejected_token_for_an_image_pull_takes_few_requests)
{
    static const struct k8s_pod pod = { .metadata = { .name = "p", .namespace = "ns", .uid = "u" },
                                        .spec.service_account_name = "default" };
    struct accounts *accounts = accounts_new(NULL);
    struct credentials_accounts *port = accounts_port(accounts);
    int result = 0;

    api_patch(K8S_KIND_SERVICE_ACCOUNT, "{'metadata':{'name':'default'}}");
    api.kinds[K8S_KIND_TOKEN_REQUEST].validate = reject;
    port->fetch(port, &pod, "registry", on_account, &result);
    assert_in_range(api_requests_during(K8S_KIND_TOKEN_REQUEST, MINUTE_MS), 4, 6);
    assert_int_equal(result, -EPERM);
    accounts_free(accounts);
}
