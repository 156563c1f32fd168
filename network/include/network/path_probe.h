/* SPDX-License-Identifier: Apache-2.0 */
/*
 * path_probe.h - packets that test the path to another node's pod network.
 *
 * That node's kernel responds to all of them, so it needs no agent and no CPU time for one. They differ in what a host
 * firewall must admit. No function blocks, and responses wait in the sockets until they are collected.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cidr.h"
#include "base/ip.h"

struct rt_path {
    struct ip_address source; /* the address of this node's bridge */
    struct cidr pods;         /* of the other node */
    struct ip_address target; /* that node's own address within pods */
    struct ip_address node;   /* its address outside of the pod network */
    uint16_t port;            /* the TCP port of its kubelet API */
    unsigned max_size;        /* the MTU of pods, unless the route has a lower one */
};

enum rt_probe_packet {
    RT_PROBE_LARGE_ECHO, /* ICMP echo requests to the target */
    RT_PROBE_SMALL_ECHO,
    /* UDP to a pod's address with a TTL of 1. It expires before the node's firewall, and never reaches a pod. */
    RT_PROBE_LARGE_EXPIRING,
    RT_PROBE_SMALL_EXPIRING,
    RT_PROBE_NOT_OFFLOADED, /* The same, but the kernel computes its checksum, and not the network card. */
    RT_PROBE_SYN,           /* TCP to the target. The handshake is not completed. */
    /* These bypass the pod network, and show whether the machine is there at all. */
    RT_PROBE_NODE_ECHO,
    RT_PROBE_NODE_SYN,
    RT_PROBE_PACKET_NR,
};

struct rt_probe_result {
    bool responded[RT_PROBE_PACKET_NR];
    bool port_is_closed; /* The response to RT_PROBE_NODE_SYN was a refusal. */
    unsigned size;       /* of the large packets, with their IP header */
    int error;           /* A negative errno: this machine cannot send the packets. */
};

struct rt_probe;
struct rt_probe *rt_probe_new(const struct rt_path *path);
struct rt_probe *rt_probe_free(struct rt_probe *p); /* NULL */
/* A packet that cannot be sent gets no response. One that is not TCP may be sent several times. */
void rt_probe_send(struct rt_probe *p, enum rt_probe_packet packet);
/* Returns all responses so far. Call it within 200 ms of a response to TCP, or the other server sees a client. */
const struct rt_probe_result *rt_probe_collect(struct rt_probe *p);

/*
 * A tap receives the responses to expiring packets before this machine's firewall, which may drop all of ICMP. Each
 * received packet passes its filter, and closing it takes some milliseconds, so it is a last resort.
 */
int rt_probe_tap_open(bool is_ipv4); /* Returns a descriptor, or a negative errno. */
/* Passes the responses on to their probes, of which any may be NULL. Returns whether one has got a response. */
bool rt_probe_tap_read(int tap, struct rt_probe *const *probes, size_t len);
