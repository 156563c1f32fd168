/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/status_sync.h"

#include <errno.h>

#include "base/str.h"
#include "fixture.h"

/*
 * Each case is a sequence of inputs, and the requests that follow from it:
 *   Pending, Running, Failed   a status with this phase is computed
 *   object=PHASE               the watch delivers an object with this phase
 *   edited                     the same with the phase Running and another address
 *   ok, lost, rejected, gone   the request in flight ends
 *   saved, unwritable          the record is saved, or its save fails
 *   verify                     the time in which the object should show the status is over
 *   wait                       a minute passes
 */
static const struct {
    const char *subject, *inputs, *requests;
} cases[] = {
    { "an unchanged status is sent once", "Running ok wait Running wait", "->Running" },
    { "changes during a request are combined", "Pending wait Running saved Failed ok wait",
      "->Pending Pending->Failed" },
    { "a failure is retried after a back-off", "Running lost", "->Running" },
    { "a lost response repeats the same status first", "Running lost saved Failed wait ok wait",
      "->Running ->Running Running->Failed" },
    { "a rejected status is retried after a back-off", "Running rejected Running", "->Running" },
    { "a newer status does not wait for that", "Running rejected saved Failed", "->Running ->Failed" },
    { "nor does one that was computed during the request", "Running saved Failed rejected", "->Running ->Failed" },
    { "a deleted object gets no retry", "Running gone wait", "->Running" },
    { "an exit waits for the record", "Running ok Failed wait", "->Running" },
    { "and is sent once that is saved", "Running ok Failed wait saved", "->Running Running->Failed" },
    { "or once the save has failed", "Running ok Failed wait unwritable", "->Running Running->Failed" },
    { "a status that the object already has is not sent", "object=Running Running wait", "" },
    { "an old object from the watch is no reason to send again", "Running ok object=Pending wait", "->Running" },
    { "an overwritten status is restored", "Running ok object=Running object=Pending wait",
      "->Running Pending->Running" },
    { "so is one that never appears, but only once", "Running ok object=Pending verify wait ok verify wait",
      "->Running Pending->Running" },
    { "a detail is restored if the difference lasts", "Running ok object=Running edited verify wait",
      "->Running Running->Running" },
    { "but not if it came from an old event", "Running ok edited object=Running verify wait", "->Running" },
    { "a detail that stays different does not hide another phase",
      "Running ok edited verify wait ok verify wait object=Pending wait",
      "->Running Running->Running Pending->Running" },
};

struct run {
    struct status_sync sync;
    struct k8s_object *object;
    struct pod_record *record;
    struct arena *arena;
    int64_t now_ms;
};

static void apply_input(struct run *r, const char *input)
{
    static const struct {
        const char *input;
        int code;
    } results[] = { { "ok", 0 }, { "lost", -ETIMEDOUT }, { "rejected", -EINVAL }, { "gone", -ENOENT } };
    const struct now now = fixture_now(r->now_ms);

    for (size_t i = 0; i < ARRAY_LEN(results); i++)
        if (str_eq(input, results[i].input)) {
            assert_true(r->sync.in_flight);
            (void)status_sync_end(&r->sync, POD(r->object), r->record, results[i].code, &fixture_policy, &now);
        }
    if (phase_from_name(input) != PHASE_NONE)
        assert_true(status_sync_set(&r->sync, r->record, &(struct k8s_pod_status){ .phase = input }, &now, r->arena) >=
                    0);
    if (str_has_prefix(input, "object=") || str_eq(input, "edited")) {
        const char *phase = strchr(input, '=');

        k8s_object_unref(r->object);
        r->object = fixture_pod(phase ? arena_printf(r->arena, "{'status':{'phase':'%s'}}", phase + 1)
                                      : "{'status':{'phase':'Running','podIP':'10.1.0.9'}}");
        (void)status_sync_observe(&r->sync, POD(r->object), r->record);
    }
    if (str_eq(input, "verify") && status_sync_is_unverified(&r->sync))
        assert_true(status_sync_verify(&r->sync, POD(r->object), r->record));
    r->record->live.saved = r->record->live.saved || str_eq(input, "saved");
    r->record->live.save_failures += str_eq(input, "unwritable");
    r->now_ms += str_eq(input, "wait") ? 60000 : 0;
}

static void send_if_due(struct run *r, struct buf *requests)
{
    const struct now now = fixture_now(r->now_ms);
    struct status_patch patch;

    if (!status_sync_next(&r->sync, POD(r->object), r->record, &now))
        return;
    if (status_sync_begin(&r->sync, POD(r->object), &now, r->arena, &patch))
        buf_printf(requests, "%s%s->%s", requests->len ? " " : "", str_or(patch.before->phase, ""), patch.after->phase);
    else
        status_sync_accept(&r->sync, POD(r->object), r->record);
}

FACT(each_sequence_of_inputs_gives_its_requests)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **inputs = strv_split(cases[i].inputs, ' ');
        AUTO(buf_done) struct buf requests = BUF_TEXT;
        struct run r = { .object = fixture_pod("{}"), .arena = arena_new(MIB) };

        r.record = fixture_record(POD(r.object));
        r.record->live.saved = false;
        for (char **input = inputs; *input; input++) {
            apply_input(&r, *input);
            send_if_due(&r, &requests);
        }
        if (!str_eq(buf_str(&requests), cases[i].requests))
            fail_msg("%s: got \"%s\"", cases[i].subject, buf_str(&requests));
        status_sync_done(&r.sync);
        pod_record_free(r.record);
        k8s_object_unref(r.object);
        arena_unref(r.arena);
    }
}
