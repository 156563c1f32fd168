/* SPDX-License-Identifier: Apache-2.0 */
#include "io/local.h"

#include <sys/resource.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/loop.h"
#include "base/str.h"
#include "base/worker.h"
#include "fact.h"
#include "io/store.h"
#include "operations.h"

static struct loop *loop;
static struct pod_store *store;

static void setup(void)
{
    assert_int_equal(loop_new(&loop, NULL) | pod_store_new(loop, fact_path("pods"), &store, NULL), 0);
}

static void teardown(void)
{
    store = pod_store_free(store);
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

static size_t answers;

static void on_saved(void *user, const struct err *err)
{
    (void)user;
    assert_null(err);
    answers++;
}

static void save(const char *uid, const char *object, const char *record)
{
    size_t before = answers;
    pod_store_save(store, uid, object, record, on_saved, NULL);
    assert_int_equal(answers, before); /* never from within the call */
}

static void settle(void)
{
    for (int i = 0; i < 200; i++)
        (void)loop_once(loop, 1);
}

struct loaded {
    size_t count;
    char *object, *record;
};

static void on_load(void *user, const char *uid, const char *object, const char *record)
{
    struct loaded *l = user;
    l->count++;
    assert_string_equal(uid, "u1");
    free(l->object);
    free(l->record);
    l->object = xstrdup(object);
    l->record = xstrdup(record);
}

static struct loaded load(void)
{
    struct loaded l = { 0 };
    assert_int_equal(pod_store_load(store, on_load, &l, NULL), 0);
    return l;
}

static void loaded_done(struct loaded *l)
{
    free(l->object);
    free(l->record);
}

FACT(what_is_saved_is_loaded)
{
    answers = 0;
    save("u1", "{\"a\":1}", "{\"version\":1}");
    settle();
    save("u1", NULL, "{\"version\":1,\"b\":2}"); /* the object stays */
    settle();
    assert_int_equal(answers, 2);
    struct loaded l = load();
    assert_int_equal(l.count, 1);
    assert_string_equal(l.object, "{\"a\":1}");
    assert_string_equal(l.record, "{\"version\":1,\"b\":2}");
    loaded_done(&l);
}

FACT(only_root_reads_what_may_hold_secrets)
{
    struct stat st;
    save("u1", "{}", "{}");
    settle();
    const char *object = fact_path("pods/u1/pod.json");
    const char *folder = fact_path("pods/u1");
    assert_int_equal(stat(object, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0600);
    assert_int_equal(stat(folder, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0700);
}

FACT(a_removal_comes_after_the_save_that_was_under_way)
{
    answers = 0;
    save("u1", "{}", "{}");
    pod_store_remove(store, "u1");
    settle();
    assert_int_equal(answers, 1);
    struct loaded l = load();
    assert_int_equal(l.count, 0);
    pod_store_remove(store, "u1"); /* nothing there: fine */
    settle();
}

FACT(referenced_objects_are_written_after_a_shortage)
{
    struct rlimit usual;
    assert_int_equal(path_mkdirs(fact_path("pods/u1"), 0700, NULL), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, usual.rlim_max }), 0);
    pod_store_save_refs(store, "u1", "{}");
    worker_drain(loop);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(access(fact_path("pods/u1/objects.json"), F_OK), -1);
    loop_run(loop);
    assert_int_equal(access(fact_path("pods/u1/objects.json"), F_OK), 0);
}

FACT(an_empty_folder_is_a_pod_of_which_nothing_is_known)
{
    const char *folder = fact_path("pods/u1");
    assert_int_equal(path_mkdirs(folder, 0700, NULL), 0);
    struct loaded l = load();
    assert_int_equal(l.count, 1);
    assert_null(l.object);
    assert_null(l.record);
    loaded_done(&l);
}

FACT(the_synced_copy_replaces_a_record_that_a_power_cut_has_emptied_or_torn)
{
    answers = 0;
    pod_store_save_synced(store, "u1", "{}", "{\"synced\":1}", on_saved, NULL);
    save("u1", NULL, "{\"later\":1}");
    while (answers < 2)
        (void)loop_once(loop, 10);
    struct loaded l = load();
    assert_string_equal(l.record, "{\"later\":1}");
    loaded_done(&l);
    static const char *const remains[] = { "", "{\"lat" };
    for (size_t i = 0; i < ARRAY_LEN(remains); i++) {
        (void)fact_file("pods/u1/record.json", remains[i]);
        l = load();
        assert_string_equal(l.record, "{\"synced\":1}");
        loaded_done(&l);
        fact_file_says("pods/u1/record.json.damaged", remains[i]);
    }
}

static size_t operations_of_saves(size_t pods)
{
    (void)operations_take();
    for (size_t i = 0; i < pods; i++) {
        AUTO(free) char *uid = xasprintf("%zu-of-%zu", i, pods);
        save(uid, NULL, "{}");
        pod_store_remove(store, uid);
    }
    worker_drain(loop);
    return operations_take();
}

FACT(the_cost_of_many_queued_saves_grows_linearly)
{
    const size_t few = operations_of_saves(30);
    assert_true(few > 0);
    assert_in_range(operations_of_saves(300), 0, few * 10 * 6 / 5);
}
