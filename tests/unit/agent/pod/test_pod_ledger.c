/* SPDX-License-Identifier: Apache-2.0 */
/* Admission, preemption and resizes on a node with 4 CPUs, 4 GiB of memory, 8 MiB of huge pages and 2 dongles. */
#include "decide/preemption.h"

#include "base/buf.h"
#include "decide/admission.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

enum { OTHERS_MAX = 4, NOW_MS = 1000 * 1000, NEW = 1, RESERVED, ENDED };
enum { CLUSTER_CRITICAL = 2000000000, NODE_CRITICAL = 2000001000 };

struct member {
    const char *requests; /* NULL ends the list */
    int priority, state;  /* The state 0 is an admitted pod. */
    bool is_guaranteed, is_preempted;
    int born_s, port;
    int ends_in_s;       /* of a stopping pod */
    const char *desired; /* the requests of its pending resize */
    uint64_t reservation;
    int64_t applied_milli, applied_bytes; /* before a resize that is in progress */
    const char *status;
};

struct row {
    const char *name;
    struct member claimant, others[OTHERS_MAX];
    const char *expected;
};

static struct k8s_object *member_object(const struct member *m, const char *requests)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'creationTimestamp':'2026-01-01T00:00:%02dZ'},'spec':{'priority':%d,"
                           "'containers':[{'name':'c','ports':[{'containerPort':1,'hostPort':%d}],"
                           "'resources':{'%s':{%s}}}]},'status':{%s}}",
                           m->born_s, m->priority, m->port, m->is_guaranteed ? "limits" : "requests", requests,
                           str_or(m->status, ""));
    return fixture_pod(json);
}

struct made {
    struct k8s_object *object, *desired;
    struct pod_record *record;
    struct ledger_pod pod;
};

static struct made make_member(const struct member *m)
{
    struct made x = { member_object(m, m->requests), m->desired ? member_object(m, m->desired) : NULL,
                      .record = pod_record_new("u", "ns", "p") };
    const struct rt_resources cgroup = { .cpu_shares = rt_cpu_shares(m->applied_milli) };
    const struct now stopped = fixture_now(NOW_MS - 100 * 1000);

    if (m->state != NEW && m->state != RESERVED)
        record_admission(x.record, NULL, NULL);
    if (m->ends_in_s)
        record_stop(x.record, STOP_DELETED, (int64_t)(100 + m->ends_in_s) * 1000, &stopped);
    x.record->phase = m->state == ENDED ? PHASE_FAILED : PHASE_NONE;
    x.record->resizing = m->applied_milli || m->applied_bytes;
    x.record->applied_memory_request = m->applied_bytes;
    x.pod = (struct ledger_pod){ .pod = POD(x.object),
                                 .record = x.record,
                                 .desired = x.desired ? POD(x.desired) : NULL,
                                 .held = ledger_held(POD(x.object), x.record, &cgroup),
                                 .reservation = m->reservation ? m->reservation : m->state == RESERVED,
                                 .is_awaited = m->is_preempted };
    return x;
}

static void made_done(struct made *x)
{
    k8s_object_unref(x->object);
    k8s_object_unref(x->desired);
    pod_record_free(x->record);
}

static void describe_decision(const struct pod_ledger *l, const struct k8s_pod *pod, struct buf *out)
{
    static const char *const names[] = { [ADMISSION_ADMITTED] = "admits",
                                         [ADMISSION_NEEDS_PREEMPTION] = "preempts",
                                         [ADMISSION_QUEUED] = "queues",
                                         [ADMISSION_WAITS_FOR_TERMINATION] = "waits" };
    const struct admission_result result =
        admission_check_node(pod, &(struct admission_node){ .name = "n" }, l, scene.arena);
    const char *obstacle = NULL;

    if (result.outcome == ADMISSION_NEEDS_PREEMPTION)
        obstacle = preemption_choose(l, pod, scene.arena);
    if (obstacle)
        buf_puts(out, strchr(obstacle, '['));
    else if (result.outcome == ADMISSION_REJECTED)
        buf_puts(out, result.reason);
    else
        buf_puts(out, names[result.outcome]);
    for (size_t i = 0; i < l->len; i++)
        if (l->entries[i].is_victim)
            buf_printf(out, " %zu", i);
}

static void check_row(const struct row *row)
{
    AUTO(k8s_object_unref)
    struct k8s_object *node = fixture_pod("{'spec':{'overhead':{'cpu':'4','memory':'4Gi','hugepages-2Mi':'8Mi',"
                                          "'example.com/dongle':'2','pods':'4'}}}");
    AUTO(buf_done) struct buf decision = BUF_TEXT;
    const struct now now = fixture_now(NOW_MS);
    struct made claimant = make_member(&row->claimant), others[OTHERS_MAX];
    struct ledger_entry entries[OTHERS_MAX];
    struct pod_ledger l = { &POD(node)->spec.overhead, entries, .is_resize = claimant.desired,
                            .own = claimant.pod.held };

    for (; l.len < OTHERS_MAX && row->others[l.len].requests; l.len++) {
        others[l.len] = make_member(&row->others[l.len]);
        entries[l.len] = ledger_entry_for(&others[l.len].pod, &claimant.pod, &now);
    }
    describe_decision(&l, claimant.desired ? claimant.pod.desired : claimant.pod.pod, &decision);
    made_done(&claimant);
    for (size_t i = 0; i < l.len; i++)
        made_done(&others[i]);
    if (!str_eq(buf_str(&decision), row->expected))
        fail_msg("%s: %s", row->name, buf_str(&decision));
}

#define CHECK_ROWS(rows)                         \
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) \
    check_row(&(rows)[i])
#define CPU(n)    .requests = "'cpu':'" #n "'"
#define DONGLE(n) .requests = "'example.com/dongle':'" #n "'"
#define CRITICAL  .priority = CLUSTER_CRITICAL

FACT(every_resource_of_the_node_is_counted)
{
    static const struct row rows[] = {
        { "extended", { DONGLE(1) }, { { DONGLE(2) } }, "OutOfexample.com/dongle" },
        { "extended, and free", { DONGLE(1) }, { { DONGLE(1) } }, "admits" },
        { "of an ended pod", { DONGLE(1) }, { { DONGLE(2), .state = ENDED } }, "admits" },
        { "not a resource of this node", { .requests = "'example.com/licence':'9'" }, .expected = "admits" },
        { "from a DRA driver",
          { DONGLE(9), .status = "'extendedResourceClaimStatus':{'requestMappings':[{'containerName':'c',"
                                 "'resourceName':'example.com/dongle'}]}" },
          .expected = "admits" },
        { "huge pages", { .requests = "'hugepages-2Mi':'10Mi'" }, .expected = "OutOfhugepages-2Mi" },
        { "an unknown page size", { .requests = "'hugepages-3Mi':'3Mi'" }, .expected = "OutOfhugepages-3Mi" },
        { "none of that size", { .requests = "'hugepages-1Gi':'0'" }, .expected = "admits" },
        { "a sum beyond 64 bits",
          { .requests = "'memory':'1'" },
          { { .requests = "'memory':'7Ei'" }, { .requests = "'memory':'7Ei'" } },
          "OutOfmemory" },
    };
    CHECK_ROWS(rows);
}

FACT(preemption_frees_all_that_is_missing_or_stops_nobody)
{
    static const struct row rows[] = {
        { "the nearest", { CPU(2), CRITICAL }, { { CPU(1) }, { CPU(2) }, { CPU(1) } }, "preempts 1" },
        { "Guaranteed pods last",
          { CPU(2), CRITICAL },
          { { CPU(1) }, { .requests = "'cpu':'2','memory':'1Mi'", .is_guaranteed = true }, { CPU(1) } },
          "preempts 0 2" },
        { "for a pod slot", { CPU(0), CRITICAL }, { { CPU(1) }, { CPU(0) }, { CPU(1) }, { CPU(1) } }, "preempts 1" },
        { "for a dongle", { DONGLE(1), CRITICAL }, { { CPU(1) }, { DONGLE(2) } }, "preempts 1" },
        { "too few huge pages",
          { .requests = "'cpu':'2','hugepages-2Mi':'10Mi'", CRITICAL },
          { { CPU(3) } },
          "[(res: hugepages-2Mi, q: 2097152), ]" },
        { "a host port", { CPU(2), CRITICAL, .port = 80 }, { { CPU(3), .port = 80 } }, "NodePorts" },
        { "the same priority", { CPU(2), CRITICAL }, { { CPU(3), CRITICAL } }, "[(res: cpu, q: 1000), ]" },
        { "a lower priority", { CPU(2), .priority = NODE_CRITICAL }, { { CPU(3), CRITICAL } }, "preempts 0" },
        { "a pod that only reserves", { CPU(2), CRITICAL }, { { CPU(3), .state = RESERVED } }, "preempts 0" },
    };
    CHECK_ROWS(rows);
}

FACT(a_stopping_pod_is_awaited_only_while_that_is_of_use)
{
    static const struct row rows[] = {
        { "not by an ordinary pod", { CPU(2) }, { { CPU(3), .ends_in_s = 5 } }, "OutOfcpu" },
        { "it ends soon", { CPU(2), CRITICAL }, { { CPU(2), .ends_in_s = 30 }, { CPU(2) } }, "waits" },
        { "it ends late",
          { CPU(2), CRITICAL },
          { { .requests = "'cpu':'2','memory':'1Mi'", .ends_in_s = 3600 }, { CPU(2) } },
          "preempts 1" },
        { "it ends late, and would be the nearest victim",
          { CPU(2), CRITICAL },
          { { CPU(2), .ends_in_s = 3600 }, { .requests = "'cpu':'2','memory':'1Mi'" } },
          "preempts 1" },
        { "it ends late, but nothing else helps",
          { CPU(2), CRITICAL },
          { { CPU(3), CRITICAL, .ends_in_s = 3600 }, { CPU(1) } },
          "preempts" },
        { "a slow victim",
          { CPU(2), CRITICAL },
          { { CPU(2), .ends_in_s = 3600, .is_preempted = true }, { CPU(2) } },
          "waits" },
        { "a victim that fails to end",
          { CPU(2), CRITICAL },
          { { CPU(3), .ends_in_s = -10, .is_preempted = true } },
          "admits" },
        { "which still holds against others",
          { CPU(2) },
          { { CPU(3), .ends_in_s = -10, .is_preempted = true } },
          "OutOfcpu" },
    };
    CHECK_ROWS(rows);
}

#define VICTIM .ends_in_s = 20, .is_preempted = true

FACT(a_waiting_pod_keeps_its_turn)
{
    static const struct row rows[] = {
        { "reserved", { CPU(1) }, { { CPU(2), VICTIM }, { CPU(1) }, { CPU(3), .state = RESERVED } }, "OutOfcpu" },
        { "a reserved port", { CPU(0), .port = 80 }, { { CPU(0), .port = 80, .state = RESERVED } }, "NodePorts" },
        { "what a victim frees beyond that",
          { CPU(1) },
          { { CPU(3), VICTIM }, { CPU(2), .state = RESERVED } },
          "waits" },
        { "a victim's port", { CPU(0), .port = 80 }, { { CPU(3), VICTIM, .port = 80 } }, "waits" },
        { "another resource", { DONGLE(1) }, { { CPU(3), VICTIM }, { CPU(2), .state = RESERVED } }, "admits" },
        { "a later reservation",
          { CPU(3), .state = RESERVED },
          { { CPU(3), .state = RESERVED, .reservation = 2 } },
          "admits" },
        { "an older pod", { CPU(3), .born_s = 1 }, { { CPU(3), .state = NEW } }, "queues" },
        { "its port", { CPU(0), .born_s = 1, .port = 80 }, { { CPU(0), .state = NEW, .port = 80 } }, "queues" },
        { "both fit", { CPU(1), .born_s = 1 }, { { CPU(3), .state = NEW } }, "admits" },
        { "the same age", { CPU(3) }, { { CPU(3), .state = NEW } }, "admits" },
        { "a newer pod", { CPU(3) }, { { CPU(3), .state = NEW, .born_s = 1 } }, "admits" },
        { "which runs already",
          { CPU(3) },
          { { CPU(3), .state = NEW, .born_s = 1, .status = "'phase':'Running'" } },
          "queues" },
        { "an older pod that has ended",
          { CPU(3), .born_s = 1 },
          { { CPU(3), .state = NEW, .status = "'phase':'Succeeded'" } },
          "admits" },
    };
    CHECK_ROWS(rows);
}

#define GROWS(n) .desired = "'cpu':'" #n "'"

FACT(a_resizing_pod_holds_the_largest_of_its_sizes)
{
    static const struct row rows[] = {
        { "applied CPU", { CPU(2) }, { { CPU(1), .applied_milli = 3000 } }, "OutOfcpu" },
        { "allocated CPU", { CPU(2) }, { { CPU(3), .applied_milli = 1000 } }, "OutOfcpu" },
        { "applied memory",
          { .requests = "'memory':'2Gi'" },
          { { .requests = "'memory':'1Gi'", .applied_bytes = INT64_C(3) << 30 } },
          "OutOfmemory" },
        { "no CPU", { CPU(4) }, { { .requests = "'memory':'1Gi'", .applied_bytes = 1 << 20 } }, "admits" },
        { "a deferred resize holds nothing", { CPU(2) }, { { CPU(1), GROWS(4) } }, "admits" },
        { "unless it has preempted", { CPU(2) }, { { CPU(1), GROWS(3), .reservation = 1 } }, "OutOfcpu" },
        { "a critical pod grows", { CPU(1), GROWS(3), CRITICAL }, { { CPU(3) } }, "preempts 0" },
        { "an ordinary pod grows", { CPU(1), GROWS(3) }, { { CPU(3) } }, "OutOfcpu" },
        { "after the new pods", { CPU(1), GROWS(3) }, { { CPU(3), .state = NEW, .born_s = 1 } }, "queues" },
        { "a shrink on an overcommitted node", { CPU(3), GROWS(2) }, { { CPU(3) } }, "admits" },
    };
    CHECK_ROWS(rows);
}
