/* SPDX-License-Identifier: Apache-2.0 */
/*
 * services.h - forwards the addresses and node ports of Services to their endpoints, with one nftables table.
 *
 * The table outlives the process. The next one reads it back, and changes only what differs.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/cidr.h"
#include "base/ip.h"
#include "rt/runtime.h"

struct buf;
struct err;
struct loop;
struct rt_network;
struct rt_services;

/* If several frontends have the same address and port, the first kind wins. */
enum rt_frontend_kind {
    /* No rule touches connections from the node itself, and other clients get the next kind. 0.0.0.0 and :: stand for
     * all addresses but cluster IPs. */
    RT_FRONTEND_BYPASS,
    RT_FRONTEND_CLUSTER_IP,
    RT_FRONTEND_NODE_PORT, /* Its address is 0.0.0.0 or ::, which stands for this node's addresses of that family. */
    RT_FRONTEND_LOAD_BALANCER,
    RT_FRONTEND_EXTERNAL_IP,
};

struct rt_endpoints { /* They have the family of their frontend. */
    const struct ip_endpoint *items;
    size_t len;
};

/* Beyond this, a consistent hash of the client's address chooses its endpoint, so a new endpoint takes over clients. */
#define LIMIT_AFFINITY_ENDPOINTS 1000

enum { RT_SERVICE_SHARDS = 26 };

/* One address and port of a Service. Connections are refused if it has neither cluster nor local endpoints. */
struct rt_frontend {
    enum rt_frontend_kind kind;
    enum rt_protocol protocol;
    struct ip_endpoint at; /* Port 0 stands for all other traffic to a cluster IP, which keeps its port. */
    bool local_policy;     /* The traffic policy for this kind is Local. */
    bool is_left_to_host;  /* for port 0 on a virtual node: its packets pass untranslated */
    /* Selects the map that holds its endpoints: 0 to RT_SERVICE_SHARDS. The kernel's time for listing a map grows with
     * the square of its size, but each further map needs its own chains. */
    uint8_t shard;
    struct rt_endpoints cluster, local;
    struct rt_endpoints serving; /* UDP flows to these continue too, though they may get no new ones. */
    const struct cidr *sources;  /* If there are any, other clients are dropped. */
    size_t sources_len;
    int affinity_s;        /* A client keeps its endpoint until it has been idle for so long. 0 turns that off. */
    bool affinity_by_hash; /* A plain hash applies below LIMIT_AFFINITY_ENDPOINTS, which saves a set for each. */
    uint64_t affinity_id;  /* The frontends of one Service port have the same, and so share their clients. */
};

#define RT_SERVICES_TABLE "-services"
struct rt_services_config {
    const char *table;  /* family inet; the bridge's name and RT_SERVICES_TABLE: rt_network_uninstall() finds it */
    const char *bridge; /* of this node's pods */
    bool loopback;      /* node ports are reached there, too, where they are host ports of a pod as well */
    /* If set, this is a virtual node, which translates only the connections that begin on it. Node ports are at these
     * addresses of its host. The list is NULL-terminated and borrowed. */
    const char *const *host_addresses;
    bool has_routed_pods; /* "bridge" is a pattern for their links. */
    const char *nft;      /* NULL: "nft" in PATH */
    /* Called on the loop when all changes are in force, or with the error of a repeated failure. Retries go on. It is
     * not called before rt_services_complete(), and must not free the object. */
    void (*on_sync)(void *user, const struct err *err);
    /* Called while changes keep coming, if all that was set before rt_services_complete() is in force. Optional. */
    void (*on_progress)(void *user);
    void (*on_empty)(void *user); /* The kernel has no rules of an earlier process that are worth keeping. Optional. */
    void *user;
};

/* Creates the bridge as soon as its range is known. That turns forwarding on, which a node without pods needs for
 * targets on other nodes. Call it after rt_network_adopted(). */
void rt_services_enable_forwarding(struct rt_network *n);
/* Keeps a network without pods from being ready until the second call. The host of a virtual node would translate a
 * pod's connections to Services, after NetworkPolicies have been applied to the wrong address. */
void rt_services_await(struct rt_network *n);
void rt_services_report_installed(struct rt_network *n);
/* Lists the addresses at which a virtual node's host serves node ports. The caller frees them. Blocking. */
int rt_services_host_addresses(const char *host_process, char ***ret, struct err *err);
/* Gives connection tracking kube-proxy's timeouts and at least its size, as far as the kernel allows that here. */
void rt_services_tune_conntrack(void);

struct rt_services *rt_services_new(struct loop *loop, const struct rt_services_config *config);
/* Replaces the frontends of one owner, such as a Service. Everything is copied. Each frontend changes atomically.
 * The part of owner before a slash names its tenant. The changes of different tenants take turns. */
void rt_services_set(struct rt_services *s, const char *owner, const struct rt_frontend *frontends, size_t len);
/* Replaces the ranges of cluster IPs. Packets to their unknown addresses are dropped. They would otherwise leave the
 * node, and their connection would stay untranslated even after its Service has arrived. Until the first call, the
 * ranges of an earlier process stay. */
void rt_services_set_ranges(struct rt_services *s, const struct cidr *ranges, size_t len);
/* All owners have been set. Until this call, the other rules of an earlier process stay. */
void rt_services_complete(struct rt_services *s);
/* Appends the numbers of dropped and rejected packets, in the Prometheus text format. It reads four short chains. */
void rt_services_write_metrics(struct rt_services *s, struct buf *out);
/* Returns the number of attempts to read or change the table that have failed. */
uint64_t rt_services_failures(const struct rt_services *s);
struct rt_service_claim { /* The members are borrowed until the next change. */
    const char *owner;
    const struct rt_frontend *frontend; /* NULL if nobody has claimed the address */
    bool is_pending;                    /* The kernel may not have this state yet. */
};
/* Returns the frontend that wins among those with this kind of match, protocol, address and port. */
struct rt_service_claim rt_services_find(const struct rt_services *s, const struct rt_frontend *like);
/* keep: connections go on, and a successor adopts the table; else it is deleted (blocking). NULL */
struct rt_services *rt_services_free(struct rt_services *s, bool keep);
