/* SPDX-License-Identifier: Apache-2.0 */
/* test_probes.c - the regular checks of probes, and their verdicts. */

#include "fact.h"
#include "probe_world.h"
#include "sim.h"

EACH_FACT(setup, teardown);

FACT(readiness_comes_with_the_first_good_answer_after_the_delay)
{
    make_pod("'initialDelaySeconds':5,'periodSeconds':2");
    w.answers = "-+";
    set(PROBE_READINESS, 0, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 12000);
    expect(
        "5000 ask; containers/a Unhealthy: Readiness probe failed: so; 7000 ask; 7000 readiness passed a#0; 9000 ask; 11000 ask; ");
}

FACT(liveness_fails_once_and_is_not_asked_again)
{
    make_pod("'periodSeconds':10,'failureThreshold':2");
    w.answers = "+--";
    set(PROBE_LIVENESS, 3, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 60000);
    expect("0 ask; 10000 ask; containers/a Unhealthy: Liveness probe failed: so; "
           "20000 ask; containers/a Unhealthy: Liveness probe failed: so; 20000 liveness failed a#3; ");
    set(PROBE_LIVENESS, 3, 0, PROBE_FAILED); /* it is being stopped */
    sim_run_for(w.loop, 60000);
    expect("");
    w.answers = "+";
    set(PROBE_LIVENESS, 4, 120000, PROBE_UNDECIDED); /* and runs anew */
    sim_run_for(w.loop, 5000);
    expect("120000 ask; ");
}

FACT(a_program_has_a_whole_period_for_each_permitted_failure)
{
    make_pod("'initialDelaySeconds':5,'periodSeconds':10,'failureThreshold':2");
    w.answers = "-";
    set(PROBE_LIVENESS, 0, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 60000);
    expect("5000 ask; 15000 ask; containers/a Unhealthy: Liveness probe failed: so; "
           "25000 ask; containers/a Unhealthy: Liveness probe failed: so; 25000 liveness failed a#0; ");
    set(PROBE_STARTUP, 1, 60000, PROBE_UNDECIDED);
    sim_run_for(w.loop, 60000);
    expect("65000 ask; 75000 ask; containers/a Unhealthy: Startup probe failed: so; "
           "85000 ask; containers/a Unhealthy: Startup probe failed: so; 85000 startup failed a#1; ");
}

FACT(checks_that_could_not_run_do_not_count)
{
    make_pod("'periodSeconds':10,'failureThreshold':1");
    w.answers = "???~~~+";
    set(PROBE_STARTUP, 0, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 60000);
    expect(
        "0 ask; 0 ask; 0 ask; containers/a Unhealthy: Startup probe errored and resulted in unknown state: so; "
        "10000 ask; 10000 ask; 10000 ask; containers/a Unhealthy: Startup probe errored and resulted in failure state: so; "
        "20000 ask; 20000 startup passed a#0; ");
}

FACT(answers_are_counted)
{
    AUTO(buf_done) struct buf out = BUF_INIT(4096);
    make_pod("'periodSeconds':10");
    w.answers = "+-+";
    set(PROBE_READINESS, 0, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 25000);
    probes_metrics(w.probes, &out);
#define ANSWERS \
    "prober_probe_total{container=\"a\",namespace=\"n\",pod=\"p\",pod_uid=\"u\",probe_type=\"Readiness\",result="
    assert_non_null(strstr(buf_str(&out), "\n" ANSWERS "\"successful\"} 2\n" ANSWERS "\"failed\"} 1\n"));
}

FACT(a_warning_is_reported_and_counts_as_good)
{
    make_pod("'periodSeconds':10");
    w.answers = "!";
    set(PROBE_STARTUP, 0, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 5000);
    expect("0 ask; containers/a ProbeWarning: Startup probe warning: so; 0 startup passed a#0; ");
}

FACT(a_slow_answer_is_followed_by_the_next_question)
{
    make_pod("'periodSeconds':1,'failureThreshold':100");
    w.answer_ms = 2500;
    set(PROBE_LIVENESS, 0, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 6000);
    expect("0 ask; 2500 ask; 5000 ask; ");
}

FACT(looks_do_not_disturb_a_probe)
{
    make_pod("'periodSeconds':10");
    set(PROBE_READINESS, 0, 0, PROBE_UNDECIDED);
    for (int i = 0; i < 25; i++) {
        sim_run_for(w.loop, 1000);
        if (i % 3 == 0)
            make_pod("'periodSeconds':10"); /* a new object, alike */
        set(PROBE_READINESS, 0, 0, i ? PROBE_PASSED : PROBE_UNDECIDED);
    }
    expect("0 ask; 0 readiness passed a#0; 10000 ask; 20000 ask; ");
}

FACT(a_probe_that_is_no_longer_set_ends)
{
    make_pod("'periodSeconds':10");
    w.answer_ms = 1000;
    set(PROBE_READINESS, 0, 0, PROBE_UNDECIDED);
    sim_run_for(w.loop, 500);
    assert_int_equal(w.under_way, 1);
    probes_set(w.probes, w.pod, NULL, 0);
    assert_int_equal(w.under_way, 0);
    sim_run_for(w.loop, 60000);
    expect("0 ask; ");
}

FACT(a_new_agent_keeps_verdicts_and_spreads_its_questions)
{
    make_pod("'periodSeconds':10");
    sim_run_for(w.loop, 100);
    w.answers = "-+";
    set(PROBE_READINESS, 0, -60000, PROBE_PASSED);
    sim_run_for(w.loop, 21000);
    assert_null(strstr(buf_str(&w.story), "100 ask"));
    assert_null(strstr(buf_str(&w.story), "readiness")); /* one bad answer of three changes nothing */
    assert_non_null(strstr(buf_str(&w.story), "ask"));
}

FACT(a_readiness_that_was_taken_from_the_status_is_corrected_by_the_next_answer)
{
    make_pod("'periodSeconds':10");
    set(PROBE_READINESS, 0, -60000, PROBE_PASSED);
    set(PROBE_READINESS, 0, -60000, PROBE_FAILED);
    sim_run_for(w.loop, 11000);
    assert_non_null(strstr(buf_str(&w.story), "readiness passed"));
}
