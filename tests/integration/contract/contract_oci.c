/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The facts of the contract over conmon and an OCI runtime, on this machine. The image is a folder
 * with busybox; pulling is the image store's own matter and played by the fake's.
 */
#include "call.h"
#include "fact.h"
#include "fake/fake.h"
#include "world.h"

#define IMAGE "registry.example/app:1"

struct machine {
    struct world world;
    struct rt_fake *images;
};

static void behave(struct contract *c, enum contract_behaviour b, struct rt_container_config *config)
{
    behave_with_shell(c, b, config);
    config->image_id = WORLD_IMAGE;
}

static void open_machine(struct contract *c)
{
    static const struct rt_fake_script image = { .pull_ms = 1 };
    struct machine *m = c->data;
    world_open(&m->world);
    c->loop = m->world.loop;
    c->runtime = m->world.rt;
    if (rt_fake_new(c->loop, &m->images, NULL) < 0)
        exit(1);
    rt_fake_script(m->images, IMAGE, &image);
    c->runtime->images = rt_fake_runtime(m->images)->images;
}

static void restart(struct contract *c)
{
    struct machine *m = c->data;
    m->images = rt_fake_free(m->images);
    world_close(&m->world);
    open_machine(c);
}

struct contract *contract_begin(void)
{
    static struct machine m;
    static struct contract c = { .image = IMAGE,
                                 .missing_image = "registry.example/none:1",
                                 .cgroup_parent = "/pods",
                                 .behave = behave,
                                 .restart = restart,
                                 .data = &m };
    world_need();
    world_leave_network();
    world_init(&m.world, "contract");
    m.world.bridged = true;
    c.log_directory = m.world.log_dir;
    open_machine(&c);
    return &c;
}

void contract_end(struct contract *c)
{
    struct machine *m = c->data;
    m->images = rt_fake_free(m->images);
    world_done(&m->world);
}
