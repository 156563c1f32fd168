/* SPDX-License-Identifier: Apache-2.0 */
/*
 * services.h - Service addresses, in one table of nftables beside that of the host ports.
 *
 * Packets to a service's address and port go to one of its targets; without a target the connection is refused at once.
 * A cluster IP belongs to no machine, so its other ports are refused too. An external address may be a machine's, so
 * its other ports are left alone. Changes are made by difference, in one transaction each.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/cleanup.h"
#include "rt/runtime.h"

struct err;
struct loop;
struct rt_network;
struct rt_services;

struct rt_service_target {
    const char *address;
    int port; /* 0: the one that was asked for */
};
struct rt_service {      /* one port of a service */
    const char *address; /* NULL: every address of this node but its loopback: a node port */
    enum rt_protocol protocol;
    int port;         /* 0: every port of every protocol */
    int sticky_s;     /* a caller keeps its target until it has been quiet for so long; 0: it does not */
    bool keep_source; /* A node port or external address does not masquerade. Its targets are on this node. */
    const struct rt_service_target *targets;
    size_t targets_len;
    bool external; /* The address is an external IP or a load balancer's, not a cluster IP. */
};

#define RT_SERVICES_TABLE "-services"
struct rt_services_config {
    const char *table;  /* family inet; the bridge's name and RT_SERVICES_TABLE: rt_network_uninstall() finds it */
    const char *bridge; /* of this node's pods */
    bool loopback;      /* node ports are reached there, too, where they are host ports of a pod as well */
    const char *nft;    /* NULL: "nft" in PATH */
};

/* Creates the bridge as soon as its range is known. That turns forwarding on, which a node without pods needs for
 * targets on other nodes. Call it after rt_network_adopted(). */
void rt_services_enable_forwarding(struct rt_network *n);

struct rt_services *rt_services_new(struct loop *loop, const struct rt_services_config *config);
/* Removes the reject rules of an earlier process that could block a machine, such as the API server. Its other rules
 * stay. Does nothing after rt_services_set(). It blocks briefly. */
int rt_services_unblock(struct rt_services *s, struct err *err);
/* Replaces all services; any order. Copies. done: the rules are in force, or err; may be NULL. */
void rt_services_set(struct rt_services *s, const struct rt_service *services, size_t len,
                     void (*done)(void *user, const struct err *err), void *user);
/* keep: connections go on, and a successor replaces the table; else it is deleted (blocking). NULL */
struct rt_services *rt_services_free(struct rt_services *s, bool keep);
