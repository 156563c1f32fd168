/* SPDX-License-Identifier: Apache-2.0 */
/* waker_private.h - the parts of the waker. */
#pragma once

#include <linux/filter.h>
#include <sys/types.h>

#include "base/buf.h"
#include "waker/waker.h"

#define WAKER_SOCKET_FILE "waker"
#define WAKER_UNDO_FILE   "asleep"

struct waker_request {
    int64_t verb, idle_ms;
    struct rt_monitoring monitoring; /* for RT_SLEEP_SAMPLE */
};
struct waker_response {
    int32_t code; /* An error has a message. */
    char message[252];
    struct rt_activity activity; /* for RT_SLEEP_SAMPLE */
};

struct waker_pod {
    const char *dir;
    bool is_v1;
    const char *freezer, *memory; /* the directories of the pod's cgroup */
    struct page_list *pages;      /* shared with the children; may be NULL */
};

/* ---- waker.c ---- */
void waker_enter_child(const char *name, int nice); /* Drops the lock and the sockets. */

/* ---- filter.c ---- */
enum { TRAFFIC_FILTER_MAX = 38 };
enum { PROBE_HOPS_MAX = 3 }; /* Some CNI plugins route between the node and its pods. */
/* Writes the program for a SOCK_DGRAM packet socket, and returns its length. Pure. */
unsigned short traffic_filter(bool is_frozen, bool is_loopback, struct sock_filter ret[TRAFFIC_FILTER_MAX]);

/* ---- packet.c. Pure. ---- */
enum { PACKET_HEAD_BYTES = 512 }; /* The filter passes on this much of a packet. */
enum packet_kind {
    PACKET_BACKGROUND,
    PACKET_REQUEST,
    PACKET_REQUEST_IF_LISTENING, /* Otherwise it belongs to a connection that the pod has opened. */
};
/* data starts with the IP header. ret_flow gets the source address and the destination port, as far as known. */
enum packet_kind packet_classify(const uint8_t *data, size_t len, const struct rt_monitoring *monitoring,
                                 struct ip_endpoint *ret_flow);

/* ---- connections.c ---- */
enum { LIMIT_LISTENERS = 32 };
struct listeners { /* the TCP ports from first_ephemeral upwards on which the pod listens; all zero at first */
    uint16_t first_ephemeral; /* The pod's outgoing connections have no lower port. */
    uint16_t ports[LIMIT_LISTENERS];
    size_t len;
    bool are_read, are_incomplete;
};
/* Reads the list if necessary. Returns true for each lower port, and if it cannot tell. */
bool listeners_have(struct listeners *l, uint16_t port);

enum connection_rule { CONNECTION_IS_OPEN, CONNECTION_IS_IN_USE, CONNECTION_IS_STREAMING };
struct connection {
    uint16_t port; /* the pod's */
    bool is_internal, is_accepted;
    bool is_opening, has_unsent_data;
    int64_t sent_ms, received_ms; /* the age of the last data */
};
bool connection_matches(const struct connection *c, enum connection_rule rule, int64_t idle_ms); /* Pure. */
/* Returns -EBUSY if a connection matches. */
int connections_check_idle(enum connection_rule rule, int64_t idle_ms, struct err *err);

/* ---- traffic.c ---- */
enum { LIMIT_POD_INTERFACES = 16 };
struct traffic {
    struct traffic_tap {
        int fd; /* It is readable after traffic. */
        unsigned index;
        bool is_loopback;
    } taps[LIMIT_POD_INTERFACES];
    size_t len;
    struct rt_monitoring monitoring;
    /* Since the last sample: */
    struct rt_activity activity;
    struct listeners listeners;
    unsigned packets, requests;
    /* The last sample with flows. If the agent trims the pod regardless, it does not take those for users. */
    struct rt_activity tolerated;
    int64_t tolerated_boot_ms;
};
int traffic_follow_interfaces(struct traffic *t, struct err *err);
int traffic_set_frozen(const struct traffic *t, bool is_frozen, struct err *err);
/* Adds the queued packets to the activity. Returns true if one is the request of a flow that is not tolerated. */
bool traffic_collect(struct traffic *t);
void traffic_start_sample(struct traffic *t, const struct rt_monitoring *monitoring);

/* ---- tasks.c ---- */
int tasks_check_idle(const struct waker_pod *pod, struct err *err); /* -EBUSY: the pod has work. */
bool tasks_have_been_killed(const struct waker_pod *pod);

/* ---- undo.c ---- */
struct cgroup_changes { /* Both have lines of the form "VALUE FILE". */
    struct buf apply, undo;
};
void cgroup_changes_add(struct cgroup_changes *c, const char *cgroup, const char *file, const char *from,
                        const char *to);
int cgroup_changes_apply(const struct cgroup_changes *c, const char *dir, struct err *err); /* Records them first. */

/* ---- freezer.c ---- */
int freezer_freeze(const struct waker_pod *pod, struct err *err); /* Call freezer_thaw() after a failure too. */
int freezer_thaw(const struct waker_pod *pod, struct err *err);
/* Replaces the contents of ret, and drops the last newline. */
int waker_read_value(const char *cgroup, const char *file, struct buf *ret, struct err *err);

/* ---- reclaim.c ---- */
int reclaim_plan(const struct waker_pod *pod, struct cgroup_changes *changes, struct err *err);
int reclaim_allow(const struct waker_pod *pod, struct err *err); /* for a trim; waker_undo() reverts it */
/* Returns the pidfd of the process that does it, or -1. With records_pages, it first calls prefetch_record(). */
int reclaim_start(const struct waker_pod *pod, enum rt_sleep_verb verb, bool records_pages);

/* ---- prefetch.c: a failure only costs time ---- */
struct page_list *prefetch_new(void);
void prefetch_record(const struct waker_pod *pod); /* in a child, before the reclaim */
void prefetch_start(const struct waker_pod *pod);
