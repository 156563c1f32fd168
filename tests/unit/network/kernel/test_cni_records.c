/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "fact.h"
#include "pods/cni/records.h"

#define ID(digit) digit "123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
enum { OWNER_SINCE_S = 1000, EARLIER_BOOT_S = 1500, BOOT_S = 2000, THIS_BOOT_S = 2500 };

static struct cni_scan scan;
static struct cni_config config;
static const char *caches[2];

static void begin_scan(void)
{
    struct arena *arena = arena_new(SIZE_MAX);
    const char *text =
        arena_printf(arena, "{\"cniVersion\":\"1.0.0\",\"name\":\"pods\",\"type\":\"x\",\"ipam\":{\"dataDir\":\"%s\"}}",
                     fact_folder());
    assert_int_equal(cni_config_parse(text, strlen(text), arena, &config, NULL), 0);
    caches[0] = arena_strdup(arena, fact_path("results"));
    scan = (struct cni_scan){ .arena = arena,
                              .dir = arena_strdup(arena, fact_path("attachments")),
                              .is_first = true,
                              .uses_cni = true,
                              .config = &config,
                              .owner_since_wall_ns = (int64_t)OWNER_SINCE_S * NS_PER_S,
                              .boot_wall_ns = (int64_t)BOOT_S * NS_PER_S,
                              .libcni_caches = caches };
}

static void end_scan(void)
{
    map_done(&scan.stale);
    map_done(&scan.live);
    arena_unref(scan.arena);
}

EACH_FACT(begin_scan, end_scan);

static void reserve(const char *address, const char *content, int modified_s)
{
    AUTO(free) char *name = xasprintf("pods/%s", address);
    const struct timespec times[] = { { .tv_sec = modified_s }, { .tv_sec = modified_s } };
    (void)fact_file("pods/lock", "");
    assert_int_equal(utimensat(AT_FDCWD, fact_file(name, content), times, 0), 0);
}

static void put_record(const char *id, const char *more)
{
    AUTO(free) char *name = xasprintf("attachments/%s", id);
    AUTO(free) char *text = xasprintf("{'version':1,'mode':'cni','sandbox':'%s'%s}", id, more);
    (void)fact_file(name, fact_json(text));
}

FACT(an_attachment_is_stale_unless_its_sandbox_or_its_namespace_exists)
{
    static struct json_raw none;
    put_record("gone", ",'netns':'/proc/version'");
    put_record("live", "");
    put_record("elsewhere", ",'netns':'/proc/self/ns/net'");
    (void)map_put(&scan.live, "live", &none);
    cni_scan_run(&scan);
    assert_int_equal(map_len(&scan.stale), 1);
    assert_non_null(map_get(&scan.stale, "gone"));
}

FACT(a_damaged_file_still_names_its_sandbox_and_a_newer_one_is_left_alone)
{
    (void)fact_file("attachments/torn", "{\"vers");
    (void)fact_file("attachments/aside.damaged", "");
    (void)fact_file("attachments/.half.tmp", "");
    (void)fact_file("attachments/newer", "{\"version\":2}");
    cni_scan_run(&scan);
    assert_int_equal(map_len(&scan.stale), 2);
    assert_true(map_get(&scan.stale, "torn") && map_get(&scan.stale, "aside"));
    assert_int_equal(scan.err.code, -ENOTSUP);
    fact_file_says("attachments/newer", "{\"version\":2}");
    assert_false(path_exists(fact_path("attachments/.half.tmp")));
}

FACT(the_name_of_a_damaged_files_pod_comes_from_the_pods_record)
{
    const struct rt_lost_sandbox lost = { .id = "torn", .uid = "u", .name = "web", .namespace_ = "shop" };
    scan.lost = &lost;
    scan.lost_len = 1;
    (void)fact_file("attachments/torn", "");
    cni_scan_run(&scan);
    const struct network_record *record = map_get(&scan.stale, "torn");
    assert_true(record && str_eq(record->name, "web") && str_eq(record->namespace_, "shop"));
}

FACT(a_sandbox_that_an_earlier_release_has_attached_gets_a_file)
{
    struct json_raw text = { "{}", 2 };
    (void)map_put(&scan.live, "old", &text);
    cni_scan_run(&scan);
    fact_file_says("attachments/old", "{}");
}

FACT(a_lost_sandbox_is_stale_if_it_was_in_use_or_holds_an_address)
{
    const struct rt_lost_sandbox lost[] = { { .id = "used", .was_in_use = true }, { .id = "holds" }, { .id = "done" } };
    scan.lost = lost;
    scan.lost_len = ARRAY_LEN(lost);
    reserve("10.0.0.2", "holds\r\neth0", THIS_BOOT_S);
    cni_scan_run(&scan);
    assert_int_equal(map_len(&scan.stale), 2);
    assert_true(path_exists(fact_path("attachments/used")) && path_exists(fact_path("attachments/holds")));
}

FACT(an_unrecorded_address_is_stale_only_if_nobody_else_can_own_it)
{
    static struct json_raw none;
    reserve("10.0.0.2", ID("0") "\r\neth0", EARLIER_BOOT_S);
    reserve("10.0.0.3", ID("1") "\r\neth0", THIS_BOOT_S);
    reserve("10.0.0.4", ID("2") "\r\neth0", OWNER_SINCE_S - 1);
    reserve("10.0.0.5", ID("3") "\r\nnet1", EARLIER_BOOT_S);
    reserve("10.0.0.6", "nomad-4711\r\neth0", EARLIER_BOOT_S);
    reserve("10.0.0.7", ID("4") "\r\neth0", EARLIER_BOOT_S);
    (void)fact_file("results/pods-" ID("4") "-eth0", "{}");
    reserve("10.0.0.8", ID("5") "\r\neth0", EARLIER_BOOT_S);
    (void)map_put(&scan.live, ID("5"), &none);
    scan.owner_since_wall_ns = 0;
    cni_scan_run(&scan);
    assert_int_equal(map_len(&scan.stale), 0);
    scan.owner_since_wall_ns = (int64_t)OWNER_SINCE_S * NS_PER_S;
    cni_scan_run(&scan);
    assert_int_equal(map_len(&scan.stale), 1);
    assert_non_null(map_get(&scan.stale, ID("0")));
}

FACT(a_reservation_that_a_power_cut_has_emptied_is_deleted_if_it_was_ours)
{
    put_record("gone", ",'addresses':['10.0.0.2']");
    reserve("10.0.0.2", "", THIS_BOOT_S);
    reserve("10.0.0.3", "", THIS_BOOT_S);
    reserve("10.0.0.4", "", EARLIER_BOOT_S);
    cni_scan_run(&scan);
    assert_false(path_exists(fact_path("pods/10.0.0.2")));
    assert_true(path_exists(fact_path("pods/10.0.0.3")));
    assert_false(path_exists(fact_path("pods/10.0.0.4")));
}

FACT(a_record_with_a_host_port_on_an_ipv6_address_is_not_damaged)
{
    put_record("a", ",'name':'web','ports':[{'protocol':0,'containerPort':80,'hostPort':80,'hostIP':'fd00::1'}]");
    cni_scan_run(&scan);
    const struct network_record *r = map_get(&scan.stale, "a");
    assert_non_null(r);
    assert_int_equal(r->ports.len, 1);
}

FACT(on_the_host_of_a_container_only_recorded_addresses_are_released)
{
    assert_int_equal(symlink("/", fact_path("root")), 0);
    scan.host_process = fact_folder();
    reserve("10.0.0.2", ID("0") "\r\neth0", EARLIER_BOOT_S);
    reserve("10.0.0.3", "", EARLIER_BOOT_S);
    reserve("10.0.0.4", "", EARLIER_BOOT_S);
    put_record("ours", ",'addresses':['10.0.0.4']");
    cni_scan_run(&scan);
    assert_int_equal(unlink(fact_path("root")), 0);
    assert_int_equal(map_len(&scan.stale), 1);
    assert_true(path_exists(fact_path("pods/10.0.0.3")));
    assert_false(path_exists(fact_path("pods/10.0.0.4")));
}
