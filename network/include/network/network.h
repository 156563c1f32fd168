/* SPDX-License-Identifier: Apache-2.0 */
/*
 * network.h - gives a pod's network namespace its interface, address, routes and host ports.
 *
 * Three modes behind one table: the bridge is built in and needs no set-up; cni runs the plugins that
 * the node's administrator has configured; placeholders borrows the addresses of pods of a virtual node's
 * host. The namespace itself is made by the sandbox, which hands over its path.
 *
 * Calls follow the rules of rt/runtime.h: on the loop, never blocking, done() exactly once and later.
 *
 * What this component makes for a sandbox stands as text in the sandbox's own record, so that the remains of a killed
 * agent are found. CNI attachments outlive a boot, so they also have files on disk (collect.h).
 *
 *   plan() ─▶ recorded ─▶ attach() ─▶ recorded ─▶ … ─▶ detach() ─▶ no longer recorded ─▶ forget()
 *   start of the agent ─▶ adopt() each ─▶ adopted()
 *
 * The owner has one operation per sandbox under way at a time.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/cidr.h"
#include "base/err.h"
#include "base/json.h"
#include "rt/runtime.h"

struct buf;
struct loop;
struct rt_network;

#define RT_NETWORK_LINK_PREFIX    "oar"       /* of the built-in bridge's links to pods, by their names on the node */
#define RT_NETWORK_POLICIES_TABLE "-policies" /* follows the name of the bridge's table */

enum rt_network_mode { RT_NETWORK_BRIDGE, RT_NETWORK_CNI, RT_NETWORK_PLACEHOLDERS };

/* The chains of iptables that get rules for the bridge. Rules of ours in the other chains are removed. */
enum rt_forward_rules {
    RT_FORWARD_RULES_AUTO,   /* FORWARD if it drops packets, and Docker's chain for packets to Docker's bridges */
    RT_FORWARD_RULES_DOCKER, /* only Docker's chain */
    RT_FORWARD_RULES_NEVER,
};

struct rt_network_config {
    enum rt_network_mode mode;
    /* bridge */
    const char *bridge;      /* NULL: "oarsman0" */
    const char *cidr;        /* as for rt_network_set_cidr(); NULL: not known yet */
    const char *nft;         /* NULL: "nft" in PATH */
    const char *nft_table;   /* family inet; NULL: named as the bridge, so that two on one machine do
                              not collide */
    unsigned mtu;            /* 0: as rt_network_set_host() finds it */
    const char *cursor_path; /* a file on tmpfs for the last assigned addresses; NULL: none */
    /* Destinations that have a route back to the pods, so traffic to them keeps its source address. */
    struct rt_strings non_masquerade_cidrs;
    enum rt_forward_rules forward_rules;
    /* The machine is for other things, too. Other machines reach pods by their host ports alone, and a machine that
     * does not forward packets forwards those of pods alone. The caller makes sure that no program of the machine
     * listens on a host port. */
    bool guest;
    /* cni */
    const char *cni_conf_dir;       /* NULL: /etc/cni/net.d */
    struct rt_strings cni_bin_dirs; /* empty: /opt/cni/bin, /usr/lib/cni */
    int64_t cni_timeout_ms;         /* one plugin's run, and ADD gets twice as long; 0: 2 min */
    const char *record_dir;         /* on a disk, for the files of CNI attachments; NULL: none are written */
    const char *netns_dir;          /* where CNI_NETNS points to (/var/run/netns); NULL: to the pod's netns_path */
    /* If set, this process is in a container, and uses the CNI configuration and plugins of its host (host_cni.h). */
    const char *host_process;
    /* placeholders */
    const char *placeholder_dir; /* where their sockets appear (placeholder.h) */
};

/* Does not fail for problems that can be solved later (a missing configuration or program): see health. It blocks
 * for up to two seconds if CNI plugins are slow to respond to STATUS.
 * -EINVAL: a value of config is wrong. */
int rt_network_new(struct loop *loop, const struct rt_network_config *config, struct rt_network **ret, struct err *err);
/* For a process that is about to exit: runs the loop until a repair of the bridge has ended, without calling changed().
 * Otherwise rt_network_free() finishes only when the loop runs again. NULL */
void rt_network_drain(struct rt_network *n);
/* Attached pods stay attached. No operation may be under way. NULL */
struct rt_network *rt_network_free(struct rt_network *n);
DEFINE_CLEANUP(struct rt_network *, rt_network_free)

/* bridge: sets the node's pod CIDR, or one of each family with a comma between them: "10.85.0.0/16,fd00:85::/64". They
 * apply to pods that are planned from then on. Pods with addresses of an earlier range keep their network until they
 * are detached, but the cluster does not reach them any more: see rt_sandboxes_set_cidr().
 * -EINVAL. */
int rt_network_set_cidr(struct rt_network *n, const char *cidr, struct err *err);
/* bridge: while there is a reason, the bridge acts as if it had no range. It is not set up, and no pod gets
 * an address. Attached pods stay. The reason is copied, and becomes the health's message; NULL ends the hold. */
void rt_network_hold_range(struct rt_network *n, const char *reason);
/* bridge: the machine's own address. Where the configuration sets no MTU, pods get 1500, or that of the link with
 * this address, if it is less. It is read at each attachment. Copied. */
void rt_network_set_host(struct rt_network *n, const char *address);
struct rt_network_peers {
    const struct cidr *own; /* this node's pod CIDRs, as the peers route them */
    size_t own_len;
    const struct cidr *cidrs; /* the peers' pod CIDRs, of both families and in any order */
    size_t cidrs_len;
};
/* bridge: traffic to the peers keeps its source address while the bridge's range of that family is in peers->own. The
 * call replaces the earlier ones. The arrays are copied. Until the first call, a node with the built-in proxy keeps
 * the peers of its previous process, and the same holds for the tunnel port below. */
void rt_network_set_routed_peers(struct rt_network *n, const struct rt_network_peers *peers);
/* The same for peers that may be older than those of the previous process. They apply only if its table is lost. */
void rt_network_set_stored_peers(struct rt_network *n, const struct rt_network_peers *peers);
/* bridge: describes the node's tunnel; 0, 0: there is none. Pods cannot send to that UDP port beyond the bridge, and
 * WireGuard needs none. The default routes of new and running pods get mtu, unless they have a lower one. */
void rt_network_set_overlay(struct rt_network *n, unsigned port, unsigned mtu);
/* Whether packets for this address come here: it is of the node's range, or CNI assigns the addresses. */
bool rt_network_has_address(const struct rt_network *n, const char *address);

/* Returns the name of the interfaces at which the packets of pods arrive, as a pattern for nftables. */
const char *rt_network_pod_links(const struct rt_network *n);

/* Whether pods can spoof addresses, because this kernel has no NF_TABLES_BRIDGE. Known when the first pod has
 * been attached; changed() is called then. */
bool rt_network_is_trusting(const struct rt_network *n);

/* Passes packets between pods of the bridge through the inet hooks, and so through the machine's firewall, until the
 * bridge is deleted. Policies need that, and Services then keep a local client's address. It follows
 * rt_services_enable_forwarding(), and may be repeated. Returns 0, -EINPROGRESS, or -ENOTSUP without br_netfilter.
 * The other modes need nothing, and return 0. */
int rt_network_filter_bridged(struct rt_network *n);

/* bridge: why the node's IPv6 range is not used; NULL: it is used, or there is none. */
const char *rt_network_ipv6_error(const struct rt_network *n);

/* bridge: appends the metrics of the bridge and of all nftables tables, in the Prometheus text format. */
void rt_network_write_metrics(const struct rt_network *n, struct buf *out);

struct rt_network_health {
    bool ready;
    const char *message; /* for people, when not ready; lives until the next call */
};
struct rt_network_health rt_network_health(struct rt_network *n);
typedef void (*rt_network_changed_fn)(void *user); /* health may have changed */
void rt_network_on_change(struct rt_network *n, rt_network_changed_fn fn, void *user);

/* Returns how many pods can have an address at the moment, or -1 if that is not known. changed() reports a change. */
int64_t rt_network_pods_max(const struct rt_network *n);
/* placeholders: whether the sandbox's address is gone, or about to go. The sandbox must then be replaced. */
bool rt_network_is_lost(const struct rt_network *n, const char *sandbox_id);
typedef void (*rt_network_loss_fn)(void *user, const char *sandbox_id); /* It may be repeated. */
void rt_network_on_loss(struct rt_network *n, rt_network_loss_fn fn, void *user);

struct rt_network_pod {
    const char *sandbox_id; /* a file name; the identity of the attachment */
    const char *netns_path; /* a bind mount of the namespace, as cni has it */
    const char *uid, *name, *namespace_;
    const struct rt_port_mapping *ports; /* those with host_port 0 are ignored */
    size_t ports_len;
    uint64_t ingress_bits, egress_bits; /* a second, to the pod and from it; 0: as many as there are */
    /* cni: for plugins that ask for them */
    struct json_map annotations;
    const char *cgroup; /* its path in the hierarchy; NULL: none */
    struct rt_strings dns_servers, dns_searches, dns_options;
};
/* Chooses the address, the interface and the configuration; from now on they and the host ports are taken. ret: for
 * the sandbox's record, in the arena. A refusal (-EAGAIN: the network is not ready; -EADDRINUSE; -ENOSPC …) leaves
 * nothing. */
int rt_network_plan(struct rt_network *n, const struct rt_network_pod *pod, struct arena *arena, struct json_raw *ret,
                    struct err *err);
/* bridge: the addresses that plan() has chosen, valid until the next call for this sandbox. Empty with CNI. */
struct rt_strings rt_network_planned_addresses(const struct rt_network *n, const char *sandbox_id);
struct rt_attachment {
    struct rt_strings addresses; /* the primary one first ("10.85.0.7") */
    struct json_raw record;      /* takes the place of the planned one */
};
/* Carries out the plan. Result: struct rt_attachment. After a failure detach is due. */
struct rt_op *rt_network_attach(struct rt_network *n, const char *sandbox_id, const struct rt_call *call);
/* Undoes an attachment, from any state; an unknown sandbox is fine. netns_path may be NULL or gone already.
 * Result: none. */
struct rt_op *rt_network_detach(struct rt_network *n, const char *sandbox_id, const char *netns_path,
                                const struct rt_call *call);
/* Its record says that it is detached, or was never written: address and host ports are free. Unknown is fine. */
void rt_network_forget(struct rt_network *n, const char *sandbox_id);

/* Deletes the bridge's interface to a sandbox whose record is lost, so that its address can be reused. Blocking. */
void rt_network_delete_bridge_port(const char *sandbox_id);

/* At the start, for each sandbox whose record has a text of plan() or attach(). -ENOTSUP: of a newer version;
 * -EINVAL. */
int rt_network_adopt(struct rt_network *n, const char *sandbox_id, const struct json_raw *record, struct err *err);
/* bridge: after adopted(), for each pod that had addresses and may need a new sandbox, as after a reboot. Its next
 * plan() gets them again. Other pods get them only if no other address is free. The strings are copied. */
void rt_network_reserve(struct rt_network *n, const char *pod_uid, struct rt_strings addresses);
void rt_network_unreserve(struct rt_network *n, const char *pod_uid); /* The pod is gone. n may be NULL. */
/* That was all: repairs the bridge and the host ports that they share, soon. */
void rt_network_adopted(struct rt_network *n);

/* Deletes the bridge and the tables of host ports and services, for a process that leaves nothing behind (blocking,
 * turns the loop until all operations have ended; -EBUSY while a pod is attached). Absent ones are fine. Networks of
 * CNI plugins stay. */
int rt_network_uninstall(struct rt_network *n, struct err *err);
