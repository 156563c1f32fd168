/* SPDX-License-Identifier: Apache-2.0 */
/*
 * repair.c - notices volumes whose content has been removed or changed on the node, such as by a clean-up job.
 *
 * One worker job a minute compares the change times of all such files with the time of their pod's last write. That
 * costs much less than a periodic prepare of each pod. A false alarm causes one prepare, which changes nothing.
 */
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"
#include "manager_private.h"
#include "volume/volume.h"

enum { CONTENT_CHECK_PERIOD_MS = 60 * 1000 };

struct checked_pod {
    char *uid;
    char **dirs;
    int64_t written_wall_ns;
    bool is_changed;
};

struct content_check {
    size_t len;
    struct checked_pod pods[];
};

static struct content_check *content_check_new(const struct pod_volumes *v)
{
    struct content_check *c = xcalloc(1, sizeof(*c) + map_len(&v->prepared) * sizeof(*c->pods));
    const struct prepared_pod *p;
    const char *uid;

    map_each_entry(uid, p, &v->prepared) {
        if (map_len(&p->content_dirs) == 0)
            continue;
        struct checked_pod *checked = &c->pods[c->len++];
        const char *dir;

        *checked = (struct checked_pod){ .uid = xstrdup(uid), .written_wall_ns = p->written_wall_ns };
        for (size_t i = 0; map_next_value(&p->content_dirs, &i, &dir);)
            strv_push(&checked->dirs, dir);
    }
    return c;
}

static void content_check_free(struct content_check *c)
{
    for (struct checked_pod *p = c->pods; p < c->pods + c->len; p++) {
        strv_free(p->dirs);
        free(p->uid);
    }
    free(c);
}
DEFINE_CLEANUP(struct content_check *, content_check_free)

static int find_changed_pods(void *user, struct err *err)
{
    struct content_check *c = user;

    (void)err;
    for (struct checked_pod *p = c->pods; p < c->pods + c->len; p++)
        for (char **dir = p->dirs; *dir && !p->is_changed; dir++)
            p->is_changed = volume_content_is_changed(*dir, p->written_wall_ns);
    return 0;
}

static void check_contents(void *user)
{
    struct pod_volumes *v = user;
    AUTO(content_check_free) struct content_check *c = content_check_new(v);

    (void)fiber_run_on_worker(WORKER_RUNTIME, find_changed_pods, c, NULL);
    if (fiber_is_cancelled())
        return;

    for (const struct checked_pod *p = c->pods; p < c->pods + c->len; p++) {
        struct prepared_pod *prepared = map_get(&v->prepared, p->uid);

        if (p->is_changed && prepared && v->on_damaged) {
            prepared->content = 0;
            v->on_damaged(v->damaged_user, p->uid);
        }
    }
    if (c->len > 0)
        content_check_schedule(v);
}

static void content_check_on_timer(struct loop_timer *t)
{
    struct pod_volumes *v = container_of(t, struct pod_volumes, content_check);

    fiber_spawn(&v->fibers, v->loop, "volume content check", check_contents, v);
}

void content_check_schedule(struct pod_volumes *v)
{
    if (v->on_damaged && !loop_timer_running(&v->content_check))
        loop_timer_start(&v->content_check, CONTENT_CHECK_PERIOD_MS);
}

void content_check_init(struct pod_volumes *v)
{
    loop_timer_init(&v->content_check, v->loop, "volume content check", content_check_on_timer);
}
