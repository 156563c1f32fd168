/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Random runs with devices. Pods are scheduled and deleted while plugins and drivers fail, hang and restart, the disk
 * fills, the agent is killed and the power is cut. Then the faults end: each pod must run, and finally release all.
 *
 *   sim_devices_random [RUNS [SEED]]   so many runs, from this seed on
 *   sim_devices_random --seed SEED     one run, with its log
 */
#include "base/sanitizer.h"
#include "bed.h"

enum { PODS = 4, EVENTS = 30, RUNS = 1000, SANITIZED_RUNS = 150, FAILURES_MAX = 5, CALM_MS = 500 * 1000 };

/* ---- the scheduler ---- */

static unsigned devices_of(const struct bed_pod *pod, size_t p)
{
    return p != GPU ? pod->counts[p]
                    : pod->sidecar_gpus + (pod->init_gpus > pod->counts[p] ? pod->init_gpus : pod->counts[p]);
}

static void choose_plugin_devices(struct bed_pod *pod, size_t p)
{
    size_t used = 0;

    if (!bed.plugins[p].advertised || sim_chance(40))
        return;
    pod->counts[p] = 1 + (unsigned)sim_random(2);
    if (p == GPU) {
        pod->init_gpus = sim_chance(30) ? 1 + (unsigned)sim_random(2) : 0;
        pod->sidecar_gpus = sim_chance(15);
    }
    for (size_t i = 0; i < bed.pods_len; i++)
        used += bed_holds(&bed.pods[i]) ? devices_of(&bed.pods[i], p) : 0;
    if (used + devices_of(pod, p) <= bed.plugins[p].devices)
        return;
    if (sim_chance(20)) { /* The pod names its node. */
        bed.may_refuse = true;
        return;
    }
    pod->counts[p] = 0;
    if (p == GPU)
        pod->init_gpus = pod->sidecar_gpus = 0;
}

static int free_device(size_t v)
{
    for (int device = 0; device < DRIVER_DEVICES; device++) {
        bool is_free = true;

        for (size_t i = 0; i < bed.pods_len; i++)
            if (bed.pods[i].claim.name[0] && bed_holds(&bed.pods[i]) && bed.pods[i].claim.devices[v] == device)
                is_free = false;
        if (is_free)
            return device;
    }
    return NO_DEVICE;
}

/* The shared claim keeps its allocation while a pod holds it. After that it is allocated again, or replaced. */
static void choose_claim(struct bed_claim *claim)
{
    const bool shares = sim_chance(35);

    (void)snprintf(claim->uid, sizeof(claim->uid), "claim-%u", (unsigned char)bed.pods_len);
    for (size_t i = bed.pods_len; shares && i-- > 0;)
        if (str_eq(bed.pods[i].claim.name, "shared") && bed_holds(&bed.pods[i])) {
            *claim = bed.pods[i].claim;
            return;
        }
    if (shares && sim_chance(70))
        (void)snprintf(claim->uid, sizeof(claim->uid), "claim-shared");
    for (size_t v = 0; v < DRIVERS; v++)
        claim->devices[v] = sim_chance(70) ? free_device(v) : NO_DEVICE;
    if (claim->devices[0] != NO_DEVICE || claim->devices[1] != NO_DEVICE)
        memcpy(claim->name, shares ? (char[16]){ "shared" } : claim->uid, sizeof(claim->name));
    else
        claim->uid[0] = '\0';
}

static void schedule_pod(void)
{
    static const char *const kinds[][2] = {
        { "server:1", "Always" }, { "deaf:1", "Always" }, { "job:1", "Never" }, { "crash:1", "OnFailure" }
    };
    const size_t kind = sim_random(ARRAY_LEN(kinds));
    struct bed_pod pod = { .image = kinds[kind][0], .policy = kinds[kind][1] };

    for (size_t p = 0; p < PLUGINS; p++)
        choose_plugin_devices(&pod, p);
    if (sim_chance(70))
        choose_claim(&pod.claim);
    (void)bed_create(&pod);
}

/* ---- faults ---- */

static void restart_agent(bool cuts_power)
{
    if (cuts_power)
        world_cut_power(&bed.world);
    else
        world_kill_agent(&bed.world);
    sim_run_for(bed.world.loop, sim_chance(50) ? 0 : (int64_t)sim_random(10000));
    world_start_agent(&bed.world);
}

static void something_happens(void)
{
    const char *uid = bed.pods[sim_random(bed.pods_len)].uid;
    struct bed_plugin *plugin = &bed.plugins[sim_random(PLUGINS)];
    struct bed_driver *driver = &bed.drivers[sim_random(DRIVERS)];
    const uint64_t event = sim_random(16);

    if (event < 2)
        world_delete(&bed.world, uid, (int64_t)sim_random(10));
    else if (event == 2)
        world_force_delete(&bed.world, uid);
    else if (event == 3)
        restart_agent(sim_chance(40));
    else if (event == 4)
        plugin_set_up(plugin, sim_chance(65));
    else if (event == 5 && sim_chance(15))
        driver_crash(driver);
    else if (event == 5)
        driver_set_up(driver, sim_chance(65));
    else if (event == 6)
        plugin_set_unhealthy(plugin, sim_chance(20) ? (uint32_t)sim_random(16) : 0);
    else if (event == 7)
        plugin_break_stream(plugin);
    else if (event == 8)
        bed.disk_full = sim_chance(25);
    else if (event == 9)
        bed.world.api_down = sim_chance(25);
    else if (event == 10)
        driver->fails_unprepare = sim_chance(30);
    else
        for (uint64_t n = sim_random(40); n > 0; n--)
            (void)sim_step(bed.world.loop);
}

static void end_faults(void)
{
    bed.world.odds = (struct fault_odds){ .per_mille = 0 };
    bed.world.api_down = bed.disk_full = false;
    for (size_t p = 0; p < PLUGINS; p++) {
        plugin_set_unhealthy(&bed.plugins[p], 0);
        if (!bed.plugins[p].up)
            plugin_set_up(&bed.plugins[p], true);
    }
    for (size_t v = 0; v < DRIVERS; v++) {
        bed.drivers[v].fails_unprepare = false;
        if (!bed.drivers[v].up)
            driver_set_up(&bed.drivers[v], true);
    }
    sim_run_for(bed.world.loop, CALM_MS);
}

static void check_calm(void)
{
    for (size_t i = 0; i < bed.pods_len; i++) {
        const struct k8s_container_status *c = world_container(&bed.world, bed.pods[i].uid, "c");

        if (bed_holds(&bed.pods[i]) && !(c && c->state.running))
            bed_violate("%s neither runs nor has ended", bed.pods[i].uid);
    }
    for (size_t p = 0; p < PLUGINS; p++)
        if (bed.plugins[p].shown.allocatable != (int64_t)bed.plugins[p].devices)
            bed_violate("the node offers %lld of %s", (long long)bed.plugins[p].shown.allocatable,
                        bed.plugins[p].resource);
}

static bool run_seed(uint64_t seed)
{
    bed_init(seed);
    world_start_agent(&bed.world);
    bed.world.odds = (struct fault_odds){ .per_mille = (unsigned)sim_random(80), .deadly_per_cent = 10 };
    for (int i = 0; i < EVENTS; i++) {
        sim_run_for(bed.world.loop, (int64_t)sim_random(sim_chance(15) ? 20000 : sim_chance(50) ? 1000 : 30));
        if (!bed.pods_len || (bed.pods_len < PODS && sim_chance(18)))
            schedule_pod();
        else
            something_happens();
    }
    end_faults();
    check_calm();
    for (size_t i = 0; i < bed.pods_len; i++)
        world_delete(&bed.world, bed.pods[i].uid, 5);
    sim_run_for(bed.world.loop, 60 * 1000);
    bed_check_released();
    if (bed_done() == 0)
        return true;
    (void)fprintf(stderr, "seed %llu has failed; to repeat it: sim_devices_random --seed %llu\n",
                  (unsigned long long)seed, (unsigned long long)seed);
    return false;
}

int main(int argc, char **argv)
{
    const bool one = argc == 3 && str_eq(argv[1], "--seed");
    uint64_t runs = one ? 1 : SANITIZED ? SANITIZED_RUNS : RUNS, first = 1, done = 0, failed = 0;

    if (argc > 3 || (argc > 1 && !one && str_to_u64(argv[1], UINT64_MAX, &runs) < 0) ||
        (argc > 2 && str_to_u64(argv[2], UINT64_MAX, &first) < 0)) {
        (void)fprintf(stderr, "usage: %s [RUNS [SEED] | --seed SEED]\n", argv[0]);
        return 2;
    }
    log_set_level(one ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
    if (!one)
        log_set_fd(-1);
    for (; done < runs && failed < FAILURES_MAX; done++)
        failed += !run_seed(first + done);
    fault_counts_print(&fault_counts, stdout);
    (void)printf("%llu runs, %llu failed\n", (unsigned long long)done, (unsigned long long)failed);
    return failed > 0;
}
