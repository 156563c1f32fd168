/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drain.h - how long a pod keeps its network after its last container has exited. Pure.
 *
 * close() returns while the kernel still has bytes to send, and they are lost with the pod's link. The sandbox
 * therefore stays until the peers have acknowledged them, for at most the grace period.
 *
 * The terminal phase waits as long as bytes are flowing, because network plugins and policies on other nodes drop a pod
 * that has ended. A peer that is silent, or has stopped reading, holds up neither the phase nor the Pod's deletion.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "decide/record.h"

enum drain_state {
    DRAIN_NONE,    /* The sandbox may be stopped. */
    DRAIN_UNKNOWN, /* The first sample has not arrived. */
    DRAIN_FLOWING,
    DRAIN_STALLED,
};

struct socket_sample {     /* of a pod's network namespace */
    uint64_t connections;  /* TCP connections that it has ever accepted */
    uint64_t link_packets; /* that its interfaces have ever sent, without loopback */
    uint64_t unsent_bytes; /* of its TCP sockets, until they are acknowledged */
    uint64_t unsent_fins;  /* likewise */
};

struct drain { /* All zero: it has not begun. */
    enum drain_state state;
    bool is_opaque; /* The sockets cannot be seen, so only the link shows whether the pod still sends. */
    bool has_host_ports;
    int64_t since_boot_ns;
    int64_t limit_boot_ns;
    int64_t progress_boot_ns;
    int64_t sample_boot_ns; /* when the next sample is due */
    bool has_sample;
    struct socket_sample sample;
};

/* pod may be NULL. */
struct drain drain_begin(const struct k8s_pod *pod, const struct pod_record *r, bool is_opaque, const struct now *now);
/* sample is NULL if none could be taken. */
void drain_record_sample(struct drain *d, const struct socket_sample *sample, const struct now *now);
