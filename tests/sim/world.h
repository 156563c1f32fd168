/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world.h - everything around the pods of one agent, in memory: an API server that applies patches and tells its watch,
 * a disk for records, volumes, small files, and the fake runtime. The agent in it can be killed and started at any
 * step.
 *
 * The world watches the agent as the cluster would and counts broken promises (world_broken): what a status must never
 * do is seen here, what may run, and when, by the oracle (oracle.h).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "fault.h"
#include "oracle.h"
#include "pod/pods.h"
#include "probe/probes.h"
#include "sim.h"

/* These stand in for agent/pod/io (world_providers.c). */
struct pod_volumes {
    char none;
};
struct pod_files {
    char none;
};
struct pod_store {
    char none;
};
struct checks {
    char none;
};

/* A simulation that links more of the real agent starts, kills and watches those parts here. All members are set. */
struct world_extension {
    void (*start)(void);     /* before the pods start */
    void (*kill)(void);      /* after they have stopped, and before the pending answers are dropped */
    void (*power_cut)(void); /* after the kill */
    void (*fact)(const struct rt_fake_fact *fact);
    void (*step)(void); /* after each step */
};

struct world {
    const struct world_extension *extension; /* NULL: none */
    struct loop *loop;
    struct rt_fake *fake;
    struct pods *pods; /* NULL: the agent is dead */
    struct pod_providers providers;
    struct pod_settings settings;

    struct pod_cluster cluster;
    struct pod_refs refs;
    struct pod_volumes volumes;
    struct pod_files files;
    struct pod_store store;
    struct checks checks;
    struct probes *probes; /* of the agent that lives; NULL: none does */
    struct hooks *hooks;

    struct map objects;  /* by UID: struct world_pod */
    struct map disk;     /* by UID: struct world_record */
    struct map removed;  /* likewise: the records whose removal a power cut may undo */
    struct map mounted;  /* by UID: volumes made */
    struct map refs_of;  /* by UID: how much is known of what the pod refers to */
    struct map texts;    /* by path: what containers left as their last words */
    struct list pending; /* answers of ports that are on their way */
    struct list watch;   /* what the API server has told the agent's watch and the agent has not heard */
    struct loop_timer hear;
    struct oracle *oracle;
    char **events; /* "pod/container Reason message" */
    char **broken; /* promises */
    unsigned serial;
    size_t saves; /* how often a record was written */
    size_t syncs; /* how many of those saves waited for the disk */

    struct fault_odds odds;     /* of each call */
    enum fault fails[CALL_NR];  /* what these meet, whatever the odds */
    int64_t slower_ms[CALL_NR]; /* these take so much longer; of ports alone */
    int64_t owned_from_ms;      /* since when the files of volumes are given to a pod's group */
    bool dying;                 /* the agent has met its end in this step: what it still asks for is not heard */
    struct loop_timer reborn;   /* when a fault has killed it, the next one starts by itself */
    bool api_down;
    bool watch_broken;
    bool listed;    /* the agent has its first list */
    bool clock_set; /* somebody has set the clock back: times may, too */

    /* A mutating webhook for the status of pods, or NULL. What it allocates belongs in the arena. */
    void (*mutate_status)(struct k8s_pod_status *status, struct arena *arena);

    struct k8s_object *runtime_class; /* the only one there is; NULL: none */
};

struct world_pod { /* as the API server has it */
    char uid[32];
    struct k8s_object *object;
    bool gone;
    bool told_gone; /* the watch has said so */
    int32_t restarts[8];
    bool was_terminal;
    size_t reports;
    char **phases; /* as they were reported, each change once */
};

void world_init(struct world *w, uint64_t seed);
void world_done(struct world *w);
void world_start_agent(struct world *w);
void world_kill_agent(struct world *w);
/* Kills the agent and all containers. The runtime forgets everything, and the disk what has not been synced. */
void world_cut_power(struct world *w);
void world_damage_record(struct world *w, const char *uid); /* as a power cut may: the file is there, and empty */

/* json: metadata.name, spec, in single or double quotes; the world gives it a uid. Returns the uid, borrowed. */
const char *world_create(struct world *w, const char *json);
void world_delete(struct world *w, const char *uid, int64_t grace_s); /* again with a shorter grace: shortens */
void world_set_condition(struct world *w, const char *uid, const char *type, const char *status); /* as others do */
void world_annotate(struct world *w, const char *uid, const char *key,
                    const char *value); /* the only one; NULL: none */
void world_set_image(struct world *w, const char *uid, const char *container, const char *image);
void world_set_resources(struct world *w, const char *uid, const char *container, /* NULL: of the pod as a whole */
                         const struct k8s_resource_requirements *resources);
void world_force_delete(struct world *w, const char *uid);
int world_evict(struct world *w, const char *uid, const char *reason, const char *message, int64_t grace_ms);
/* There is a class of this name from now on, and no other; handler NULL: there is none. The watch tells every pod. */
void world_set_runtime_class(struct world *w, const char *name, const char *handler);
struct world_pod *world_pod(const struct world *w, const char *uid);
const struct k8s_pod_status *world_status(const struct world *w, const char *uid);
const char *world_phase(const struct world *w, const char *uid); /* "" when there is none, "gone" when deleted */
const struct k8s_container_status *world_container(const struct world *w, const char *uid, const char *name);
bool world_saw_event(const struct world *w, const char *needle);
size_t world_count_events(const struct world *w, const char *needle);
/* Nothing of this pod is left on the node but what the API has. */
bool world_is_clean(const struct world *w, const char *uid);
size_t world_broken(const struct world *w); /* promises; printed when there are any */
/* To be called when nothing has gone wrong for so long that every second try has been made. */
void world_check_calm(struct world *w);
