/* SPDX-License-Identifier: Apache-2.0 */
/* csi_private.h - what the files of csi/ share. */
#pragma once

#include "base/arena.h"
#include "base/grpc.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/work.h"
#include "csi/csi.h"
#include "csi_messages.h"
#include "k8s/backoff.h"
#include "k8s/rest.h"
#include "k8s/storage.h"
#include "k8s/watch.h"
#include "k8s/writer.h"

#define CSI_LOG "kubernetes.io/csi: " /* a kubelet's messages begin so */

enum { CSI_TIMEOUT_MS = 120 * 1000 }; /* of each call of a driver */

/* ---- drivers.c: which are here ---- */

enum csi_driver_state {
    CSI_DRIVER_ASKED,     /* for the id of this machine */
    CSI_DRIVER_PUBLISHED, /* its id is on the way to the API server */
    CSI_DRIVER_READY,
};

struct csi_driver {
    struct list node;
    struct csi *csi;
    const struct plugin *plugin; /* its name and endpoint; lives as long as this */
    enum csi_driver_state state;
    uint64_t version; /* the highest it supports; ordered */
    struct grpc_ask ask;
    struct loop_timer refresh; /* it is asked again, where the CSIDriver says so */
    struct arena *arena;       /* of the next two */
    const char *node_id;
    struct json_map topology; /* sorted */
    int64_t max_volumes;      /* 0: not known */
    bool on_the_way;          /* the run of node_info.c that is under way has it */
};
struct csi_driver *csi_driver_find(const struct csi *c, const char *name); /* that is ready; NULL: there is none */
const struct k8s_csi_driver *csi_driver_object(const struct csi *c, const char *name); /* NULL: there is none */
void csi_driver_ask_again(struct csi *c, const char *name);                            /* how many volumes it takes */
bool csi_is_attachable(const struct csi *c, const char *name);
struct csi_method {
    const char *name; /* of the Node service */
    const struct protobuf_type *request, *response;
};
void csi_call(struct csi *c, const char *driver, struct grpc_ask *ask, grpc_done_fn done,
              const struct csi_method *method, const void *request);
uint32_t csi_can(const struct csi_capabilities *c); /* a set for csi_has() */
/* The driver may still be at it, or have done it. */
static inline bool csi_is_uncertain(enum grpc_code code)
{
    return code == GRPC_CANCELLED || code == GRPC_DEADLINE_EXCEEDED || code == GRPC_UNAVAILABLE ||
           code == GRPC_RESOURCE_EXHAUSTED || code == GRPC_ABORTED;
}
static inline bool csi_has(uint32_t can, enum csi_can one)
{
    return can & 1u << one;
}
/* From node_info.c: what a driver has said about this node is known to the API server, or why not. */
void csi_driver_on_published(struct csi_driver *d, const struct err *err);

/* ---- node_info.c: what the API server knows of them ---- */

struct csi_node_publisher {
    struct k8s_call call;
    enum csi_node_step {
        CSI_GET_NODE,
        CSI_PATCH_NODE,
        CSI_GET_CSI_NODE,
        CSI_DELETE_CSI_NODE,
        CSI_CREATE_CSI_NODE,
        CSI_PATCH_CSI_NODE,
    } step;
    bool known;         /* the CSINode is there */
    bool wanted;        /* something has changed */
    bool running;       /* through the steps */
    bool replaces;      /* entries that may not change are taken out first */
    bool has_replaced;  /* This run has taken them out. */
    bool fixed_limit;   /* The server has refused to change a driver's volume limit in this run. */
    char **removed;     /* names of drivers that have gone */
    size_t removed_len; /* of them those that this run takes out */
    char *node_uid;     /* NULL: the node is not registered yet */
    unsigned tries;
    struct loop_timer retry;
    struct k8s_writer writer; /* limits how often a run starts */
};
void csi_publish_init(struct csi *c);
void csi_publish_done(struct csi *c);
void csi_publish(struct csi *c); /* soon, if it is not under way */
void csi_publish_without(struct csi *c, const char *driver);

/* A map that stays sorted. value NULL: the key goes. */
void csi_map_set(struct json_map *map, const char *key, const char *value, struct arena *arena);

/* ---- places.c: folders and notes of volumes. Blocking, but for the paths ---- */

#define CSI_DATA_FIELDS(F)                                   \
    F(value, const char *, spec_name, "specVolID", 0)        \
    F(value, const char *, volume_handle, "volumeHandle", 0) \
    F(value, const char *, driver, "driverName", 0)          \
    F(value, const char *, node_name, "nodeName", 0)         \
    F(value, const char *, attachment, "attachmentID", 0)    \
    F(value, const char *, lifecycle, "volumeLifecycleMode", 0)
JSON_STRUCT(csi_data, CSI_DATA_FIELDS);

struct csi_place {
    char *dir;  /* of the note; NULL: a link is the note */
    char *path; /* what a driver is told */
    char *link; /* to a pod's disk; NULL: it has files */
    bool staging;
};
void csi_place_done(struct csi_place *p);
void csi_place_staging(struct csi_place *ret, const char *root, const struct csi_data *data, bool block);
void csi_place_publishing(struct csi_place *ret, const char *root, const char *uid, const char *name, bool block);
int csi_place_record(const struct csi_place *p, const struct csi_data *data, struct err *err);
int csi_place_forget(const struct csi_place *p, struct err *err); /* -EBUSY: it is still mounted */
char *csi_hash(const char *text);                                 /* SHA-256 in hex; caller owns */

struct csi_found {
    const char *uid, *name; /* of the pod, NULL: for all; of the volume as its folder has it */
    const char *dir;        /* of its note */
    struct csi_data data;
    bool block;
};
struct csi_found_list { /* strings lie in the arena */
    struct arena *arena;
    struct csi_found *items;
    size_t len, cap;
    bool has_damaged; /* A volume is missing from the list, because its vol_data.json is damaged. */
};
void csi_found_done(struct csi_found_list *l);
/* The caller releases *ret also after an error. uid NULL: of all pods. */
int csi_find_published(const char *root, const char *uid, struct csi_found_list *ret, struct err *err);
int csi_find_staged(const char *root, struct csi_found_list *ret, struct err *err);

/* ---- take_down.c: volumes of the node, and how they go ---- */

struct csi_device { /* a volume on this node, for however many pods */
    struct list node;
    struct csi *csi;
    char *driver, *handle;
    char *name; /* as the Node's status has it */
    struct csi_place place;
    size_t holds;        /* volumes of pods that are it */
    bool busy;           /* it is being staged, or taken away */
    bool noted;          /* its note is on the disk: the driver may have staged it */
    bool staged;         /* for certain: since this agent has started, and nobody has asked to unstage it */
    int64_t bytes;       /* as large as its file system is on this node; 0: nobody has looked yet */
    struct grpc_ask ask; /* to take it away */
    struct loop_timer retry;
    struct backoff backoff;
};
struct csi_device *csi_device_hold(struct csi *c, const struct csi_data *data, bool block);
void csi_devices_load(struct csi *c);
void csi_tidy(struct csi *c); /* what no pod has goes, soon */

/* place, data: copied. data NULL: the note is removed. */
void csi_places_start(struct csi *c, const struct csi_place *place, const struct csi_data *data, work_done_fn done,
                      void *user);

struct csi_take_down {
    struct list node;
    struct csi *csi;
    char *uid;
    csi_done_fn done;
    void *user;
    struct tidying *search; /* under way */
    struct csi_unpublishing *items;
    size_t len, left;
    struct err err;
};
void csi_take_down_wake(struct csi_take_down *t);
void csi_volumes_done(struct csi *c); /* the end of it all */

/* ---- set_up.c: volumes of pods ---- */

struct csi_set_up { /* a call of csi_set_up() */
    size_t left;
    struct err err;
    struct loop_defer answer;
    csi_done_fn done;
    void *user;
};

enum { CSI_IDLE = 1000 };

struct csi_use { /* a volume of a pod, until that is taken down */
    struct list node;
    struct csi *csi;
    struct k8s_object *pod, *persistent; /* the latter NULL: an inline volume */
    const struct k8s_volume *volume;     /* in pod, as uid and name are */
    const char *uid, *name;
    bool block, read_only;
    struct arena *lasting;
    struct csi_data data;
    struct csi_place place;
    struct csi_device *device; /* NULL: not yet, or inline */
    bool published, to_own, republishes;
    bool lacks_driver;

    struct csi_set_up *owner; /* NULL: nobody waits for it */
    size_t step;              /* CSI_IDLE: none is under way */
    bool waits;               /* for a change */
    bool cancelled;
    bool stages; /* it has made its device busy */
    struct k8s_call call;
    struct grpc_ask ask;
    struct loop_timer deadline; /* of waiting */
    struct loop_timer again;    /* to be looked at, and perhaps published again */
    bool first_look;            /* soon after it was published: that is not repeated yet */
    uint32_t can;               /* what its driver can do */
    struct k8s_object *claim;   /* it has grown, and its file system is to follow; else NULL */
    bool grown_elsewhere;       /* another node has told the claim already */
    bool cannot_grow;           /* while it is in use */
    bool has_room;              /* the next one is known */
    struct volume_room room;
    struct arena *arena; /* of this way, like all that follows */
    struct json_map publish_context, secrets, tokens;
    size_t tokens_len;
    const char *secret_for, *secret_namespace, *secret_name;
    const char *failed_doing, *failure;
};
enum csi_pace { CSI_GOES_ON, CSI_UNDER_WAY, CSI_WAITS, CSI_FAILED }; /* what a step answers */
void csi_use_next(struct csi_use *u);                                /* a step that was under way has succeeded */
/* done gets the answer, and calls csi_use_next(). A request that cannot be made ends the way. */
enum csi_pace csi_use_request(struct csi_use *u, k8s_done_fn done, const struct k8s_request *request);
struct csi_volume_capability csi_use_capability(const struct csi_use *u);
struct csi_use *csi_use_find(const struct csi *c, const char *uid, const char *name);
void csi_use_wake(struct csi_use *u);
void csi_use_cancel(struct csi_use *u);
void csi_use_free(struct csi_use *u);

/* ---- size.c: its last steps ---- */

enum csi_pace csi_expand_look(struct csi_use *u);
enum csi_pace csi_expand_announce(struct csi_use *u);
enum csi_pace csi_expand(struct csi_use *u);
enum csi_pace csi_expand_finish(struct csi_use *u);
enum csi_pace csi_ask_room(struct csi_use *u);

struct csi {
    struct csi_opts opts;
    struct loop *loop;
    struct http_pool *pool;
    struct list drivers;
    struct k8s_watch objects; /* CSIDriver */
    struct csi_node_publisher publisher;
    char **node_in_use, **node_attached; /* volumes that the API server has for this node */
    struct list devices, uses, takes_down;
    char **failed; /* pods whose volumes could not be taken down */
    struct list works;
    struct tidying *tidying; /* NULL: none is under way */
    bool tidy_again;
    bool devices_loaded;          /* The staged volumes have been read from the disk. */
    struct loop_timer tidy_retry; /* after an error in reading the disk */
    bool pods_known;
    struct loop_defer wake;
};
void csi_wake(struct csi *c); /* whoever waits looks again, soon */
