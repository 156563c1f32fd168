/* SPDX-License-Identifier: Apache-2.0 */
/* port_watch.h - notices when a container begins to listen on the port of a probe that has not passed yet. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "decide/health.h"
#include "probe/port_lookup.h"

struct port_watches {             /* of the node */
    struct port_lookups *lookups; /* NULL: no port is watched */
    size_t open_handles;
};

struct port_watch {           /* All zero: it is over. */
    struct port_watches *all; /* NULL once it is over */
    uint16_t port;
    int handle;      /* -1 until a lookup needs it */
    bool was_closed; /* A lookup a moment ago has found no listener. */
};

/* Returns the port of a network probe, or the first TCP port of the container for a command. Returns 0 if there is
 * none, or if the probe goes to another host. Pure. */
uint16_t port_of_probe(const struct k8s_container *container, const struct k8s_probe *probe);

void port_watch_begin(struct port_watch *w, struct port_watches *all, const struct probe_target *target);
void port_watch_end(struct port_watch *w);
bool port_watch_is_over(const struct port_watch *w);

/* Returns true if the port is open. That ends the watch, and so does an error. */
bool port_watch_look_up(struct port_watch *w, const char *pod_uid, const char *address);
