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
};
struct waker_response {
    int32_t code; /* An error has a message. */
    char message[252];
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
/* Writes the program for a SOCK_DGRAM packet socket, and returns its length. Pure. */
unsigned short traffic_filter(bool is_asleep, bool is_loopback, struct sock_filter ret[TRAFFIC_FILTER_MAX]);

/* ---- traffic.c ---- */
enum { LIMIT_POD_INTERFACES = 16 };
struct traffic {
    struct traffic_tap {
        int fd; /* It is readable after traffic. */
        unsigned index;
        bool is_loopback;
    } taps[LIMIT_POD_INTERFACES];
    size_t len;
    bool was_seen; /* or may have been missed */
};
int traffic_follow_interfaces(struct traffic *t, struct err *err);
int traffic_set_asleep(const struct traffic *t, bool is_asleep, struct err *err);
bool traffic_collect(struct traffic *t); /* Empties the sockets, and updates and returns was_seen. */

/* ---- connections.c, tasks.c: -EBUSY means that the pod has work ---- */
int connections_check_idle(int64_t idle_ms, struct err *err);
int tasks_check_idle(const struct waker_pod *pod, struct err *err);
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
int reclaim_start(const struct waker_pod *pod); /* Returns the pidfd of the process that does it, or -1. */

/* ---- prefetch.c: a failure only costs time ---- */
struct page_list *prefetch_new(void);
void prefetch_record(const struct waker_pod *pod); /* in a child, before the reclaim */
void prefetch_start(const struct waker_pod *pod);
