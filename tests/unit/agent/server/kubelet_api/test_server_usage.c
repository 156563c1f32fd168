/* SPDX-License-Identifier: Apache-2.0 */
/* test_server_usage.c - the pages about use, in the form that metrics-server and the usual dashboards read. The groups
 * are plain files. */
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "config/config.h"
#include "fixture.h"
#include "oci/oci.h"
#include "sandbox/usage.h"
#include "volume/volume.h"

static struct rt_cgroups *cgroups;
static const char *image;    /* of the running container */
static bool has_predecessor; /* An older pod of the same name is still running. */

static void put(const char *file, const char *text)
{
    const char *path = fact_path("%s", file);
    AUTO(free) char *dir = xstrndup(path, (size_t)(strrchr(path, '/') - path));

    assert_int_equal(path_mkdirs(dir, 0755, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0644, 0, NULL), 0);
}

static const char *separate_imagefs;

static void put_groups(void)
{
    AUTO(free) char *line = xasprintf("cgroup2 %s/fs cgroup2 rw 0 0\n", fact_folder());

    put("mounts", line);
    put("fs/cgroup.controllers", "cpu io memory pids\n");
    put("fs/p/cpu.stat", "usage_usec 1600000\n");
    put("fs/p/c1/cpu.stat", "usage_usec 1500000\nuser_usec 1000000\nnr_periods 50\nnr_throttled 20\n");
    put("fs/p/c1/memory.current", "8192\n");
    put("fs/p/c1/memory.max", "1048576\n");
    put("fs/p/c1/memory.stat", "anon 4096\nfile 1024\ninactive_file 4096\n");
    put("fs/p/c1/io.stat", "254:999 rbytes=512 wbytes=1024 rios=1 wios=2 dbytes=0 dios=0\n");
    put("fs/kubepods/cpu.stat", "usage_usec 7000000\n");
}

static void usage(void *user, struct arena *arena, struct server_usage *ret)
{
    const struct rt_usage_container containers[] = {
        { .id = "c1",
          .name = "main",
          .log_path = "/none/0.log",
          .image = image,
          .started_wall_ns = 2000000000,
          .pid = 1 << 30, /* nobody */
          .resources = { .cpu_quota_us = 25000, .cpu_period_us = 100000, .cpu_shares = 256, .memory_low_bytes = 4096 },
          .layer_dir = arena_strdup(arena, fact_path(RT_OCI_LAYER, "c1")),
          .group.path = "/p/c1" },
        { .id = "c2", .name = "old", .image = "", .group.path = "/p/ended" },
    };
    struct rt_usage *u = ARENA_NEW(arena, struct rt_usage);

    (void)user;
    *u = (struct rt_usage){
        .arena = arena, .cgroups = cgroups, .pods = arena_alloc(arena, 2 * sizeof(*u->pods)), .len = 1 + has_predecessor
    };
    u->pods[0] = (struct rt_usage_pod){ .uid = "u",
                                        .name = "web",
                                        .namespace_ = "ns",
                                        .own_network = true,
                                        .created_wall_ns = clock_wall_ns() - (int64_t)60 * NS_PER_S,
                                        .group.path = "/p",
                                        .containers = arena_copy(arena, containers, sizeof(containers)),
                                        .containers_len = ARRAY_LEN(containers) };
    u->pods[1] = (struct rt_usage_pod){
        .uid = "v", .name = "web", .namespace_ = "ns", .created_wall_ns = -1, .group.path = "/kubepods"
    };
    u->images_dir = arena_strdup(arena, str_or(separate_imagefs, fact_folder()));
    u->layers_dir = arena_strdup(arena, fact_path("containers"));
    static struct config config;
    config.root_dir = config.state_dir = (char *)(uintptr_t)fact_folder();
    *ret = (struct server_usage){ .pods = u, .config = &config, .node_name = "n", .cpus = 4, .memory_bytes = 1 << 30 };
}

/* Three pods share a claim, whose driver reports no inodes. The first pod's volume has no statistics yet. */
static size_t list_volumes(void *user, struct arena *arena, const struct server_volume **ret)
{
    static const struct volume_room room = { 1000, 700, 300, -1, -1, -1 };
    static const struct server_volume volumes[] = {
        { .namespace_ = "ns", .pod_uid = "a", .name = "v", .path = "/none/a", .claim = "shared" },
        { .namespace_ = "ns", .pod_uid = "b", .name = "v", .path = "/none/b", .claim = "shared", .room = &room },
        { .namespace_ = "ns", .pod_uid = "c", .name = "v", .path = "/none/c", .claim = "shared", .room = &room },
        { .namespace_ = "other", .pod_uid = "d", .name = "v", .path = "/none/d", .claim = "shared", .room = &room },
    };

    (void)user, (void)arena;
    *ret = volumes;
    return ARRAY_LEN(volumes);
}

static void with_usage(struct server_opts *o)
{
    (void)o;
    f.deps.pods.volumes = list_volumes;
    f.deps.usage = usage;
}

static void start(void)
{
    image = "busybox:1";
    has_predecessor = false;
    put_groups();
    const struct rt_cgroups_config config = { .mounts_path = fact_path("mounts") };
    assert_int_equal(rt_cgroups_open(&config, &cgroups, NULL), 0);
    fixture_start(NULL, 0, with_usage);
}

static void stop(void)
{
    fixture_stop();
    cgroups = rt_cgroups_free(cgroups);
}
ALL_FACTS(fixture_setup, fixture_teardown);
EACH_FACT(start, stop);

static void assert_page(const char *request, const char *const *lines, size_t len)
{
    f.reviewer.token = "ada", f.reviewer.allowed = "metrics";
    struct answer a = fixture_ask(NULL, "ada", request);

    assert_int_equal(a.status, 200);
    for (size_t i = 0; i < len; i++)
        if (!strstr(a.body, lines[i]))
            fail_msg("%s is not in %s", lines[i], a.body);
    assert_null(strstr(a.body, "old"));
    free(a.body);
}

FACT(usage_lists_the_node_its_pods_and_each_running_container)
{
    static const char *const lines[] = {
        "\nnode_cpu_usage_seconds_total ",
        "\nnode_memory_working_set_bytes ",
        "\nnode_swap_usage_bytes ",
        "\ncontainer_cpu_usage_seconds_total{container=\"main\",namespace=\"ns\",pod=\"web\"} 1.5 ",
        "\ncontainer_memory_working_set_bytes{container=\"main\",namespace=\"ns\",pod=\"web\"} 4096 ",
        "\ncontainer_start_time_seconds{container=\"main\",namespace=\"ns\",pod=\"web\"} 2 ",
        "\npod_cpu_usage_seconds_total{namespace=\"ns\",pod=\"web\"} 1.6",
        "\nresource_scrape_error 0\n",
    };
    assert_page("GET /metrics/resource", lines, ARRAY_LEN(lines));
}

FACT(of_two_pods_with_one_name_only_the_newer_has_resource_metrics)
{
    has_predecessor = true;
    f.reviewer.token = "ada", f.reviewer.allowed = "metrics";
    struct answer a = fixture_ask(NULL, "ada", "GET /metrics/resource");

    assert_non_null(strstr(a.body, "\npod_cpu_usage_seconds_total{namespace=\"ns\",pod=\"web\"} 1.6 "));
    assert_null(strstr(a.body, "\npod_cpu_usage_seconds_total{namespace=\"ns\",pod=\"web\"} 7 "));
    free(a.body);
}

FACT(dashboards_find_the_labels_that_they_choose_by)
{
#define MAIN "{container=\"main\",namespace=\"ns\",pod=\"web\",id=\"/p/c1\",image=\"busybox:1\",name=\"c1\""
#define NODE "{container=\"\",namespace=\"\",pod=\"\",id=\"/\",image=\"\",name=\"\""
    static const char *const lines[] = {
        "\ncontainer_cpu_usage_seconds_total" NODE ",cpu=\"total\"} ",
        "\ncontainer_cpu_usage_seconds_total" MAIN ",cpu=\"total\"} 1.5 ",
        "\ncontainer_cpu_usage_seconds_total{container=\"\",namespace=\"ns\",pod=\"web\",id=\"/p\",image=\"\",name=\"\","
        "cpu=\"total\"} 1.6",
        "id=\"/kubepods\",image=\"\",name=\"\",cpu=\"total\"} 7 ",
        "\ncontainer_cpu_cfs_periods_total" MAIN "} 50 ",
        "\ncontainer_cpu_cfs_throttled_periods_total" MAIN "} 20 ",
        "\ncontainer_memory_working_set_bytes" MAIN "} 4096 ",
        "\ncontainer_memory_cache" MAIN "} 1024 ",
        "\ncontainer_spec_memory_limit_bytes" MAIN "} 1048576 ",
        "\ncontainer_spec_cpu_quota" MAIN "} 25000 ",
        "\ncontainer_fs_writes_bytes_total" MAIN ",device=\"254:999\"} 1024 ",
        "\n# TYPE container_network_receive_bytes_total counter\n",
        "\nmachine_cpu_cores 4\n",
    };
    assert_page("GET /metrics/cadvisor", lines, ARRAY_LEN(lines));
}

FACT(processes_are_counted_in_all_cgroups_of_a_container_and_apart_from_threads)
{
    static const char *const lines[] = {
        "\ncontainer_processes" MAIN "} 3 ",
        "\ncontainer_processes{container=\"\",namespace=\"ns\",pod=\"web\",id=\"/p\",image=\"\",name=\"\"} 3 ",
        "\ncontainer_threads" MAIN "} 40 ",
        "\ncontainer_memory_failcnt" MAIN "} 7 ",
        "\ncontainer_spec_memory_reservation_limit_bytes" MAIN "} 4096 ",
        "\ncontainer_memory_total_inactive_file_bytes" MAIN "} 4096 ",
        "\ncontainer_blkio_device_usage_total" MAIN
        ",major=\"254\",minor=\"999\",device=\"254:999\",operation=\"Write\"} 1024 ",
    };
    put("fs/p/c1/pids.current", "40\n");
    put("fs/p/c1/memory.events", "high 1\nmax 7\noom_kill 0\n");
    put("fs/p/c1/cgroup.procs", "1073741824\n");
    put("fs/p/c1/container/inner/cgroup.procs", "1073741825\n1073741826\n");
    assert_page("GET /metrics/cadvisor", lines, ARRAY_LEN(lines));
}

FACT(sockets_are_counted_exactly_within_the_budget_and_estimated_beyond_it)
{
    const pid_t self = getpid();
    size_t links_left = 10000;
    int fds[400];

    const struct rt_usage_files before = rt_usage_files_of(&self, 1, self, &links_left);
    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        fds[i] = i < 100 ? open("/dev/null", O_RDONLY | O_CLOEXEC) : socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const struct rt_usage_files exact = rt_usage_files_of(&self, 1, self, &links_left);
    links_left = 40;
    const struct rt_usage_files sampled = rt_usage_files_of(&self, 1, self, &links_left);
    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        assert_int_equal(close(fds[i]), 0);
    assert_int_equal(exact.descriptors, before.descriptors + 400);
    assert_int_equal(exact.sockets, before.sockets + 300);
    assert_int_equal(exact.soft_limit, sysconf(_SC_OPEN_MAX));
    assert_int_equal(links_left, 0);
    assert_int_equal(sampled.descriptors, exact.descriptors);
    assert_in_range(sampled.sockets, exact.sockets - 30, exact.sockets + 30);
}

FACT(the_limit_of_open_files_is_that_of_the_main_process)
{
    const pid_t pids[] = { 1073741824, getpid() };
    size_t links_left = 0;

    assert_int_equal(rt_usage_files_of(pids, ARRAY_LEN(pids), getpid(), &links_left).soft_limit, sysconf(_SC_OPEN_MAX));
}

FACT(text_that_a_pod_chooses_cannot_break_the_page)
{
    static const char *const lines[] = { ",image=\"a\\\"b\\n\xef\xbf\xbd\"," };

    image = "a\"b\n\xff";
    assert_page("GET /metrics/cadvisor", lines, ARRAY_LEN(lines));
}

FACT(a_shared_claim_has_each_series_once_and_none_that_its_driver_does_not_report)
{
    static const char *const lines[] = {
        "\n# TYPE kubelet_volume_stats_used_bytes gauge\n"
        "kubelet_volume_stats_used_bytes{namespace=\"ns\",persistentvolumeclaim=\"shared\"} 300\n"
        "kubelet_volume_stats_used_bytes{namespace=\"other\",persistentvolumeclaim=\"shared\"} 300\n# HELP",
        "\n# TYPE kubelet_volume_stats_inodes gauge\n# HELP",
    };
    assert_page("GET /metrics", lines, ARRAY_LEN(lines));
}

FACT(the_health_checks_have_a_page_of_their_own)
{
    static const char *const lines[] = {
        "\nkubernetes_healthcheck{name=\"syncloop\",type=\"healthz\"} 1\n",
        "\nkubernetes_healthchecks_total{name=\"ping\",type=\"healthz\",status=\"success\"} 2\n",
        "\nkubernetes_healthchecks_total{name=\"ping\",type=\"healthz\",status=\"error\"} 0\n",
        "\nprocess_start_time_seconds ",
    };
    f.reviewer.token = "ada", f.reviewer.allowed = "metrics";
    struct answer before = fixture_ask(NULL, "ada", "GET /metrics/slis");
    free(before.body);
    assert_page("GET /metrics/slis", lines, ARRAY_LEN(lines));
}

FACT(the_summary_is_for_those_with_a_right_to_statistics)
{
    f.reviewer.token = "ada", f.reviewer.allowed = "stats";
    struct answer a = fixture_ask(NULL, "ada", "GET /stats/summary"),
                  brief = fixture_ask(NULL, "ada", "GET /stats/summary?only_cpu_and_memory=true");
    static const char *const parts[] = {
        "{\"node\":{\"nodeName\":\"n\",",
        "\"podRef\":{\"name\":\"web\",\"namespace\":\"ns\",\"uid\":\"u\"}",
        "\"usageCoreNanoSeconds\":1500000000",
        "\"usageNanoCores\":0,\"usageCoreNanoSeconds\":1600000000", /* The pod is idle now. */
        "\"availableBytes\":1044480,\"usageBytes\":8192",
        "\"rootfs\":{",
    };

    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        if (!strstr(a.body, parts[i]))
            fail_msg("%s is not in %s", parts[i], a.body);
    assert_null(strstr(brief.body, "\"rootfs\""));
    assert_non_null(strstr(brief.body, "\"usageCoreNanoSeconds\":1500000000"));
    free(a.body);
    free(brief.body);
}

static long long summary_capacity(const char *body, const char *object)
{
    static const char field[] = "\"capacityBytes\":";
    const char *start = strstr(body, object), *capacity = start ? strstr(start, field) : NULL;

    return capacity ? strtoll(capacity + strlen(field), NULL, 10) : -1;
}

FACT(a_writable_layer_has_the_capacity_of_the_image_file_system)
{
    separate_imagefs = "/proc"; /* Its capacity is 0. */
    f.reviewer.token = "ada", f.reviewer.allowed = "stats";
    struct answer a = fixture_ask(NULL, "ada", "GET /stats/summary");

    separate_imagefs = NULL;
    assert_int_equal(summary_capacity(a.body, "\"rootfs\""), 0);
    assert_true(summary_capacity(a.body, "\"logs\"") > 0);
    free(a.body);
}

/* Returns the number of inodes in the running container's writable layer, or -1 if the summary has none. */
static long summary_layer_inodes(const char *request)
{
    static const char field[] = "\"inodesUsed\":";
    const int64_t began_ms = clock_boot_ms();

    while (clock_boot_ms() == began_ms) /* The cache tells requests apart by their time. */
        (void)usleep(100);
    f.reviewer.token = "ada", f.reviewer.allowed = "stats";
    struct answer a = fixture_ask(NULL, "ada", request);
    const char *layer = strstr(a.body, "\"rootfs\""), *used = layer ? strstr(layer, field) : NULL;
    const long inodes = used ? strtol(used + strlen(field), NULL, 10) : -1;

    free(a.body);
    return inodes;
}

static void request_summary_without_the_container(void)
{
    assert_int_equal(rename(fact_path(RT_OCI_LAYER, "c1"), fact_path("layer")), 0);
    assert_int_equal(rename(fact_path("fs/p/c1"), fact_path("cgroup")), 0);
    assert_int_equal(summary_layer_inodes("GET /stats/summary"), -1);
    assert_int_equal(rename(fact_path("layer"), fact_path(RT_OCI_LAYER, "c1")), 0);
    assert_int_equal(rename(fact_path("cgroup"), fact_path("fs/p/c1")), 0);
}

FACT(a_directory_size_is_cached_until_a_summary_no_longer_contains_it)
{
    put("containers/c1/first", "");
    request_summary_without_the_container(); /* An earlier test may have filled the cache. */
    assert_int_equal(summary_layer_inodes("GET /stats/summary"), 2);

    put("containers/c1/second", "");
    assert_int_equal(summary_layer_inodes("GET /stats/summary?only_cpu_and_memory=true"), -1);
    assert_int_equal(summary_layer_inodes("GET /stats/summary"), 2);

    request_summary_without_the_container();
    assert_int_equal(summary_layer_inodes("GET /stats/summary"), 3);
}

FACT(interfaces_are_read_with_their_counters)
{
    static const char text[] =
        "Inter-|   Receive                    |  Transmit\n"
        " face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls x y\n"
        "    lo: 1 1    0    0    0     0          0         0 1 1    0    0    0     0       0          0\n"
        "  eth0:1001 36    3    4    0     0          0         0  2276   23    5    6    0     0       0          0\n";
    AUTO(arena_unref) struct arena *arena = arena_new(4096);
    const struct rt_usage_interface *items;

    assert_int_equal(rt_usage_interfaces(text, arena, &items), 1);
    assert_string_equal(items[0].name, "eth0");
    assert_int_equal(items[0].rx_bytes, 1001);
    assert_int_equal(items[0].rx_dropped, 4);
    assert_int_equal(items[0].tx_bytes, 2276);
    assert_int_equal(items[0].tx_errors, 5);
}
