/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_certificate_plan.h"

#include "fact.h"

#define MINUTE INT64_C(60000)
#define NEVER  INT64_MAX

static struct now at(int64_t ms)
{
    return (struct now){ .wall_ns = ms * NS_PER_MS, .boot_ns = ms * NS_PER_MS };
}

static struct k8s_time minutes(int64_t count)
{
    return k8s_time_at(count * MINUTE * NS_PER_MS);
}

FACT(the_plan_follows_the_times_of_the_certificate)
{
    static const struct {
        enum pod_certificate_phase phase;
        enum pod_certificate_request_state request;
        int64_t now_ms;
        const char *actions;
        int64_t wake_ms;
    } cases[] = {
        { POD_CERTIFICATE_ISSUED, POD_REQUEST_NONE, 29 * MINUTE, "", MINUTE },
        { POD_CERTIFICATE_ISSUED, POD_REQUEST_NONE, 30 * MINUTE, "send ", 10 * MINUTE },
        { POD_CERTIFICATE_ISSUED, POD_REQUEST_SENDING, 30 * MINUTE, "", 10 * MINUTE },
        { POD_CERTIFICATE_ISSUED, POD_REQUEST_SEEN, 40 * MINUTE, "overdue ", 20 * MINUTE },
        { POD_CERTIFICATE_ISSUED, POD_REQUEST_NONE, 60 * MINUTE, "send overdue expired ", NEVER },
        { POD_CERTIFICATE_NOT_ISSUED, POD_REQUEST_NONE, 4 * MINUTE, "", MINUTE },
        { POD_CERTIFICATE_NOT_ISSUED, POD_REQUEST_NONE, 5 * MINUTE, "send ", 35 * MINUTE },
        { POD_CERTIFICATE_NOT_ISSUED, POD_REQUEST_CREATED, 9 * MINUTE, "", MINUTE },
        { POD_CERTIFICATE_NOT_ISSUED, POD_REQUEST_CREATED, 10 * MINUTE, "abandon ", 30 * MINUTE },
        { POD_CERTIFICATE_DENIED, POD_REQUEST_NONE, 45 * MINUTE, "", 15 * MINUTE },
        { POD_CERTIFICATE_FAILED, POD_REQUEST_NONE, 60 * MINUTE, "expired ", NEVER },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct pod_certificate_state state = { .phase = cases[i].phase,
                                                     .request = cases[i].request,
                                                     .refresh_wall_ms = 30 * MINUTE,
                                                     .expiry_wall_ms = 60 * MINUTE,
                                                     .not_before_boot_ms = 5 * MINUTE };
        const struct now now = at(cases[i].now_ms);
        const struct pod_certificate_plan plan = pod_certificate_plan(&state, &now);
        AUTO(free)
        char *actions = xasprintf("%s%s%s%s", plan.send_request ? "send " : "", plan.abandon_request ? "abandon " : "",
                                  plan.report_overdue ? "overdue " : "", plan.report_expiry ? "expired " : "");

        assert_string_equal(actions, cases[i].actions);
        assert_int_equal(plan.wake_ms, cases[i].wake_ms);
    }
}

FACT(missing_and_contradictory_times_still_give_a_refresh)
{
    const struct k8s_time none = { .has = false };
    const struct {
        struct k8s_time begin, end;
        uint64_t chance;
        int64_t refresh_ms;
    } cases[] = {
        { minutes(40), minutes(70), 0, 40 * MINUTE },
        { minutes(40), minutes(70), 10 * MINUTE - 1, 45 * MINUTE - 1 },
        { minutes(900), minutes(70), 0, 70 * MINUTE },
        { none, minutes(130), 0, 70 * MINUTE },
        { none, none, 0, 40 * MINUTE },
    };
    const struct now now = at(10 * MINUTE);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct k8s_pod_certificate_request_status status = { .begin_refresh_at = cases[i].begin,
                                                                   .not_after = cases[i].end };
        struct pod_certificate_state state = pod_certificate_initial(false, &now);

        state.created_boot_ms = 9 * MINUTE;
        pod_certificate_record_issued(&state, &status, &now, cases[i].chance);
        assert_int_equal(state.refresh_wall_ms, cases[i].refresh_ms);
        assert_int_equal(state.not_before_boot_ms, 14 * MINUTE);
    }
}

FACT(only_a_true_condition_of_a_known_type_is_a_decision)
{
    static const struct k8s_condition conditions[] = { { .type = "Approved", .status = "True" },
                                                       { .type = "Denied", .status = "False" },
                                                       { .type = "Issued", .status = "True" } };
    struct k8s_pod_certificate_request_status status = { .conditions = { conditions, 2 } };
    const struct k8s_condition *found = NULL;

    assert_int_equal(pod_certificate_decision(&status, &found), POD_CERTIFICATE_NOT_ISSUED);
    status.conditions.len = 3;
    assert_int_equal(pod_certificate_decision(&status, &found), POD_CERTIFICATE_ISSUED);
    assert_ptr_equal(found, &conditions[2]);
}

#define PEM(base64) "-----BEGIN CERTIFICATE-----\n" base64 "\n-----END CERTIFICATE-----\n"

FACT(a_chain_keeps_its_order_and_must_start_with_our_key)
{
    const struct json_bytes key = { (const unsigned char *)"BB", 2 };
    AUTO(buf_done) struct buf chain = BUF_TEXT;

    assert_int_equal(pod_certificate_clean_chain(PEM("QUFB") PEM("QkJC"), &key, &chain, NULL), -EINVAL);
    assert_int_equal(pod_certificate_clean_chain(NULL, &key, &chain, NULL), -EINVAL);
    assert_int_equal(pod_certificate_clean_chain(PEM("A: b\n\nQkJC") "text\n" PEM("QUFB"), &key, &chain, NULL), 0);
    assert_string_equal(buf_str(&chain), PEM("QkJC") PEM("QUFB"));
}
