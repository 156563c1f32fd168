/* SPDX-License-Identifier: Apache-2.0 */
/* Whole lives of pods, told as stories with exact ends. */
#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "story.h"

EACH_FACT(story_setup, story_teardown);

FACT(a_job_runs_to_success)
{
    const char *uid = story_pod("job", "job:1", "Never");
    sim_run_for(world.loop, 300);
    assert_string_equal(world_phase(&world, uid), "Running");
    assert_true(world_container(&world, uid, "c")->ready);
    assert_int_equal(world.saves, 3); /* before anything is created, the sync before the start, and after it */
    sim_run_for(world.loop, 1000);
    assert_string_equal(world_phase(&world, uid), "Succeeded");
    const struct k8s_container_status *c = world_container(&world, uid, "c");
    assert_non_null(c->state.terminated);
    assert_string_equal(c->state.terminated->reason, "Completed");
    assert_int_equal(c->restart_count, 0);
    assert_true(world_saw_event(&world, "job/c Started Container started"));
    sim_settle(world.loop, 10000);
    assert_true(world_is_clean(&world, uid)); /* a finished pod holds nothing but its record */
    assert_string_equal(world_phase(&world, uid), "Succeeded");
}

FACT(a_crash_is_restarted_at_once_and_then_waits_longer_each_time)
{
    const char *uid = story_pod("loop", "crash:1", "Always");
    sim_run_for(world.loop, 5000); /* the second run ended and waits */
    const struct k8s_container_status *c = world_container(&world, uid, "c");
    assert_int_equal(c->restart_count, 1);
    assert_non_null(c->state.waiting);
    assert_string_equal(c->state.waiting->reason, "CrashLoopBackOff");
    assert_string_equal(c->state.waiting->message,
                        "back-off 10s restarting failed container=c pod=loop_default(uid-1)");
    assert_non_null(c->last_state.terminated);
    assert_int_equal(c->last_state.terminated->exit_code, 3);
    assert_string_equal(c->last_state.terminated->reason, "Error");
    assert_string_equal(world_phase(&world, uid), "Running");
    assert_int_equal(world_count_events(&world, "BackOff Back-off restarting failed container c in pod"), 1);
    sim_run_for(world.loop, 10000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 2);
    assert_string_equal(world_container(&world, uid, "c")->state.waiting->message,
                        "back-off 20s restarting failed container=c pod=loop_default(uid-1)");
    sim_run_for(world.loop, 20 * 1000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 3);
    sim_run_for(world.loop, 3600 * 1000);
    assert_string_equal(world_container(&world, uid, "c")->state.waiting->message,
                        "back-off 5m0s restarting failed container=c pod=loop_default(uid-1)");
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 17);
    assert_true(rt_fake_count_pod(world.fake, uid, false) <= 3); /* a sandbox, two runs */
}

FACT(a_tag_that_moves_takes_effect_only_at_the_next_attempt)
{
    rt_fake_script(world.fake, "app:1", &(struct rt_fake_script){ .present = true });
    const char *uid = world_create(&world,
                                   "{'metadata':{'name':'strict'},'spec':{'containers':[{'name':'first','image':"
                                   "'server:1','lifecycle':{'postStart':{'sleep':{'seconds':2}}}},{'name':'c',"
                                   "'image':'app:1','securityContext':{'runAsNonRoot':true}}]}}");
    sim_run_for(world.loop, 1000); /* The image has been resolved, and its container waits for the hook. */
    rt_fake_script(world.fake, "app:1", &(struct rt_fake_script){ .present = true, .has_uid = true, .uid = 1000 });
    sim_run_for(world.loop, 1500);
    assert_string_equal(world_container(&world, uid, "c")->state.waiting->reason, "CreateContainerConfigError");
    assert_string_equal(
        world_container(&world, uid, "c")->state.waiting->message,
        "container has runAsNonRoot and image will run as root (pod: \"strict_default(uid-1)\", container: c)");
    sim_run_for(world.loop, 2000);
    assert_non_null(world_container(&world, uid, "c")->state.running);
}

FACT(a_failed_container_is_not_restarted_when_never)
{
    const char *uid = story_pod("once", "crash:1", "Never");
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, uid), "Failed");
    assert_int_equal(world_container(&world, uid, "c")->state.terminated->exit_code, 3);
    assert_true(world_is_clean(&world, uid));
}

FACT(deletion_stops_cleans_reports_and_then_deletes)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 1000);
    assert_string_equal(world_phase(&world, uid), "Running");
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 1000); /* the process ends on SIGTERM: no grace is waited for */
    assert_string_equal(world_phase(&world, uid), "gone");
    assert_true(world_is_clean(&world, uid));
    assert_int_equal(map_len(&world.disk), 0);
    assert_int_equal(pods_len(world.pods), 0);
    assert_int_equal(world_count_events(&world, "Killing Stopping container c"), 1);
    assert_string_equal(world_pod(&world, uid)->phases[0], "Running");
    assert_string_equal(world_pod(&world, uid)->phases[1], "Failed"); /* 143 */
}

FACT(a_deaf_container_is_killed_after_its_grace)
{
    const char *uid = story_pod("deaf", "deaf:1", "Always");
    sim_run_for(world.loop, 1000);
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 29500);
    assert_string_equal(world_phase(&world, uid), "Running");
    sim_run_for(world.loop, 1500);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(grace_is_only_ever_shortened)
{
    const char *uid = story_pod("deaf", "deaf:1", "Always");
    sim_run_for(world.loop, 1000);
    world_delete(&world, uid, 3600);
    sim_run_for(world.loop, 1000);
    world_delete(&world, uid, 5);
    sim_run_for(world.loop, 1000);
    world_delete(&world, uid, 600);
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(a_pod_removed_by_force_is_stopped_and_forgotten)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 1000);
    world_force_delete(&world, uid);
    sim_run_for(world.loop, 3000);
    assert_true(world_is_clean(&world, uid));
    assert_int_equal(pods_len(world.pods), 0);
    assert_int_equal(map_len(&world.disk), 0);
}

/* Deletes a pod that has waited for wait_ms of a back-off: nothing of it needs longer than a second. */
static void deleted_while_waiting(int64_t wait_ms, const char *what)
{
    const char *uid = story_pod("stuck", "server:1", "Always");
    sim_run_for(world.loop, wait_ms);
    assert_string_equal(world_phase(&world, uid), "Pending");
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 1000);
    if (!str_eq(world_phase(&world, uid), "gone") || !world_is_clean(&world, uid))
        fail_msg("deleted %lld ms after a failure of %s, it is still there a second later", (long long)wait_ms, what);
}

FACT(deletion_waits_for_no_back_off_of_making)
{
    for (int64_t wait_ms = 500; wait_ms < 130 * 1000; wait_ms += 1700) {
        world.fails[CALL_VOLUMES_PREPARE] = true;
        deleted_while_waiting(wait_ms, "volumes");
        world.fails[CALL_VOLUMES_PREPARE] = false;
        rt_fake_faults(world.fake, &(struct rt_fake_faults){ .sandbox_failures = -1 });
        deleted_while_waiting(wait_ms, "sandboxes");
        rt_fake_faults(world.fake, &(struct rt_fake_faults){ .sandbox_failures = 0 });
    }
}

static bool asked_the_runtime(const char *line)
{
    for (size_t i = 0; rt_fake_journal(world.fake, i); i++)
        if (str_eq(rt_fake_journal(world.fake, i), line))
            return true;
    return false;
}

static const char *pod_of_class(const char *class)
{
    AUTO(free)
    char *json = xasprintf("{\"metadata\":{\"name\":\"classy\"},\"spec\":{\"runtimeClassName\":\"%s\","
                           "\"containers\":[{\"name\":\"c\",\"image\":\"server:1\"}]}}",
                           class);
    return world_create(&world, json);
}

FACT(a_pod_waits_for_its_runtime_class_and_goes_on_when_it_comes)
{
    const char *uid = pod_of_class("quick");
    sim_run_for(world.loop, 60 * 1000); /* the next try is many seconds away */
    assert_string_equal(world_phase(&world, uid), "Pending");
    assert_string_equal(world_container(&world, uid, "c")->state.waiting->reason, "ContainerCreating");
    assert_true(world_saw_event(&world, "classy/ FailedCreatePodSandBox Failed to create pod sandbox: "
                                        "runtimeclass.node.k8s.io \"quick\" not found"));
    assert_int_equal(rt_fake_count_pod(world.fake, uid, false), 0);
    world_set_runtime_class(&world, "quick", "fake");
    sim_run_for(world.loop, 500);
    assert_string_equal(world_phase(&world, uid), "Running");
    assert_true(asked_the_runtime("sandbox.create default/classy#0 fake"));
    world_set_runtime_class(&world, NULL, NULL); /* what runs, runs on, and can be deleted */
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, uid), "Running");
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 1000);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(a_pod_whose_handler_this_node_lacks_waits_and_can_be_deleted)
{
    world_set_runtime_class(&world, "heavy", "kata");
    const char *uid = pod_of_class("heavy");
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, uid), "Pending");
    assert_true(world_saw_event(&world,
                                "classy/ FailedCreatePodSandBox Failed to create pod sandbox: failed to get sandbox "
                                "runtime: no runtime for \"kata\" is configured"));
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 1000);
    assert_string_equal(world_phase(&world, uid), "gone");
    assert_true(world_is_clean(&world, uid));
}

FACT(an_image_is_pulled_with_its_events)
{
    const char *uid = story_pod("far", "remote:1", "Always");
    sim_run_for(world.loop, 1000);
    assert_string_equal(world_phase(&world, uid), "Pending");
    assert_string_equal(world_container(&world, uid, "c")->state.waiting->reason, "ContainerCreating");
    sim_run_for(world.loop, 2000);
    assert_string_equal(world_phase(&world, uid), "Running");
    assert_true(world_saw_event(&world, "far/c Pulling Pulling image \"remote:1\""));
    assert_true(world_saw_event(&world, "far/c Pulled Successfully pulled image \"remote:1\" in 1.5"));
}

FACT(an_image_that_does_not_exist_backs_off)
{
    const char *uid = story_pod("nowhere", "missing:1", "Always");
    sim_run_for(world.loop, 700);
    assert_string_equal(world_container(&world, uid, "c")->state.waiting->reason, "ErrImagePull");
    sim_run_for(world.loop, 1500);
    const struct k8s_container_state_waiting *w = world_container(&world, uid, "c")->state.waiting;
    assert_string_equal(w->reason, "ImagePullBackOff");
    assert_non_null(strstr(w->message, "Back-off pulling image \"missing:1\": ErrImagePull: "));
    assert_int_equal(world_count_events(&world, "nowhere/c Failed Error: ImagePullBackOff"), 1);
    assert_int_equal(world_count_events(&world, "Pulling image"), 1);
    sim_run_for(world.loop, 10000);
    assert_int_equal(world_count_events(&world, "Pulling image"), 2);
    rt_fake_script(world.fake, "missing:1", &(struct rt_fake_script){ .pull_ms = 10 });
    sim_run_for(world.loop, 30000);
    assert_string_equal(world_phase(&world, uid), "Running");
}

FACT(a_corrected_image_waits_for_no_failure_of_the_wrong_one)
{
    const char *uid = story_pod("typo", "missing:1", "Always");
    sim_run_for(world.loop, 400 * 1000); /* it waits for minutes by now */
    world_set_image(&world, uid, "c", "server:1");
    sim_run_for(world.loop, 1000);
    assert_non_null(world_container(&world, uid, "c")->state.running);
}

FACT(a_pod_removed_by_force_refuses_no_successor)
{
    static const char json[] = "{\"metadata\":{\"name\":\"db-0\"},\"spec\":{\"containers\":[{\"name\":\"c\","
                               "\"image\":\"deaf:1\",\"ports\":[{\"containerPort\":80,\"hostPort\":8080}]}]}}";
    const char *old = world_create(&world, json);
    sim_run_for(world.loop, 1000);
    world_force_delete(&world, old);
    const char *successor = world_create(&world, json);
    sim_run_for(world.loop, 1000);
    assert_string_not_equal(world_phase(&world, successor), "Failed");
}

FACT(an_image_that_must_not_be_pulled_is_waited_for)
{
    const char *uid = world_create(&world,
                                   "{\"metadata\":{\"name\":\"never\"},\"spec\":{\"containers\":[{\"name\":\"c\","
                                   "\"image\":\"remote:1\",\"imagePullPolicy\":\"Never\"}]}}");
    sim_run_for(world.loop, 1000);
    const struct k8s_container_state_waiting *w = world_container(&world, uid, "c")->state.waiting;
    assert_string_equal(w->reason, "ErrImageNeverPull");
    assert_string_equal(w->message, "Container image \"remote:1\" is not present with pull policy of Never");
    assert_false(world_saw_event(&world, "Pulling"));
}

FACT(a_deadline_ends_the_pod)
{
    const char *uid = world_create(&world, "{\"metadata\":{\"name\":\"late\"},\"spec\":{\"activeDeadlineSeconds\":60,"
                                           "\"containers\":[{\"name\":\"c\",\"image\":\"server:1\"}]}}");
    sim_run_for(world.loop, 59000);
    assert_string_equal(world_phase(&world, uid), "Running");
    sim_run_for(world.loop, 3000);
    assert_string_equal(world_phase(&world, uid), "Failed");
    assert_string_equal(world_status(&world, uid)->reason, "DeadlineExceeded");
    assert_true(world_is_clean(&world, uid));
}

FACT(a_pod_that_asks_for_too_much_is_refused)
{
    struct k8s_resource items[] = { { "cpu", k8s_quantity_from_value(2, K8S_DECIMAL_SI) },
                                    { "pods", k8s_quantity_from_value(110, K8S_DECIMAL_SI) } };
    struct k8s_resource_list allocatable = { items, 2 };
    world.settings.node.allocatable = &allocatable;
    const char *uid =
        world_create(&world, "{\"metadata\":{\"name\":\"big\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":"
                             "\"server:1\",\"resources\":{\"requests\":{\"cpu\":\"2500m\"}}}]}}");
    sim_run_for(world.loop, 2000);
    assert_string_equal(world_phase(&world, uid), "Failed");
    assert_string_equal(world_status(&world, uid)->reason, "OutOfcpu");
    assert_string_equal(
        world_status(&world, uid)->message,
        "Pod was rejected: Node didn't have enough resource: cpu, requested: 2500, used: 0, capacity: 2000");
    assert_true(world_saw_event(&world, "big/ OutOfcpu Node didn't have"));
    assert_true(world_is_clean(&world, uid));
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 2000);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(what_is_not_supported_waits_and_names_the_field)
{
    const char *uid = world_create(&world,
                                   "{\"metadata\":{\"name\":\"newer\"},\"spec\":{"
                                   "\"containers\":[{\"name\":\"c\",\"image\":\"server:1\",\"args\":[\"\\u0000\"]}]}}");
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, uid), "Pending");
    const struct k8s_container_state_waiting *w = world_container(&world, uid, "c")->state.waiting;
    assert_string_equal(w->reason, "CreateContainerConfigError");
    assert_string_equal(w->message, "spec.containers[0].args[0] contains a NUL character");
    assert_int_equal(world_count_events(&world, "newer/ Failed Error: spec.containers"), 1);
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 2000);
    assert_string_equal(world_phase(&world, uid), "gone");
}

FACT(a_killed_agent_comes_back_without_changing_anything)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 5000);
    AUTO(free) char *id = xstrdup(world_container(&world, uid, "c")->container_id);
    size_t reports = world_pod(&world, uid)->reports;
    world_kill_agent(&world);
    sim_run_for(world.loop, 60000);
    world_start_agent(&world);
    sim_run_for(world.loop, 60000);
    assert_string_equal(world_container(&world, uid, "c")->container_id, id);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 0);
    assert_true(world_pod(&world, uid)->reports <= reports + 1);
}

FACT(a_restarted_agent_deletes_a_pod_whose_final_status_is_reported)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 5000);
    world.fails[CALL_DELETE] = FAULT_FAIL;
    world_delete(&world, uid, 30);
    sim_run_for(world.loop, 60 * 1000);
    world_kill_agent(&world);
    world.fails[CALL_DELETE] = FAULT_NONE;
    world_start_agent(&world);
    sim_run_for(world.loop, 1000);
    assert_true(world_pod(&world, uid)->gone);
}

FACT(an_end_while_the_agent_was_away_has_its_true_code)
{
    rt_fake_script(world.fake, "later:1",
                   &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 20000, .exit_code = 42 });
    const char *uid = story_pod("later", "later:1", "Never");
    sim_run_for(world.loop, 5000);
    world_kill_agent(&world);
    sim_run_for(world.loop, 60000);
    world_start_agent(&world);
    sim_run_for(world.loop, 2000);
    assert_string_equal(world_phase(&world, uid), "Failed");
    assert_int_equal(world_container(&world, uid, "c")->state.terminated->exit_code, 42);
}

FACT(an_orphan_is_stopped_only_after_the_first_list)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 2000);
    world_kill_agent(&world);
    world_force_delete(&world, uid); /* while nobody listens */
    world.api_down = true;
    world_start_agent(&world);
    sim_run_for(world.loop, 120000);
    assert_int_equal(rt_fake_counts(world.fake).running, 1);
    world.api_down = false;
    sim_run_for(world.loop, 120000);
    assert_int_equal(rt_fake_counts(world.fake).running, 0);
    assert_true(world_is_clean(&world, uid));
    assert_int_equal(map_len(&world.disk), 0);
}

FACT(after_a_reboot_the_pod_runs_again_and_the_count_goes_on)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 2000);
    world_kill_agent(&world);
    rt_fake_reboot(world.fake);
    sim_reboot();
    world_start_agent(&world);
    sim_run_for(world.loop, 30000);
    assert_string_equal(world_phase(&world, uid), "Running");
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 1);
    assert_true(world_saw_event(&world, "web/ SandboxChanged"));
}

FACT(a_container_that_has_gone_with_the_boot_has_the_exit_code_255)
{
    const char *uid = story_pod("web", "server:1", "Never");
    sim_run_for(world.loop, 2000);
    world_kill_agent(&world);
    rt_fake_power_cut(world.fake);
    sim_reboot();
    oracle_power_cut(world.oracle);
    world_start_agent(&world);
    sim_run_for(world.loop, 30000);
    assert_int_equal(world_container(&world, uid, "c")->state.terminated->exit_code, 255);
    assert_string_equal(world_container(&world, uid, "c")->state.terminated->reason, "Unknown");
}

FACT(a_crash_loop_ends_with_a_reboot_and_once_more_when_the_server_answers)
{
    const char *uid = story_pod("loop", "crash:1", "Always");
    sim_run_for(world.loop, 200000);
    int32_t before = world_container(&world, uid, "c")->restart_count;
    world_kill_agent(&world);
    rt_fake_reboot(world.fake);
    sim_reboot();
    oracle_rebooted(world.oracle);
    world_start_agent(&world);
    sim_run_for(world.loop, 3000);
    assert_true(world_container(&world, uid, "c")->restart_count > before);

    world_kill_agent(&world);
    world_start_agent(&world);
    loop_timer_start(&world.hear, 200000);
    sim_run_for(world.loop, 199000);
    size_t made = world_count_events(&world, "loop/c Created");
    sim_run_for(world.loop, 12000);
    assert_true(world_count_events(&world, "loop/c Created") > made);
}

FACT(a_damaged_record_neither_stops_the_agent_nor_the_pod)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 5000);
    AUTO(free) char *id = xstrdup(world_container(&world, uid, "c")->container_id);
    world_kill_agent(&world);
    world_damage_record(&world, uid);
    world_start_agent(&world);
    sim_run_for(world.loop, 60000);
    assert_string_equal(world_phase(&world, uid), "Running");
    assert_string_equal(world_container(&world, uid, "c")->container_id, id);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 0);
    world_delete(&world, uid, 1);
    sim_run_for(world.loop, 60000);
    assert_true(world_is_clean(&world, uid));
    assert_int_equal(map_len(&world.disk), 0);
}

FACT(a_broken_sandbox_is_replaced)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 2000);
    struct pod_view view;
    assert_true(pods_find_uid(world.pods, uid, &view));
    AUTO(free) char *sandbox = xstrdup(view.sandbox_id);
    assert_int_equal(rt_fake_break_sandbox(world.fake, sandbox), 0);
    sim_run_for(world.loop, 30000);
    assert_string_equal(world_phase(&world, uid), "Running");
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 1);
    assert_true(world_saw_event(&world, "web/ SandboxChanged Pod sandbox changed"));
    assert_int_equal(rt_fake_counts(world.fake).sandboxes, 1);
}

FACT(a_creation_that_takes_long_goes_into_no_later_sandbox)
{
    const char *uid =
        world_create(&world, "{\"metadata\":{\"name\":\"web\"},\"spec\":{\"initContainers\":[{\"name\":\"i\",\"image\":"
                             "\"job:1\"}],\"containers\":[{\"name\":\"c\",\"image\":\"server:1\"}]}}");
    sim_run_for(world.loop, 300);
    world.slower_ms[CALL_FILES_WRITE] = 400;
    sim_run_for(world.loop, 400); /* i has ended, c is being made */
    world.slower_ms[CALL_FILES_WRITE] = 0;
    struct pod_view view;
    assert_true(pods_find_uid(world.pods, uid, &view));
    AUTO(free) char *sandbox = xstrdup(view.sandbox_id);
    assert_int_equal(rt_fake_break_sandbox(world.fake, sandbox), 0);
    sim_run_for(world.loop, 5000);
    assert_non_null(world_container(&world, uid, "c")->state.running);
    assert_true(oracle_run(world.oracle, uid, "c", 0)->created_ms >= oracle_run(world.oracle, uid, "i", 1)->ended_ms);
}

FACT(pods_run_on_while_the_api_server_is_away)
{
    const char *uid = story_pod("loop", "crash:1", "Always");
    sim_run_for(world.loop, 1000);
    world.api_down = true;
    sim_run_for(world.loop, 600 * 1000);
    world.api_down = false;
    sim_run_for(world.loop, 120 * 1000);
    assert_true(world_container(&world, uid, "c")->restart_count > 5);
}

FACT(without_a_network_a_pod_waits_and_says_so)
{
    rt_fake_faults(world.fake, &(struct rt_fake_faults){ .network_down = "cni plugin not initialized" });
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, uid), "Pending");
    assert_int_equal(world_count_events(&world, "web/ NetworkNotReady network is not ready"), 1);
    rt_fake_faults(world.fake, &(struct rt_fake_faults){ .network_down = NULL });
    sim_run_for(world.loop, 5000);
    assert_string_equal(world_phase(&world, uid), "Running");
}

static const char *condition(const char *uid, const char *type)
{
    const struct k8s_pod_status *s = world_status(&world, uid);
    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(s->conditions.items[i].type, type))
            return s->conditions.items[i].status;
    return "";
}

FACT(readiness_follows_the_gates_of_others_and_leaves_them_alone)
{
    const char *uid = world_create(
        &world, "{\"metadata\":{\"name\":\"gate\"},\"spec\":{\"readinessGates\":[{\"conditionType\":\"x.io/lb\"}],"
                "\"containers\":[{\"name\":\"c\",\"image\":\"server:1\"}]}}");
    sim_run_for(world.loop, 2000);
    assert_string_equal(condition(uid, "Ready"), "False");
    world_set_condition(&world, uid, "x.io/lb", "True");
    sim_run_for(world.loop, 1000);
    assert_string_equal(condition(uid, "Ready"), "True");
    assert_string_equal(condition(uid, "x.io/lb"), "True");
}

FACT(a_status_that_somebody_overwrites_is_told_again)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 5000);
    world_set_condition(&world, uid, "Ready", "False");
    sim_run_for(world.loop, 1000);
    assert_string_equal(condition(uid, "Ready"), "True");
}

FACT(so_is_one_that_is_overwritten_while_the_next_is_on_its_way)
{
    world.slower_ms[CALL_STATUS] = 500;
    world.slower_ms[CALL_VOLUMES_PREPARE] = 400; /* so that there is a status before the pod runs */
    for (int64_t after_ms = 0; after_ms < 3000; after_ms += 100) {
        const char *uid = story_pod("web", "server:1", "Always");
        sim_run_for(world.loop, after_ms);
        world_set_condition(&world, uid, "PodScheduled", "False");
        sim_run_for(world.loop, 10000);
        assert_string_equal(condition(uid, "PodScheduled"), "True");
        world_delete(&world, uid, 0);
        sim_run_for(world.loop, 5000);
    }
}

FACT(a_resolver_file_that_changes_holds_for_the_next_sandbox)
{
    static const char pod_json[] = "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"dnsPolicy\":\"Default\","
                                   "\"containers\":[{\"name\":\"c\",\"image\":\"server:1\"}]}}";
    world.settings.resolv_conf_path = "/resolv.conf";
    (void)world_create(&world, pod_json);
    sim_run_for(world.loop, 1000);
    assert_int_equal(world_count_events(&world, "DNSConfigForming"), 0);
    (void)map_put(&world.texts, "/resolv.conf",
                  xstrdup("nameserver 1.1.1.1\nnameserver 1.1.1.2\nnameserver 1.1.1.3\nnameserver 1.1.1.4\n"));
    (void)world_create(&world, pod_json);
    sim_run_for(world.loop, 1000);
    assert_int_equal(world_count_events(&world, "DNSConfigForming"), 1); /* one server too many */
}

FACT(a_resolver_file_that_cannot_be_read_holds_up_the_sandbox_and_is_named)
{
    world.settings.resolv_conf_path = "/resolv.conf";
    world.fails[CALL_FILES_READ] = FAULT_FAIL;
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 3000);
    assert_string_equal(world_phase(&world, uid), "Pending");
    assert_int_equal(rt_fake_count_pod(world.fake, uid, false), 0);
    assert_true(world_count_events(&world, "FailedCreatePodSandBox") > 0);
    world.fails[CALL_FILES_READ] = FAULT_NONE;
    sim_run_for(world.loop, 60 * 1000);
    assert_string_equal(world_phase(&world, uid), "Running");
}

FACT(last_words_are_told_with_the_end)
{
    (void)map_put(&world.texts, "/root-dir/pods/uid-1/containers/c/0", xstrdup("no space left"));
    const char *uid = story_pod("once", "crash:1", "Never");
    sim_run_for(world.loop, 3000);
    assert_string_equal(world_container(&world, uid, "c")->state.terminated->message, "no space left");
}

FACT(without_last_words_the_log_speaks_if_asked)
{
    (void)map_put(&world.texts, "/logs/default_talk_uid-1/c/0.log", xstrdup("panic: out of luck\n"));
    const char *uid = world_create(
        &world,
        "{\"metadata\":{\"name\":\"talk\"},\"spec\":{\"restartPolicy\":\"Never\",\"containers\":[{\"name\":\"c\","
        "\"image\":\"crash:1\",\"terminationMessagePolicy\":\"FallbackToLogsOnError\"}]}}");
    sim_run_for(world.loop, 3000);
    assert_string_equal(world_container(&world, uid, "c")->state.terminated->message, "panic: out of luck\n");
}

FACT(an_evicted_pod_has_failed_for_the_reason_given)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 2000);
    assert_int_equal(
        world_evict(&world, uid, "Evicted", "Usage of EmptyDir volume \"v\" exceeds the limit \"1Mi\". ", 0), 0);
    sim_run_for(world.loop, 2000);
    assert_string_equal(world_phase(&world, uid), "Failed");
    assert_string_equal(world_status(&world, uid)->reason, "Evicted");
    assert_string_equal(condition(uid, "DisruptionTarget"), ""); /* nobody else's doing */
    assert_true(world_is_clean(&world, uid));
}

FACT(a_crash_loop_outlives_the_agent)
{
    const char *uid = story_pod("loop", "crash:1", "Always");
    sim_run_for(world.loop, 35000); /* waits 40 s after the fourth run */
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 3);
    world_kill_agent(&world);
    world_start_agent(&world);
    sim_run_for(world.loop, 20000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 3);
    assert_string_equal(world_container(&world, uid, "c")->state.waiting->message,
                        "back-off 40s restarting failed container=c pod=loop_default(uid-1)");
    sim_run_for(world.loop, 30000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 4);
}

FACT(setting_the_clock_stretches_no_wait)
{
    const char *uid = story_pod("loop", "crash:1", "Always");
    sim_run_for(world.loop, 15000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 2);
    world.clock_set = true;
    sim_set_wall_offset_ns(-86400ll * 1000000000ll);
    sim_run_for(world.loop, 20000);
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 3);
}

FACT(a_lost_supervisor_is_noticed_and_the_container_replaced)
{
    const char *uid = story_pod("web", "server:1", "Always");
    sim_run_for(world.loop, 2000);
    const char *id = strstr(world_container(&world, uid, "c")->container_id, "://") + 3;
    assert_int_equal(rt_fake_lose_supervisor(world.fake, id), 0);
    sim_run_for(world.loop, 60000);
    assert_string_equal(world_phase(&world, uid), "Running");
    assert_int_equal(world_container(&world, uid, "c")->restart_count, 1);
    assert_int_equal(world_container(&world, uid, "c")->last_state.terminated->exit_code, 137);
}

FACT(a_hundred_pods_live_and_go)
{
    const char *uids[100];
    for (size_t i = 0; i < ARRAY_LEN(uids); i++) {
        AUTO(free) char *name = xasprintf("p%zu", i);
        uids[i] = story_pod(name, "server:1", "Always");
    }
    sim_run_for(world.loop, 3000);
    world_kill_agent(&world);
    world_start_agent(&world);
    sim_run_for(world.loop, 3000);
    assert_int_equal(rt_fake_counts(world.fake).running, ARRAY_LEN(uids));
    for (size_t i = 0; i < ARRAY_LEN(uids); i++) {
        assert_string_equal(world_phase(&world, uids[i]), "Running");
        world_delete(&world, uids[i], 30);
    }
    sim_run_for(world.loop, 3000);
    assert_int_equal(pods_len(world.pods), 0);
    assert_int_equal(rt_fake_counts(world.fake).sandboxes, 0);
}

FACT(two_containers_make_one_pod)
{
    const char *uid = world_create(
        &world, "{\"metadata\":{\"name\":\"two\"},\"spec\":{\"restartPolicy\":\"OnFailure\","
                "\"containers\":[{\"name\":\"a\",\"image\":\"job:1\"},{\"name\":\"b\",\"image\":\"later:1\"}]}}");
    rt_fake_script(world.fake, "later:1",
                   &(struct rt_fake_script){
                       .present = true, .exits = true, .run_ms = 5000, .exit_code = 1, .runs_before_steady = 1 });
    sim_run_for(world.loop, 3000);
    assert_non_null(world_container(&world, uid, "a")->state.terminated);
    assert_string_equal(world_phase(&world, uid), "Running");
    sim_run_for(world.loop, 30000);
    assert_int_equal(world_container(&world, uid, "b")->restart_count, 1);
    assert_int_equal(world_container(&world, uid, "a")->restart_count, 0);
    assert_non_null(world_container(&world, uid, "b")->state.running);
    const struct k8s_pod_status *s = world_status(&world, uid);
    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(s->conditions.items[i].type, "ContainersReady"))
            assert_string_equal(s->conditions.items[i].message, "containers with unready status: [a]");
}

FACT(a_claim_of_many_files_says_why_its_pod_waits)
{
    world.slower_ms[CALL_VOLUMES_PREPARE] = 60 * 1000;
    world.owned_from_ms = clock_boot_ms() + 20 * 1000; /* its disk is checked first */
    (void)world_create(&world, "{\"metadata\":{\"name\":\"big\"},\"spec\":{\"securityContext\":{\"fsGroup\":7},"
                               "\"volumes\":[{\"name\":\"v\",\"persistentVolumeClaim\":{\"claimName\":\"c\"}}],"
                               "\"containers\":[{\"name\":\"c\",\"image\":\"run:1\"}]}}");
    sim_run_for(world.loop, 49 * 1000);
    assert_false(world_saw_event(&world, "VolumePermissionChangeInProgress"));
    sim_run_for(world.loop, 2 * 1000);
    assert_true(
        world_saw_event(&world, "VolumePermissionChangeInProgress Setting volume ownership for v is taking longer"));
}
