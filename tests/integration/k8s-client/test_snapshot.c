/* SPDX-License-Identifier: Apache-2.0 */
/* test_snapshot.c - a watch saves its objects, and a later one restores them if its server fails. */
#include <fcntl.h>

#include "base/file.h"
#include "base/worker.h"
#include "fact.h"
#include "k8s/config_map.h"
#include "k8s/watch_unsaved.h"
#include "snapshot.h"

#define FILE_PATH fact_path("state/maps.json")

static int port;
static struct loop *loop;
static struct k8s_client *client;
static struct k8s_watch watch;
static struct buf events = BUF_TEXT;
static int troubles, resumptions;
static bool stop_on_change, relists, has_urgent_changes;

static void start_server(void)
{
    fact_server((const char *const[3]){ SERVER }, &port, 1);
}
ALL_FACTS(start_server, NULL);

static void stop(void)
{
    k8s_watch_stop(&watch);
    client = k8s_client_free(client);
    loop = loop_free(loop);
    buf_done(&events);
    troubles = resumptions = 0;
    stop_on_change = false;
}

static void end_fact(void)
{
    stop();
    has_urgent_changes = false;
}
EACH_FACT(NULL, end_fact);

static void on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after, struct k8s_object *last)
{
    buf_printf(&events, "%c%s ", !after ? '-' : before ? '~' : '+', k8s_object_id(last).name);
    if (stop_on_change)
        k8s_watch_stop(w);
}

static void on_listed(struct k8s_watch *w, bool first)
{
    assert_true((first || relists) && !k8s_watch_restored(w));
    buf_puts(&events, "listed ");
}

static void on_restored(struct k8s_watch *w, bool listed_this_boot)
{
    assert_true(k8s_watch_restored(w) && !k8s_watch_listed(w));
    buf_puts(&events, listed_this_boot ? "restarted " : "rebooted ");
}

static void on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    (void)w;
    (void)outcome;
    (void)err;
    (void)retry_ms;
    troubles++;
}

static void on_resumed(struct k8s_watch *w)
{
    assert_true(k8s_watch_listed(w) && troubles > 0);
    resumptions++;
}

/* server.py explains the script. */
static void serve(const char *script)
{
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("script"), script, strlen(script), 0600, 0, NULL), 0);
}

static bool is_addition(const struct k8s_object *before, const struct k8s_object *after)
{
    return !before && after;
}

static void start_at(const char *host, const char *script)
{
    AUTO(free)
    char *config = xasprintf("{clusters: [{name: c, cluster: {server: 'http://%s:%d'}}], "
                             "contexts: [{name: x, context: {cluster: c}}], current-context: x}",
                             host, port);
    struct k8s_access *access = NULL;
    struct err err = ERR_INIT;

    stop();
    serve(script);
    assert_int_equal(k8s_kubeconfig_parse("t", "/", config, strlen(config), NULL, &access, &err), 0);
    assert_int_equal(loop_new(&loop, &err), 0);
    client = k8s_client_new(loop, access, NULL);
    k8s_watch_enable_snapshots(client, fact_path("state"), fact_path("run"));
    k8s_watch_init(&watch, on_change, on_listed, on_trouble);
    k8s_watch_start(&watch, client,
                    &(struct k8s_watch_opts){ .kind = K8S_KIND_CONFIG_MAP,
                                              .namespace = "scripted",
                                              .label_selector = fact_path("script"),
                                              .snapshot = "maps",
                                              .snapshot_is_urgent = has_urgent_changes ? is_addition : NULL,
                                              .on_restored = on_restored,
                                              .on_resumed = on_resumed,
                                              .relist_after_trouble = relists });
}

static void start(const char *script)
{
    start_at("127.0.0.1", script);
}

static void expect(const char *wanted)
{
    while (events.len < strlen(wanted))
        (void)loop_once(loop, -1);
    assert_string_equal(buf_str(&events), wanted);
    buf_clear(&events);
}

static void expect_no_restore(void)
{
    while (troubles < 2)
        (void)loop_once(loop, -1);
    worker_drain(loop);
    (void)loop_once(loop, 10);
    expect("");
}

static void save_two(void)
{
    start("a:1:x b:1:x");
    expect("+a +b listed ");
    stop();
}

FACT(the_first_list_is_the_difference_to_the_snapshot)
{
    start("same:1:x gone:1:x changed:1:x more-fields:1:");
    while (!path_exists(FILE_PATH))
        (void)loop_once(loop, 50);
    start("close");
    expect("+same +gone +changed +more-fields restarted ");
    const struct k8s_config_map *same = K8S_OBJECT_AS(k8s_watch_get(&watch, "scripted", "same"), k8s_config_map);
    assert_string_equal(json_map_get(&same->data, "key"), "x");
    serve("same:1:x changed:2:y more-fields:1:x new:2:x");
    expect("-gone ~changed ~more-fields +new listed ");
    while (resumptions == 0)
        (void)loop_once(loop, -1);
}

FACT(a_failed_watch_is_followed_by_a_list_on_request)
{
    for (int wanted = 1; wanted >= 0; wanted--) {
        relists = wanted;
        start("only-lists");
        while (troubles < 2)
            (void)loop_once(loop, -1);
        assert_int_equal(strstr(buf_str(&events), "listed listed") != NULL, wanted);
    }
}

FACT(a_snapshot_is_the_newest_state_until_a_list_arrives_in_this_boot)
{
    static const char *const failures[] = { "close", "503", "401", "silence" };

    save_two();
    assert_int_equal(path_remove_tree(fact_path("run"), NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(failures); i++) {
        start(failures[i]);
        expect("+a +b rebooted ");
    }
    (void)fact_file("state/.maps.json.tmp/makes-writes-fail", "");
    start("c:2:x");
    expect("+c listed ");
    start("close");
    expect("+a +b restarted ");
}

FACT(a_refusal_or_another_cluster_restores_nothing)
{
    save_two();
    start("403");
    expect_no_restore();
    start_at("localhost", "close");
    expect_no_restore();
}

FACT(a_brief_403_is_no_lack_of_permission_if_the_watch_has_worked_before)
{
    start("403");
    while (troubles == 0)
        (void)loop_once(loop, -1);
    assert_true(k8s_watch_lacks_permission(&watch));
    save_two();
    start("close");
    expect("+a +b restarted ");
    serve("403");
    for (const int before = troubles; troubles < before + 2;) /* One request may have been under way. */
        (void)loop_once(loop, -1);
    assert_false(k8s_watch_lacks_permission(&watch));
}

FACT(a_snapshot_survives_the_rotation_of_the_ca)
{
    assert_true(snapshot_sources_match("query old", "query new old"));
    assert_true(snapshot_sources_match("query old new", "query new"));
    assert_false(snapshot_sources_match("query old", "query new"));
    assert_false(snapshot_sources_match("query old", "other old"));
    assert_false(snapshot_sources_match("", "query old"));
}

FACT(a_new_resource_version_alone_is_not_saved)
{
    start("a:1:x");
    expect("+a listed ");
    k8s_watch_flush_snapshots(client);
    assert_int_equal(unlink(FILE_PATH), 0);
    serve("a:2:x");
    expect("~a ");
    k8s_watch_flush_snapshots(client);
    assert_false(path_exists(FILE_PATH));
    serve("a:3:y");
    expect("~a ");
    k8s_watch_flush_snapshots(client);
    assert_true(path_exists(FILE_PATH));
    k8s_watch_discard(&watch);
    stop();
    assert_false(path_exists(FILE_PATH));
}

FACT(a_torn_file_is_deleted_and_a_newer_one_is_ignored)
{
    for (int quarters = 0; quarters < 4; quarters++) {
        save_two();
        assert_int_equal(truncate(FILE_PATH, file_stamp(FILE_PATH).size_bytes * quarters / 4), 0);
        start("close");
        expect_no_restore();
        assert_false(path_exists(FILE_PATH));
    }
    (void)fact_file("state/maps.json", "{\"version\":2,\"items\":[]}");
    start("close");
    expect_no_restore();
    assert_true(path_exists(FILE_PATH));
}

FACT(a_large_snapshot_is_complete_and_its_restore_can_be_stopped)
{
    AUTO(buf_done) struct buf script = BUF_TEXT;

    for (int i = 0; i < 1200; i++)
        buf_printf(&script, "m%d:1:x ", i);
    start(buf_str(&script));
    while (!k8s_watch_listed(&watch))
        (void)loop_once(loop, -1);
    start("close");
    stop_on_change = true;
    expect("+m0 ");
    start("close");
    while (!k8s_watch_restored(&watch))
        (void)loop_once(loop, -1);
    assert_int_equal(k8s_watch_len(&watch), 1200);
}

static void wait_until_saved(const char *text)
{
    AUTO(buf_done) struct buf saved = BUF_TEXT;

    while (!strstr(buf_str(&saved), text)) {
        (void)loop_once(loop, 50);
        buf_clear(&saved);
        (void)file_read(AT_FDCWD, FILE_PATH, &saved, NULL);
    }
}

FACT(an_urgent_change_overtakes_one_that_waits_for_the_write_rate)
{
    AUTO(buf_done) struct buf script = BUF_TEXT;

    has_urgent_changes = true;
    for (int i = 0; i < 4; i++) /* This write uses up the burst. */
        buf_printf(&script, "large%d:2:%0*d ", i, 600 * 1024, 0);
    start("large0:1:x large1:1:x large2:1:x large3:1:first a:1:x");
    wait_until_saved("first");
    buf_puts(&script, "a:2:second");
    serve(buf_str(&script));
    wait_until_saved("second");
    buf_clear(&events);
    serve("a:3:third");
    expect("~a ");
    serve("a:3:third urgent:4:x");
    wait_until_saved("urgent");
}

FACT(a_namespace_with_an_unsaved_urgent_change_is_not_restored)
{
    has_urgent_changes = true;
    start("a:1:x");
    expect("+a listed ");
    k8s_watch_flush_snapshots(client);
    (void)fact_file("state/.maps.json.tmp/makes-writes-fail", "");
    serve("a:1:x urgent:2:x");
    expect("+urgent ");
    start("close");
    expect("restarted ");
    assert_true(k8s_watch_is_unsaved(&watch, "scripted"));
    assert_false(k8s_watch_is_unsaved(&watch, "other"));

    assert_int_equal(path_remove_tree(fact_path("state/.maps.json.tmp"), NULL), 0);
    serve("a:1:x");
    expect("+a listed ");
    start("close");
    expect("+a restarted ");
    assert_false(k8s_watch_is_unsaved(&watch, "scripted"));
}

FACT(a_first_list_that_cannot_be_saved_outdates_all_namespaces)
{
    has_urgent_changes = true;
    save_two();
    (void)fact_file("state/.maps.json.tmp/makes-writes-fail", "");
    start("c:2:x");
    expect("+c listed ");
    start("close");
    expect("restarted ");
    assert_true(k8s_watch_is_unsaved(&watch, "other"));
}

FACT(an_urgent_change_of_a_full_snapshot_waits_for_a_quarter_of_an_hour)
{
    assert_int_equal(snapshot_next_write_ms(SNAPSHOT_URGENT, INT64_MIN, 0, 64 * MIB), 900000);
    assert_int_equal(snapshot_next_write_ms(SNAPSHOT_URGENT, 900000, 900000, 256 * MIB), 1800000);
}

FACT(constant_changes_write_a_bounded_amount_each_day)
{
    static const size_t sizes[] = { 100, 18 * KIB, 2 * MIB };

    assert_true(snapshot_next_write_ms(SNAPSHOT_ROUTINE, INT64_MIN, 0, 50 * KIB) <= 0);
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        int64_t next_ms = INT64_MIN;
        uint64_t writes = 0;

        for (int64_t now_ms = 0; now_ms < 86400000; now_ms += 1000)
            if (now_ms >= next_ms) {
                next_ms = snapshot_next_write_ms(SNAPSHOT_ROUTINE, next_ms, now_ms, sizes[i]);
                writes++;
            }
        /* Four files can change constantly: those of endpoints, pods, Services and Nodes. */
        assert_in_range(writes, 4, 50 * MIB / 4 / (sizes[i] + 72 * KIB) + 1);
    }
}
