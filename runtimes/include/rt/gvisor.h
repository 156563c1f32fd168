/* SPDX-License-Identifier: Apache-2.0 */
/* gvisor.h - gVisor's annotations, and the files in a bundle through which the agent and oarsman-run communicate. */
#pragma once

/* A connection to this socket starts the container. It is reset, or refused, once the start has its result. */
#define RT_GVISOR_START_SOCKET "start"
#define RT_GVISOR_STARTED      "started"    /* It exists after a successful start. */
#define RT_GVISOR_REFUSED      "refused"    /* runsc's message after a failed start */
#define RT_GVISOR_STATS        "stats.json" /* the last output of "runsc events --stats" */

#define RT_GVISOR_MOUNT_HINT "dev.gvisor.spec.mount." /* VOLUME.FIELD follows. */
