/* SPDX-License-Identifier: Apache-2.0 */
/* daemon_private.h - the state of the daemon. Private to daemon/. */
#pragma once

#include "api_servers/api_servers.h"
#include "base/certificate.h"
#include "base/file.h"
#include "base/json.h"
#include "base/loop.h"
#include "base/proc.h"
#include "base/state_file.h"
#include "cgroups/cgroups.h"
#include "config/config.h"
#include "credentials/credentials.h"
#include "csi/csi.h"
#include "events/events.h"
#include "eviction/eviction.h"
#include "instance/layout.h"
#include "io/cluster.h"
#include "k8s/client.h"
#include "k8s/quantity.h"
#include "k8s/watch.h"
#include "network/network.h"
#include "node/node.h"
#include "pki/pki.h"
#include "pods_api/pods_api.h"
#include "proxy/proxy.h"
#include "refs/accounts.h"
#include "refs/refs.h"
#include "routes/routes.h"
#include "runner/runner.h"
#include "runtime/stack.h"
#include "server/server.h"
#include "static/mirrors.h"
#include "static/static_pods.h"

/* The kubelet API's certificate and trusted clients, and the state of the files that they were read from. */
struct trust {
    struct certificate certificate;
    struct file_stamp cert_seen, key_seen;
    char *client_ca; /* NULL: clients cannot authenticate by certificate */
    struct file_stamp client_ca_seen;
    char *identity_path;                /* the file with the client certificate and its key; NULL: there is none */
    bool identity_is_copy;              /* At the start, that file got a copy of the kubeconfig's certificate. */
    bool identity_needs_retry;          /* The client could not read the issued certificate. */
    bool renew_identity_at_once;        /* The kubeconfig embeds the certificate that is in use. */
    struct pki_bootstrapper *bootstrap; /* NULL: the node has an identity */
    struct pki *client, *serving;       /* NULL: not renewed here */
    bool issued;                        /* the server uses a certificate that the cluster has signed */
    int64_t issued_until_s;             /* how long that is valid */
    int64_t own_checked_ms;             /* when the self-signed certificate was checked */
    struct loop_timer check;            /* of the identity and the clock */
    char *expired;                      /* the reported message about an expired identity; NULL: it is valid */
    int64_t ahead_s;                    /* how far our clock is ahead of the cluster's, as it was reported */
};

/* ---- memory.c ---- */
struct daemon_memory {
    struct loop_timer trim;
    bool trim_again;
    bool holds_start; /* the code that the start has run is still mapped */
};
void daemon_memory_init(struct daemon_memory *m, struct loop *loop);
void daemon_memory_used(
    struct daemon_memory *m); /* by pods: what is free again is returned when they have calmed down */
/* Returns the size of all allocated blocks. Unlike the resident size, it excludes freed and quarantined memory. */
size_t daemon_heap_bytes(void);
/* In a build with AddressSanitizer, ends the process with a report if a block is unreachable. _exit() skips that. */
void daemon_check_leaks(void);

struct daemon {
    const struct config *config;
    struct machine_facts facts;
    char *server_url;                /* the node's address is the one that reaches it; NULL: not known */
    bool unmeasurable;               /* it was reported that the machine cannot be measured */
    char **cloud_ips, **cloud_names; /* from the Node; NULL until a cloud controller has given it an IP address */
    bool awaits_cloud_addresses;     /* The node has a cloud provider, and has not read its Node yet. */
    struct loop_fd addresses;
    struct loop_timer addresses_settle;
    struct loop *loop;
    struct loop_signal terminate, interrupt;
    struct k8s_client *client;
    struct k8s_client *proxy_client, *policy_client; /* They differ from client only on k3s. */
    struct daemon_k3s *k3s;
    struct api_servers *api_servers; /* may be NULL */
    struct events *events;
    struct cluster_api *cluster;
    struct mirrors *mirrors;
    struct static_pods *static_pods;
    struct http_header *static_headers; /* of requests for them */
    bool static_ready, listed;          /* the sources that are complete */
    struct accounts *accounts;
    struct credentials *credentials;
    struct refs_api *refs;
    struct runtime_stack *stack;
    char *range;                      /* the last spec.podCIDR that the network was given; NULL: none */
    uint64_t skipped_cni_config_hash; /* of the last error that was logged; 0: there is none */
    bool reported_trusting;           /* that pods can use each other's addresses */
    struct rt_util_chains *util_chains;
    struct devices *devices;
    struct pinning *pinning;     /* may be NULL */
    struct policy_agent *policy; /* NULL: the agent does not enforce NetworkPolicies. */
    struct runner *runner;
    struct leftovers *leftovers;
    struct node *node;
    struct image_gc *image_gc;
    struct csi *csi;
    struct plugin_handler plugin_handlers[3];
    struct plugins *plugins;
    struct write_retry plugin_dirs;
    struct k8s_watch pod_watch;
    struct proxy *proxy; /* NULL: another program implements Services */
    char *dns_program;
    struct routes *routes;                          /* NULL: another program routes to other nodes */
    struct arena *labels, *node_spec, *allocatable; /* hold the copies that pods' settings borrow from */
    struct trust trust;
    struct webhook *webhook;
    struct server *server;
    struct pods_api *pods_api;
    struct write_retry local_socket;
    struct health *health;
    struct daemon_memory memory;
    bool terminating;
    struct oom_watcher *oom_watcher; /* NULL: the kernel's log cannot be read */
    struct pods_unit *pods_unit;     /* NULL: the pods are in no systemd unit */
    struct loop_timer qos_refresh;
    struct proc system_state; /* machine.c */
    struct pods_shutdown_group *shutdown_groups;
    size_t shutdown_groups_len; /* 0: pods run on */
    struct loop_timer last_status;
    int64_t pods_shut_down_ms;
};

/* Ends the loop. If the machine shuts down and pods have time for that, it ends them first. */
void daemon_terminate(struct daemon *d);
/* Reads the kubelet API's certificates, before anything of the machine is changed. */
int daemon_read_certificates(struct daemon *d, struct err *err);
/* Creates the API client. If --kubeconfig has no identity, it is suspended until --bootstrap-kubeconfig has got one. */
int daemon_open_client(struct daemon *d, const struct k8s_client_opts *opts, struct err *err);
/* Of the file with the last spec.podCIDRs. Caller owns. */
char *daemon_range_path(const struct daemon *d);
/* Gives the bridge its stored ranges, and reserves the recorded pods' addresses. Call it before any pod starts. */
int daemon_restore_pod_addresses(struct daemon *d, struct err *err);
void daemon_use_pod_cidrs(struct daemon *d, const struct k8s_node *node);
/* Starts to renew the certificates that the cluster signs. */
void daemon_renew_certificates(struct daemon *d);
/* The node's addresses have changed: renews the serving certificate, which names them. */
void daemon_renew_addresses(struct daemon *d);
/* Copies the facts into the settings of pods and network. */
void daemon_apply_facts(struct daemon *d);
/* Takes over the addresses that a cloud controller has given the Node. pods_settings_changed() must follow. */
void daemon_apply_cloud_addresses(struct daemon *d, const struct k8s_node *node);
/* The agent's own place when memory is short, and the limits of the groups that something is reserved for. */
int daemon_protect_machine(struct daemon *d, struct err *err);
/* Measures the machine again and applies changes. user: the daemon. */
void daemon_measure_machine(void *user);
/* Starts to measure again after each change of an address, and to report system-wide OOM kills. */
void daemon_watch_machine(struct daemon *d);
/* Reads certificates again if their files have changed. user: the daemon. */
void daemon_check_certificates(void *user);
/* builtin_network.c */
int daemon_open_policy(struct daemon *d, struct err *err);
void daemon_open_proxy_and_routes(struct daemon *d);
void daemon_enable_snapshots(const struct daemon *d, struct k8s_client *client);
/* k3s.c. The first function sets proxy_client and policy_client in every kind of cluster. */
int daemon_open_k3s(struct daemon *d, const struct k8s_client_opts *opts, struct err *err);
int daemon_send_to_k3s(void *user, struct http_call *call, const struct pki_subject *subject, const char *key,
                       struct err *err);
void daemon_flush_k3s(struct daemon *d);
/* pinning.c */
int daemon_open_pinning(struct daemon *d, struct err *err);
uint64_t daemon_numa_affinity(void *user, const char *pod_uid, const char *container);

/* metrics.c: the page /metrics, but for volumes. user: the daemon. */
void daemon_put_metrics(void *user, struct buf *out);
int daemon_serve(struct daemon *d, struct err *err);
/* Starts to maintain the iptables chains, once. It is called when the node is known to be part of a cluster, because
 * only the cluster's pods use them and nothing removes them. */
void daemon_maintain_util_chains(struct daemon *d);
/* Starts to collect what an earlier boot has left. */
void daemon_collect_leftovers(struct daemon *d);
/* Starts to feed pods from the API server and from manifests. */
void daemon_find_pods(struct daemon *d);
/* Starts the watch of the API server's pods, unless their statuses would have the wrong hostIP. */
void daemon_watch_pods(struct daemon *d);
