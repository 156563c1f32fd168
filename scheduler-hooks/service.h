/* SPDX-License-Identifier: Apache-2.0 */
/* service.h - the program around the pure part: commands, watches on the cluster, the planner, the webhook. */
#pragma once

#include "base/certificate.h"
#include "base/httpd.h"
#include "k8s/client.h"
#include "k8s/watch.h"
#include "k8s/writer.h"
#include "world.h"

/* ---- main.c: commands and flags ---- */

struct options {
    const char *file; /* the argument that is no flag */
    bool label_runtimes;
    const char *objects, *kubeconfig, *config, *listen, *observe, *gate; /* NULL: not given */
};

int service_run(const struct options *o, struct err *err); /* 0, or -errno with one line in err */

/* ---- cluster_view.c: the nodes and pods of a running cluster, followed by two watches ---- */

struct cluster_view {
    struct hook_config config;
    struct world world;
    struct loop *loop;
    struct k8s_client *client;
    struct k8s_watch nodes, pods;
    /* Set before the loop runs; may be NULL. */
    void (*on_listed)(struct cluster_view *s); /* both lists are complete */
    void (*on_node)(struct cluster_view *s, const struct hook_node *now);
    void (*on_pod)(struct cluster_view *s, const struct hook_pod *now);
    void (*on_trouble)(struct cluster_view *s, const char *kind, const struct err *err); /* once, until it is over */
    int64_t trouble_since_ms; /* since when the watches fail; 0: they work */
};
/* kubeconfig: path; NULL: this runs in a pod, with a service account. config: path, or NULL. s is filled also on
 * failure, and ends with cluster_view_done(). */
int cluster_view_open(struct cluster_view *s, const char *kubeconfig, const char *config, struct err *err);
void cluster_view_done(struct cluster_view *s);
DEFINE_CLEANUP_DONE(struct cluster_view, cluster_view_done)
bool cluster_view_listed(const struct cluster_view *s);

/*
 * ---- planner.c: gives every pod that waits for a plan its node, and removes its gate ----
 *
 * The node is a hint (status.nominatedNodeName), then the gate goes, and any scheduler binds the pod there if it fits,
 * else elsewhere. The pod alone shows the next step, so a later planner finishes the work of a dead one, and several
 * may plan at a time: a hint names the version of the pod that it is for, so only one succeeds, and the others wait.
 */
#define PLANNER_LANES 8 /* requests at a time */

struct planner_lane {
    struct k8s_call call;
    struct planner *planner;
    struct k8s_object *pod; /* NULL: idle */
    char *node;             /* its hint; NULL: none */
    bool released;
};

struct planner {
    struct cluster_view *view;
    /* Both may be NULL. node: NULL: there was none for it. */
    void (*on_placed)(struct planner *p, const struct hook_pod *pod, const char *node);
    /* No pod waits any more; or err says why some do, and it is tried again. */
    void (*on_idle)(struct planner *p, const struct err *err);
    struct loop_timer timer;   /* waits for the rest of an application's pods */
    int64_t first_ms;          /* since when it waits for them; 0: it does not */
    struct k8s_object **queue; /* pods, in plan_order() */
    size_t len, cap, next;
    struct planner_lane lanes[PLANNER_LANES];
    struct err err;
};
void planner_init(struct planner *p, struct cluster_view *view);
void planner_on_pod(struct planner *p, const struct hook_pod *pod); /* any pod that has changed */
void planner_run(struct planner *p);                                /* plans all waiting pods now */
void planner_stop(struct planner *p);

/*
 * ---- webhook.c: makes the API server call this service ----
 *
 * It listens with a certificate of its own, for the host in the MutatingWebhookConfiguration "oarsman-hooks", and adds
 * that certificate to the trusted ones there (caBundle). The key never leaves the process. Several services have a
 * certificate each, and the newest ones stay.
 */
#define WEBHOOK_CONFIGURATION "oarsman-hooks"

struct webhook {
    struct k8s_client *client;
    struct httpd *httpd;
    struct httpd_listen listen; /* without a certificate */
    char *address;
    struct k8s_watch watch;
    struct k8s_call call;
    struct k8s_writer writer; /* A CA injector or a GitOps tool may undo each write. */
    struct loop_timer again;
    struct certificate certificate;
    char *host; /* of the certificate; NULL: not known yet */
    int64_t made_ms;
};
void webhook_start(struct webhook *w, struct k8s_client *client, struct httpd *httpd,
                   const struct httpd_listen *listen);
void webhook_stop(struct webhook *w); /* also when it was never started */
