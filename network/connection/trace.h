/* SPDX-License-Identifier: Apache-2.0 */
/* trace.h - what the parts of a diagnosis share. */
#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "base/local_addresses.h"
#include "connection/connection.h"
#include "k8s/service_brief.h"
#include "operand.h"
#include "policy/inquiry.h"
#include "routes/view.h"
#include "services/proxy.h"

struct tracer {
    const struct connection_opts *opts;
    struct arena *arena;
    struct policy_inquiry *policies;
    struct proxy_view proxy;
    const struct routes_view *routes; /* NULL on a virtual node */
    struct local_addresses node_addresses;
    size_t traced_endpoints;
    bool is_pending; /* Some rule that it has read may not be in the kernel yet. */
};

/* Of the steps of one connection, the greatest counts. */
enum outcome {
    OUTCOME_ALLOWED,
    OUTCOME_UNKNOWN,
    OUTCOME_DEGRADED, /* It is established, but loses its large packets. */
    OUTCOME_REFUSED,
    OUTCOME_DROPPED,
    OUTCOME_UNREACHABLE, /* The client gets an ICMP error or a timeout, whatever the policies say. */
    OUTCOME_NR,
};
extern const char *const connection_outcome_names[OUTCOME_NR];

/* ---- host.c ---- */

enum host_kind {
    HOST_THIS_NODE,
    HOST_LOCAL_POD,
    HOST_REMOTE_POD,
    HOST_OTHER_NODE,
    HOST_UNASSIGNED, /* The address is in a node's pod CIDR, but no pod has it. */
    HOST_OUTSIDE,
};

struct host {
    enum host_kind kind;
    struct ip_address address;
    const char *name;        /* "pod shop/web", "node n1" or the address */
    const char *label;       /* the name with the address */
    struct routes_peer peer; /* Its node is NULL unless the address belongs to another node. */
};

struct host host_identify(struct tracer *t, const struct ip_address *address);
bool host_is_pod(const struct host *host);
bool host_is_on_this_node(const struct host *host);
bool tracer_is_node_address(const struct tracer *t, const struct ip_address *address);
/* Returns the source address that the kernel chooses for a destination, or one of length 0 if it has no route. */
struct ip_address node_source_address(const struct ip_address *destination);

/* ---- resolve.c ---- */

struct party_port {
    enum rt_protocol protocol;
    uint16_t number; /* 0 stands for a ping. */
};

struct party {                    /* The arrays are in the tracer's arena. */
    struct ip_address *addresses; /* A client that is this node has 0.0.0.0 and ::, because its routes choose. */
    size_t addresses_len;
    struct party_port *ports; /* A server has at least one. */
    size_t ports_len;
};

int party_resolve_client(struct tracer *t, const struct operand *operand, struct party *ret, struct err *err);
int party_resolve_server(struct tracer *t, const struct operand *operand, struct party *ret, struct err *err);

struct service_slices {
    const struct k8s_slice_brief **items;
    size_t len;
};
struct service_slices tracer_find_slices(struct tracer *t, const char *namespace_, const char *name);
bool endpoint_is_ready(const struct k8s_endpoint_brief *endpoint);

/* ---- frontend.c ---- */

struct translation {
    const char *label;       /* of the Service or the host port; NULL if the destination is neither */
    const char *description; /* a sentence about what happens there */
    /* The outcome counts only if there are no endpoints. */
    const struct ip_endpoint *endpoints;
    size_t endpoints_len;
    enum outcome outcome;
    bool masquerades; /* The endpoint sees an address of this node. */
};

struct translation translation_find(struct tracer *t, const struct host *client, const struct rt_policy_flow *flow);
/* Returns the Service with the flow's port as its node port, or NULL. */
const char *tracer_find_node_port(const struct tracer *t, const struct rt_policy_flow *flow);

/* ---- leg.c ---- */

struct leg {
    const struct host *client, *server;
    struct rt_policy_flow flow;
    bool is_translated, masquerades;
    int indent;
};

/* Appends a line for each step. */
enum outcome leg_trace(struct tracer *t, const struct leg *leg, struct buf *out);
/* Appends "KEY: text", with the text in a column. An empty key continues the line before. */
void report_line(struct buf *out, int indent, const char *key, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
