/* SPDX-License-Identifier: Apache-2.0 */
#include "probe_world.h"

#include "base/clock.h"
#include "base/loop.h"
#include "base/minmax.h"
#include "base/str.h"
#include "fact.h"
#include "sim.h"

/* ---- answers ---- */

struct check {
    struct world *world;
    struct loop_timer timer;
    check_done_fn done;
    void *user;
    char answer;
    bool is_other; /* See add_other_pods(). */
};

struct world w;

static void on_answer(struct loop_timer *t)
{
    struct check c = *container_of(t, struct check, timer);
    free(container_of(t, struct check, timer));
    if (!c.is_other)
        w.under_way--;
    c.done(c.user,
           c.answer == '+'   ? CHECK_GOOD
           : c.answer == '!' ? CHECK_WARNING
           : c.answer == '-' ? CHECK_BAD
           : c.answer == '~' ? CHECK_BROKEN
                             : CHECK_UNKNOWN,
           "so");
}

static void answer_from_server(struct check *c, const struct check_question *q)
{
    const int64_t patience_ms = q->response_wait_ms ? q->response_wait_ms : q->timeout_ms;
    const bool is_throttled = w.server.rate_limit && w.checks > w.server.rate_limit;
    int64_t wait_ms = INT64_MAX;

    if (q->trace)
        *q->trace = (struct check_trace){ .has_connected = true, .is_throttled = is_throttled };
    if (!TAKE(w.server.ignores_first_connection, false)) {
        w.server.serves_from_ms = max_i64(w.server.serves_from_ms, sim_now_ms()) + w.answer_ms;
        wait_ms = w.server.serves_from_ms - sim_now_ms();
    }
    const bool is_good = wait_ms <= patience_ms && sim_now_ms() >= w.good_from_ms && !is_throttled;
    c->answer = is_good ? '+' : '-';
    loop_timer_start(&c->timer, min_i64(wait_ms, patience_ms));
}

struct check *check_start(struct checks *checks, const struct check_question *question, check_done_fn done, void *user)
{
    struct check *c = NEW(struct check);
    (void)checks;
    assert_non_null(question->container);
    *c = (struct check){ .done = done, .user = user, .answer = w.answers[0] };
    loop_timer_init(&c->timer, w.loop, "answer", on_answer);
    /* As in check_grpc.c, a refused connection is retried each second until the timeout. */
    const bool retries = question->grpc && !question->fails_fast;
    loop_timer_start(&c->timer, retries ? question->timeout_ms - 1000 : w.answer_ms);
    if (str_eq(question->id, "other")) {
        c->is_other = true;
        c->answer = '-';
        w.other_checks++;
        return c;
    }
    if (w.answers[1])
        w.answers++;
    /* Only a regular check runs beside another one, and only if that waits in a backlog. */
    assert_in_range(w.under_way, 0, w.server.listens && !question->response_wait_ms ? 1 : 0);
    w.under_way++;
    w.checks++;
    if (w.server.listens)
        answer_from_server(c, question);
    else if (w.good_from_ms)
        c->answer = sim_now_ms() >= w.good_from_ms ? '+' : '-';
    else
        buf_printf(&w.story, "%lld ask; ", (long long)sim_now_ms());
    return c;
}

void check_cancel(struct check *c)
{
    loop_timer_stop(&c->timer);
    if (!c->is_other)
        w.under_way--;
    free(c);
}

/* ---- reports ---- */

static void on_event(struct pod_cluster *c, const struct k8s_pod *pod, const struct pod_event *event)
{
    (void)c;
    if (!str_eq(pod->metadata.uid, "u"))
        return;
    buf_printf(&w.story, "%s/%s %s: %s; ", event->kind_list, event->container, reason_name(event->reason_id),
               event->message);
}

static void on_verdict(void *user, const char *uid, const char *container, uint32_t attempt, enum probe_kind kind,
                       enum probe_verdict verdict)
{
    static const char *const kinds[] = { "startup", "readiness", "liveness" };
    static const char *const verdicts[] = { "undecided", "passed", "failed" };
    (void)user;
    assert_string_equal(uid, "u");
    buf_printf(&w.story, "%lld %s %s %s#%u; ", (long long)sim_now_ms(), kinds[kind], verdicts[verdict], container,
               (unsigned)attempt);
}

/* ---- the world ---- */

static const struct pod_cluster_ops cluster_ops = { .event = on_event };

void setup(void)
{
    sim_reset(1);
    w = (struct world){ .cluster = { &cluster_ops }, .answers = "+", .story = BUF_INIT(65536) };
    assert_int_equal(loop_new(&w.loop, NULL), 0);
    w.probes = probes_new(w.loop, NULL, &w.cluster);
    probes_listen(w.probes, on_verdict, NULL);
}

void teardown(void)
{
    w.probes = probes_free(w.probes);
    assert_int_equal(w.under_way, 0);
    w.pod = k8s_object_unref(w.pod);
    buf_done(&w.story);
    w.loop = loop_free(w.loop);
}

struct k8s_object *pod_new(const char *uid, const char *probe)
{
    const char *handler =
        strstr(probe, EXEC) || strstr(probe, GRPC) || strstr(probe, HTTP) ? "" : "'tcpSocket':{'port':80},";
    struct k8s_object *pod = NULL;
    char text[1024];

    (void)snprintf(text, sizeof(text),
                   "{'metadata':{'name':'p','namespace':'n','uid':'%s'},'spec':{'containers':[{'name':'a',"
                   "'ports':[{'containerPort':80}],'livenessProbe':{%s%s}}]}}",
                   uid, handler, probe);
    assert_int_equal(k8s_decode(&k8s_pod_type, fact_json(text), strlen(text), &pod, NULL), 0);
    return pod;
}

void make_pod(const char *probe)
{
    k8s_object_unref(w.pod);
    w.pod = pod_new("u", probe);
}

void set(enum probe_kind kind, uint32_t attempt, int64_t started_ms, enum probe_verdict verdict)
{
    const struct k8s_container *spec = &K8S_OBJECT_AS(w.pod, k8s_pod)->spec.containers.items[0];
    const struct probe_target target = {
        .spec = spec,
        .probe = spec->liveness_probe,
        .kind = kind,
        .attempt = attempt,
        .id = "id",
        .address = "10.0.0.1",
        .started_boot_ns = clock_boot_ns() + (started_ms - sim_now_ms()) * NS_PER_MS,
        .verdict = verdict,
    };
    probes_set(w.probes, w.pod, &target, 1);
}

void expect(const char *story)
{
    assert_string_equal(buf_str(&w.story), story);
    buf_clear(&w.story);
}
