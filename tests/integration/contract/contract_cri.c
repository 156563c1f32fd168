/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the contract against the CRI runtime at $CRI_ENDPOINT. It needs root, and these variables:
 *
 *   CRI_IMAGE           an image like busybox that the runtime can pull; the default is $CRI_REGISTRY/busybox:1
 *   CRI_CGROUP_PARENT   optional: the cgroup below which the test creates its own
 *   CRI_CGROUP_DRIVER   optional: "systemd", for a runtime that uses that driver without reporting it
 */
#include "contract_cri.h"

#include "base/file.h"
#include "base/loop.h"
#include "cgroup/cgroup.h"
#include "cgroup/slice.h"
#include "fact.h"

static struct rt_cgroups *cgroups;
static struct arena *strings;
struct rt_cri_config cri_config;

void cri_open(struct contract *c, const struct rt_cri_config *config)
{
    struct err err = ERR_INIT;

    if (rt_cri_new(c->loop, config, &c->runtime, &err) < 0)
        fail_msg("%s", err.msg);
}

void cri_wait_until_ready(struct contract *c)
{
    for (const int64_t end_ms = now_ms() + CRI_PATIENCE_MS; !c->runtime->health(c->runtime).network_ready; turn(c, 5))
        if (now_ms() > end_ms)
            fail_msg("%s", c->runtime->health(c->runtime).network_message);
}

static void restart(struct contract *c)
{
    if (c->runtime)
        c->runtime->free(c->runtime);
    cri_open(c, &cri_config);
    cri_wait_until_ready(c);
}

struct contract *contract_begin(void)
{
    static struct contract c = { .behave = behave_with_shell, .restart = restart };
    const char *image = getenv("CRI_IMAGE"), *registry = getenv("CRI_REGISTRY");
    struct err err = ERR_INIT;

    if (!getenv("CRI_ENDPOINT") || (!image && !registry) || geteuid() != 0) {
        (void)fputs("usage, as root: CRI_ENDPOINT=unix:///PATH CRI_IMAGE=busybox:1 contract_cri [PATTERN]\n", stderr);
        exit(2);
    }
    if (loop_new(&c.loop, &err) < 0 ||
        rt_cgroups_open(&(struct rt_cgroups_config){ .prefix = getenv("CRI_CGROUP_PARENT") }, &cgroups, &err) < 0)
        fail_msg("%s", err.msg);
    strings = arena_new(SIZE_MAX);
    c.image = image ? image : arena_printf(strings, "%s/busybox:1", registry);
    c.missing_image = arena_printf(strings, "%s-missing", c.image);
    c.log_directory = arena_strdup(strings, fact_path("logs"));
    c.cgroup_parent = arena_printf(strings, "/contract%d", (int)getpid());
    cri_config = (struct rt_cri_config){
        .endpoint = getenv("CRI_ENDPOINT"),
        .owner = c.cgroup_parent + 1,
        .run_dir = arena_strdup(strings, fact_path("run")),
        .state_dir = arena_strdup(strings, fact_path("state")),
        .cgroups = cgroups,
        .systemd_cgroups = str_eq(getenv("CRI_CGROUP_DRIVER"), "systemd"),
    };
    restart(&c);
    print_message("runtime: %s %s\n", c.runtime->name, c.runtime->version);
    return &c;
}

static int fail_on_file(int dirfd, const char *name, void *user)
{
    (void)dirfd;
    (void)user;
    fail_msg("the record %s was left behind", name);
    return 0;
}

void contract_end(struct contract *c)
{
    restart(c); /* A new backend sees what the runtime really has. */
    assert_int_equal(sandbox_status(c, "").listed, 0);
    assert_int_equal(container_status(c, "").listed, 0);
    assert_int_equal(path_each(fact_path("run/cgroups"), fail_on_file, NULL, NULL), 0);
    assert_int_equal(path_each(fact_path("run/resources"), fail_on_file, NULL, NULL), 0);
    struct outcome o = { .c = c };
    if (c->runtime->uses_slices) {
        (void)rt_slice_remove(arena_printf(strings, "%s/class", c->cgroup_parent), &o.err);
        (void)rt_slice_remove(c->cgroup_parent, &o.err);
    } else {
        (void)rt_cgroup_remove(cgroups, c->cgroup_parent, CRI_PATIENCE_MS, &o.err);
    }
    assert_good(&o);
    c->runtime->free(c->runtime);
    loop_free(c->loop);
    rt_cgroups_free(cgroups);
    arena_unref(strings);
}
