/* SPDX-License-Identifier: Apache-2.0 */
/* test_static_pods.c - manifests that come, change and go in a folder. */
#include <fcntl.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "k8s/object.h"
#include "static/static_pods.h"

static struct loop *loop;
static struct static_pods *pods;
static struct buf story = BUF_INIT(64 * KIB); /* "+a:image -a:image ready" */

/* The existing pods of the node. */
static struct {
    struct k8s_object *object;
    const char *name; /* of a pod without an object */
    bool leaves, is_remnant;
} here[8];

static void say(const char *what, const struct k8s_object *object)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    buf_printf(&story, "%s%s:%s ", what, pod->metadata.name, pod->spec.containers.items[0].image);
}

static bool next_existing(void *user, size_t *i, struct pod_view *ret)
{
    (void)user;
    for (; *i < ARRAY_LEN(here); (*i)++) {
        struct k8s_object *o = here[*i].object;
        if (!o && !here[*i].name)
            continue;
        *ret = (struct pod_view){ .uid = o ? k8s_object_metadata(o)->uid : "unknown",
                                  .namespace_ = "default",
                                  .name = o ? k8s_object_metadata(o)->name : here[*i].name,
                                  .object = o,
                                  .pod = K8S_OBJECT_AS(o, k8s_pod),
                                  .is_remnant = here[*i].is_remnant };
        (*i)++;
        return true;
    }
    return false;
}

static size_t place_of(const char *uid)
{
    size_t i = 0;
    while (i < ARRAY_LEN(here) && !(here[i].object ? str_eq(k8s_object_metadata(here[i].object)->uid, uid)
                                                   : here[i].name && str_eq(uid, "unknown")))
        i++;
    return i;
}

static void on_set(void *user, struct k8s_object *pod)
{
    size_t i = place_of(k8s_object_metadata(pod)->uid), free_one = 0;
    (void)user;
    while (here[free_one].object || here[free_one].name)
        free_one++;
    if (i == ARRAY_LEN(here))
        here[free_one].object = k8s_object_ref(pod);
    say("+", pod);
}

static void on_remove(void *user, const char *uid)
{
    size_t i = place_of(uid);
    (void)user;
    if (here[i].leaves)
        return; /* remove() is repeated */
    here[i].leaves = true;
    if (here[i].object)
        say("-", here[i].object);
    else
        buf_printf(&story, "-%s ", here[i].name);
}

static void leave(void) /* whatever was asked to has gone */
{
    for (size_t i = 0; i < ARRAY_LEN(here); i++) {
        if (!here[i].leaves)
            continue;
        AUTO(k8s_object_unref) struct k8s_object *object = here[i].object;
        const char *name = object ? k8s_object_metadata(object)->name : here[i].name;
        memset(&here[i], 0, sizeof(here[i]));
        static_pods_pod_gone(pods, object ? k8s_object_metadata(object)->namespace : "default", name);
    }
}

static void on_ready(void *user)
{
    (void)user;
    buf_puts(&story, "ready ");
}

static void write_pod(const char *file, const char *name, const char *image)
{
    const char *path = fact_path("%s", file);
    AUTO(free)
    char *text = xasprintf(
        "{kind: Pod, apiVersion: v1, metadata: {name: %s}, spec: {containers: [{name: a, image: %s}]}}", name, image);
    assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0644, 0, NULL), 0);
}

static void expect(const char *text)
{
    int64_t end_ms = clock_boot_ms() + 20000;
    while (!str_eq(buf_str(&story), text) && clock_boot_ms() < end_ms)
        (void)loop_once(loop, 100);
    assert_string_equal(buf_str(&story), text);
    buf_clear(&story);
}

static void setup(void)
{
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void teardown(void)
{
    static_pods_free(pods);
    while (loop_once(loop, 0))
        ;
    loop_free(loop);
    pods = NULL;
    for (size_t i = 0; i < ARRAY_LEN(here); i++)
        k8s_object_unref(here[i].object);
    memset(here, 0, sizeof(here));
    buf_done(&story);
}
EACH_FACT(setup, teardown);

static void begin(void)
{
    const struct static_pods_opts opts = { .path = fact_folder(),
                                           .file_check_ms = 3600000, /* so that only the change is noticed */
                                           .node_name = "n",
                                           .existing = next_existing,
                                           .set = on_set,
                                           .remove = on_remove,
                                           .ready = on_ready };
    pods = static_pods_new(loop, &opts);
}

/* The agent ends; what it had is there when the next one starts. */
static void begin_again(void)
{
    static_pods_free(pods);
    begin();
    static_pods_reconcile(pods);
}

FACT(pods_follow_their_manifests)
{
    const char *bad = fact_path("b.yaml");
    write_pod("a.yaml", "a", "i");
    write_pod(".hidden", "hidden", "i");
    begin();
    static_pods_reconcile(pods);
    assert_string_equal(buf_str(&story), "");
    expect("+a-n:i ready ");

    write_pod("b.yaml", "b", "i");
    expect("+b-n:i ");

    /* One that cannot be understood leaves its pod as it is. */
    assert_int_equal(file_write_atomic(AT_FDCWD, bad, "{", 1, 0644, 0, NULL), 0);
    write_pod("c.yaml", "c", "i");
    expect("+c-n:i ");

    /* A changed one is another pod, which waits until the old one has gone. */
    write_pod("a.yaml", "a", "j");
    expect("-a-n:i ");
    static_pods_reconcile(pods);
    expect("");
    leave();
    expect("+a-n:j ");

    assert_int_equal(unlink(bad), 0);
    expect("-b-n:i ");
    leave();
    expect("");
}

static void write_text(const char *file, const char *text)
{
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("%s", file), text, strlen(text), 0644, 0, NULL), 0);
}

#define POD(name, image) \
    "---\n{kind: Pod, apiVersion: v1, metadata: {name: " name "}, spec: {containers: [{name: a, image: " image "}]}}\n"

FACT(another_spelling_is_the_same_pod)
{
    write_pod("a.yaml", "a", "i");
    begin();
    static_pods_reconcile(pods);
    expect("+a-n:i ready ");
    write_text("a.yaml", "{apiVersion: v1, kind: Pod, metadata: {name: a},"
                         " spec: {containers: [{image: i, name: a}], restartPolicy: Always}}");
    expect("+a-n:i ");
    begin_again();
    expect("+a-n:i ready ");
    assert_null(here[1].object);
}

FACT(later_documents_cannot_stop_the_first_pod)
{
    write_text("a.yaml", POD("a", "i") POD("b", "i") "---\n{kind: Service, apiVersion: v1}\n");
    begin();
    static_pods_reconcile(pods);
    expect("+a-n:i +b-n:i ready ");
    write_text("a.yaml", POD("c", "i") POD("b", "[")); /* b is left unchanged */
    expect("-a-n:i +c-n:i +b-n:i ");
    leave();
    begin_again();
    expect("+c-n:i +b-n:i ready ");
    write_text("a.yaml", "{kind: PodList, apiVersion: v1, items: []}");
    expect("-b-n:i -c-n:i ");
}

FACT(new_links_are_noticed)
{
    write_pod(".a", "a", "i");
    write_pod(".b", "b", "i");
    begin();
    static_pods_reconcile(pods);
    expect("ready ");
    assert_int_equal(symlink(".a", fact_path("a.yaml")), 0);
    expect("+a-n:i ");
    assert_int_equal(link(fact_path(".b"), fact_path("b.yaml")), 0);
    expect("+b-n:i ");
}

FACT(nothing_starts_before_existing_pods_are_known)
{
    write_pod("a.yaml", "a", "i");
    begin();
    worker_drain(loop); /* the folder has been read */
    expect("");
    static_pods_reconcile(pods);
    expect("+a-n:i ready ");
}

/* What an agent that has ended left here is no less there. */
FACT(changes_during_the_agents_absence_are_seen)
{
    write_pod("a.yaml", "a", "i");
    write_pod("b.yaml", "b", "i");
    write_pod("c.yaml", "c", "i");
    begin();
    static_pods_reconcile(pods);
    expect("+a-n:i +b-n:i +c-n:i ready ");

    static_pods_free(pods);
    pods = NULL;
    write_pod("a.yaml", "a", "j");
    assert_int_equal(unlink(fact_path("b.yaml")), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("c.yaml"), "{", 1, 0644, 0, NULL), 0);
    begin_again();
    expect("-a-n:i -b-n:i +c-n:i ready "); /* c is set, so that it stays as it is */
    leave();
    expect("+a-n:j ");

    /* It has ended with the machine, and the manifest wants it still. */
    for (size_t i = 0; i < ARRAY_LEN(here); i++)
        here[i].is_remnant = here[i].object && str_eq(k8s_object_metadata(here[i].object)->name, "a-n");
    assert_int_equal(unlink(fact_path("c.yaml")), 0);
    begin_again();
    expect("-a-n:j -c-n:i ready ");
    leave();
    expect("+a-n:j ");
}

FACT(a_pod_known_only_to_the_runtime_blocks_its_name)
{
    write_pod("a.yaml", "a", "i");
    here[0].name = "a-n";
    here[1].name = "other-n";
    begin();
    static_pods_reconcile(pods);
    expect("-a-n ready ");
    leave();
    expect("+a-n:i ");
}

FACT(of_two_manifests_of_one_name_the_last_counts)
{
    static const char *const orders[][2] = { { "a.yaml", "a.yaml.bak" }, { "a.yaml.bak", "a.yaml" } };
    for (size_t i = 0; i < ARRAY_LEN(orders); i++) {
        for (size_t n = 0; n < 2; n++) /* whatever the order that the disk has them in */
            write_pod(orders[i][n], "a", str_eq(orders[i][n], "a.yaml") ? "new" : "old");
        begin();
        static_pods_reconcile(pods);
        expect("+a-n:old ready ");
        assert_int_equal(unlink(fact_path("a.yaml.bak")), 0);
        expect("-a-n:old ");
        leave();
        expect("+a-n:new ");
        assert_int_equal(unlink(fact_path("a.yaml")), 0);
        expect("-a-n:new ");
        leave();
        static_pods_free(pods);
        pods = NULL;
    }
}
