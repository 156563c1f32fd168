/* SPDX-License-Identifier: Apache-2.0 */
/* storage.c - sets up the CSI drivers of agent/storage. pod_wiring/ creates the volume manager. */
#include "daemon_private.h"

void daemon_open_csi(struct daemon *d)
{
    d->storage.csi = csi_new(&(struct csi_opts){ .loop = d->loop,
                                                 .client = d->cluster.client,
                                                 .events = d->cluster.events,
                                                 .root_dir = d->config->root_dir,
                                                 .node_name = d->machine.facts.name,
                                                 .in_use_changed = daemon_on_node_outdated,
                                                 .retry = daemon_on_refs_changed,
                                                 .user = d });
}
