/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.h - decides the next operation on one CSI volume. Pure.
 *
 * A volume has a staging path, and a target path for each pod. The state of a path says what the disk and the driver's
 * responses prove about it. Every path that is found at a start is CSI_UNCERTAIN, so a restart needs no other code.
 */
#pragma once

#include "base/grpc.h"
#include "base/list.h"
#include "csi_messages.h"

#define CSI_NEVER INT64_MAX

/* A failed NodeStageVolume or NodePublishVolume never lowers the state. */
enum csi_state {
    CSI_ABSENT,
    CSI_RECORDED,  /* There may be a record, but the driver has refused every call. */
    CSI_UNCERTAIN, /* The driver may have mounted the volume. */
    CSI_STALE,     /* The volume was staged, but has been detached since. */
    CSI_MOUNTED,
};

enum csi_goal { CSI_KEEP, CSI_SET_UP, CSI_TEAR_DOWN }; /* the request of a target's pod */

struct csi_path { /* All times are on the boot clock. */
    struct list node;
    enum csi_state state;
    unsigned failures; /* This counts failed teardowns. The next attempt is at retry_ms. */
    int64_t retry_ms;
    /* The other members are for targets. */
    enum csi_goal goal;
    bool is_exclusive;   /* The access mode is ReadWriteOncePod. */
    bool is_expandable;  /* The volume is writable and has a claim. */
    const char *label;   /* The pod wants the volume mounted with this SELinux label, or NULL. */
    int64_t deadline_ms; /* The set-up does not wait any longer. */
    int64_t republish_ms, expand_ms, stats_ms;
};

struct csi_volume_state {
    struct list targets;  /* They take turns in this order. */
    struct list stagings; /* The first is in use. An inline volume has none, and only a kubelet leaves several. */
    char
        *label; /* All paths are mounted with this SELinux label, because they share one file system. It may be NULL. */
    uint32_t capabilities;
    uint64_t attachment_id; /* It identifies the last VolumeAttachment; 0: none. */
    bool has_capabilities;  /* They are fetched anew for each series of operations. */
    bool has_attachment;    /* It is fetched for each pod, because a watch can miss a detach that an attach follows. */
};

struct csi_facts {
    int64_t now_ms;
    int64_t registration_ms; /* Until then, a restarted agent expects the drivers to register again. */
    bool lacks_driver;       /* The driver is unknown or cannot be called, so the agent must unmount by itself. */
    bool may_unstage;        /* No unknown pod or record can have the volume. */
    bool knows_drivers;      /* The list of CSIDriver objects is complete. */
    bool is_registered, needs_attach, needs_republish;
    bool takes_label; /* The CSIDriver has seLinuxMount. */
    bool is_attached; /* The Node has the volume in both volumesAttached and volumesInUse. */
};

enum csi_op {
    CSI_NONE,
    CSI_GET_CAPABILITIES,
    CSI_GET_ATTACHMENT,
    CSI_SET_LABEL, /* The volume is not mounted anywhere, and gets the label that the target needs. */
    CSI_STAGE,
    CSI_PUBLISH,
    CSI_EXPAND,
    CSI_GET_STATS,
    CSI_UNPUBLISH,
    CSI_UNSTAGE,
    CSI_UNMOUNT, /* It replaces the two above if there is no driver. */
    CSI_REMOVE_RECORD,
    CSI_FAIL_UNREGISTERED,
    CSI_FAIL_IN_USE,
    CSI_FAIL_LABEL,
    CSI_FAIL_TIMEOUT,
    CSI_OP_NR,
};

struct csi_action {
    enum csi_op op;
    struct csi_path *path;   /* The operation works on this path. */
    struct csi_path *target; /* It works for this target's pod. A teardown has none. */
    int64_t wake_ms;         /* The plan can change at this time without any other event. */
};

struct csi_outcome {
    bool has_failed;
    enum grpc_code code; /* the driver's response; GRPC_OK if it was not called */
    int64_t now_ms;
    uint64_t chance; /* any 64 bits */
};

struct csi_action csi_plan(const struct csi_volume_state *v, const struct csi_facts *facts);
void csi_apply_outcome(struct csi_volume_state *v, const struct csi_action *a, const struct csi_outcome *outcome);
void csi_apply_capabilities(struct csi_volume_state *v, uint32_t capabilities);
void csi_apply_attachment(struct csi_volume_state *v, uint64_t id); /* id is 0 if the volume is detached. */
void csi_apply_goal(struct csi_volume_state *v, struct csi_path *target, enum csi_goal goal, int64_t now_ms);
bool csi_is_uncertain(enum grpc_code code); /* The call may have had its effect, or may still have it. */

static inline bool csi_supports(const struct csi_volume_state *v, enum csi_rpc_type capability)
{
    return v->capabilities & 1U << capability;
}
