/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_csi_random.c - runs agent/storage/csi through random histories of pods and faults, and checks its invariants.
 *
 * A run has three phases. Pods come and go under faults. Then the faults stop, and every pod that can run must start.
 * Then all pods are deleted, and nothing may be left.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/log.h"
#include "base/sanitizer.h"
#include "base/str.h"
#include "digest.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "world.h"

enum { RUNS = SANITIZED ? 500 : 5000, EVENTS = 24, CONVERGENCE_MS = 20 * 60 * 1000 };

struct world world;
uint64_t counts[COUNTERS];

static struct {
    struct loop_timer agent_start, pods_listed, driver_start, stray_teardown, pause;
    bool knows_pods;
} node;

void trace(const char *format, ...)
{
    va_list args;

    if (!world.is_tracing)
        return;
    va_start(args, format);
    (void)printf("%8lld  ", (long long)sim_now_ms());
    (void)vprintf(format, args);
    (void)putchar('\n');
    va_end(args);
}

void violation(const char *format, ...)
{
    va_list args;

    if (TAKE(world.has_failed, true))
        return;
    va_start(args, format);
    (void)printf("%8lld  VIOLATION: ", (long long)sim_now_ms());
    (void)vprintf(format, args);
    (void)putchar('\n');
    va_end(args);
}

bool draw_fault(void)
{
    return sim_random(1000) < world.fault_per_mille;
}

bool draw_death(void)
{
    if (!world.is_dying && draw_fault() && sim_chance(2))
        world.is_dying = true;
    return world.is_dying;
}

bool agent_is_alive(void)
{
    return world.csi && !world.is_dying;
}

struct k8s_object *object_from(const struct json_type *type, const char *format, ...)
{
    struct k8s_object *object = NULL;
    char text[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (k8s_decode(type, text, strlen(text), &object, NULL) < 0)
        abort();
    return object;
}

struct sim_path *find_path(const char *path, struct sim_volume **ret_volume)
{
    for (struct sim_volume *v = world.volumes; v < world.volumes + VOLUMES; v++)
        for (size_t i = 0; i <= PODS; i++) {
            struct sim_path *at = i < PODS ? &v->targets[i] : &v->staging;
            if (!at->path[0] || strcmp(at->path, path) != 0)
                continue;
            if (ret_volume)
                *ret_volume = v;
            return at;
        }
    return NULL;
}

/* ---- invariants ---- */

static bool is_held(const struct sim_path *at)
{
    return at->is_active || at->mounts;
}

static size_t count_publications(const struct sim_volume *v)
{
    size_t len = 0;

    for (size_t i = 0; i < PODS; i++)
        len += is_held(&v->targets[i]);
    return len;
}

bool is_published_anywhere(const struct sim_volume *v)
{
    return count_publications(v) > 0;
}

static void check_invariants(void)
{
    for (const struct sim_volume *v = world.volumes; v < world.volumes + PERSISTENT_VOLUMES; v++) {
        const size_t publications = count_publications(v);
        if (world.driver.needs_attach && (publications || is_held(&v->staging)) && !v->is_in_use)
            violation("%s is staged or mounted, but is not in volumesInUse", v->name);
        if (v->is_exclusive && publications > 1)
            violation("%s is ReadWriteOncePod, and is published for two pods", v->name);
    }
    for (size_t n = 0; n < PODS; n++)
        for (size_t i = 0; world.pods[n].is_running && i < world.pods[n].volumes_len; i++)
            if (!world.pods[n].volumes[i]->targets[n].mounts)
                violation("%s runs without %s", world.pods[n].uid, world.pods[n].volumes[i]->name);
}

/* ---- a small pod engine ---- */

/* The failure of one volume is not the result of another. */
static void check_volume_results(const struct sim_pod *pod, const struct err *err)
{
    const struct k8s_pod *object = K8S_OBJECT_AS(pod->object, k8s_pod);
    bool to_own = false;

    for (size_t i = 0; i < pod->volumes_len; i++) {
        const char *name = object->spec.volumes.items[i].name;
        const struct err *own = csi_set_up_error(world.csi, pod->uid, name);
        const bool is_published = csi_published(world.csi, pod->uid, name, &to_own);
        AUTO(free)
        char *subject = xasprintf("for volume \"%s\"", pod->volumes[i]->is_inline ? name : pod->volumes[i]->name);

        if (own && (!err || is_published || (strstr(own->msg, "for volume") && !strstr(own->msg, subject))))
            violation("%s of %s gets the wrong failure: %s", name, pod->uid, own->msg);
        if (!own && !is_published && err && strstr(err->msg, subject))
            violation("%s of %s does not get its failure: %s", name, pod->uid, err->msg);
    }
}

static void pod_on_done(void *user, const struct err *err)
{
    struct sim_pod *pod = user;
    const struct k8s_pod *object = K8S_OBJECT_AS(pod->object, k8s_pod);
    const size_t n = (size_t)(pod - world.pods);
    const bool set_up = pod->request == POD_SETS_UP;
    bool to_own = false;

    if (!agent_is_alive())
        return;
    trace("%s of %s: %s", set_up ? "set-up" : "teardown", pod->uid, err ? err->msg : "ok");
    if (TAKE(pod->request, POD_IDLE) == POD_IDLE)
        violation("%s gets a result without a request", pod->uid);
    if (err && set_up && err->code != -ECANCELED && (!err->reason || pod->is_ready))
        violation("%s gets the wrong failure: %s", pod->uid, err->msg);
    if (set_up && (!err || err->code != -ECANCELED))
        check_volume_results(pod, err);
    for (size_t i = 0; i < pod->volumes_len && !err; i++) {
        const struct sim_path *at = &pod->volumes[i]->targets[n];
        if (set_up &&
            !str_eq(csi_published(world.csi, pod->uid, object->spec.volumes.items[i].name, &to_own), at->path))
            violation("%s does not get the path %s", pod->uid, at->path);
        if (!set_up && is_held(at))
            violation("the teardown of %s has succeeded, but %s is still published", pod->uid, at->path);
    }
    if (!err && set_up) {
        counts[COUNT_CONTAINERS] += !TAKE(pod->is_running, true);
        pod->is_ready = true;
    } else if (!err) {
        disk_remove_tree(pod->dir);
    }
    if (err || !set_up || !pod->exists)
        loop_timer_start(&pod->step, err ? 1000 + (int64_t)sim_random(30000) : 0);
}

static void pod_set_up(struct sim_pod *pod)
{
    struct csi_volume volumes[POD_VOLUMES];

    for (size_t i = 0; i < pod->volumes_len; i++)
        volumes[i] = (struct csi_volume){ &K8S_OBJECT_AS(pod->object, k8s_pod)->spec.volumes.items[i],
                                          .persistent = pod->volumes[i]->object };
    disk_put_directory(pod->dir);
    pod->request = POD_SETS_UP;
    pod->request_ms = sim_now_ms();
    csi_set_up(world.csi, pod->object, volumes, pod->volumes_len, pod_on_done, pod);
}

/* As the real engine does, it tears down every pod that has a directory but no object, once it knows all pods. */
static void pod_on_step(struct loop_timer *t)
{
    struct sim_pod *pod = container_of(t, struct sim_pod, step);

    if (!agent_is_alive() || (!pod->exists && !node.knows_pods))
        return;
    if (pod->request != POD_IDLE) {
        if (!pod->exists)
            csi_cancel(world.csi, pod->uid);
    } else if (pod->exists) {
        pod_set_up(pod);
    } else if (pod->is_running && sim_now_ms() < pod->stop_ms) {
        loop_timer_start(t, pod->stop_ms - sim_now_ms());
    } else if (disk_has(pod->dir)) {
        pod->is_running = pod->is_ready = false;
        pod->request = POD_TEARS_DOWN;
        csi_tear_down(world.csi, pod->uid, pod_on_done, pod);
    }
}

static void on_retry(void *user, const char *uid)
{
    (void)user;
    if (!str_eq(uid, STRAY_POD))
        loop_timer_start(&world.pods[uid[1] - '0'].step, 0);
}

static void pod_set_exists(struct sim_pod *pod, bool exists)
{
    trace("%s is %s", pod->uid, exists ? "created" : "deleted");
    pod->exists = exists;
    pod->was_created = true;
    pod->stop_ms = sim_now_ms() + (int64_t)sim_random(sim_chance(50) ? 30000 : 10);
    loop_timer_start(&pod->step, (int64_t)sim_random(10));
    cluster_reconcile_soon();
}

/* ---- the agent's process ---- */

static bool has_readable_target(const struct sim_volume *v, size_t n)
{
    char copy[PATH_BYTES];

    (void)snprintf(copy, sizeof(copy), ROOT "/pods/p%zu/csi/%s", n, v->name);
    return disk_has_data(v->targets[n].record) || disk_has_data(copy);
}

/* If nothing names a path's volume any more, no agent can call the driver. It must still unmount the path. */
static void excuse_lost_paths(struct sim_volume *v)
{
    bool staging_is_named = disk_has_data(v->staging.record) || (!v->is_block && v->is_in_use);

    for (size_t n = 0; n < PODS; n++)
        staging_is_named |= v->targets[n].is_active && has_readable_target(v, n);
    for (size_t n = 0; n < PODS; n++)
        if (v->targets[n].is_active && !has_readable_target(v, n) && !(staging_is_named && v->staging.mounts))
            v->targets[n].is_active = false;
    if (!staging_is_named)
        v->staging.is_active = false;
}

static void damage_a_record(void)
{
    AUTO(free) char *path = xstrdup(disk_pick_record());

    if (!path)
        return;
    counts[COUNT_DAMAGED_FILES]++;
    trace("%s is damaged", path);
    if (sim_chance(70))
        disk_put_file(path, "");
    else
        disk_remove_tree(path);
}

static void on_agent_start(struct loop_timer *t)
{
    (void)t;
    while (world.fault_per_mille && !driver_is_busy() && sim_chance(25))
        damage_a_record();
    for (size_t i = 0; i < VOLUMES; i++)
        excuse_lost_paths(&world.volumes[i]);
    trace("the agent starts");
    world.is_dying = world.driver.is_registered = node.knows_pods = false;
    world.csi = csi_new(&(struct csi_opts){ .loop = world.loop,
                                            .client = (struct k8s_client *)&world,
                                            .root_dir = ROOT,
                                            .node_name = "n",
                                            .in_use_changed = cluster_on_status_outdated,
                                            .retry = on_retry });
    cluster_on_agent_start();
    loop_timer_start(&node.pods_listed, (int64_t)sim_random(draw_fault() ? 20000 : 100));
    if (!loop_timer_running(&node.driver_start))
        loop_timer_start(&node.driver_start, (int64_t)sim_random(1000));
    for (struct sim_pod *pod = world.pods; pod < world.pods + PODS; pod++) {
        pod->request = POD_IDLE;
        pod->is_ready = false;
        loop_timer_start(&pod->step, (int64_t)sim_random(draw_fault() ? 20000 : 200));
    }
}

static void stray_pod_on_done(void *user, const struct err *err)
{
    (void)user;
    if (!err || !disk_has(STRAY_FILE))
        violation("the file in the stray pod's target path is not protected");
    loop_timer_start(&node.stray_teardown, 60000);
}

static void on_stray_teardown(struct loop_timer *t)
{
    (void)t;
    if (world.has_stray_pod && agent_is_alive() && node.knows_pods)
        csi_tear_down(world.csi, STRAY_POD, stray_pod_on_done, NULL);
}

static void on_pods_listed(struct loop_timer *t)
{
    (void)t;
    if (!agent_is_alive())
        return;
    node.knows_pods = true;
    csi_pods_known(world.csi);
    loop_timer_start(&node.stray_teardown, 0);
    for (struct sim_pod *pod = world.pods; pod < world.pods + PODS; pod++)
        if (!pod->exists)
            loop_timer_start(&pod->step, (int64_t)sim_random(100));
}

/* The registrar retries until the agent accepts the driver. */
static void on_driver_start(struct loop_timer *t)
{
    world.driver.is_up = true;
    driver_register();
    loop_timer_start(t, 60000);
}

static void bury_agent(void)
{
    trace("the agent is killed");
    world.is_dying = true;
    csi_free(TAKE_PTR(world.csi));
}

static void on_pause_over(struct loop_timer *t)
{
    (void)t;
}

static void run_for(int64_t ms)
{
    loop_timer_start(&node.pause, ms);
    while (loop_timer_running(&node.pause) && !world.has_failed) {
        if (world.is_dying && world.csi) {
            counts[COUNT_KILLS]++;
            bury_agent();
            loop_timer_start(&node.agent_start, (int64_t)sim_random(sim_chance(50) ? 20000 : 100));
        }
        (void)sim_step(world.loop);
        check_invariants();
    }
}

/* ---- events ---- */

static void restart_driver(void)
{
    counts[COUNT_DRIVER_RESTARTS]++;
    trace("the driver crashes");
    driver_crash();
    if (sim_chance(70))
        driver_deregister();
    loop_timer_start(&node.driver_start, (int64_t)sim_random(60000));
}

static void cut_power(void)
{
    counts[COUNT_POWER_CUTS]++;
    trace("the power fails");
    world.is_dying = true;
    restart_driver();
    disk_lose_power();
    for (struct sim_volume *v = world.volumes; v < world.volumes + VOLUMES; v++)
        for (size_t i = 0; i <= PODS; i++) {
            struct sim_path *at = i < PODS ? &v->targets[i] : &v->staging;
            at->is_active = false;
            at->mounts = 0;
        }
    for (size_t n = 0; n < PODS; n++)
        world.pods[n].is_running = false;
}

static void run_random_event(void)
{
    struct sim_pod *pod = &world.pods[sim_random(PODS)];
    struct sim_volume *v = &world.volumes[sim_random(PERSISTENT_VOLUMES)];
    const uint64_t draw = sim_random(100);

    if (draw < 66 && (pod->exists || !pod->was_created || sim_chance(20))) { /* A static pod's UID can return. */
        pod_set_exists(pod, !pod->exists);
    } else if (draw < 72) {
        loop_timer_start(&pod->step, 0);
    } else if (draw < 84) {
        world.is_dying = true;
        if (sim_chance(30))
            world.driver.outage_end_ms = sim_now_ms() + (int64_t)sim_random(100000);
    } else if (draw < 88) {
        cut_power();
    } else if (draw < 93) {
        restart_driver();
    } else if (draw < 97) {
        counts[COUNT_FORCED_DETACHES] += v->is_attached;
        cluster_force_detach(v);
    } else {
        v->wanted_bytes++;
    }
}

/* ---- building a world ---- */

static void hash_into(char *out, size_t size, const char *prefix, const char *text)
{
    char digest[DIGEST_TEXT_MAX];

    digest_of(NULL, text, strlen(text), digest);
    (void)snprintf(out, size, "%s%.64s", prefix, digest_hex(digest));
}

static void create_volume(struct sim_volume *v, size_t n)
{
    static const char *const modes[] = { "ReadWriteOnce", "ReadWriteMany", "ReadWriteOncePod" };
    static const char secrets[] = ",\"nodeStageSecretRef\":{\"name\":\"s\"},\"nodePublishSecretRef\":{\"name\":\"s\"}";
    const char *mode = modes[sim_random(ARRAY_LEN(modes))];
    char text[32], dir[PATH_BYTES - 32];

    v->is_block = sim_chance(35);
    v->is_exclusive = mode == modes[2];
    v->has_secret = sim_chance(30);
    v->wanted_bytes = v->node_bytes = v->claim_bytes = 1;
    (void)snprintf(v->name, sizeof(v->name), "pv%c", (char)('0' + n));
    (void)snprintf(v->handle, sizeof(v->handle), "h%c", (char)('0' + n));
    (void)snprintf(v->unique_name, sizeof(v->unique_name), "kubernetes.io/csi/" DRIVER_NAME "^h%c", (char)('0' + n));
    (void)snprintf(text, sizeof(text), "%.8s" DRIVER_NAME "n", v->handle);
    hash_into(v->attachment, sizeof(v->attachment), "csi-", text);
    hash_into(dir, sizeof(dir), PLUGIN_DIR "/" DRIVER_NAME "/", v->handle);
    if (v->is_block) {
        (void)snprintf(v->staging.path, PATH_BYTES, PLUGIN_DIR "/volumeDevices/staging/pv%zu", n);
        (void)snprintf(v->staging.record, PATH_BYTES, PLUGIN_DIR "/volumeDevices/pv%zu/data/vol_data.json", n);
    } else {
        (void)snprintf(v->staging.path, PATH_BYTES, "%s/globalmount", dir);
        (void)snprintf(v->staging.record, PATH_BYTES, "%s/vol_data.json", dir);
    }
    v->object = object_from(
        &k8s_persistent_volume_type,
        "{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"accessModes\":[\"%s\"],\"volumeMode\":\"%s\","
        "\"claimRef\":{\"name\":\"%s\"},\"csi\":{\"driver\":\"" DRIVER_NAME "\",\"volumeHandle\":\"%s\"%s}}}",
        v->name, mode, v->is_block ? "Block" : "Filesystem", v->name, v->handle, v->has_secret ? secrets : "");
}

static void add_target(struct sim_volume *v, size_t n)
{
    const struct sim_volume *const known = v;
    struct sim_path at = { .mounts = 0 };

    if (v->is_block) {
        (void)snprintf(at.path, PATH_BYTES, PLUGIN_DIR "/volumeDevices/publish/%s/p%zu", known->name, n);
        memcpy(at.record, v->staging.record, PATH_BYTES);
    } else {
        (void)snprintf(at.path, PATH_BYTES, ROOT "/pods/p%zu/volumes/kubernetes.io~csi/%s/mount", n, known->name);
        (void)snprintf(at.record, PATH_BYTES, ROOT "/pods/p%zu/volumes/kubernetes.io~csi/%s/vol_data.json", n,
                       known->name);
    }
    v->targets[n] = at;
}

/* The pod's first volume is a claim. The second may be the same claim, another one, or an inline volume. */
static void create_pod(struct sim_pod *pod, size_t n)
{
    struct sim_volume *own = &world.volumes[PERSISTENT_VOLUMES + n];
    char text[16];

    (void)snprintf(pod->uid, sizeof(pod->uid), "p%c", (char)('0' + n));
    (void)snprintf(pod->dir, sizeof(pod->dir), ROOT "/pods/p%c", (char)('0' + n));
    (void)snprintf(text, sizeof(text), "%sb", pod->uid);
    *own = (struct sim_volume){ .name = "b", .is_inline = true };
    hash_into(own->handle, sizeof(own->handle), "csi-", text);
    pod->volumes_len = 1 + sim_chance(40);
    for (size_t i = 0; i < pod->volumes_len; i++) {
        pod->volumes[i] = i && sim_chance(50) ? own : &world.volumes[sim_random(PERSISTENT_VOLUMES)];
        add_target(pod->volumes[i], n);
    }
    pod->object = object_from(&k8s_pod_type,
                              "{\"metadata\":{\"name\":\"%s\",\"uid\":\"%s\"},\"spec\":{\"volumes\":[{\"name\":\"a\"},"
                              "{\"name\":\"b\"%s}]}}",
                              pod->uid, pod->uid,
                              pod->volumes[1] == own ? ",\"csi\":{\"driver\":\"" DRIVER_NAME "\"}" : "");
    loop_timer_init(&pod->step, world.loop, "pod", pod_on_step);
}

/* A kubelet syncs no record. Its staging record names no PersistentVolume, and exists only if the driver stages. */
static void mount_as_kubelet(struct sim_volume *v, size_t n)
{
    AUTO(free) char *brief = xasprintf("{\"driverName\":\"" DRIVER_NAME "\",\"volumeHandle\":\"%s\"}", v->handle);
    AUTO(free)
    char *full = xasprintf("{\"specVolID\":\"%s\",%s%s", v->name,
                           v->is_inline ? "\"volumeLifecycleMode\":\"Ephemeral\"," : "", brief + 1);
    AUTO(free) char *link = xasprintf(ROOT "/pods/p%zu/volumeDevices/kubernetes.io~csi/%s", n, v->name);

    if (!v->is_inline && world.driver.stages) {
        disk_put_file(v->staging.record, brief);
        driver_mount(v, &v->staging);
    } else if (!v->is_inline && !v->is_block) {
        disk_put_directory(v->staging.path);
    }
    disk_put_file(v->targets[n].record, full);
    driver_mount(v, &v->targets[n]);
    if (v->is_block && sim_chance(80))
        disk_put_file(link, "");
    v->is_attached = v->is_in_use = !v->is_inline && world.driver.needs_attach;
    v->attachments = v->staged_attachment = v->is_attached;
}

static void start_from_kubelet(void)
{
    counts[COUNT_TAKEOVERS]++;
    for (size_t n = 0; n < PODS / 2; n++) {
        struct sim_pod *pod = &world.pods[n];
        disk_put_directory(pod->dir);
        for (size_t i = 0; i < pod->volumes_len; i++)
            if (!pod->volumes[i]->is_exclusive || !is_published_anywhere(pod->volumes[i]))
                mount_as_kubelet(pod->volumes[i], n);
        pod_set_exists(pod, sim_chance(50));
    }
    world.has_stray_pod = sim_chance(30);
    if (world.has_stray_pod)
        disk_put_file(STRAY_FILE, "");
    if (sim_chance(30))
        cut_power();
}

static void create_world(uint64_t seed, bool is_tracing)
{
    sim_reset(seed);
    memset(&world, 0, sizeof(world));
    memset(&node, 0, sizeof(node));
    (void)loop_new(&world.loop, NULL);
    world.is_tracing = is_tracing;
    world.fault_per_mille = 20 + (unsigned)sim_random(250);
    world.has_old_resizer = sim_chance(30);
    world.driver.stages = sim_chance(80);
    world.driver.needs_attach = sim_chance(75);
    world.driver.republishes = sim_chance(20);
    world.driver.has_stats = sim_chance(40);
    world.driver.expands = sim_chance(30);
    world.driver.wants_token = sim_chance(20);
    world.driver.has_usual_socket = sim_chance(50);
    loop_timer_init(&node.agent_start, world.loop, "agent", on_agent_start);
    loop_timer_init(&node.pods_listed, world.loop, "pods", on_pods_listed);
    loop_timer_init(&node.driver_start, world.loop, "driver", on_driver_start);
    loop_timer_init(&node.stray_teardown, world.loop, "stray pod", on_stray_teardown);
    loop_timer_init(&node.pause, world.loop, "pause", on_pause_over);
    disk_reset();
    driver_reset();
    cluster_start();
    for (size_t n = 0; n < PERSISTENT_VOLUMES; n++)
        create_volume(&world.volumes[n], n);
    for (size_t n = 0; n < PODS; n++)
        create_pod(&world.pods[n], n);
    if (sim_chance(25))
        start_from_kubelet();
    loop_timer_start(&node.agent_start, 0);
}

static void destroy_world(void)
{
    loop_timer_stop(&node.agent_start);
    bury_agent();
    driver_crash();
    cluster_stop();
    for (size_t n = 0; n < PERSISTENT_VOLUMES; n++)
        k8s_object_unref(world.volumes[n].object);
    for (size_t n = 0; n < PODS; n++)
        k8s_object_unref(world.pods[n].object);
    loop_free(world.loop);
}

/* ---- convergence; these functions return what is still wrong, or NULL ---- */

static bool has_rival(const struct sim_pod *pod)
{
    for (size_t i = 0; i < pod->volumes_len; i++)
        for (size_t n = 0; n < PODS; n++)
            if (pod->volumes[i]->is_exclusive && &world.pods[n] != pod && world.pods[n].exists &&
                pod->volumes[i]->targets[n].path[0])
                return true;
    return false;
}

static const char *find_waiting_pod(void)
{
    for (const struct sim_pod *pod = world.pods; pod < world.pods + PODS; pod++) {
        const struct sim_volume *v = pod->volumes[0];
        if (pod->exists ? !pod->is_ready && !has_rival(pod) : disk_has(pod->dir))
            return pod->uid;
        if (pod->exists && pod->is_ready && world.driver.expands && v->claim_bytes < v->wanted_bytes)
            return v->name;
    }
    return NULL;
}

static const char *find_leftover(void)
{
    for (const struct sim_volume *v = world.volumes; v < world.volumes + VOLUMES; v++)
        if (v->is_in_use || v->is_attached || is_held(&v->staging) || is_published_anywhere(v))
            return v->name;
    return disk_find_leftover();
}

static void converge(const char *(*find_fault)(void), const char *expectation)
{
    const int64_t end_ms = sim_now_ms() + CONVERGENCE_MS;

    while (!world.has_failed && (!agent_is_alive() || find_fault()) && sim_now_ms() < end_ms)
        run_for(20000);
    if (find_fault())
        violation("%s: %s", expectation, find_fault());
}

static bool run_seed(uint64_t seed, bool is_tracing)
{
    create_world(seed, is_tracing);
    for (size_t i = 0; i < EVENTS && !world.has_failed; i++) {
        static const uint64_t pauses_ms[] = { 20, 200, 200, 2000, 40000 };
        run_for((int64_t)sim_random(pauses_ms[sim_random(ARRAY_LEN(pauses_ms))]));
        run_random_event();
    }
    trace("the faults stop");
    world.fault_per_mille = 0;
    converge(find_waiting_pod, "this does not start, grow or end without faults");
    for (size_t n = 0; n < PODS; n++)
        if (world.pods[n].exists)
            pod_set_exists(&world.pods[n], false);
    converge(find_leftover, "this is not released in the end");
    destroy_world();
    return !world.has_failed;
}

int main(int argc, char **argv)
{
    static const char *const names[COUNTERS] = { "driver calls",    "final errors",    "transient errors",
                                                 "late calls",      "mounts left",     "API errors",
                                                 "disk errors",     "driver restarts", "agent kills",
                                                 "power cuts",      "damaged records", "forced detaches",
                                                 "kubelet layouts", "container starts" };
    const bool replays = argc == 3 && str_eq(argv[1], "--seed");
    uint64_t runs = RUNS, first = 1;

    if (argc > 3 || (argc > 1 && !replays && str_to_u64(argv[1], UINT32_MAX, &runs) < 0) ||
        (argc > 2 && str_to_u64(argv[2], INT64_MAX, &first) < 0)) {
        (void)fprintf(stderr, "usage: %s [RUNS [SEED] | --seed SEED]\n", argv[0]);
        return 2;
    }
    log_set_level(LOG_LEVEL_ERROR);
    if (replays)
        return !run_seed(first, true);
    for (uint64_t seed = first; seed < first + runs; seed++)
        if (!run_seed(seed, false)) {
            (void)printf("replay it with: %s --seed %llu\n", argv[0], (unsigned long long)seed);
            return 1;
        }
    for (size_t i = 0; i < COUNTERS; i++)
        (void)printf("%12llu %s\n", (unsigned long long)counts[i], names[i]);
    (void)printf("%llu runs with CSI volumes, 0 failed\n", (unsigned long long)runs);
    return 0;
}
