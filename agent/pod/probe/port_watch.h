/* SPDX-License-Identifier: Apache-2.0 */
/*
 * port_watch.h - notices when a container listens on the pod's address, for a probe that has not passed yet.
 *
 * A network probe names its port. For a command, all TCP ports that the container declares must be open, because a port
 * for metrics may open long before the real one. If it declares none, any port will do, provided that no other program
 * can be the listener.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "decide/health.h"
#include "k8s/pod.h"
#include "probe/port_lookup.h"

enum { PORT_WATCH_PORTS_MAX = 16 }; /* Further ports of a container are not looked up. */

struct port_watches {             /* of the node */
    struct port_lookups *lookups; /* NULL: no port is watched */
    size_t open_handles;
};

struct port_watch {           /* All zero: it is over. */
    struct port_watches *all; /* NULL once it is over */
    uint16_t ports[PORT_WATCH_PORTS_MAX];
    size_t ports_len;
    int handle;      /* -1 until a lookup needs it */
    bool was_closed; /* A lookup a moment ago has found no listener. */
};

/* The watch is over at once if there is no port to look up. */
void port_watch_begin(struct port_watch *w, struct port_watches *all, const struct k8s_pod *pod,
                      const struct probe_target *target);
void port_watch_end(struct port_watch *w);
bool port_watch_is_over(const struct port_watch *w);

/* Returns true if the ports are open. An error ends the watch. */
bool port_watch_look_up(struct port_watch *w, const char *pod_uid, const char *address);
