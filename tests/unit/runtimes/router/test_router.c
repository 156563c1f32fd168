/* SPDX-License-Identifier: Apache-2.0 */
/* The router in front of two fake backends. */
#include <errno.h>
#include <fcntl.h>

#include "base/file.h"
#include "base/loop.h"
#include "base/str.h"
#include "call.h"
#include "fact.h"
#include "fake/fake.h"
#include "router/router.h"

#define ENDPOINT "unix:///remote.sock"

enum { LOCAL, REMOTE };

static struct rt_fake *fakes[2];
static struct rt_runtime *backends[2];
static bool is_down;
static int changes, warnings;

static void behave(struct contract *c, enum contract_behaviour b, struct rt_container_config *config)
{
    (void)c, (void)b, (void)config;
}

static struct contract world = { .image = "app", .log_directory = "/tmp", .cgroup_parent = "/pods", .behave = behave };

static struct rt_health remote_health(struct rt_runtime *rt)
{
    (void)rt;
    return (struct rt_health){ .runtime_ready = !is_down, .network_ready = !is_down, .lists_are_stale = is_down };
}

static void count_change(void *user)
{
    (void)user;
    changes++;
}

static void count_warning(void *user, const char *text)
{
    (void)user, (void)text;
    warnings++;
}

static void settle(void)
{
    do
        turn(&world, 2);
    while (rt_fake_counts(fakes[LOCAL]).operations || rt_fake_counts(fakes[REMOTE]).operations);
}

static void set_down(bool down)
{
    const int before = changes;

    is_down = down;
    rt_fake_faults(fakes[REMOTE], &(struct rt_fake_faults){ .runtime_down = down ? "down" : NULL });
    while (changes == before)
        settle();
}

/* This is a start of the agent. remote_handler may be NULL. */
static void open_router(size_t default_index, const char *remote_handler)
{
    const char *const local_handlers[] = { "wasm", "not-installed" };
    const struct rt_router_backend all[] = {
        { backends[LOCAL], NULL, { local_handlers, 2 } },
        { backends[REMOTE], ENDPOINT, { &remote_handler, remote_handler != NULL } },
    };
    const struct rt_router_config config = { all,          2,    default_index, fact_path("routes"),
                                             count_change, NULL, count_warning, NULL };
    struct err err = ERR_INIT;

    if (world.runtime)
        world.runtime->free(world.runtime);
    assert_int_equal(rt_router_new(world.loop, &config, &world.runtime, &err), 0);
}

static void setup(void)
{
    static const struct rt_handler handlers[2][3] = {
        { { .name = "" }, { .name = "crun" }, { .name = "wasm", .wasm = true } },
        { { .name = "" }, { .name = "kata" }, { .name = "wasm" } },
    };

    is_down = false;
    changes = warnings = 0;
    assert_int_equal(loop_new(&world.loop, NULL), 0);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(rt_fake_new(world.loop, &fakes[i], NULL), 0);
        rt_fake_script(fakes[i], "app", &(struct rt_fake_script){ .present = true });
        backends[i] = rt_fake_runtime(fakes[i]);
        backends[i]->handlers = handlers[i];
        backends[i]->handlers_len = 3;
    }
    backends[REMOTE]->health = remote_health;
    open_router(LOCAL, "kata");
}

static void teardown(void)
{
    rt_fake_free(fakes[LOCAL]);
    rt_fake_free(fakes[REMOTE]);
    world.runtime->free(world.runtime);
    world.runtime = NULL;
    world.loop = loop_free(world.loop);
}
EACH_FACT(setup, teardown);

static void start_creation(struct outcome *o, const char *uid, const char *handler)
{
    const struct rt_sandbox_config config = {
        .uid = uid, .name = uid, .namespace_ = "default", .log_directory = "/tmp", .runtime_handler = handler
    };
    *o = (struct outcome){ .c = &world };
    const struct rt_call call = call_sandbox(o);

    (void)world.runtime->sandboxes->ops->create(world.runtime->sandboxes, &config, &call);
}

static struct outcome create(const char *uid, const char *handler)
{
    struct outcome o;

    start_creation(&o, uid, handler);
    outcome_wait(&world, &o);
    return o;
}

/* The helper looks up the image, which a router leaves to the backend. */
static struct outcome create_remote_container(const char *sandbox_id)
{
    struct rt_runtime with_images = *world.runtime;
    struct contract c = world;

    with_images.images = backends[REMOTE]->images;
    c.runtime = &with_images;
    return container_create(&c, sandbox_id, "app", 0, ENDS_ON_TERM);
}

static bool has_route(void)
{
    AUTO(strv_free) char **endpoints = strv_new();

    assert_int_equal(rt_router_recorded_endpoints(fact_path("routes"), &endpoints, NULL), 0);
    return strv_has(endpoints, ENDPOINT);
}

static void assert_handlers(const char *wanted)
{
    AUTO(buf_done) struct buf names = BUF_TEXT;

    for (size_t i = 0; i < world.runtime->handlers_len; i++)
        buf_printf(&names, "[%s%s]", world.runtime->handlers[i].name, world.runtime->handlers[i].wasm ? "*" : "");
    assert_string_equal(buf_str(&names), wanted);
}

FACT(the_handler_selects_the_backend)
{
    static const struct {
        size_t default_index;
        const char *handler;
        size_t wanted;
    } cases[] = { { LOCAL, "", LOCAL },   { LOCAL, "crun", LOCAL },   { LOCAL, "kata", REMOTE },
                  { REMOTE, "", REMOTE }, { REMOTE, "crun", REMOTE }, { REMOTE, "wasm", LOCAL } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        open_router(cases[i].default_index, "kata");
        assert_ptr_equal(rt_backend_of(world.runtime, "new", cases[i].handler), backends[cases[i].wanted]);
    }
    assert_null(rt_backend_of(world.runtime, "new", NULL));
}

FACT(a_handler_is_offered_with_the_features_of_its_backend)
{
    assert_handlers("[][crun][wasm*][kata]");
    open_router(REMOTE, "unreported");
    assert_handlers("[][kata][unreported][wasm*]");
}

FACT(operations_follow_the_sandbox)
{
    const struct outcome local = create("local", ""), remote = create(CONTRACT_POD, "kata");
    const struct outcome created = create_remote_container(remote.sandbox.id);

    assert_good(&created);
    assert_int_equal(container_start(&world, created.container.id).err.code, 0);
    assert_int_equal(rt_fake_counts(fakes[REMOTE]).running, 1);
    assert_int_equal(container_status(&world, created.container.id).container.state, RT_CONTAINER_RUNNING);
    assert_int_equal(world.runtime->sandboxes->ops->list(world.runtime->sandboxes, NULL).len, 2);
    assert_int_equal(sandbox_remove(&world, local.sandbox.id).err.code, 0);
    assert_int_equal(rt_fake_counts(fakes[LOCAL]).sandboxes, 0);
    assert_int_equal(rt_fake_counts(fakes[REMOTE]).sandboxes, 1);
}

FACT(a_route_exists_from_before_the_creation_until_after_the_removal)
{
    struct outcome o;

    start_creation(&o, "pod", "kata");
    assert_int_equal(rt_fake_counts(fakes[REMOTE]).sandboxes, 0);
    assert_true(has_route());
    outcome_wait(&world, &o);
    assert_true(has_route());
    assert_int_equal(sandbox_remove(&world, o.sandbox.id).err.code, 0);
    assert_false(has_route());
    assert_int_equal(warnings, 0);
}

FACT(a_failed_creation_leaves_no_route)
{
    rt_fake_faults(fakes[REMOTE], &(struct rt_fake_faults){ .sandbox_failures = 1 });
    assert_int_not_equal(create("pod", "kata").err.code, 0);
    assert_false(has_route());
}

FACT(no_sandbox_is_created_without_its_route)
{
    assert_int_equal(create("../pod", "kata").err.code, -EINVAL);
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("routes"), "", 0, 0600, 0, NULL), 0);
    assert_int_not_equal(create("pod", "kata").err.code, 0);
    assert_int_equal(rt_fake_counts(fakes[REMOTE]).sandboxes, 0);
}

FACT(a_pod_keeps_its_backend_when_the_configuration_changes)
{
    assert_int_equal(create("local", "").err.code, 0);
    assert_int_equal(create("remote", "kata").err.code, 0);
    open_router(REMOTE, NULL);
    assert_ptr_equal(rt_backend_of(world.runtime, "local", ""), backends[LOCAL]);
    open_router(LOCAL, NULL);
    assert_ptr_equal(rt_backend_of(world.runtime, "remote", ""), backends[REMOTE]);
}

FACT(an_unreachable_backend_keeps_the_pods_that_it_does_not_list)
{
    const struct outcome remote = create("pod", "kata");
    size_t i = 0;

    set_down(true);
    rt_fake_power_cut(fakes[REMOTE]);
    open_router(LOCAL, "kata");
    assert_ptr_equal(rt_backend_of(world.runtime, "pod", NULL), backends[REMOTE]);
    assert_string_equal(world.runtime->containers->ops->next_pod(world.runtime->containers, &i), "pod");
    assert_null(world.runtime->containers->ops->next_pod(world.runtime->containers, &i));
    assert_int_not_equal(sandbox_remove(&world, remote.sandbox.id).err.code, 0);
    assert_true(has_route());
    set_down(false);
    assert_false(has_route());
}

FACT(an_outage_affects_only_the_pods_of_that_backend)
{
    set_down(true);
    assert_true(world.runtime->health(world.runtime).runtime_ready);
    assert_int_equal(create("local", "").err.code, 0);
    assert_int_equal(create("remote", "kata").err.code, -EAGAIN);
    assert_int_equal(rt_fake_counts(fakes[LOCAL]).sandboxes, 1);
    assert_false(has_route());
}

FACT(a_lost_route_is_restored)
{
    assert_int_equal(create("pod", "kata").err.code, 0);
    assert_int_equal(path_remove_tree(fact_path("routes"), NULL), 0);
    open_router(LOCAL, "kata");
    assert_true(has_route());
}

FACT(a_backend_with_slices_gets_the_parent_limits_when_it_responds)
{
    struct outcome o = { .c = &world };
    const struct rt_call call = call_nothing(&o);

    set_down(true);
    (void)world.runtime->sandboxes->ops->update_parent(world.runtime->sandboxes, "/pods",
                                                       &(struct rt_resources){ .pids = 7 }, &call);
    outcome_wait(&world, &o);
    assert_good(&o);
    assert_int_equal(rt_fake_parent(fakes[LOCAL], "/pods").pids, 7);
    backends[REMOTE]->uses_slices = true;
    set_down(false);
    assert_int_equal(rt_fake_parent(fakes[REMOTE], "/pods").pids, 7);
}

static size_t count_images(void)
{
    struct outcome o = { .c = &world };
    const struct rt_call call = call_images(&o);

    (void)world.runtime->images->ops->list(world.runtime->images, &call);
    outcome_wait(&world, &o);
    assert_good(&o);
    return o.listed;
}

FACT(the_images_of_reachable_backends_are_listed_once)
{
    rt_fake_script(fakes[REMOTE], "other", &(struct rt_fake_script){ .present = true });
    assert_int_equal(count_images(), 2);
    set_down(true);
    assert_int_equal(count_images(), 1);
}
