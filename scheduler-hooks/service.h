/* SPDX-License-Identifier: Apache-2.0 */
/* service.h - the parts that do I/O: commands, cluster watches, the planner and the webhook. */
#pragma once

#include "base/certificate.h"
#include "base/httpd.h"
#include "k8s/client.h"
#include "k8s/watch.h"
#include "k8s/writer.h"
#include "world.h"

/* ---- main.c: commands and flags ---- */

struct options {
    const char *file; /* This is the positional argument. */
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
    void (*on_trouble)(struct cluster_view *s, const char *kind, const struct err *err); /* It runs once per outage. */
    int64_t trouble_since_ms; /* The watches have failed since this time. It is 0 while they work. */
};
/* kubeconfig is a path, or NULL to use the pod's service account. config is a path or NULL. Call cluster_view_done()
 * even after a failure. */
int cluster_view_open(struct cluster_view *s, const char *kubeconfig, const char *config, struct err *err);
void cluster_view_done(struct cluster_view *s);
DEFINE_CLEANUP_DONE(struct cluster_view, cluster_view_done)
bool cluster_view_listed(const struct cluster_view *s);

/*
 * ---- planner.c: nominates a node for every gated pod, and removes its scheduling gate ----
 *
 * The planner sets status.nominatedNodeName and then removes the gate. Any scheduler binds the pod to that node if it
 * fits, and elsewhere if not. All state is in the pod, so a planner can finish the work of one that died. Several may
 * run at once: a nomination carries the pod's resourceVersion, so only one succeeds and the others wait.
 */
#define PLANNER_LANES 8 /* requests at a time */

struct planner_lane {
    struct k8s_call call;
    struct planner *planner;
    struct k8s_object *pod; /* NULL: idle */
    char *node;             /* This is the nominated node, or NULL. */
    bool released;
};

struct planner {
    struct cluster_view *view;
    /* Both callbacks may be NULL. node is NULL if no node fits the pod. */
    void (*on_placed)(struct planner *p, const struct hook_pod *pod, const char *node);
    /* It runs when no pod is waiting, or with the error that left some waiting. The planner then retries. */
    void (*on_idle)(struct planner *p, const struct err *err);
    struct loop_timer timer;   /* waits for the rest of an application's pods */
    int64_t first_ms;          /* The wait began at this time. It is 0 if the planner is not waiting. */
    struct k8s_object **queue; /* pods, in plan_order() */
    size_t len, cap, next;
    struct planner_lane lanes[PLANNER_LANES];
    struct err err;
};
void planner_init(struct planner *p, struct cluster_view *view);
void planner_on_pod(struct planner *p, const struct hook_pod *pod); /* Call it for every pod that changes. */
void planner_run(struct planner *p);                                /* plans all waiting pods now */
void planner_stop(struct planner *p);

/*
 * ---- webhook.c: makes the API server call this service ----
 *
 * The webhook generates a certificate for the host in the MutatingWebhookConfiguration "oarsman-hooks", and adds it
 * to the caBundle there. The key never leaves the process. Each replica has its own certificate, and the caBundle
 * retains the newest ones.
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
    char *host; /* This is the certificate's host name, or NULL until it is known. */
    int64_t made_ms;
};
void webhook_start(struct webhook *w, struct k8s_client *client, struct httpd *httpd,
                   const struct httpd_listen *listen);
void webhook_stop(struct webhook *w); /* Accepts a webhook that was never started. */
