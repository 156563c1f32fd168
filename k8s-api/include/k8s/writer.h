/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writer.h - decides when a reconciler may write to one API object. Pure: time is a parameter.
 *
 * The server need not store what it is sent. An older one drops fields, a mutating webhook rewrites them, and a
 * controller can undo a write at once. A reconciler that writes whenever the object differs then never stops, so each
 * one keeps a struct k8s_writer for each object, and describes a write with two hashes:
 *
 *   desired     the state that the reconciler wants. It must not depend on the stored object.
 *   difference  how the stored object differs from that state; 0 if the caller does not compute it
 *
 * All writes share one rate. A write that repeats the desired state has a lower rate in addition. A difference that a
 * write has not removed is not written again before K8S_WRITER_RESYNC_MS.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum {
    K8S_WRITER_BURST = 10,
    K8S_WRITER_INTERVAL_MS = 500,
    K8S_WRITER_REPEAT_BURST = 3,
    K8S_WRITER_REPEAT_INTERVAL_MS = 10000, /* the period at which a kubelet corrects a status */
    K8S_WRITER_RESYNC_MS = 300000,
};

struct k8s_writer { /* All zero is a writer that has not written yet. */
    bool has_desired;
    uint64_t desired, difference; /* They describe the last write. */
    uint64_t persistent;          /* a difference that writing does not remove; 0: none */
    int64_t sent_ms;
    int64_t refilled_ms, repeats_refilled_ms; /* when each burst is fully available again */
};

/* Returns the time from which the write may be sent. It may be in the past. */
int64_t k8s_writer_due_ms(const struct k8s_writer *w, uint64_t desired, uint64_t difference);
void k8s_writer_sent(struct k8s_writer *w, uint64_t desired, uint64_t difference, int64_t now_ms);
/* Records the difference that remains after the last write, or 0 once the object is as desired. A difference counts as
 * persistent only if that write was meant to remove it. Any other one may come from a concurrent write. */
void k8s_writer_set_remaining(struct k8s_writer *w, uint64_t difference);
/* Makes the next write count as a new state. This is for a retry or a heartbeat, whose time the caller decides. */
void k8s_writer_forget(struct k8s_writer *w);
