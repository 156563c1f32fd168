/* SPDX-License-Identifier: Apache-2.0 */
/* sim_devices.c - named scenarios with device plugins and DRA drivers. bed.h checks its invariants in each. */
#include "base/clock.h"
#include "bed.h"
#include "fact.h"
#include "pod/pinning.h"

static struct world *const w = &bed.world;
static struct bed_plugin *const gpu = &bed.plugins[GPU];
static struct bed_driver *const driver = &bed.drivers[0];

static void run_s(int64_t seconds)
{
    sim_run_for(w->loop, seconds * 1000);
}

static void begin(void)
{
    log_set_level(LOG_LEVEL_ERROR);
    bed_init(1);
    world_start_agent(w);
    run_s(30);
}

static void end(void)
{
    assert_int_equal(bed_done(), 0);
}
EACH_FACT(begin, end);

static const char *with_gpus(unsigned count)
{
    return bed_create(&(struct bed_pod){ .counts = { count } });
}

/* Every such claim has the first device of the first driver. */
static const char *with_claim(const char *name)
{
    struct bed_pod pod = { .claim.devices = { 0, NO_DEVICE } };

    (void)snprintf(pod.claim.name, sizeof(pod.claim.name), "%s", name);
    (void)snprintf(pod.claim.uid, sizeof(pod.claim.uid), "%s", name);
    return bed_create(&pod);
}

static bool runs(const char *uid)
{
    return rt_fake_count_pod(w->fake, uid, true) > 0;
}

static const struct k8s_resource_status *reported(const char *uid)
{
    assert_int_equal(world_container(w, uid, "c")->allocated_resources_status.len, 1);
    return world_container(w, uid, "c")->allocated_resources_status.items;
}

/* ---- device plugins ---- */

FACT(the_node_offers_each_healthy_device_once)
{
    const char *pod = with_gpus(1);

    run_s(5);
    assert_string_equal(reported(pod)->resources.items[0].resource_id, "3"); /* the plugin's preference */
    plugin_set_unhealthy(gpu, 1 | 8);
    run_s(5);
    assert_int_equal(gpu->shown.capacity, 4);
    assert_int_equal(gpu->shown.allocatable, 2);
    assert_string_equal(reported(pod)->resources.items[0].health, "Unhealthy");
}

FACT(a_pod_waits_for_a_plugin_that_is_not_back_however_long_that_takes)
{
    world_kill_agent(w);
    plugin_set_up(gpu, false);
    world_start_agent(w);
    const char *pod = with_gpus(1);
    run_s(10);
    assert_int_equal(gpu->shown.allocatable, 0);
    run_s(600);
    assert_int_equal(gpu->shown.capacity, -1);
    assert_false(runs(pod));
    assert_int_equal(world_count_events(w, "the plugin of example.org/gpu has not registered yet"), 1);
    plugin_set_up(gpu, true);
    run_s(30);
    assert_true(runs(pod));
}

FACT(register_waits_for_a_plugin_that_listens_late)
{
    plugin_set_up(gpu, false);
    run_s(30);
    gpu->up = gpu->deaf = gpu->registering = true;
    endpoint_register(w->providers.devices, "/plugins", (struct grpc_call *)(void *)gpu,
                      &(struct register_request){ "v1beta1", gpu->variable, gpu->resource });
    run_s(2);
    assert_true(gpu->registering);
    gpu->deaf = false;
    run_s(3);
    assert_false(gpu->registering);
    assert_int_equal(gpu->shown.allocatable, 4);
}

FACT(a_plugin_in_the_registry_is_dialled_until_it_responds)
{
    static const char *const versions[] = { "v1beta1" };
    const struct plugin plugin = { "DevicePlugin", gpu->resource, gpu->variable, versions, 1 };
    const struct plugin_handler handler = devices_registry_handler(w->providers.devices);

    plugin_set_up(gpu, false);
    run_s(30);
    gpu->up = gpu->fails_options = gpu->registering = true; /* It never calls Register. */
    assert_int_equal(handler.check(handler.user, &plugin, NULL), 0);
    handler.added(handler.user, &plugin);
    run_s(60);
    assert_int_equal(gpu->shown.allocatable, 0);
    gpu->fails_options = false;
    run_s(5);
    assert_int_equal(gpu->shown.allocatable, 4);
}

FACT(a_plugin_that_restarts_with_another_resource_name_loses_the_old_one)
{
    plugin_break_stream(gpu);
    run_s(1);
    endpoint_register(w->providers.devices, "/plugins", (struct grpc_call *)(void *)gpu,
                      &(struct register_request){ "v1beta1", gpu->variable, "example.org/renamed" });
    run_s(5);
    assert_int_equal(gpu->shown.allocatable, 0);
}

FACT(the_health_of_a_device_is_unknown_while_its_plugin_is_away)
{
    const char *pod = with_gpus(1);

    run_s(5);
    plugin_set_up(gpu, false);
    run_s(5);
    assert_string_equal(reported(pod)->resources.items[0].health, "Unknown");
}

FACT(only_a_plugin_that_requires_pre_start_holds_up_a_restart)
{
    const char *waits = bed_create(&(struct bed_pod){ .image = "crash:1", .counts = { 1, 0 } });
    const char *restarts = bed_create(&(struct bed_pod){ .image = "crash:1", .counts = { 0, 1 } });

    run_s(1);
    world_kill_agent(w);
    plugin_set_up(gpu, false);
    plugin_set_up(&bed.plugins[NIC], false);
    world_start_agent(w);
    run_s(60);
    assert_int_equal(world_container(w, waits, "c")->restart_count, 0);
    assert_true(world_saw_event(w, "requires PreStartContainer"));
    assert_true(runs(restarts));
    plugin_set_up(gpu, true);
    run_s(200);
    assert_true(runs(waits));
}

FACT(slow_allocations_are_made_one_at_a_time_in_order)
{
    const char *pods[4];

    w->slower_ms[CALL_DEVICE_PLUGIN] = 5000;
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        pods[i] = with_gpus(1);
        run_s(1);
    }
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        while (!runs(pods[i]) && sim_now_ms() < 300 * 1000)
            run_s(1);
        assert_true(runs(pods[i]));
        assert_false(i + 1 < ARRAY_LEN(pods) && runs(pods[i + 1]));
    }
}

FACT(a_successor_waits_for_the_devices_of_a_force_deleted_pod)
{
    const char *first = bed_create(&(struct bed_pod){ .image = "deaf:1", .counts = { 4 } });

    run_s(5);
    world_force_delete(w, first);
    const char *second = with_gpus(4);
    run_s(10);
    assert_true(runs(second));
    bed.may_refuse = true;
    const char *third = with_gpus(1);
    run_s(5);
    assert_non_null(strstr(world_status(w, third)->message, "Requested: 1, Available: 0, which is unexpected"));
}

FACT(a_full_node_keeps_its_assignments_through_a_power_cut)
{
    const char *pod = bed_create(&(struct bed_pod){ .counts = { 3 }, .init_gpus = 3, .sidecar_gpus = 1 });

    run_s(10);
    AUTO(free) char *before = xstrdup(strstr(bed.checkpoint, "\"grants\""));
    world_cut_power(w);
    world_start_agent(w);
    run_s(60);
    assert_non_null(world_container(w, pod, "c")->state.running);
    assert_string_equal(strstr(bed.checkpoint, "\"grants\""), before);
}

FACT(a_lost_checkpoint_is_rebuilt_from_the_status)
{
    const char *pod = with_gpus(2);

    run_s(5);
    world_kill_agent(w);
    bed.checkpoint[0] = '\0';
    gpu->options.get_preferred_allocation_available = false;
    world_start_agent(w);
    run_s(30);
    const char *next = with_gpus(2);
    run_s(5);
    assert_true(runs(next));
    assert_string_equal(reported(pod)->resources.items[0].resource_id, "3");
}

FACT(nothing_starts_until_the_checkpoint_is_written)
{
    bed.disk_full = true;
    const char *plugged = with_gpus(1), *claiming = with_claim("one");
    run_s(60);
    assert_false(runs(plugged) || runs(claiming));
    assert_int_equal(driver->prepares, 0);
    assert_int_equal(world_count_events(w, "cannot write the device checkpoint"), 2);
    bed.disk_full = false;
    run_s(10);
    assert_true(runs(plugged) && runs(claiming));
}

FACT(a_device_may_be_one_mib_of_a_gpu)
{
    gpu->devices = 45000;
    plugin_set_unhealthy(gpu, 0);
    run_s(1);
    const char *a = with_gpus(8000), *b = with_gpus(8000);
    run_s(5);
    assert_true(runs(a) && runs(b));
    assert_int_equal(world_container(w, a, "c")->allocated_resources_status.len, 0);
    plugin_set_unhealthy(gpu, 2);
    run_s(5);
    assert_int_equal(reported(a)->resources.len, 1);
}

/* ---- the order of the admission checks ---- */

static size_t pinning_requests;

static void ignore_stale_node(void *user)
{
    (void)user;
}

static void ignore_listener(struct pod_pinning *p, const struct pod_devices_listener *listener)
{
    (void)p, (void)listener;
}

static void ignore_liveness_change(struct pod_pinning *p)
{
    (void)p;
}

static struct admission_result wait_for_exclusive_cpus(struct pod_pinning *p, const struct k8s_pod *pod,
                                                       bool is_admitted, struct arena *arena)
{
    (void)p, (void)pod, (void)is_admitted, (void)arena;
    pinning_requests++;
    return (struct admission_result){ .outcome = ADMISSION_WAITS_FOR_ALLOCATION, .message = "no free CPUs" };
}

FACT(an_admission_check_runs_only_after_those_before_it_have_passed)
{
    static const struct json_map no_labels;
    static const struct pod_pinning_ops ops = { .listen = ignore_listener,
                                                .changed = ignore_liveness_change,
                                                .request = wait_for_exclusive_cpus };
    static struct pod_pinning pinning = { &ops };

    /* The node's check waits, because the Node has not been read yet. */
    w->providers.pinning = &pinning;
    w->settings.node.labels = NULL;
    pods_on_stale_node(w->pods, ignore_stale_node, NULL);
    const char *pod = with_gpus(1);
    run_s(10);
    assert_int_equal(pinning_requests, 0);
    assert_int_equal(gpu->allocations, 0);

    /* The node's check passes, and the CPU manager waits. */
    w->settings.node.labels = &no_labels;
    w->settings.node_read_boot_ns = clock_boot_ns();
    pods_settings_changed(w->pods);
    run_s(10);
    assert_true(pinning_requests > 0);
    assert_int_equal(gpu->allocations, 0);

    w->providers.pinning = NULL;
    pods_settings_changed(w->pods);
    run_s(10);
    assert_int_equal(gpu->allocations, 1);
    assert_true(runs(pod));
}

/* ---- resource claims ---- */

FACT(a_pod_stays_until_its_claim_is_unprepared)
{
    const char *pod = with_claim("one");

    run_s(5);
    driver->fails_unprepare = true;
    world_delete(w, pod, 5);
    run_s(60);
    assert_false(runs(pod));
    assert_string_equal(world_phase(w, pod), "Running");
    assert_true(world_saw_event(w, "FailedUnprepareDynamicResources"));
    driver->fails_unprepare = false;
    run_s(130);
    bed_check_released();
}

FACT(a_pod_whose_driver_was_never_called_is_deleted_without_it)
{
    driver_set_up(driver, false);
    run_s(30);
    const char *pod = with_claim("one");
    run_s(10);
    assert_true(world_saw_event(w, "DRA driver dra.example.org0 is not registered"));
    world_delete(w, pod, 5);
    run_s(10);
    bed_check_released();
}

FACT(a_driver_whose_devices_skip_all_operations_need_not_run)
{
    driver->skips = "*";
    driver_set_up(driver, false);
    run_s(30);
    const char *pod = with_claim("one");
    run_s(5);
    assert_true(runs(pod));
    world_delete(w, pod, 5);
    run_s(10);
    bed_check_released();
}

FACT(only_the_drivers_that_do_not_skip_it_unprepare_a_claim)
{
    for (size_t skipping = 0; skipping < DRIVERS; skipping++) {
        struct bed_driver *const skips = &bed.drivers[skipping], *const other = &bed.drivers[1 - skipping];

        skips->skips = "NodeUnprepareResources";
        other->skips = "AnOperationOfALaterVersion";
        skips->prepares = skips->unprepares = other->unprepares = 0;
        const char *pod = bed_create(&(struct bed_pod){ .claim = { "both", "both", { 0, 0 } } });
        run_s(5);
        assert_true(runs(pod));
        assert_int_equal(skips->prepares, 1);
        skips->owners[0][0] = '\0'; /* Such a driver cleans up by itself. */
        world_kill_agent(w);
        world_start_agent(w);
        world_delete(w, pod, 5);
        run_s(60);
        bed_check_released();
        assert_int_equal(skips->unprepares, 0);
        assert_int_equal(other->unprepares, 1);
    }
}

FACT(a_crashed_driver_loses_its_resource_slices_unless_it_returns_in_time)
{
    run_s(10);
    assert_non_null(strstr(bed.deleted_slices, "node-1%2Cspec.driver%21%3Ddra.example.org")); /* after the start */
    for (struct bed_driver *v = bed.drivers; v < bed.drivers + DRIVERS; v++) {
        bed.deleted_slices[0] = '\0';
        driver_crash(v);
        run_s(20);
        v->up = true;
        run_s(60);
        assert_string_equal(bed.deleted_slices, "");
        driver_crash(v);
        run_s(40);
        assert_true(str_has_prefix(bed.deleted_slices, "fieldSelector=spec.nodeName%3Dnode-1%2Cspec.driver%3D"));
        assert_true(str_has_suffix(bed.deleted_slices, v->plugin.name));
    }
}

FACT(a_driver_that_leaves_soon_after_the_start_has_its_full_time_to_return)
{
    world_kill_agent(w);
    world_start_agent(w);
    run_s(25);
    const struct plugin_handler handler = devices_plugin_handler(w->providers.devices);
    handler.removed(handler.user, &driver->plugin);
    bed.deleted_slices[0] = '\0';
    run_s(10);
    assert_non_null(strstr(bed.deleted_slices, "spec.driver%21%3Ddra.example.org0"));
}

FACT(the_older_instance_of_a_driver_is_called_if_the_newer_one_has_crashed)
{
    static const char *const versions[] = { "v1.DRAPlugin" };
    const struct plugin newer = { "DRAPlugin", driver->plugin.name, "crashed0", versions, 1 };
    const struct plugin_handler handler = devices_plugin_handler(w->providers.devices);

    run_s(10);
    bed.deleted_slices[0] = '\0';
    handler.added(handler.user, &newer);
    const char *pod = with_claim("one");
    run_s(60);
    assert_true(runs(pod));
    assert_string_equal(bed.deleted_slices, "");
}

FACT(a_device_is_not_prepared_twice_after_a_forced_deletion)
{
    const char *first = with_claim("one");

    run_s(5);
    driver->fails_unprepare = true;
    world_force_delete(w, first);
    const char *second = with_claim("two");
    run_s(60);
    assert_true(world_saw_event(w, "is still prepared for ResourceClaim default/one"));
    driver->fails_unprepare = false;
    run_s(130);
    assert_true(runs(second));
}

FACT(a_shared_claim_is_prepared_once_and_unprepared_after_its_last_pod)
{
    const char *first = with_claim("shared"), *second = with_claim("shared");

    run_s(5);
    world_delete(w, first, 5);
    run_s(10);
    assert_string_equal(world_phase(w, first), "gone");
    assert_int_equal(driver->unprepares, 0);
    world_delete(w, second, 5);
    run_s(10);
    assert_int_equal(driver->prepares, 1);
    bed_check_released();
}

FACT(a_claim_is_prepared_again_after_a_power_cut_without_the_api_server)
{
    const char *pod = with_claim("one");

    run_s(10);
    world_cut_power(w);
    w->api_down = true;
    world_start_agent(w);
    run_s(60);
    assert_true(runs(pod));
    assert_int_equal(driver->prepares, 2);
}

FACT(each_health_report_expires_at_its_own_time)
{
    AUTO(free) char *message = xasprintf("%01023d\xc3\xa4", 0);
    const struct device_health devices[] = { { { "pool", "1" }, 1, 5, "" }, { { "pool", "0" }, 2, 0, message } };
    const char *pod = with_claim("one");

    run_s(5);
    driver->health->on_message(driver->health, &(struct health_report){ { devices, ARRAY_LEN(devices) } });
    run_s(10);
    driver->health->on_message(driver->health, &(struct health_report){ { devices, 1 } }); /* without device 0 */
    run_s(10);
    assert_string_equal(reported(pod)->name, "claim:mine/it");
    assert_string_equal(reported(pod)->resources.items[0].health, "Unhealthy");
    assert_int_equal(strlen(reported(pod)->resources.items[0].message), 1023);
    run_s(20);
    assert_string_equal(reported(pod)->resources.items[0].health, "Unknown");
}

FACT(a_failed_pod_shows_the_last_health_of_its_devices)
{
    const struct device_health broken = { { "pool", "0" }, 2, 0, "" };
    const char *pod = bed_create(&(struct bed_pod){
        .image = "crash:1", .policy = "Never", .counts = { 1 }, .claim = { "one", "one", { 0, NO_DEVICE } } });

    run_s(1);
    driver->health->on_message(driver->health, &(struct health_report){ { &broken, 1 } });
    plugin_set_unhealthy(gpu, 8);
    for (int start = 0; start < 2; start++) {
        run_s(60);
        const struct k8s_container_status *c = world_container(w, pod, "c");
        assert_string_equal(world_phase(w, pod), "Failed");
        assert_int_equal(c->allocated_resources_status.len, 2);
        for (size_t i = 0; i < 2; i++)
            assert_string_equal(c->allocated_resources_status.items[i].resources.items[0].health, "Unhealthy");
        world_kill_agent(w);
        world_start_agent(w);
    }
}

/* ---- the checkpoints of others ---- */

FACT(the_claims_of_a_kubelet_are_taken_over_once)
{
    world_kill_agent(w);
    const char *pod = with_claim("live");
    bed.kubelet_claims =
        "{\"Data\":\"{\\\"kind\\\":\\\"DRACheckpoint\\\",\\\"ClaimInfoStateList\\\":["
        "{\\\"ClaimUID\\\":\\\"live\\\",\\\"ClaimName\\\":\\\"live\\\",\\\"Namespace\\\":\\\"default\\\",\\\"PodUIDs\\\":"
        "{\\\"uid-1\\\":{}},\\\"DriverState\\\":{\\\"dra.example.org0\\\":{\\\"Devices\\\":null}}},"
        "{\\\"ClaimUID\\\":\\\"old\\\",\\\"ClaimName\\\":\\\"old\\\",\\\"Namespace\\\":\\\"default\\\",\\\"PodUIDs\\\":"
        "{\\\"gone\\\":{}},\\\"DriverState\\\":{\\\"dra.example.org0\\\":{\\\"Devices\\\":[{\\\"PoolName\\\":"
        "\\\"pool\\\",\\\"DeviceName\\\":\\\"1\\\",\\\"ShareID\\\":null}]}}}]}\",\"Checksum\":4000000000}";
    strcpy(driver->owners[0], "live");
    strcpy(driver->owners[1], "old");
    for (int start = 0; start < 2; start++) {
        world_start_agent(w);
        run_s(60);
        assert_true(runs(pod));
        assert_false(bed_is_prepared("old"));
        assert_int_equal(driver->unprepares, 1);
        world_kill_agent(w);
    }
}

FACT(a_kubelets_claim_keeps_its_skipped_operations)
{
    world_kill_agent(w);
    bed.kubelet_claims =
        "{\"Data\":\"{\\\"ClaimInfoStateList\\\":[{\\\"ClaimUID\\\":\\\"old\\\",\\\"ClaimName\\\":\\\"old\\\","
        "\\\"Namespace\\\":\\\"default\\\",\\\"PodUIDs\\\":{\\\"gone\\\":{}},\\\"DriverState\\\":{"
        "\\\"absent.example.org\\\":{\\\"skipNodeOperations\\\":[\\\"*\\\"]},\\\"dra.example.org0\\\":{},"
        "\\\"dra.example.org1\\\":{\\\"skipNodeOperations\\\":[\\\"NodeUnprepareResources\\\"]}}}]}\",\"Checksum\":1}";
    world_start_agent(w);
    run_s(60);
    assert_int_equal(bed.drivers[0].unprepares, 1);
    assert_int_equal(bed.drivers[1].unprepares, 0);
    bed_check_released();
}

FACT(a_pod_waits_for_the_plugin_that_a_kubelet_knew)
{
    world_kill_agent(w);
    free(TAKE_PTR(bed.checkpoint));
    bed.kubelet_resources =
        "{\"Data\":{\"PodDeviceEntries\":null,\"RegisteredDevices\":{\"example.org/gpu\":[\"0\"]}},\"Checksum\":1}";
    plugin_set_up(gpu, false);
    world_start_agent(w);
    const char *pod = with_gpus(1);
    run_s(30);
    assert_false(runs(pod));
}
