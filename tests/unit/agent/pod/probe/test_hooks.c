/* SPDX-License-Identifier: Apache-2.0 */
/* test_hooks.c - hooks in virtual time, with answers from a script. */

#include "base/loop.h"
#include "fact.h"
#include "k8s/object.h"
#include "probe/probes.h"
#include "sim.h"

struct check {
    struct loop_timer timer;
    check_done_fn done;
    void *user;
};

static struct world {
    struct pod_cluster cluster;
    struct loop *loop;
    struct hooks *hooks;
    struct k8s_object *pod;
    enum check_answer answer;
    int64_t answer_ms, listen_wait_ms;
    size_t under_way;
    char event[256];
    int calls, code;
    int64_t done_ms;
    char message[1024];
} w;

static void on_answer(struct loop_timer *t)
{
    struct check c = *container_of(t, struct check, timer);
    free(container_of(t, struct check, timer));
    w.under_way--;
    c.done(c.user, w.answer, "so");
}

struct check *check_start(struct checks *checks, const struct check_question *question, check_done_fn done, void *user)
{
    struct check *c = NEW(struct check);
    (void)checks;
    assert_true(question->hook);
    assert_int_equal(question->timeout_ms, 0);
    w.listen_wait_ms = question->listen_wait_ms;
    *c = (struct check){ .done = done, .user = user };
    w.under_way++;
    loop_timer_init(&c->timer, w.loop, "answer", on_answer);
    loop_timer_start(&c->timer, w.answer_ms);
    return c;
}

void check_cancel(struct check *c)
{
    loop_timer_stop(&c->timer);
    free(c);
    w.under_way--;
}

static void on_event(struct pod_cluster *c, const struct k8s_pod *pod, const struct pod_event *event)
{
    (void)c, (void)pod;
    (void)snprintf(w.event, sizeof(w.event), "%s: %s", reason_name(event->reason_id), event->message);
}

static void on_done(void *user, const struct err *err)
{
    assert_ptr_equal(user, &w);
    w.calls++;
    w.code = err ? err->code : 0;
    w.done_ms = sim_now_ms();
    (void)snprintf(w.message, sizeof(w.message), "%s", err ? err->msg : "");
}

static const struct pod_cluster_ops cluster_ops = { .event = on_event };

static void setup(void)
{
    sim_reset(1);
    w = (struct world){ .cluster = { &cluster_ops } };
    assert_int_equal(loop_new(&w.loop, NULL), 0);
    w.hooks = hooks_new(w.loop, NULL, &w.cluster);
}

static void teardown(void)
{
    w.hooks = hooks_free(w.hooks);
    assert_int_equal(w.under_way, 0);
    w.pod = k8s_object_unref(w.pod);
    w.loop = loop_free(w.loop);
}
EACH_FACT(setup, teardown);

static void run(const char *handler)
{
    char text[1024];
    const struct k8s_container *spec;
    (void)snprintf(text, sizeof(text),
                   "{'metadata':{'name':'p','namespace':'n','uid':'u'},'spec':{'containers':[{'name':'a',"
                   "'lifecycle':{'preStop':{%s}}}]}}",
                   handler);
    assert_int_equal(k8s_decode(&k8s_pod_type, fact_json(text), strlen(text), &w.pod, NULL), 0);
    spec = &K8S_OBJECT_AS(w.pod, k8s_pod)->spec.containers.items[0];
    const struct pod_hook hook = {
        .spec = spec, .handler = spec->lifecycle->pre_stop, .id = "id", .address = "10.0.0.1"
    };
    hooks_run(w.hooks, w.pod, &hook, on_done, &w);
    assert_int_equal(w.calls, 0);
}

FACT(a_sleep_takes_its_time)
{
    run("'sleep':{'seconds':7}");
    sim_run_for(w.loop, 60000);
    assert_int_equal(w.calls, 1);
    assert_int_equal(w.code, 0);
    assert_int_equal(w.done_ms, 7000);
}

FACT(only_a_post_start_hook_waits_for_its_server_to_listen)
{
    run("'httpGet':{'port':80}},'postStart':{'httpGet':{'port':80}");
    assert_int_equal(w.listen_wait_ms, 0);
    const struct k8s_container *spec = &K8S_OBJECT_AS(w.pod, k8s_pod)->spec.containers.items[0];
    hooks_run(w.hooks, w.pod, &(struct pod_hook){ .spec = spec, .handler = spec->lifecycle->post_start }, on_done, &w);
    assert_true(w.listen_wait_ms > 0);
}

FACT(a_failure_has_the_kubelets_message)
{
    static const struct {
        const char *handler;
        enum check_answer answer;
        const char *message;
    } cases[] = {
        { "'exec':{'command':['sh','-c','exit 1']}", CHECK_BAD,
          "Exec lifecycle hook ([sh -c exit 1]) for Container \"a\" in Pod \"p_n(u)\" failed - error: so" },
        { "'httpGet':{'port':80,'path':'/bye'}", CHECK_UNKNOWN,
          "HTTP lifecycle hook (/bye) for Container \"a\" in Pod \"p_n(u)\" failed - error: so" },
        { "'tcpSocket':{'port':80}", CHECK_GOOD, "Cannot run handler: invalid handler" },
        { "'httpGet':{'port':80}", CHECK_GOOD, "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        w.answer = cases[i].answer;
        run(cases[i].handler);
        sim_run_for(w.loop, 1000);
        assert_int_equal(w.calls, 1);
        assert_string_equal(w.message, cases[i].message);
        teardown();
        setup();
    }
}

FACT(plain_http_where_https_was_asked_for_is_an_event)
{
    w.answer = CHECK_WARNING;
    run("'httpGet':{'port':80}");
    sim_run_for(w.loop, 1000);
    assert_int_equal(w.code, 0);
    assert_string_equal(w.event, "LifecycleHTTPFallback: so");
}

FACT(a_hook_that_cannot_start_during_a_shortage_is_retried)
{
    w.answer = CHECK_SHORTAGE;
    run("'exec':{'command':['true']}");
    sim_run_for(w.loop, 10000);
    assert_int_equal(w.calls, 0);
    w.answer = CHECK_GOOD;
    sim_run_for(w.loop, 10000);
    assert_int_equal(w.calls, 1);
    assert_int_equal(w.code, 0);
}

FACT(a_cancellation_ends_the_retries)
{
    w.answer = CHECK_SHORTAGE;
    run("'httpGet':{'port':80}");
    sim_run_for(w.loop, 2500);
    hooks_cancel(w.hooks, &w);
    w.answer = CHECK_GOOD;
    sim_run_for(w.loop, 10000);
    assert_int_equal(w.calls, 1);
    assert_int_equal(w.code, -ECANCELED);
}

FACT(a_cancelled_hook_ends_once)
{
    static const char *const handlers[] = { "'sleep':{'seconds':7}", "'httpGet':{'port':80}" };
    for (size_t i = 0; i < ARRAY_LEN(handlers); i++) {
        w.answer_ms = 5000;
        run(handlers[i]);
        sim_run_for(w.loop, 1000);
        hooks_cancel(w.hooks, &w);
        hooks_cancel(w.hooks, &w);
        assert_int_equal(w.calls, 0);
        sim_run_for(w.loop, 60000);
        assert_int_equal(w.calls, 1);
        assert_int_equal(w.code, -ECANCELED);
        assert_int_equal(w.done_ms, 1000);
        teardown();
        setup();
    }
}
