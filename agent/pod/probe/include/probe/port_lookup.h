/* SPDX-License-Identifier: Apache-2.0 */
/*
 * port_lookup.h - asks the kernel whether a pod listens on a TCP port. The pod does not notice, because no packet is
 * sent. The result is only a hint: a pod with a network stack of its own, as in gVisor, never seems to listen.
 */
#pragma once

#include <stdint.h>

struct rt_sandboxes;

enum { PORT_LOOKUP_ANY = 0 }; /* in place of a port */

struct port_lookups {
    /* Returns a handle for the pod's network namespace, which keeps that alive, or -errno. */
    int (*open)(struct port_lookups *lookups, const char *pod_uid);
    /* Returns 1 if a socket accepts connections to this address and port, 0 if none does, or -errno. */
    int (*is_listening)(int handle, const char *address, uint16_t port);
    void (*close)(int handle);
};

/* Returns NULL if the kernel lacks tcp_diag. sandboxes is borrowed. */
struct port_lookups *port_lookups_new(struct rt_sandboxes *sandboxes);
struct port_lookups *port_lookups_free(struct port_lookups *lookups); /* NULL */
