/* SPDX-License-Identifier: Apache-2.0 */
/* world_private.h - what the parts of the world share: answers that take a moment. */
#pragma once

#include "base/fiber.h"
#include "world.h"

struct answer {
    struct list node;
    struct loop_timer timer;
    struct world *world;
    struct rt_fake_fate fate;
    bool applied;
    void (*effect)(struct answer *a); /* what the call does; may set err. NULL: nothing */
    void (*tell)(struct answer *a);   /* NULL: done(user, err) */
    pod_done_fn done;
    void *user;
    struct err err;
    /* whichever the call needs; owned, but for the last ones */
    char *uid, *text, *more;
    struct k8s_object *object;
    const struct k8s_pod_status *before, *after;
    struct pod_volumes_request *volumes;
    check_done_fn checked; /* of a probe or a hook, uid is the container's id */
    enum probe_kind kind;
    bool is_extra; /* See oracle_asks(). */
    bool stopping;
    bool synced; /* A power cut does not lose this save. */
    int64_t numbers[3];
};
/* An answer within max_ms, if fault_draw() lets it. */
struct answer *answer_new(struct world *w, enum port_call call, uint64_t max_ms, pod_done_fn done, void *user);
/* Waits in a fiber for an answer without a callback. */
int answer_wait(struct answer *a, struct err *err);
void answer_free(struct answer *a);   /* nobody waits for it any more */
void answer_cancel(struct answer *a); /* no effect, if it has had none yet, and -ECANCELED */

void world_broke(void *world, const struct k8s_pod *pod, const char *container, const char *what);

/* world_api.c */
extern const struct pod_cluster_ops world_cluster_ops;
void world_hear(struct loop_timer *t);    /* the watch has something to say */
void world_hear_all(struct world *w);     /* a list: the agent knows everything as it is now */
void world_forget_watch(struct world *w); /* the connection is broken */
void world_free_objects(struct world *w);

/* world_providers.c */
extern const struct pod_refs_ops world_refs_ops;
void world_lose_unsynced(struct world *w);
void world_free_disk(struct world *w);
