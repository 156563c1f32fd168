/* SPDX-License-Identifier: Apache-2.0 */
/*
 * worker.h - one pod and what is under way for it. Private to execute/.
 *
 * A call is one answer that is waited for. It knows its pod, and a pod its calls: a pod that goes first leaves its
 * calls without one, and their answers are dropped.
 */
#pragma once

#include "base/arena.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "decide/admission.h"
#include "decide/note.h"
#include "decide/plan.h"
#include "decide/resources.h"
#include "decide/status.h"
#include "k8s/writer.h"
#include "pod/pinning.h"
#include "pod/pods.h"

struct report {          /* one computed status, self-contained */
    struct arena *arena; /* NULL: none */
    const struct k8s_pod_status *status;
    uint64_t revision; /* see report.c */
};
void report_done(struct report *r);

struct pod_boost { /* See boost.c. */
    bool is_used;  /* A run of the pod has been boosted. */
    bool in_flight;
    unsigned failures;
    const char *cause; /* of the last step */
    int64_t retry_boot_ns;
    int64_t pod_quota_us; /* of the pod's cgroup; 0 if unknown */
};

struct pod_worker {
    struct pods *all;
    struct list dirty;            /* in all->dirty */
    struct list waiting;          /* in all->waiting */
    struct pod_worker *same_name; /* the next pod with this namespace and name; NULL: none */
    struct k8s_object *object;    /* with the resources that were allocated; NULL: unknown */
    struct k8s_object *desired;   /* as its source has it, when it asks for other resources; NULL: it does not */
    int64_t desired_boot_ns;      /* since when */
    bool in_source;
    bool unwanted;        /* its source has said so */
    int64_t came_boot_ns; /* when admission was first asked about it; 0: never */
    struct pod_record *record;
    struct rt_runtime *backend;        /* It is set from the first pass on. */
    bool backend_is_stale;             /* That backend could not be reached at the last pass. */
    bool has_foreign_images;           /* An image action of an earlier backend has not been discarded yet. */
    const struct rt_container **ended; /* those in the runtime, with their last words; counted */
    size_t ended_len, ended_cap;
    bool has_containers; /* at the last pass */
    char *waits_for;     /* why nothing was done for it then; NULL: something was, or all is well */
    struct loop_timer wake;
    struct list calls;
    int64_t qos_group_milli;                 /* what it adds to the group of its class, as of the last pass */
    struct memory_controls qos_group_memory; /* likewise */
    struct admission_requests requests;      /* as of the last pass, if has_requests */
    bool has_requests;
    struct pod_boost boost;

    struct report status, sent, server; /* see report.c */
    bool status_in_object;              /* The object shows the final status, so the three reports are empty. */
    bool status_in_flight;
    bool status_shown;   /* the object has shown the status since it was computed */
    bool status_doubted; /* it has not in time, and the status was sent once more for that */
    struct loop_timer doubt;
    struct retry status_retry;
    struct k8s_writer status_writer;
    uint64_t status_hash, status_revision; /* of the status that was computed last */
    int64_t status_since_boot_ns;          /* since when the server has not had the newest */

    uint64_t pinning_warning; /* hash of the last one that an event has reported */

    uint64_t saved;          /* hash of the record as it is on the disk; 0: there is none */
    int64_t unsaved_boot_ns; /* since when the file has not held the newest; 0: it does */
    bool save_in_flight;
    enum pod_verdict saving_verdict; /* of the record that was written last */
    struct rt_ids saving_users;      /* likewise */
    char *save_error;                /* why the last save failed, as it was logged; NULL: it did not */
    bool object_unsaved;
    bool probed;             /* probes were given, and may be asked */
    bool checked;            /* unsupported was computed for this object */
    uint64_t unknown_fields; /* hash of those that an event has named */
    bool has_checked_fields; /* An object from the source has been checked for unknown fields. */
    char *devices_awaited;   /* why it has to wait for devices, as somebody was told; NULL: it has not */
    bool is_wanted;          /* At the last pass its source listed it, and it was not ending. */
    bool has_ended;          /* Its containers and its sandbox had stopped for good at the last pass. */
    bool users_failed;       /* the last sandbox with a user namespace of its own, or a first container in it */
    bool forgotten;          /* nothing is begun any more; it is freed when its logs are gone */
};

struct pods {
    const struct pod_settings *settings;
    const struct pod_ports *ports;
    struct map workers; /* by UID */
    /* A node can have thousands of finished pods. Whatever runs for each pod or event uses one of these indexes. */
    struct map active;   /* by UID: the pods that were not finished at their last pass */
    struct map by_name;  /* by "namespace/name": the first of a chain */
    struct list waiting; /* the pods that wait for admission or for a resize */
    struct list dirty;
    struct loop_defer round;
    struct loop_timer rotate;
    int64_t looked_boot_ns; /* when all logs were last checked; 0: never */
    struct list calls;      /* whose pod has gone */
    bool stopped;           /* nothing is begun any more */
    bool sources_ready;
    struct loop_timer first_list; /* While it runs, pods without a sandbox wait for the API server. */
    struct {                      /* shutdown.c */
        bool begun;
        const struct pods_group *groups;
        size_t groups_len, group; /* whose turn it is */
        int64_t until_boot_ms;
        struct loop_timer timer;
        void (*done)(void *user);
        void *user;
    } shutdown;
    struct {                           /* resources.c */
        int64_t burstable_milli;       /* the sum of qos_group_milli over all pods */
        struct memory_controls memory; /* the sum of the protections in qos_group_memory */
        struct qos_groups have;
        bool busy;           /* one is being written */
        bool failed[QOS_NR]; /* it waits to be tried again */
        enum qos writing;
        struct rt_resources written;
        struct loop_timer again;
        pods_limited_fn limited; /* NULL: nobody */
        void *limited_user;
        pods_protected_fn on_protected; /* may be NULL */
        void *protected_user;
    } qos_groups;
    pods_gone_fn gone; /* NULL: nobody */
    void *gone_user;
    pods_doubt_fn doubt; /* NULL: what the settings say of the node is believed */
    void *doubt_user;
    pods_reconciled_fn reconciled; /* may be NULL */
    void *reconciled_user;
    struct pods_starts starts;
};

static inline const struct k8s_pod *worker_pod(const struct pod_worker *w)
{
    return w->object ? K8S_OBJECT_AS(w->object, k8s_pod) : NULL;
}
/* Where the status of the pod goes, and its deletion. */
static inline struct pod_cluster *worker_cluster(const struct pod_worker *w)
{
    const struct pod_ports *ports = w->all->ports;
    return ports->mirrors && w->object && pod_is_static(worker_pod(w)) ? ports->mirrors : ports->cluster;
}
struct pod_worker *worker_get(const struct pods *p, const char *uid);   /* NULL: none */
struct pod_worker *worker_next(const struct pods *p, size_t *i);        /* from i = 0 on; NULL: there is no other */
struct pod_worker *worker_next_active(const struct pods *p, size_t *i); /* likewise, without the finished pods */
/* Updates the indexes after a pass. A finished pod has only its record and logs left, and nothing to send. */
void worker_index(struct pod_worker *w, bool is_finished);
void worker_free(struct pod_worker *w);
void worker_dirty(struct pod_worker *w);
/* Resources have become free: pods that wait for some are reconciled, the most important first. */
void pods_room(struct pods *p);

struct translate_container_out;
struct pod_call {
    struct list node;
    struct pods *all;
    struct pod_worker *worker; /* NULL: it has gone */
    struct k8s_object *object; /* kept alive; may be NULL */
    enum pod_act act;
    char *container;
    char *id;
    uint32_t attempt;
    struct rt_op *op;      /* NULL: none of the runtime's is under way */
    int64_t asked_boot_ns; /* when the runtime was asked for what the call is about; 0: it has answered */
    struct arena *arena;
    const char *resolv_conf;        /* of the node, for a sandbox; in the arena; NULL: none */
    const char *missing_secrets;    /* of a pull, in the arena: NULL: none */
    bool wasm_first;                /* likewise, as in struct rt_pull_request */
    struct rt_pull_progress pulled; /* likewise */
    uint64_t pulled_told_bytes;     /* what of it the event shows */
    struct rt_auths auths;          /* The pod's credentials for an access check, in the arena. */
    bool has_auths, is_offline;
    struct err err;                     /* of a step, until the action ends */
    const struct rt_container *ended;   /* an end that waits for its last words; counted */
    const struct rt_container *removed; /* as it was; counted. NULL: there was none */
    /* of a hook */
    bool hooked;   /* it is under way */
    bool reported; /* that the container has started */
    int64_t hook_began_ms, grace_ms;
    struct loop_timer grace;
    void (*started)(struct pod_call *call);
    void (*stop)(struct pod_call *call, int64_t grace_ms);
    struct call_resize *resize; /* resources.c; in the arena */
    /* of a creation; in the arena */
    const struct translate_container_out *made;
    size_t images_mounted;  /* of container_image_at(), but for its own */
    const char **env_files; /* as pod_facts has them; so many variables have been read: */
    size_t env_read;
    bool image_has_uid;
    int64_t image_uid;
    const char *image_username;
};
struct pod_call *call_new(struct pod_worker *w, enum pod_act act, const struct pod_action *a);
void call_free(struct pod_call *c);
/* Runs fn with c->grace after a second, and returns true, unless the pod has gone or the call is older than max_ms. */
bool call_retry(struct pod_call *c, int64_t max_ms, void (*fn)(struct loop_timer *t));

/* ---- backend.c ---- */

/* Returns the handler of the pod's RuntimeClass, or NULL if it has none or that is not known. */
const char *worker_handler(const struct pod_worker *w, struct arena *arena);
/* Sets w->backend and returns its health. lists_are_stale is set only if the backend may have a part of the pod. */
struct rt_health worker_update_backend(struct pod_worker *w, struct arena *arena);

/* ---- image.c ---- */

void check_pod_image(struct pod_call *call);
void pull_pod_image(struct pod_call *call);
struct image_want call_wanted_image(const struct pod_call *call);
/* Returns the value for the container status's imageID. */
const char *call_image_ref(const struct pod_call *call, const struct rt_image *image);

/* ---- act.c ---- */

void act_start(struct pod_worker *w, const struct pod_action *a);
void act_end(struct pod_call *call, const struct err *err, const struct rt_image *image); /* frees the call */
void act_end_kept(struct pod_call *call);                                  /* with call->err, if it has one */
void act_on_answer(void *user, const struct err *err, const void *result); /* ends the call: for struct rt_call */
void act_cancel_starts(struct pod_worker *w); /* pulls and preparations of a pod that is no longer to be started */

void create_sandbox(struct pod_call *call); /* create.c */
void create_container(struct pod_call *call);

/* ---- resources.c ---- */

void resize_start(struct pod_call *call);

void qos_groups_init(struct pods *p);
/* Sets what the worker adds to the QoS cgroups. pod is NULL if it holds no resources. */
void qos_groups_set_request(struct pod_worker *w, const struct k8s_pod *pod);
void qos_groups_follow(struct pods *p); /* pods, or what the node can give, may have changed */

/* hook.c: calls stop() when the container's preStop hook has ended, or has none; with what is left of the grace */
void hook_then_stop(struct pod_call *call, int64_t grace_ms, void (*stop)(struct pod_call *call, int64_t grace_ms));
/* Runs the postStart hook; started() or, when it has failed, stop() comes later. false: there is none, and neither
 * comes. */
bool hook_after_start(struct pod_call *call, void (*started)(struct pod_call *call),
                      void (*stop)(struct pod_call *call, int64_t grace_ms));
void hook_cancel(struct pod_call *call);              /* its hook, if one is under way */
void hook_say(struct pod_call *call, enum word word); /* about its container */

/* ---- boost.c ---- */

/* Removes the CPU quota from the configuration of a new run, if its pod requests that and the node allows it. */
void boost_configure(struct pod_call *call, const struct container_ref *c, struct rt_container_config *config);
/* Starts the next change of a quota. Returns the boot time at which it needs another pass, or 0. */
int64_t boost_reconcile(struct pod_worker *w, const struct pod_observed *seen, const struct now *now);

/* ---- pinning.c ---- */

void pods_listen_to_allocators(struct pods *p, const struct pod_devices_listener *listener); /* of devices and CPUs */
void pods_liveness_changed(struct pods *p);
enum pinning_result worker_request_pinning(struct pod_worker *w, struct arena *arena, struct refusal *ret);
void worker_observe_pinning(struct pod_worker *w, struct pod_observed *seen, struct arena *arena);
struct compute_facts worker_compute_facts(const struct pod_worker *w);
void pinning_configure(struct pod_call *call, const struct container_ref *c, struct rt_container_config *config);
/* Returns why the node's policies make the resize infeasible, or NULL. */
const char *worker_resize_obstacle(const struct pod_worker *w, const struct k8s_pod *desired);

/* ---- report.c ---- */

void report_events(struct pod_worker *w, const struct pod_events *events);
void report_warning(struct pod_worker *w, enum word word, const char *message); /* about the pod */
void report_annotated(struct pod_worker *w, enum word word, const char *message,
                      const struct json_map *annotations);                     /* likewise; NULL: without */
void report_warnings(struct pod_worker *w, enum word word, const char *lines); /* an event for each; NULL: none */
bool report_compute(struct pod_worker *w, const struct pod_observed *seen,
                    const struct now *now); /* true: the status has changed */
void report_save(struct pod_worker *w, const struct now *now);
int64_t report_save_held_until(const struct pod_worker *w); /* as report_held_until() */
void report_on_doubt(struct loop_timer *t);
void report_check(struct pod_worker *w);                       /* the object is a new one */
void report_send(struct pod_worker *w, const struct now *now); /* after the save */
int64_t report_held_until(const struct pod_worker *w);         /* boot time; 0: it is not held back */

/* ---- reconcile.c ---- */

void reconcile_pod(struct pod_worker *w);
/* What the runtime has of the pod; borrowed until the loop's next round. */
const struct rt_container *observe_find(const struct pod_worker *w, const char *id); /* NULL: there is none */
struct rt_sandbox_list observe_sandboxes(const struct pod_worker *w);                /* newest first */
/* Those of its addresses that the pod is known by, in the arena; returns how many. */
size_t observe_addresses(const struct pod_worker *w, const struct rt_sandbox *s, struct arena *arena,
                         const char *const **ret);
void observe_done(struct pod_worker *w);

void log_rotate_start(struct pods *p); /* log_rotate.c */

/* ---- pods.c: where a pod's files lie; in the arena ---- */

const char *path_of_termination_log(const struct pods *p, const char *uid, const char *container, uint32_t attempt,
                                    struct arena *arena);
const char *path_of_logs(const struct pods *p, const char *namespace_, const char *name, const char *uid,
                         struct arena *arena);
const char *path_of_log_link(const struct pods *p, const char *namespace_, const char *name, const char *container,
                             const char *id, struct arena *arena); /* NULL: there are no links */
