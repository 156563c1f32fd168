/* SPDX-License-Identifier: Apache-2.0 */
/* foreign_policy.c - sets up network/foreign_policy on a virtual node. */
#include "foreign_policy/foreign_policy.h"

#include "daemon_private.h"

static void on_foreign_policies_changed(void *user, const char *uid)
{
    struct daemon *d = user;

    if (d->pod.runner) /* A failed start can run the loop without one. */
        pods_wake(d->pod.runner->pods, uid);
}

static const char *stand_in_name(enum virtual_network network)
{
    if (network == VIRTUAL_NETWORK_HOST_CNI)
        return NULL;
    return network == VIRTUAL_NETWORK_PLACEHOLDERS ? "oarsman-placeholder" : "oarsman-virtual-node";
}

void daemon_watch_foreign_policies(struct daemon *d)
{
    const struct config_virtual_node *node = d->config->virtual_node;

    if (!node || !d->config->enforce_policies || d->config->ignore_foreign_policies)
        return;
    const struct foreign_policies_opts opts = { .client = d->cluster.client,
                                                .node_name = d->machine.facts.name,
                                                .stand_in_namespace = node->outer_namespace,
                                                .stand_in_name = stand_in_name(node->network),
                                                .wake_pod = on_foreign_policies_changed,
                                                .user = d };

    d->network.foreign_policies = foreign_policies_start(&opts);
}
