/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/admit.h"

#include "fixture.h"

#define NEW_POD "{'spec':{'containers':[{'name':'a'}]}}"

FACT(a_check_runs_only_after_those_before_it_have_passed)
{
    static const struct {
        enum admit_result results[ADMIT_CHECK_NR];
        struct admit_step step;
    } cases[] = {
        { { ADMIT_UNCHECKED }, { ADMIT_UNCHECKED, ADMIT_CHECK_NODE } },
        { { ADMIT_WAITS }, { ADMIT_WAITS, ADMIT_CHECK_NODE } },
        { { ADMIT_REFUSED }, { ADMIT_REFUSED, ADMIT_CHECK_NODE } },
        { { ADMIT_PASSED }, { ADMIT_UNCHECKED, ADMIT_CHECK_PINNING } },
        { { ADMIT_PASSED, ADMIT_WAITS }, { ADMIT_WAITS, ADMIT_CHECK_PINNING } },
        { { ADMIT_PASSED, ADMIT_REFUSED }, { ADMIT_REFUSED, ADMIT_CHECK_PINNING } },
        { { ADMIT_PASSED, ADMIT_PASSED }, { ADMIT_UNCHECKED, ADMIT_CHECK_DEVICES } },
        { { ADMIT_PASSED, ADMIT_PASSED, ADMIT_WAITS }, { ADMIT_WAITS, ADMIT_CHECK_DEVICES } },
        { { ADMIT_PASSED, ADMIT_PASSED, ADMIT_REFUSED }, { ADMIT_REFUSED, ADMIT_CHECK_DEVICES } },
        { { ADMIT_PASSED, ADMIT_PASSED, ADMIT_PASSED }, { ADMIT_PASSED, ADMIT_CHECK_NR } },
    };
    AUTO(k8s_object_unref) struct k8s_object *pod = fixture_pod(NEW_POD);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct admit_step step = admit_next(POD(pod), false, cases[i].results);

        if (step.result != cases[i].step.result || step.check != cases[i].step.check)
            fail_msg("case %zu: result %d of check %d", i, step.result, step.check);
    }
}

FACT(a_pod_that_has_run_or_is_being_deleted_skips_the_checks)
{
    static const enum admit_result unchecked[ADMIT_CHECK_NR];
    static const struct {
        const char *pod;
        bool has_containers;
        enum admit_result result;
    } cases[] = {
        { NEW_POD, true, ADMIT_PASSED },
        { "{'status':{'phase':'Pending'}}", false, ADMIT_UNCHECKED },
        { "{'status':{'phase':'Running'}}", false, ADMIT_PASSED },
        { "{'status':{'phase':'Succeeded'}}", false, ADMIT_PASSED },
        { "{'status':{'phase':'Failed'}}", false, ADMIT_PASSED },
        { "{'metadata':{'deletionTimestamp':'2026-01-01T00:00:30Z'}}", false, ADMIT_PASSED },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref) struct k8s_object *pod = fixture_pod(cases[i].pod);

        if (admit_next(POD(pod), cases[i].has_containers, unchecked).result != cases[i].result)
            fail_msg("%s", cases[i].pod);
    }
}
