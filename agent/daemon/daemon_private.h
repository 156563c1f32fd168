/* SPDX-License-Identifier: Apache-2.0 */
/* daemon_private.h - the state of the daemon, with one struct for each group of agent/, and its functions. */
#pragma once

#include "api_servers/api_servers.h"
#include "base/certificate.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/json.h"
#include "base/loop.h"
#include "base/proc.h"
#include "base/state_file.h"
#include "cgroups/cgroups.h"
#include "config/config.h"
#include "credentials/credentials.h"
#include "csi/csi.h"
#include "decide/virtual_node.h"
#include "events/events.h"
#include "eviction/eviction.h"
#include "instance/layout.h"
#include "io/cluster.h"
#include "k8s/client.h"
#include "k8s/quantity.h"
#include "k8s/watch.h"
#include "kubelet_api/server.h"
#include "network/network.h"
#include "node_status/node.h"
#include "pki/pki.h"
#include "pod/traffic.h"
#include "pod_wiring/runner.h"
#include "pods_api/pods_api.h"
#include "refs/accounts.h"
#include "refs/refs.h"
#include "routes/routes.h"
#include "runtime/stack.h"
#include "services/proxy.h"
#include "static/mirrors.h"
#include "static/static_pods.h"

/* The components of agent/machine. See machine.c. */
struct daemon_machine {
    struct machine_facts facts;         /* The node's name, addresses and capacity, as last measured. */
    struct fiber_group measurement;     /* rereads the facts */
    bool facts_are_stale;               /* Something has changed since the last measurement began. */
    bool reported_measure_error;        /* The current failure to measure them is in the log. */
    struct loop_fd address_changes;     /* A netlink subscription. */
    struct loop_timer address_debounce; /* Delays the measurement after a change of an address. */
    struct runtime_stack *runtime;      /* The container runtime with its images, cgroups and pod network. */
    struct write_retry plugin_dirs;     /* Creates the plugins' directories, and retries while the disk refuses. */
    struct plugin_handler plugin_handlers[3]; /* One for each type of plugin that can register. */
    struct plugins *plugins;                  /* Discovers the plugins' sockets. */
    struct pods_unit *pods_unit;              /* NULL if the pods are in no systemd unit. */
    struct loop_timer qos_refresh;            /* Periodically rewrites the limits of the QoS cgroups. */
    struct oom_watcher *oom_watcher;          /* NULL if the kernel's log cannot be read. */
    struct health *health;                    /* Detects that the agent is blocked. */
};

/* The node's client certificate, the kubelet API's serving certificate and its client CA. See certificates.c. */
struct daemon_certificates {
    char *identity_path;                /* The file with the client certificate and its key, or NULL. */
    bool identity_is_copy;              /* At the start, that file got a copy of the kubeconfig's certificate. */
    bool identity_needs_retry;          /* The client could not read the issued certificate. */
    bool renew_identity_at_once;        /* The kubeconfig embeds the certificate that is in use. */
    struct pki_bootstrapper *bootstrap; /* NULL once the node has an identity. */
    struct pki *client, *serving;       /* Each rotates a certificate. NULL if the agent does not rotate it. */

    struct certificate certificate;          /* The serving certificate from tlsCertFile, or the self-signed one. */
    struct file_stamp cert_stamp, key_stamp; /* The state of its files at the last check. */
    int64_t self_signed_checked_ms;          /* When the self-signed certificate was last checked; 0 forces a check. */
    bool issued;                             /* The server uses a certificate that the cluster has signed. */
    int64_t issued_until_s;                  /* When that certificate expires. */

    char *client_ca;                   /* NULL if clients cannot authenticate by certificate. */
    struct file_stamp client_ca_stamp; /* The state of its file at the last check. */

    struct fiber_group file_check; /* compares the files with the stamps */
    struct loop_timer check;       /* Periodically checks the client certificate and the clock. */
    char *expired;                 /* The logged message about an expired client certificate, or NULL. */
    int64_t ahead_s;               /* How far this clock is ahead of the API server's; 0 if they agree. */
};

/* The components of agent/cluster. See cluster.c. */
struct daemon_cluster {
    char *server_url;          /* The node's address is the one that reaches this URL. NULL if it is not known. */
    struct k8s_client *client; /* The API client with the node's identity. */
    struct k8s_client *proxy_client, *policy_client; /* They differ from client only on k3s and RKE2. */
    struct daemon_k3s *k3s;                          /* NULL in other clusters. */
    struct api_servers *api_servers;                 /* Fails over between API servers. May be NULL. */
    struct events *events;                           /* The event recorder. */
    struct daemon_certificates certificates;
};

/* The components of agent/pod. See pod.c. */
struct daemon_pod {
    struct cluster_api *cluster_api; /* Sends the pods' statuses, events and deletions to the API server. */
    struct runner *runner;           /* The pod manager with its providers and settings, and eviction. */
    struct pod_services services;    /* Shows the pods whether Services lead to them. */
    struct leftovers *leftovers;     /* Removes what the pods of an earlier boot have left on disk. */
};

/* The pod CIDRs of the bridge, each time separated by commas. Any string may be NULL. See pod_cidrs.c. */
struct daemon_ranges {
    char *applied;                   /* Those that replace the configured ones, and are stored on disk. */
    struct stored_file *file;        /* It has those, and is NULL until they change. */
    char *refused, *local_refusal;   /* Those that collide with this machine's network, and the message. */
    char *cluster_refusal;           /* The message about a collision with another node. */
    bool awaits_claim;               /* The configured ones have not been compared with those of other nodes yet. */
    struct loop_timer retry;         /* Checks the refused ones again. */
    struct loop_timer claim_timeout; /* Ends awaits_claim. */
};

/* The components of network. See network.c and pod_cidrs.c. */
struct daemon_network {
    struct daemon_ranges ranges;
    bool reported_spoofable_addresses;             /* The log says that pods can use each other's addresses. */
    struct rt_util_chains *util_chains;            /* NULL while the agent maintains no iptables chains. */
    struct policy_agent *policy;                   /* NULL if the agent does not enforce NetworkPolicies. */
    struct proxy *proxy;                           /* NULL if another program implements Services. */
    char *dns_program;                             /* The path of oarsman-dns, which the proxy borrows. */
    struct routes *routes;                         /* NULL if another program routes to other nodes. */
    struct pod_foreign_policies *foreign_policies; /* NULL unless a virtual node watches them. */
};

/* The components of agent/storage. See storage.c. */
struct daemon_storage {
    struct csi *csi; /* The CSI drivers and their volumes. */
};

/* The components of agent/resources. See resources.c. */
struct daemon_resources {
    struct devices *devices; /* Device plugins and resource claims. */
    struct pinning *pinning; /* The CPU, memory and topology managers. May be NULL. */
};

/* The components of agent/sources. See sources.c. */
struct daemon_sources {
    struct k8s_watch pod_watch;         /* The API server's pods that are bound to this node. */
    bool api_pods_ready;                /* The first list of that watch is complete. */
    struct static_pods *static_pods;    /* The pods from manifests. */
    bool static_pods_ready;             /* All manifests have been read once. */
    struct http_header *static_headers; /* The headers of requests for staticPodURL. */
    struct mirrors *mirrors;            /* The mirror pods of the static pods. */
    struct accounts *accounts;          /* Service accounts and their tokens, for credential providers. */
    struct credentials *credentials;    /* Registry credentials. */
    struct refs_api *refs;              /* The objects that pods refer to, such as ConfigMaps and Secrets. */
};

/* The components of agent/node. See node.c. */
struct daemon_node {
    struct node *status;              /* Maintains the Node object and its Lease. */
    struct image_gc *image_gc;        /* Removes unused images. */
    bool awaits_cloud_addresses;      /* The node has a cloud provider, and has not read its Node yet. */
    char **cloud_ips, **cloud_names;  /* From the Node. NULL until a cloud controller has given it an IP address. */
    struct stored_file *address_file; /* that of cloud_addresses.c, or NULL */
    struct arena *labels, *spec, *allocatable; /* Copies of the Node's parts, which the pods' settings borrow. */
    struct skipped_slots skipped_slots;        /* Of a virtual node with placeholder pods. */
};

/* The components of agent/server. See server.c. */
struct daemon_server {
    struct server *kubelet_api;      /* It also serves /healthz and the local socket. */
    struct webhook *webhook;         /* Authenticates and authorizes its requests through the API server. */
    struct write_retry local_socket; /* Creates the local socket, and retries while the disk refuses. */
    struct pods_api *pods_api;       /* Serves the Pods API socket. */
};

/* See memory.c. */
struct daemon_memory {
    struct loop_timer trim; /* Returns free pages to the kernel. */
    bool needs_second_trim; /* More memory becomes free when the pods' watches have ended. */
    bool maps_startup_code; /* The code that only the start needed is still locked in memory. */
};

/* See shutdown.c. */
struct daemon_shutdown {
    struct loop_signal sigterm, sigint;
    bool must_exit; /* One of those signals has arrived. */
    enum { SHUTDOWN_NONE, SHUTDOWN_DRAINING, SHUTDOWN_DRAINED } stage;
    struct inhibitor *inhibitor;        /* NULL if the pods have no grace period, and on a virtual node. */
    struct proc system_state;           /* Queries whether the machine is shutting down. */
    struct pods_shutdown_group *groups; /* The pods' grace periods, by priority. */
    size_t groups_len;                  /* 0 if the pods halt instead of ending. */
    int64_t pods_ended_ms;              /* When the last pod had ended. */
    struct loop_timer last_status;      /* Polls until the node's last status is stored. */
};

/* See halt.c. */
struct daemon_halt {
    size_t step;
    int64_t step_end_boot_ms;
    struct loop_timer poll;
    struct proc sync;
    bool is_flushing;
};

struct daemon {
    const struct config *config;
    struct loop *loop;
    struct daemon_memory memory;
    struct daemon_shutdown shutdown;
    struct daemon_halt halt;

    struct daemon_machine machine;
    struct daemon_cluster cluster;
    struct daemon_pod pod;
    struct daemon_network network;
    struct daemon_storage storage;
    struct daemon_resources resources;
    struct daemon_sources sources;
    struct daemon_node node;
    struct daemon_server server;
};

/* daemon.c has the order of the functions that are steps of the start. A parameter "user" is the daemon. */

/* ---- connection.c ---- */
void daemon_serve_connection(struct server *s, struct httpd_request *r);

/* ---- machine.c ---- */
int daemon_measure_machine(struct daemon *d, struct err *err);
int daemon_open_runtime(struct daemon *d, struct err *err);
int daemon_create_plugin_dirs(struct daemon *d, struct err *err);
/* Starts to register CSI drivers, device plugins and DRA drivers. */
void daemon_discover_plugins(struct daemon *d);
/* Sets the agent's oom_score_adj and the limits of the reserved cgroups, and follows the limits of all pods. */
int daemon_apply_node_limits(struct daemon *d, struct err *err);
void daemon_set_kernel_parameters(struct daemon *d);
void daemon_start_nri(struct daemon *d);
void daemon_preload_images(struct daemon *d);
/* Logs the settings that have no effect on this machine, and a missing address. */
void daemon_warn_about_machine(struct daemon *d);
int daemon_open_health(struct daemon *d, struct err *err);
/* Starts to measure again after each change of an address, and to report OOM kills. */
void daemon_watch_machine(struct daemon *d);
/* Measures the machine again and applies the changes. */
void daemon_refresh_machine(void *user);
/* Copies the machine's addresses and capacity into the settings of the pods and the network. */
void daemon_apply_facts(struct daemon *d);

/* ---- cluster.c ---- */
int daemon_read_server_url(struct daemon *d, struct err *err);
int daemon_open_cluster(struct daemon *d, struct err *err);
/* Lets the client's watches store their objects on disk, for a start without the API server. */
void daemon_enable_snapshots(const struct daemon *d, struct k8s_client *client);

/* ---- certificates.c ---- */
/* Creates the API client. If --kubeconfig has no identity, it is suspended until --bootstrap-kubeconfig has got one. */
int daemon_open_client(struct daemon *d, const struct k8s_client_opts *opts, struct err *err);
/* Reads the kubelet API's certificates, before anything on the machine is changed. */
int daemon_read_certificates(struct daemon *d, struct err *err);
/* Starts to renew the certificates that the cluster signs. */
void daemon_renew_certificates(struct daemon *d);
/* The node's addresses have changed: renews the serving certificate, which names them. */
void daemon_renew_addresses(struct daemon *d);
/* Reloads the certificates whose files have changed. */
void daemon_check_certificates(void *user);

/* ---- k3s.c ---- */
/* Sets proxy_client and policy_client, in every kind of cluster. */
int daemon_open_k3s(struct daemon *d, const struct k8s_client_opts *opts, struct err *err);
int daemon_send_to_k3s(void *user, struct http_call *call, const struct pki_subject *subject, const char *key,
                       struct err *err);
void daemon_flush_k3s(struct daemon *d);

/* ---- pod.c ---- */
void daemon_open_pod_reporting(struct daemon *d);
int daemon_open_pods(struct daemon *d, struct err *err);
/* Starts to remove what an earlier boot has left. */
void daemon_collect_leftovers(struct daemon *d);
/* An object or a volume that the pod refers to has changed. */
void daemon_on_refs_changed(void *user, const char *uid);

/* ---- network.c ---- */
int daemon_open_policy(struct daemon *d, struct err *err);
void daemon_start_policy(struct daemon *d);
void daemon_open_proxy_and_routes(struct daemon *d);
void daemon_put_network_metrics(void *user, struct buf *out); /* for both port 10250 and port 10249 */
void daemon_on_network_changed(void *user);
/* Starts to maintain the iptables chains, once. It is called when the node is known to be part of a cluster, because
 * only the cluster's pods use them and nothing removes them. */
void daemon_maintain_util_chains(struct daemon *d);
void daemon_restore_util_chains(struct daemon *d);

/* ---- foreign_policy.c ---- */
void daemon_watch_foreign_policies(struct daemon *d);

/* ---- pod_cidrs.c ---- */
/* Returns the path of the file with the last pod CIDRs. The caller frees it. */
char *daemon_pod_cidrs_path(const struct daemon *d);
/* Gives the bridge its stored CIDRs, and reserves the recorded pods' addresses. Call it before any pod starts. */
int daemon_restore_pod_addresses(struct daemon *d, struct err *err);
void daemon_use_pod_cidrs(struct daemon *d, const struct k8s_node *node);
/* Both return NULL if there are none. */
const char *daemon_configured_pod_cidrs(const struct daemon *d);
const char *daemon_pod_cidrs_in_use(const struct daemon *d);
void daemon_on_range_claim(void *user, const char *usable, const char *refusal); /* see struct routes_opts */
bool daemon_pod_cidrs_are_refused(const struct daemon *d);
void daemon_pod_cidrs_trouble(const struct daemon *d, struct buf *ret); /* Appends a line if they collide. */

/* ---- storage.c ---- */
void daemon_open_csi(struct daemon *d);

/* ---- resources.c ---- */
int daemon_open_pinning(struct daemon *d, struct err *err);
int daemon_open_devices(struct daemon *d, struct err *err);

/* ---- sources.c ---- */
/* Creates the clients for mirror pods, registry credentials and the objects that pods refer to. */
int daemon_open_sources(struct daemon *d, struct err *err);
/* Starts to feed pods from the API server and from manifests to the pod manager. */
void daemon_start_pod_sources(struct daemon *d);
/* Starts the watch of the API server's pods, unless their statuses would have the wrong hostIP. */
void daemon_watch_pods(struct daemon *d);

/* ---- node.c ---- */
int daemon_check_node_resources(struct daemon *d, struct err *err);
void daemon_open_node(struct daemon *d);
/* Returns the node's reference for events, in which the UID is the node name. */
struct k8s_object_reference daemon_node_reference(const struct daemon *d);
/* Something that the node's status reports has changed: volumes, devices or the NetworkPolicy condition. */
void daemon_on_node_outdated(void *user);

/* ---- cloud_addresses.c ---- */
int daemon_restore_cloud_addresses(struct daemon *d, struct err *err);
void daemon_store_cloud_addresses(struct daemon *d);

/* ---- server.c ---- */
int daemon_open_kubelet_api(struct daemon *d, struct err *err);
int daemon_open_pods_api(struct daemon *d, struct err *err);
int daemon_open_local_socket(struct daemon *d, struct err *err);

/* ---- metrics.c ---- */
/* Writes the page /metrics, except for the volumes' statistics. */
void daemon_put_metrics(void *user, struct buf *out);

/* ---- sleep_metrics.c ---- */
void daemon_put_sleep_metrics(const struct daemon *d, struct buf *out);

/* ---- memory.c ---- */
void daemon_memory_init(struct daemon_memory *m, struct loop *loop);
/* Pods have used memory. Free pages are returned to the kernel a few seconds after the last call. */
void daemon_memory_used(struct daemon_memory *m);
/* Returns the size of all allocated blocks. Unlike the resident size, it excludes freed and quarantined memory. */
size_t daemon_heap_bytes(void);
/* In a build with AddressSanitizer, ends the process with a report if a block is unreachable. _exit() skips that. */
void daemon_check_leaks(void);

/* ---- shutdown.c ---- */
/* SIGTERM and SIGINT stop the loop. If the machine shuts down and pods have a grace period, they end first. It also
 * takes the inhibitor lock. */
int daemon_handle_stop_signals(struct daemon *d, struct err *err);

/* ---- halt.c ---- */

/* Stops all containers for a shutdown of the machine, and then the loop. */
void daemon_halt(struct daemon *d);
int64_t daemon_halt_seconds(void); /* the longest time that this takes */
