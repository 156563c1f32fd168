/* SPDX-License-Identifier: Apache-2.0 */
/*
 * network_internal.h - an operation, and what a mode is.
 *
 * A mode plans, attaches and detaches; network.c has the steps that all modes share. A record names the mode
 * that made it, so that a node whose mode was changed still cleans up.
 */
#pragma once

#include "base/fiber.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "kernel/nft.h"
#include "kernel/nft_transaction.h"
#include "network/network.h"
#include "network_record.h"
#include "pods/bridge/allocator.h"
#include "pods/bridge/masquerade.h"
#include "pods/bridge/monitor.h"
#include "pods/cni/cni.h"
#include "pods/placeholder/pool.h"

/* An attachment or a detachment. Its steps run in a fiber that is never cancelled, because the sandbox's next operation
 * must not find them half done. */
struct net_op {
    struct rt_network *n;
    struct arena *arena;
    const char *sandbox_id;
    const char *netns_path; /* of a detachment; NULL: as recorded */
};

struct network_mode {
    const char *name;
    struct rt_network_health (*health)(struct rt_network *n);
    /* Refuses a pod, or completes its record. Nothing is made yet. */
    int (*plan)(struct rt_network *n, struct network_record *want, struct arena *arena, struct err *err);
    /* Carries out the operation's record. */
    int (*attach)(const struct net_op *op, struct err *err);
    /* Undoes that record, from any state. The record stays. */
    int (*detach)(const struct net_op *op, struct err *err);
};
extern const struct network_mode network_bridge, network_cni, network_placeholders;

struct rt_network {
    struct loop *loop;
    const struct network_mode *mode;
    struct map records;  /* sandbox id → struct network_record; see there */
    struct map leaving;  /* sandbox id → itself: their host ports are not mapped any more */
    unsigned operations; /* under way */
    rt_network_changed_fn changed;
    void *changed_user;
    rt_network_loss_fn lost;
    void *lost_user;
    char message[ERR_MSG_MAX];     /* of health */
    bool has_source_check;         /* see transit/transit.c */
    bool awaits_services;          /* see rt_services_await() */
    bool closing;                  /* The repair of the bridge frees the network when it ends. */
    struct {                       /* bridge */
        char *name, *table, *host; /* host: as rt_network_set_host() has it; NULL: not known */
        unsigned mtu;              /* 0: as the machine's link has it */
        unsigned host_mtu;         /* The MTU that was found for host is cached until host_mtu_until_ms. */
        int64_t host_mtu_until_ms, next_check_ms;
        bool has_range, link_ready, nft_ready, nft_coming, nft_found;
        bool serves; /* The node forwards for Services, so the bridge does not wait for the first pod. */
        bool guest, trusting, enabled_forwarding[BRIDGE_FAMILIES];
        bool wants_filter, has_filter;         /* see rt_network_filter_bridged() */
        bool peers_are_stored, table_was_lost; /* see rt_network_set_stored_peers() */
        bool must_recreate;                    /* The table may hold objects that are not ours. */
        int tunnel_port;                       /* 0: none; -1: not known yet */
        unsigned tunnel_mtu;
        const char *ipv6_error; /* static */
        char *hold_reason;      /* see rt_network_hold_range() */
        struct nft_watch watch;
        struct bridge_monitor monitor;
        enum rt_forward_rules forward_rules;
        int forward_rules_failures; /* in a row */
        bool ports_outdated;        /* The bridge has been recreated, without the ports of running pods. */
        struct loop_timer repair_retry;
        int repair_failures;  /* in a row; message has the last one */
        struct fiber *repair; /* NULL: none is due or running */
        bool localnet, repair_again;
        bool link_outdated, peers_outdated; /* what the next repair has to do, besides a table that is not ready */
        bool flows_outdated;                /* bridge_sweep_sources() follows the next repair. */
        struct bridge_ranges ranges;
        struct bridge_allocator allocator;
        char *cursor_path;
        struct bridge_masquerade masquerade;
        unsigned generation;                 /* It grows when the bridge and its table become outdated. */
        struct bridge_intervals table_peers; /* as in the last change of the table; NULL items: not known */
        int table_tunnel_port;               /* likewise */
        unsigned replacements;               /* It counts the batches that replace the whole table. */
        int nft_socket;                      /* -1: not open, or lent to an operation */
        bool nft_socket_lent;
        struct nft_runner nft;
        struct list unlink_waiting; /* the requests for the next batch of unlink.c */
        struct fiber_group unlinker;
    } bridge;
    struct { /* cni */
        char **bin_dirs, *record_dir, *netns_dir, *host_process;
        int64_t timeout_ms;
        struct cni_watch watch;
        struct cni_status status;
        struct cni_collector *collector; /* NULL: stale attachments are not collected */
    } cni;
    struct placeholder_pool placeholders;
};

/* The record is valid until it is replaced. Only the operation itself does that. */
static inline const struct network_record *net_op_record(const struct net_op *op)
{
    return network_record_get(&op->n->records, op->sandbox_id);
}

/* ---- network.c ---- */
void network_destroy(struct rt_network *n);                      /* the last step of rt_network_free() */
const struct network_mode *network_mode_named(const char *name); /* NULL: unknown */
void network_changed(struct rt_network *n);

/* ---- transit/transit.c ---- */
bool network_has_transit(const struct rt_network *n);

/* ---- placeholder/mode.c ---- */
void network_on_placeholders_changed(struct placeholder_pool *pool);
