/* SPDX-License-Identifier: Apache-2.0 */
/* test_csi_plan.c - the order of the operations on a CSI volume. tests/sim/csi tries random histories. */
#include "fact.h"
#include "plan.h"

static struct csi_volume_state volume;
static struct csi_path staging, first, second;
static struct csi_facts facts;

/* The volume is attached, and only the first target exists. */
static void begin(enum csi_state state)
{
    volume = (struct csi_volume_state){ .attachment_id = 1, .has_attachment = true, .has_capabilities = true };
    staging = first = (struct csi_path){ .state = state };
    second = (struct csi_path){ .state = CSI_ABSENT };
    facts = (struct csi_facts){
        .may_unstage = true, .knows_drivers = true, .is_registered = true, .needs_attach = true, .is_attached = true
    };
    list_init(&volume.targets);
    list_init(&volume.stagings);
    list_push_back(&volume.targets, &first.node);
    list_push_back(&volume.stagings, &staging.node);
}

static void request(struct csi_path *target, enum csi_goal goal)
{
    if (!list_linked(&target->node))
        list_push_back(&volume.targets, &target->node);
    csi_apply_goal(&volume, target, goal, facts.now_ms);
    volume.has_attachment = true;
}

/* Checks the next action, and completes it with the code. The inputs are fetched again at once. */
static void expect(enum csi_op op, const struct csi_path *path, enum grpc_code code)
{
    const struct csi_action action = csi_plan(&volume, &facts);

    assert_int_equal(action.op, op);
    assert_ptr_equal(action.path, path);
    if (op != CSI_NONE)
        csi_apply_outcome(&volume, &action, &(struct csi_outcome){ code != GRPC_OK, code, facts.now_ms, 0 });
    volume.has_capabilities = volume.has_attachment = true;
}

static void expect_idle(void)
{
    expect(CSI_NONE, NULL, GRPC_OK);
}

FACT(a_set_up_that_overtakes_a_teardown_reads_the_attachment_again)
{
    begin(CSI_MOUNTED);
    request(&first, CSI_TEAR_DOWN);
    csi_apply_goal(&volume, &first, CSI_SET_UP, facts.now_ms);
    assert_int_equal(csi_plan(&volume, &facts).op, CSI_GET_ATTACHMENT);
}

FACT(a_volume_is_staged_once_and_unstaged_after_its_last_target)
{
    begin(CSI_ABSENT);
    request(&first, CSI_SET_UP);
    request(&second, CSI_SET_UP);
    expect(CSI_STAGE, &staging, GRPC_OK);
    expect(CSI_PUBLISH, &first, GRPC_OK);
    expect(CSI_PUBLISH, &second, GRPC_OK);
    request(&first, CSI_TEAR_DOWN);
    expect(CSI_UNPUBLISH, &first, GRPC_OK);
    list_remove(&first.node);
    expect_idle();
    request(&second, CSI_TEAR_DOWN);
    expect(CSI_UNPUBLISH, &second, GRPC_OK);
    list_remove(&second.node);
    facts.may_unstage = false;
    expect_idle();
    facts.may_unstage = true;
    expect(CSI_UNSTAGE, &staging, GRPC_OK);
    assert_int_equal(staging.state, CSI_ABSENT);
}

FACT(a_set_up_waits_for_the_attachment_until_its_deadline)
{
    begin(CSI_ABSENT);
    facts.is_attached = false;
    request(&first, CSI_SET_UP);
    expect_idle();
    facts.now_ms = csi_plan(&volume, &facts).wake_ms;
    assert_int_equal(facts.now_ms, 123000);
    expect(CSI_FAIL_TIMEOUT, &first, GRPC_UNKNOWN);
    expect_idle();
}

FACT(a_final_error_releases_only_what_no_earlier_call_can_have_mounted)
{
    const struct {
        enum csi_state before;
        enum grpc_code code;
        enum csi_op next;
    } cases[] = { { CSI_ABSENT, GRPC_INTERNAL, CSI_REMOVE_RECORD },
                  { CSI_ABSENT, GRPC_DEADLINE_EXCEEDED, CSI_NONE },
                  { CSI_UNCERTAIN, GRPC_INTERNAL, CSI_NONE } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].before);
        request(&first, CSI_SET_UP);
        expect(CSI_STAGE, &staging, cases[i].code);
        assert_int_equal(csi_plan(&volume, &facts).op, cases[i].next);
    }
}

FACT(a_recovered_target_holds_a_read_write_once_pod_volume)
{
    begin(CSI_UNCERTAIN);
    second.is_exclusive = true;
    request(&second, CSI_SET_UP);
    expect(CSI_FAIL_IN_USE, &second, GRPC_UNKNOWN);
    request(&second, CSI_SET_UP);
    request(&first, CSI_TEAR_DOWN);
    expect(CSI_UNPUBLISH, &first, GRPC_OK);
    expect(CSI_STAGE, &staging, GRPC_OK);
    expect(CSI_PUBLISH, &second, GRPC_OK);
}

FACT(a_volume_changes_its_selinux_label_only_after_it_is_unstaged)
{
    static char one[] = "one", two[] = "two";

    begin(CSI_MOUNTED);
    facts.takes_label = true;
    first.label = volume.label = one;
    request(&second, CSI_SET_UP);
    expect(CSI_FAIL_LABEL, &second, GRPC_UNKNOWN);
    second.label = two;
    request(&second, CSI_SET_UP);
    expect(CSI_FAIL_LABEL, &second, GRPC_UNKNOWN);
    request(&second, CSI_SET_UP);
    request(&first, CSI_TEAR_DOWN);
    expect(CSI_UNPUBLISH, &first, GRPC_OK);
    facts.may_unstage = false;
    expect_idle();
    facts.may_unstage = true;
    expect(CSI_UNSTAGE, &staging, GRPC_OK);
    expect(CSI_SET_LABEL, &second, GRPC_OK);
    volume.label = two;
    expect(CSI_STAGE, &staging, GRPC_OK);
    expect(CSI_PUBLISH, &second, GRPC_OK);
}

FACT(a_selinux_label_changes_nothing_for_a_recovered_target_or_a_driver_without_support)
{
    begin(CSI_UNCERTAIN);
    facts.takes_label = true;
    first.label = second.label = "one";
    request(&first, CSI_SET_UP);
    expect(CSI_STAGE, &staging, GRPC_OK);
    expect(CSI_PUBLISH, &first, GRPC_OK);
    facts.takes_label = false;
    request(&second, CSI_SET_UP);
    expect(CSI_PUBLISH, &second, GRPC_OK);
}

FACT(a_recovered_target_waits_for_its_driver_but_a_new_one_fails)
{
    begin(CSI_UNCERTAIN);
    facts.is_registered = false;
    facts.registration_ms = 30000;
    request(&first, CSI_SET_UP);
    request(&second, CSI_SET_UP);
    expect(CSI_FAIL_UNREGISTERED, &second, GRPC_UNKNOWN);
    expect_idle();
    facts.now_ms = 30000;
    expect(CSI_FAIL_UNREGISTERED, &first, GRPC_UNKNOWN);
}

FACT(a_new_attachment_is_staged_again_and_unstaged_first_if_no_pod_has_the_old_one)
{
    for (int is_held = 0; is_held < 2; is_held++) {
        begin(CSI_MOUNTED);
        csi_apply_attachment(&volume, 2);
        request(&second, CSI_SET_UP);
        if (!is_held) {
            request(&first, CSI_TEAR_DOWN);
            expect(CSI_UNPUBLISH, &first, GRPC_OK);
            expect(CSI_UNSTAGE, &staging, GRPC_OK);
        }
        expect(CSI_STAGE, &staging, GRPC_OK);
        expect(CSI_PUBLISH, &second, GRPC_OK);
    }
}

FACT(a_new_pod_does_not_rely_on_the_attachment_that_was_fetched_for_another)
{
    begin(CSI_MOUNTED);
    list_push_back(&volume.targets, &second.node);
    csi_apply_goal(&volume, &second, CSI_SET_UP, facts.now_ms);
    expect(CSI_GET_ATTACHMENT, &second, GRPC_OK);
    expect(CSI_PUBLISH, &second, GRPC_OK);

    begin(CSI_ABSENT);
    request(&first, CSI_SET_UP);
    request(&second, CSI_SET_UP);
    expect(CSI_STAGE, &staging, GRPC_OK);
    const struct csi_action publish = csi_plan(&volume, &facts);
    csi_apply_outcome(&volume, &publish, &(struct csi_outcome){ .code = GRPC_OK });
    expect(CSI_GET_ATTACHMENT, &second, GRPC_OK);
}

FACT(a_driver_that_begins_to_stage_does_so_before_it_publishes_again)
{
    for (uint32_t before = 0; before < 2; before++) {
        begin(CSI_MOUNTED);
        volume.capabilities = before << CSI_STAGE_UNSTAGE_VOLUME;
        request(&second, CSI_SET_UP);
        csi_apply_capabilities(&volume, 1U << CSI_STAGE_UNSTAGE_VOLUME);
        if (!before)
            expect(CSI_STAGE, &staging, GRPC_OK);
        expect(CSI_PUBLISH, &second, GRPC_OK);
    }
}

FACT(a_failing_teardown_backs_off_and_lets_other_pods_go_on)
{
    begin(CSI_MOUNTED);
    request(&first, CSI_TEAR_DOWN);
    request(&second, CSI_SET_UP);
    expect(CSI_UNPUBLISH, &first, GRPC_INTERNAL);
    facts.now_ms = first.retry_ms;
    expect(CSI_PUBLISH, &second, GRPC_OK);
    expect(CSI_UNPUBLISH, &first, GRPC_INTERNAL);
    assert_int_equal(csi_plan(&volume, &facts).wake_ms, 500 + 1000);
}

FACT(a_failed_republish_keeps_the_volume_and_statistics_give_way_to_a_teardown)
{
    begin(CSI_MOUNTED);
    facts.needs_republish = true;
    volume.capabilities = 1U << CSI_GET_VOLUME_STATS;
    expect(CSI_PUBLISH, &first, GRPC_INTERNAL);
    assert_int_equal(first.state, CSI_MOUNTED);
    assert_int_equal(csi_plan(&volume, &facts).op, CSI_GET_STATS);
    request(&first, CSI_TEAR_DOWN);
    expect(CSI_UNPUBLISH, &first, GRPC_OK);
}

FACT(a_pod_waits_for_one_attempt_to_expand_its_volume)
{
    begin(CSI_ABSENT);
    volume.capabilities = 1U << CSI_EXPAND_VOLUME;
    first.is_expandable = true;
    request(&first, CSI_SET_UP);
    expect(CSI_STAGE, &staging, GRPC_OK);
    expect(CSI_PUBLISH, &first, GRPC_OK);
    assert_int_equal(first.goal, CSI_SET_UP);
    expect(CSI_EXPAND, &first, GRPC_FAILED_PRECONDITION);
    assert_int_equal(first.goal, CSI_KEEP);
    assert_int_equal(csi_plan(&volume, &facts).wake_ms, CSI_NEVER);
}
