/* SPDX-License-Identifier: Apache-2.0 */
/*
 * summary.c - /stats/summary: the resource usage of the node, its pods, containers and volumes, as JSON
 * (k8s.io/kubelet/pkg/apis/stats/v1alpha1), for OpenTelemetry, Datadog and upstream's tests.
 *
 * Samples are cached by path, because the CPU rate needs an earlier sample and disk usage needs an expensive directory
 * walk. A tree is walked again only after a minute plus a hundred times the duration of its last walk. A page starts no
 * more walks once it has spent a second on them, and omits the figures that are not known yet.
 */
#include "server_private.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/disk_use.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "config/config.h"
#include "k8s/time.h"
#include "machine_info/usage.h"
#include "sandbox/usage.h"
#include "volume/volume.h"

enum { SAMPLE_EXPIRY_MS = 600000, WALK_INTERVAL_MS = 60000, WALK_SHARE = 100, WALK_BUDGET_MS = 1000 };

/* ---- the sample cache ---- */

struct usage_sample { /* A sample describes a cgroup or a directory tree. */
    int64_t accessed_ms;
    bool is_tree;
    struct cpu_history cpu;
    int64_t walked_ms, took_ms, bytes, files; /* walked_ms 0: never */
};
static struct map samples;
static pthread_mutex_t samples_mutex = PTHREAD_MUTEX_INITIALIZER; /* Several workers write pages. */

static struct usage_sample *usage_sample_get(const char *path, int64_t now_ms)
{
    struct usage_sample *l = map_get(&samples, path);

    if (!l) {
        l = NEW(struct usage_sample);
        (void)map_put(&samples, path, l);
    }
    l->accessed_ms = now_ms;
    return l;
}

/*
 * Drops the measurements that a page has not used, because their pods or containers are gone. A brief page has no
 * directories, so it drops only those that no page has contained for a while.
 */
static void usage_samples_expire(int64_t page_began_ms, bool brief)
{
    const char *key;
    const struct usage_sample *l;

    (void)pthread_mutex_lock(&samples_mutex);
    map_each_entry(key, l, &samples) {
        if (page_began_ms - l->accessed_ms > (brief && l->is_tree ? SAMPLE_EXPIRY_MS : 0))
            free(map_remove(&samples, key));
    }
    (void)pthread_mutex_unlock(&samples_mutex);
}

static uint64_t cpu_rate(const struct rt_usage_group *g, int64_t started_wall_ns)
{
    if (!g->known)
        return 0;
    (void)pthread_mutex_lock(&samples_mutex);
    const uint64_t rate = cpu_history_add(&usage_sample_get(g->path, clock_boot_ms())->cpu,
                                          (struct cpu_sample){ g->wall_ns, g->used.cpu_usage_ns }, started_wall_ns);
    (void)pthread_mutex_unlock(&samples_mutex);
    return rate;
}

struct tree { /* -1: not known yet */
    int64_t bytes, files;
};

/* left_ms is the page's remaining time budget for walks. */
static struct tree tree_use(const char *path, int64_t *left_ms)
{
    const int64_t now_ms = clock_boot_ms();
    struct tree t;

    (void)pthread_mutex_lock(&samples_mutex);
    struct usage_sample *l = usage_sample_get(path, now_ms);
    l->is_tree = true;
    bool due = !l->walked_ms || now_ms - l->walked_ms > WALK_INTERVAL_MS + WALK_SHARE * l->took_ms;
    t = l->walked_ms ? (struct tree){ l->bytes, l->files } : (struct tree){ -1, -1 };
    (void)pthread_mutex_unlock(&samples_mutex);
    if (!due || *left_ms <= 0)
        return t;
    struct tree measured;
    const int r = path_measure(path, &measured.bytes, &measured.files, NULL);
    const int64_t took_ms = clock_boot_ms() - now_ms;
    *left_ms -= took_ms;
    if (errno_is_transient(r)) /* The earlier result stands, and the next page tries again. */
        return t;
    (void)pthread_mutex_lock(&samples_mutex);
    l = usage_sample_get(path, now_ms + took_ms); /* Another page may have dropped the entry meanwhile. */
    l->is_tree = true;
    l->took_ms = took_ms;
    l->walked_ms = now_ms;
    l->bytes = measured.bytes;
    l->files = measured.files;
    (void)pthread_mutex_unlock(&samples_mutex);
    return measured;
}

static void tree_add(struct tree *sum, const struct tree *t)
{
    if (t->bytes < 0)
        return;
    sum->bytes += t->bytes;
    sum->files += t->files;
}

/* Like eviction, this counts the volumes that the image declares as a part of the writable layer. */
static struct tree layer_use(const struct rt_usage_container *c, int64_t *left_ms)
{
    if (c->layer_dir)
        return tree_use(c->layer_dir, left_ms);
    return c->reported_wall_ns ? (struct tree){ (int64_t)c->reported.rootfs_bytes, (int64_t)c->reported.rootfs_inodes }
                               : (struct tree){ -1, -1 };
}

/* A container's log directory also holds its rotated files, and the logs of its earlier runs. */
static struct tree logs_use(const char *log_path, int64_t *left_ms)
{
    const char *name = strrchr(log_path, '/');
    AUTO(free) char *dir = xstrndup(log_path, name ? (size_t)(name - log_path) : 0);

    return tree_use(dir, left_ms);
}

static void tree_add_inactive(struct tree *sum, const struct rt_usage_inactive *c, int64_t *left_ms)
{
    const struct tree reported = { (int64_t)c->reported.rootfs_bytes, (int64_t)c->reported.rootfs_inodes };
    const struct tree layer = c->layer_dir ? tree_use(c->layer_dir, left_ms) : reported;
    const struct tree logs = c->log_path ? logs_use(c->log_path, left_ms) : (struct tree){ 0, 0 };

    tree_add(sum, &layer);
    tree_add(sum, &logs);
}

struct layers_sum {
    const char *directory;
    struct tree sum;
    int64_t left_ms;
    bool complete;
};

static int layers_sum_add(int dirfd, const char *name, void *user)
{
    struct layers_sum *layers = user;
    AUTO(free) char *path = xasprintf("%s/%s", layers->directory, name);
    const struct tree layer = tree_use(path, &layers->left_ms);

    (void)dirfd;
    tree_add(&layers->sum, &layer);
    layers->complete = layers->complete && layer.bytes >= 0;
    return 0;
}

/* The node's figure is the sum of the containers' figures, so that each layer is walked only once. */
static struct tree all_layers_use(const char *layers_dir, int64_t *left_ms)
{
    AUTO(free) char *directory = xasprintf("%s/.", layers_dir);
    struct layers_sum layers = { .directory = layers_dir, .left_ms = *left_ms, .complete = true };
    const int r = path_each(directory, layers_sum_add, &layers, NULL);

    *left_ms = layers.left_ms;
    return r == 0 && layers.complete ? layers.sum : (struct tree){ -1, -1 };
}

/* ---- shared JSON objects ---- */

static void write_time(struct json_writer *w, const char *key, int64_t wall_ns)
{
    char text[K8S_TIME_TEXT_BYTES];

    json_write_key_string(w, key, k8s_time_print(wall_ns, 0, text));
}

static void summary_number(struct json_writer *w, const char *key, uint64_t value)
{
    json_write_key(w, key);
    json_write_uint(w, value);
}

static void write_average(struct json_writer *w, const char *key, double percent)
{
    char text[32];
    int len = snprintf(text, sizeof(text), "%.2f", percent);

    json_write_key(w, key);
    json_write_raw(w, text, (size_t)len);
}

static void write_pressure(struct json_writer *w, const struct rt_pressures *p)
{
    const struct {
        const char *name;
        const struct rt_pressure *of;
    } both[] = { { "full", &p->full }, { "some", &p->some } };

    if (!p->known)
        return;
    json_write_key_object(w, "psi");
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        json_write_key_object(w, both[i].name);
        summary_number(w, "total", both[i].of->total_us);
        write_average(w, "avg10", both[i].of->avg10);
        write_average(w, "avg60", both[i].of->avg60);
        write_average(w, "avg300", both[i].of->avg300);
        json_write_end(w);
    }
    json_write_end(w);
}

enum { NO_SWAP_LIMIT = -1 };

/* Writes cpu, memory, swap and, unless brief is set, io. started_wall_ns is the start time of the cgroup's workload. */
static void write_cgroup_stats(struct json_writer *w, const struct rt_usage_group *g, int64_t started_wall_ns,
                               int64_t swap_limit_bytes, bool brief)
{
    const struct rt_cgroup_usage *u = &g->used;

    if (!g->known)
        return;
    json_write_key_object(w, "cpu");
    write_time(w, "time", g->wall_ns);
    summary_number(w, "usageNanoCores", cpu_rate(g, started_wall_ns));
    summary_number(w, "usageCoreNanoSeconds", u->cpu_usage_ns);
    write_pressure(w, &u->cpu_pressure);
    json_write_end(w);
    json_write_key_object(w, "memory");
    write_time(w, "time", g->wall_ns);
    if (u->memory_limit_bytes && u->memory_limit_bytes != UINT64_MAX)
        summary_number(w, "availableBytes",
                       u->memory_limit_bytes > u->memory_working_set_bytes
                           ? u->memory_limit_bytes - u->memory_working_set_bytes
                           : 0);
    summary_number(w, "usageBytes", u->memory_usage_bytes);
    summary_number(w, "workingSetBytes", u->memory_working_set_bytes);
    summary_number(w, "rssBytes", u->memory_rss_bytes);
    summary_number(w, "pageFaults", u->page_faults);
    summary_number(w, "majorPageFaults", u->major_page_faults);
    write_pressure(w, &u->memory_pressure);
    json_write_end(w);
    if (!brief && u->io_pressure.known) {
        json_write_key_object(w, "io");
        write_time(w, "time", g->wall_ns);
        write_pressure(w, &u->io_pressure);
        json_write_end(w);
    }
    json_write_key_object(w, "swap");
    write_time(w, "time", g->wall_ns);
    if (swap_limit_bytes != NO_SWAP_LIMIT)
        summary_number(
            w, "swapAvailableBytes",
            (uint64_t)swap_limit_bytes > u->memory_swap_bytes ? (uint64_t)swap_limit_bytes - u->memory_swap_bytes : 0);
    summary_number(w, "swapUsageBytes", u->memory_swap_bytes);
    json_write_end(w);
}

/* Writes the fields without an enclosing object, because a volume has further fields. used is the usage of a part of
 * the file system, or NULL for all of it. */
static void write_fs_fields(struct json_writer *w, const struct volume_room *fs, const struct tree *used)
{
    const struct {
        const char *name;
        int64_t value;
    } fields[] = {
        { "availableBytes", fs->available_bytes },
        { "capacityBytes", fs->bytes },
        { "usedBytes", used ? used->bytes : fs->used_bytes },
        { "inodesFree", fs->inodes_free },
        { "inodes", fs->inodes },
        { "inodesUsed", used ? used->files : fs->inodes_used },
    };

    write_time(w, "time", clock_wall_ns());
    for (size_t i = 0; i < ARRAY_LEN(fields); i++)
        if (fields[i].value >= 0)
            summary_number(w, fields[i].name, (uint64_t)fields[i].value);
}

static void write_fs(struct json_writer *w, const char *key, const struct volume_room *fs, const struct tree *used)
{
    json_write_key_object(w, key);
    write_fs_fields(w, fs, used);
    json_write_end(w);
}

static void write_network(struct json_writer *w, const struct rt_usage_interface *items, size_t len)
{
    json_write_key_object(w, "network");
    write_time(w, "time", clock_wall_ns());
    for (size_t pass = 0; pass < 2; pass++) { /* The default interface is written first, then the list of all. */
        for (size_t i = 0; i < len; i++) {
            if (!pass && !str_eq(items[i].name, "eth0") && len > 1)
                continue;
            if (pass)
                json_write_object(w);
            json_write_key_string(w, "name", items[i].name);
            summary_number(w, "rxBytes", items[i].rx_bytes);
            summary_number(w, "rxErrors", items[i].rx_errors);
            summary_number(w, "txBytes", items[i].tx_bytes);
            summary_number(w, "txErrors", items[i].tx_errors);
            if (!pass)
                break;
            json_write_end(w);
        }
        if (!pass)
            json_write_key_array(w, "interfaces");
    }
    json_write_end(w);
    json_write_end(w);
}

/* ---- the node ---- */

/* Measures the agent's process, because it may share its cgroup with other processes. */
static struct rt_usage_group measure_self(void)
{
    AUTO(fclose) FILE *statm = fopen("/proc/self/statm", "re");
    struct rt_usage_group g = { .path = "kubelet", .wall_ns = clock_wall_ns() };
    unsigned long size, resident = 0, shared = 0;
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    struct rusage used;

    if (statm)
        g.known = fscanf(statm, "%lu %lu %lu", &size, &resident, &shared) == 3;
    (void)getrusage(RUSAGE_SELF, &used);
    g.used.cpu_usage_ns = (uint64_t)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) * NS_PER_S +
                          (uint64_t)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) * 1000;
    g.used.memory_usage_bytes = g.used.memory_working_set_bytes = resident * page;
    g.used.memory_rss_bytes = (resident - shared) * page;
    g.used.page_faults = (uint64_t)used.ru_minflt;
    g.used.major_page_faults = (uint64_t)used.ru_majflt;
    return g;
}

enum { SYSTEM_CONTAINERS = 3 };

struct system_container {
    const char *name;
    struct rt_usage_group group;
    int64_t started_wall_ns;
};

static void measure_system_containers(const struct page *p, int64_t booted_wall_ns,
                                      struct system_container ret[SYSTEM_CONTAINERS])
{
    const struct rt_usage *u = p->usage.pods;
    struct arena *arena = p->arena;

    ret[0] = (struct system_container){ "kubelet", measure_self(), p->server_started_wall_ns };
    ret[1] = (struct system_container){ "runtime", rt_usage_group(u->cgroups, "/oarsman-conmon", arena, false),
                                        booted_wall_ns };
    ret[2] = (struct system_container){ "pods", rt_usage_parent(u->cgroups, u->has_slices, "/kubepods", arena, false),
                                        booted_wall_ns };
}

static void write_system_containers(struct json_writer *w, const struct page *p, int64_t booted_wall_ns)
{
    struct system_container all[SYSTEM_CONTAINERS];

    measure_system_containers(p, booted_wall_ns, all);
    json_write_key_array(w, "systemContainers");
    for (const struct system_container *c = all; c < all + SYSTEM_CONTAINERS; c++) {
        if (!c->group.known)
            continue;
        json_write_object(w);
        json_write_key_string(w, "name", c->name);
        write_time(w, "startTime", c->started_wall_ns);
        write_cgroup_stats(w, &c->group, c->started_wall_ns, NO_SWAP_LIMIT, p->brief);
        json_write_end(w);
    }
    json_write_end(w);
}

struct file_systems {
    struct volume_room node, image; /* Writable layers are on the image file system. */
    bool has_image;                 /* Otherwise image is a copy of node. */
};

/* A CRI runtime reports one figure for images and writable layers. The kubelet also shows that one twice. */
static void write_runtime_disks(struct json_writer *w, const struct rt_usage *u, const struct volume_room *imagefs,
                                int64_t *left_ms)
{
    struct tree images_usage = { (int64_t)u->images_bytes, (int64_t)u->images_inodes }, containers_usage = images_usage;

    if (u->layers_dir) {
        AUTO(free) char *images = xasprintf("%s/images/.", u->images_dir);
        images_usage = tree_use(images, left_ms);
        containers_usage = all_layers_use(u->layers_dir, left_ms);
    }
    json_write_key_object(w, "runtime");
    write_fs(w, "imageFs", imagefs, &images_usage);
    write_fs(w, "containerFs", imagefs, &containers_usage);
    json_write_end(w);
}

static void write_node(struct json_writer *w, const struct page *p, const struct file_systems *fs, int64_t *left_ms)
{
    const struct config *c = p->usage.config;
    int64_t available_bytes;
    struct rt_usage_group machine = usage_machine(p, &available_bytes);
    const int64_t booted_wall_ns = clock_wall_ns() - clock_boot_ns();
    const struct rt_usage_interface *interfaces;
    struct machine_usage usage;

    json_write_key_object(w, "node");
    json_write_key_string(w, "nodeName", p->usage.node_name);
    write_system_containers(w, p, booted_wall_ns);
    write_time(w, "startTime", booted_wall_ns);
    /* availableBytes is written as the limit less the working set. The node's leaves out its huge pages too. */
    machine.used.memory_limit_bytes =
        available_bytes < 0 ? 0 : machine.used.memory_working_set_bytes + (uint64_t)available_bytes;
    write_cgroup_stats(w, &machine, booted_wall_ns, p->usage.swap_bytes, p->brief);
    if (!p->brief) {
        size_t len = usage_machine_interfaces(p->arena, &interfaces);
        write_network(w, interfaces, len);
        write_fs(w, "fs", &fs->node, NULL);
        if (fs->has_image)
            write_runtime_disks(w, p->usage.pods, &fs->image, left_ms);
        machine_load_measure(c, &usage);
        json_write_key_object(w, "rlimit");
        write_time(w, "time", clock_wall_ns());
        json_write_key_int(w, "maxpid", usage.pids);
        json_write_key_int(w, "curproc", usage.pids - usage.pids_available);
        json_write_end(w);
    }
    json_write_end(w);
}

/* ---- pods ---- */

static void write_container(struct json_writer *w, const struct page *p, const struct rt_usage_container *c,
                            const struct file_systems *fs, struct tree *sum, int64_t *left_ms)
{
    json_write_object(w);
    json_write_key_string(w, "name", c->name);
    write_time(w, "startTime", c->started_wall_ns);
    write_cgroup_stats(w, &c->group, c->started_wall_ns, c->resources.swap_bytes > 0 ? c->resources.swap_bytes : 0,
                       p->brief);
    if (!p->brief) {
        const struct tree layer_usage = layer_use(c, left_ms), logs_usage = logs_use(c->log_path, left_ms);
        write_fs(w, "rootfs", &fs->image, &layer_usage);
        write_fs(w, "logs", &fs->node, &logs_usage);
        tree_add(sum, &layer_usage);
        tree_add(sum, &logs_usage);
    }
    json_write_end(w);
}

static void write_volume(struct json_writer *w, const struct server_volume *v, struct tree *sum, int64_t *left_ms)
{
    struct volume_room fs;
    struct tree used = { -1, -1 };

    if (page_measure_volume(v, &fs) < 0)
        return;
    if (v->on_node_disk) {
        used = tree_use(v->path, left_ms);
        tree_add(sum, &used);
    }
    json_write_object(w);
    write_fs_fields(w, &fs, v->on_node_disk ? &used : NULL);
    json_write_key_string(w, "name", v->name);
    if (v->claim) {
        json_write_key_object(w, "pvcRef");
        json_write_key_string(w, "name", v->claim);
        json_write_key_string(w, "namespace", v->namespace_);
        json_write_end(w);
    }
    json_write_end(w);
}

static void write_pod(struct json_writer *w, const struct page *p, const struct rt_usage_pod *pod,
                      const struct map *first_volumes, const struct file_systems *fs, int64_t *left_ms)
{
    struct tree sum = { 0, 0 };

    json_write_object(w);
    json_write_key_object(w, "podRef");
    json_write_key_string(w, "name", pod->name);
    json_write_key_string(w, "namespace", pod->namespace_);
    json_write_key_string(w, "uid", pod->uid);
    json_write_end(w);
    write_time(w, "startTime", pod->created_wall_ns);
    json_write_key_array(w, "containers");
    for (size_t i = 0; i < pod->containers_len; i++)
        if (pod->containers[i].group.known) /* Otherwise the container has exited meanwhile. */
            write_container(w, p, &pod->containers[i], fs, &sum, left_ms);
    json_write_end(w);
    write_cgroup_stats(w, &pod->group, pod->created_wall_ns, NO_SWAP_LIMIT, p->brief);
    if (!p->brief) {
        if (pod->interfaces_len)
            write_network(w, pod->interfaces, pod->interfaces_len);
        json_write_key_array(w, "volume");
        const struct server_volume *first = map_get(first_volumes, pod->uid);
        if (first) {
            const struct server_volume *end = p->usage.volumes + p->usage.volumes_len;

            for (const struct server_volume *v = first; v < end && str_eq(v->pod_uid, pod->uid); v++)
                write_volume(w, v, &sum, left_ms);
        }
        json_write_end(w);
        AUTO(free) char *hosts = xasprintf("%s/pods/%s/etc-hosts", p->usage.config->root_dir, pod->uid);
        const struct tree hosts_usage = tree_use(hosts, left_ms);
        tree_add(&sum, &hosts_usage);
        for (size_t i = 0; i < pod->inactive_len; i++)
            tree_add_inactive(&sum, &pod->inactive[i], left_ms);
        write_fs(w, "ephemeral-storage", &fs->node, &sum);
        json_write_key_object(w, "process_stats");
        summary_number(w, "process_count", pod->group.used.pids);
        json_write_end(w);
    }
    json_write_end(w);
}

static void write_summary(struct page *p)
{
    struct json_writer w = JSON_WRITER(&p->out);
    struct file_systems fs = { .node = { -1, -1, -1, -1, -1, -1 } };
    AUTO(map_done) struct map first_volumes = MAP_INIT; /* by pod UID */
    const int64_t began_ms = clock_boot_ms();
    int64_t left_ms = WALK_BUDGET_MS;

    for (size_t i = p->usage.volumes_len; i-- > 0;)
        (void)map_put(&first_volumes, p->usage.volumes[i].pod_uid, (void *)(uintptr_t)&p->usage.volumes[i]);
    rt_usage_measure(p->usage.pods,
                     RT_USAGE_CONTAINERS | RT_USAGE_PODS | RT_USAGE_ONLY_SUMMARY | (p->brief ? 0 : RT_USAGE_NETWORK));
    (void)volume_measure(p->usage.config->root_dir, &fs.node);
    fs.has_image = false;
    if (p->usage.pods->images_dir)
        fs.has_image = volume_measure(p->usage.pods->images_dir, &fs.image) >= 0;
    if (!fs.has_image)
        fs.image = fs.node;
    json_write_object(&w);
    write_node(&w, p, &fs, &left_ms);
    json_write_key_array(&w, "pods");
    for (size_t i = 0; i < p->usage.pods->len; i++)
        write_pod(&w, p, &p->usage.pods->pods[i], &first_volumes, &fs, &left_ms);
    json_write_end(&w);
    json_write_end(&w);
    usage_samples_expire(began_ms, p->brief);
}

void summary_sample_cpu(const struct page *p)
{
    const int64_t booted_wall_ns = clock_wall_ns() - clock_boot_ns();
    const struct rt_usage_group machine = usage_machine(p, NULL);
    struct rt_usage *u = p->usage.pods;
    struct system_container system[SYSTEM_CONTAINERS];

    (void)cpu_rate(&machine, booted_wall_ns);
    measure_system_containers(p, booted_wall_ns, system);
    for (size_t i = 0; i < SYSTEM_CONTAINERS; i++)
        (void)cpu_rate(&system[i].group, system[i].started_wall_ns);
    rt_usage_measure(u, RT_USAGE_CONTAINERS | RT_USAGE_PODS | RT_USAGE_ONLY_TOTALS);
    for (size_t i = 0; i < u->len; i++) {
        const struct rt_usage_pod *pod = &u->pods[i];

        (void)cpu_rate(&pod->group, pod->created_wall_ns);
        for (size_t k = 0; k < pod->containers_len; k++)
            (void)cpu_rate(&pod->containers[k].group, pod->containers[k].started_wall_ns);
    }
}

void summary_start(struct server *s, struct httpd_request *r)
{
    struct page *p = page_of_usage(s, r, "application/json", write_summary);

    if (!p)
        return;
    p->brief = str_eq(httpd_request_query(r, "only_cpu_and_memory"), "true");
    if (!p->brief)
        page_list_volumes(s, p);
    page_start(s, p);
}

void serve_summary(struct server *s, struct httpd_request *r)
{
    if (s->deps.usage)
        cpu_sampler_request(&s->cpu_sampler, r);
    else
        summary_start(s, r);
}
