/* SPDX-License-Identifier: Apache-2.0 */
#include "io/local.h"

#include "base/err.h"
#include "base/file.h"
#include "base/loop.h"
#include "base/mem.h"
#include "fact.h"
#include "logs/deleted_logs.h"
#include "pod/providers.h"

enum { HOUR_MS = 3600 * 1000 };

struct agent {
    struct pod_providers providers;
    struct pod_settings settings;
    struct pod_log_grace *grace;
};

static void agent_start(struct agent *a)
{
    struct err err = ERR_INIT;

    *a = (struct agent){ .settings = { .root_dir = fact_folder(), .logs_dir = fact_folder() } };
    assert_int_equal(loop_new(&a->providers.loop, &err), 0);
    a->providers.files = pod_files_new(a->providers.loop);
    a->grace = log_grace_new(&a->providers, &a->settings, HOUR_MS);
    assert_int_equal(log_grace_load(a->grace, &err), 0);
}

static void agent_stop(struct agent *a)
{
    log_grace_stop(a->grace);
    pod_files_free(a->providers.files);
    log_grace_free(a->grace);
    loop_free(a->providers.loop);
}

static void on_done(void *user, const struct err *err)
{
    assert_null(err);
    loop_stop(user);
}

FACT(a_restart_resumes_a_grace_period_unless_the_pod_has_containers_again)
{
    struct agent a;

    (void)fact_file("ns_waiting_1/" DELETED_LOGS_MARKER, "");
    (void)fact_file("pods/1/volumes/file", "");
    (void)fact_file("ns_running_2/" DELETED_LOGS_MARKER, "");
    (void)fact_file("pods/2/containers/c/0", "");
    agent_start(&a);
    assert_true(a.grace->has(a.grace, fact_path("ns_waiting_1")));
    assert_false(a.grace->has(a.grace, fact_path("ns_running_2")));
    assert_false(path_exists(fact_path("ns_running_2/" DELETED_LOGS_MARKER)));
    agent_stop(&a);
}

FACT(a_pod_that_is_forgotten_twice_keeps_its_logs)
{
    struct agent a;

    (void)fact_file("ns_job_1/" DELETED_LOGS_MARKER, "");
    agent_start(&a);
    assert_true(a.grace->begin(a.grace, fact_path("ns_job_1"), (char *[]){ NULL }, on_done, a.providers.loop));
    loop_run(a.providers.loop);
    assert_true(path_exists(fact_path("ns_job_1/" DELETED_LOGS_MARKER)));
    agent_stop(&a);
}

FACT(disk_pressure_removes_all_logs_but_only_two_at_a_time)
{
    enum { PODS = 20 };
    struct agent a;

    for (int i = 0; i < PODS; i++) {
        AUTO(free) char *marker = xasprintf("ns_job_%d/" DELETED_LOGS_MARKER, i);

        (void)fact_file(marker, "");
    }
    agent_start(&a);
    a.grace->reclaim(a.grace);
    a.grace->reclaim(a.grace);
    while (a.grace->removals) {
        assert_in_range(a.grace->removals, 1, 2);
        (void)loop_once(a.providers.loop, 100);
    }
    for (int i = 0; i < PODS; i++)
        assert_false(path_exists(fact_path("ns_job_%d", i)));
    agent_stop(&a);
}
