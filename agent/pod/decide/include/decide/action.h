/* SPDX-License-Identifier: Apache-2.0 */
/*
 * action.h - what can be done for a pod, as data.
 *
 * An action works on one lane: each container is a lane of its own, and so are the sandbox, the volumes, the
 * API object and the remains. At most one action is under way in a lane (a stop may be repeated with a shorter
 * grace). Every action may be asked for again after the agent died in the middle of it. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "decide/containers.h"
#include "decide/reasons.h"

enum pod_act {
    ACT_NONE,
    /* lane: a container */
    ACT_IMAGE_CHECK, /* whether it is present and may be used */
    ACT_IMAGE_PULL,
    ACT_CONTAINER_CREATE,   /* attempt */
    ACT_CONTAINER_START,    /* id */
    ACT_CONTAINER_PRE_STOP, /* id, grace_ms: its preStop hook alone, while the stop itself waits for its turn */
    ACT_CONTAINER_STOP,     /* id, grace_ms */
    ACT_CONTAINER_REMOVE,   /* id: of one that no longer runs; its log goes with the pod or when another is two ahead */
    /* lane: the image (prefetch.h) */
    ACT_PREFETCH_CHECK, /* image */
    ACT_PREFETCH_PULL,  /* image */
    /* lane: the sandbox */
    ACT_SANDBOX_CREATE, /* attempt */
    ACT_SANDBOX_STOP,   /* id */
    ACT_SANDBOX_REMOVE, /* id */
    /* lane: resources of what runs */
    ACT_RESIZE, /* to what the pod has been allocated (resize.h) */
    /* lane: volumes */
    ACT_VOLUMES_PREPARE_EARLY, /* without their tokens, so that containers can be created meanwhile */
    ACT_VOLUMES_PREPARE,
    ACT_VOLUMES_TEARDOWN,
    /* lane: the contents of volumes */
    ACT_VOLUMES_REFRESH, /* It keeps ConfigMaps, Secrets and tokens current while another volume fails or waits. */
    /* lane: the pod's directory */
    ACT_DIRECTORY_REMOVE,
    /* lane: the API */
    ACT_API_DELETE, /* the object, with its UID as the condition and no grace */
    ACT_FORGET,     /* the record: the pod is over */
    ACT_NR,
};
const char *act_name(enum pod_act act); /* "container.create", for logs and tests */

enum pod_lane {
    LANE_CONTAINER, /* one for each */
    LANE_PREFETCH,  /* one for each image */
    LANE_SANDBOX,
    LANE_RESIZE,
    LANE_VOLUMES,
    LANE_CONTENTS,
    LANE_DIRECTORY,
    LANE_API,
    LANE_NR,
};
enum pod_lane act_lane(enum pod_act act);

struct pod_action {
    enum pod_act act;
    const char *container; /* name; NULL but in the lane of a container */
    const char *id;        /* borrowed from observed or record; of a creation: the sandbox */
    uint32_t attempt;
    int64_t grace_ms;
    struct image_want image; /* borrowed from the pod */
};

struct pod_event { /* about the pod, or one of its containers */
    enum pod_reason reason_id;
    const char *container;              /* NULL: the pod */
    const char *kind_list;              /* "containers", "initContainers": for the fieldPath */
    const char *message;                /* in the arena */
    const struct json_map *annotations; /* NULL: none */
    const char *earlier; /* the message of an event that this is news of; NULL: it is an event of its own */
};

struct pod_events {
    struct pod_event *items; /* heap */
    size_t len, cap;
    struct arena *arena; /* borrowed */
};
void pod_events_add(struct pod_events *e, const char *container, const char *kind_list, enum pod_reason reason_id, ...);
void pod_events_done(struct pod_events *e);

/* How an action ended. */
struct pod_result {
    enum pod_act act;
    const char *container;
    const char *image;  /* of a prefetch */
    int code;           /* 0, or negative errno */
    const char *reason; /* CamelCase of the failure, NULL: none given */
    const char *message;
    bool reported; /* ACT_CONTAINER_START: that it has started was said already, before its hook */
    /* of the check or the pull of an image */
    const char *image_id;  /* NULL: not here */
    const char *image_ref; /* a digest reference if it has one, else image_id */
    uint64_t image_bytes;
    /* of a prepare: one for each volume that a container used when it began */
    const struct volume_result *volumes;
    size_t volumes_len;
};
