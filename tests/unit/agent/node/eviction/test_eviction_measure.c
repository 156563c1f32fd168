/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a pod on a runtime that reports the sizes of writable layers itself, as a CRI runtime does. */
#include "measure.h"

#include "base/clock.h"
#include "base/loop.h"
#include "config/config.h"
#include "fixture.h"
#include "rt/runtime.h"

enum { LAYER_BYTES = 100, RUNNING = -1 };

struct run {
    const char *name; /* NULL ends the list */
    int exit_code;    /* or RUNNING */
    int64_t exited_s_ago;
};

static struct {
    struct loop *loop;
    struct rt_container containers[2];
    const struct rt_container *listed[2];
    size_t len;
    const struct pod_usage *usage;
} node;

static void setup(void)
{
    scene_setup();
    scene_use("{'spec':{'containers':[{'name':'a','resources':{'limits':{'ephemeral-storage':'150'}}},{'name':'b'}],"
              "'ephemeralContainers':[{'name':'debug'}]}}");
    memset(&node, 0, sizeof(node));
    assert_int_equal(loop_new(&node.loop, NULL), 0);
}

static void teardown(void)
{
    arena_unref(node.usage->arena);
    loop_free(node.loop);
    scene_done();
}
EACH_FACT(setup, teardown);

static struct rt_container_list list_containers(struct rt_containers *s, const char *pod_uid)
{
    (void)s, (void)pod_uid;
    return (struct rt_container_list){ node.listed, node.len };
}

/* The report is a minute old. */
static struct rt_container_usage report_usage(struct rt_containers *s, const char *id)
{
    (void)s, (void)id;
    return (struct rt_container_usage){ .reported.rootfs_bytes = LAYER_BYTES,
                                        .reported_wall_ns = clock_wall_ns() - 60 * NS_PER_S };
}

static void on_measured(void *user, const struct pod_usage *pods, size_t len)
{
    (void)user, (void)len;
    arena_ref(pods->arena);
    node.usage = pods;
    loop_stop(node.loop);
}

static const struct pod_usage *measure(struct run first, struct run second)
{
    static const struct rt_containers_ops ops = { .list = list_containers, .usage = report_usage };
    struct rt_containers containers = { &ops };
    struct rt_runtime runtime = { .containers = &containers };
    const struct config config = { .root_dir = arena_strdup(scene.arena, fact_folder()) };
    const struct run runs[] = { first, second };
    struct measurer *m = measurer_new(node.loop, &runtime, NULL, &config, NULL);

    for (; node.len < ARRAY_LEN(runs) && runs[node.len].name; node.len++) {
        const struct run *run = &runs[node.len];

        node.containers[node.len] =
            (struct rt_container){ .name = run->name,
                                   .state = run->exit_code == RUNNING ? RT_CONTAINER_RUNNING : RT_CONTAINER_EXITED,
                                   .exit_code = run->exit_code,
                                   .finished_wall_ns = clock_wall_ns() - run->exited_s_ago * NS_PER_S };
        node.listed[node.len] = &node.containers[node.len];
    }
    measure_pod_files(m, scene.pod, false, on_measured, NULL);
    loop_run(node.loop);
    measurer_free(m);
    return node.usage;
}

#define RUN(...) ((struct run){ __VA_ARGS__ })

FACT(the_usage_of_a_pod_that_has_just_crashed_is_unknown)
{
    assert_false(measure(RUN("a", 1, 0), RUN(NULL, 0, 0))->complete);
}

FACT(a_crash_beside_a_running_container_leaves_the_usage_known)
{
    assert_true(measure(RUN("a", 1, 0), RUN("b", RUNNING, 0))->complete);
}

FACT(a_report_that_never_comes_is_not_awaited_for_ever)
{
    assert_true(measure(RUN("a", 1, 50), RUN(NULL, 0, 0))->complete);
}

static bool exceeds_limit(const struct pod_usage *usage)
{
    enum storage_limit limit;

    return policy_exceeded_limit(scene.pod, usage, scene.arena, &limit) != NULL;
}

FACT(the_files_of_a_crashed_container_count_against_the_limit)
{
    assert_true(exceeds_limit(measure(RUN("a", RUNNING, 0), RUN("b", 1, 0))));
}

FACT(the_files_of_a_failed_debug_container_do_not_count_against_the_limit)
{
    assert_false(exceeds_limit(measure(RUN("a", RUNNING, 0), RUN("debug", 1, 0))));
}
