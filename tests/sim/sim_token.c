/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_token.c - who holds a token holds one that the API server takes, for as long as the pod lives. What would be
 * asked of that server ends here: it gives tokens of the life that is wanted, unless it is away.
 */
#include "base/clock.h"
#include "base/loop.h"
#include "fact.h"
#include "k8s/rest.h"
#include "k8s/token_request.h"
#include "refs_private.h"
#include "sim.h"

enum { ANSWER_MS = 20, LIFE_S = 600 };

static struct {
    struct loop *loop;
    struct loop_timer answer;
    struct k8s_call *call; /* that waits for it; NULL: none */
    int64_t life_s;
    int64_t ahead_s; /* its clock */
    unsigned given;
    bool away;
} server;

static int64_t server_wall_ns(void)
{
    return clock_wall_ns() + server.ahead_s * NS_PER_S;
}

static void on_server_answer(struct loop_timer *t)
{
    const struct k8s_token_request token = {
        .spec = { .expiration_seconds = { true, server.life_s } },
        .status = { .token = "t", .expiration_timestamp = k8s_time_at(server_wall_ns() + server.life_s * NS_PER_S) },
    };
    struct k8s_result result = { .outcome = K8S_UNREACHABLE, .err = { .code = -EHOSTUNREACH } };
    struct k8s_call *call = TAKE_PTR(server.call);

    (void)t;
    if (!server.away) {
        result = (struct k8s_result){ .outcome = K8S_OK };
        assert_int_equal(k8s_object_new(&k8s_token_request_type, &token, NULL, &result.object, NULL), 0);
        server.given++;
    }
    call->fn(call, &result);
    k8s_object_unref(result.object);
}

struct loop *k8s_client_loop(const struct k8s_client *client)
{
    (void)client;
    return server.loop;
}

void k8s_call_init(struct k8s_call *c, k8s_done_fn fn)
{
    *c = (struct k8s_call){ .fn = fn };
}

int k8s_call_start(struct k8s_call *c, struct k8s_client *client, const struct k8s_request *request, struct err *err)
{
    (void)client, (void)err;
    server.call = c;
    server.life_s = ((const struct k8s_token_request *)request->object)->spec.expiration_seconds.value;
    loop_timer_start(&server.answer, ANSWER_MS);
    return 0;
}

void k8s_call_cancel(struct k8s_call *c)
{
    if (server.call == c)
        loop_timer_stop(&server.answer);
}

bool k8s_call_running(const struct k8s_call *c)
{
    return server.call == c;
}

/* ---- a pod that lives long ---- */

static struct list tokens;

static void nobody_listens(void *user)
{
    (void)user;
}

static void begin(void)
{
    sim_reset(1);
    list_init(&tokens);
    server.call = NULL;
    server.given = 0;
    server.ahead_s = 0;
    server.away = false;
    assert_int_equal(loop_new(&server.loop, NULL), 0);
    loop_timer_init(&server.answer, server.loop, "API server", on_server_answer);
}

static void end(void)
{
    tokens_free(&tokens);
    loop_timer_stop(&server.answer);
    loop_free(server.loop);
}

EACH_FACT(begin, end);

/* Uses the token once a second. */
static void use_for_s(int64_t seconds)
{
    static const struct reference ref = { .kind = REFERENCE_TOKEN, .expiration_s = LIFE_S };
    static const struct k8s_pod pod = { .metadata = { .name = "p", .namespace = "ns", .uid = "u" } };
    static const struct token *t;

    if (list_empty(&tokens))
        t = token_new(&tokens, NULL, &pod, &ref, nobody_listens, NULL);
    for (int64_t i = 0; i < seconds; i++) {
        sim_run_for(server.loop, 1000);
        const struct k8s_token_request *token = K8S_OBJECT_AS(token_object(t), k8s_token_request);
        if (!token || token->status.expiration_timestamp.unix_ns <= server_wall_ns())
            fail_msg("after %lld s it holds no token that is good", (long long)sim_now_ms() / 1000);
    }
}

FACT(a_token_of_ten_minutes_is_good_for_twenty)
{
    use_for_s(1200);
    assert_int_equal(server.given, 3); /* after 80 % of each life */
}

FACT(whoever_has_the_wrong_time_asks_no_more_often)
{
    static const int64_t ahead_s[] = { -7200, -600, -540, 7200, 86400 * 9000 };
    for (size_t i = 0; i < ARRAY_LEN(ahead_s); i++) {
        end();
        begin();
        server.ahead_s = ahead_s[i];
        use_for_s(1200);
        assert_int_equal(server.given, 3);
    }
}

FACT(an_api_server_that_is_away_when_it_is_due_costs_nothing)
{
    use_for_s(LIFE_S * 3 / 4);
    server.away = true;
    use_for_s(LIFE_S / 5);
    server.away = false;
    use_for_s(LIFE_S);
}
