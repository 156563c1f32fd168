/* SPDX-License-Identifier: Apache-2.0 */
/* foreign_policy.c - sets up agent/network/foreign_policy on a virtual node. */
#include "foreign_policy/foreign_policy.h"

#include "daemon_private.h"

static void on_foreign_policies_changed(void *user, const char *uid)
{
    struct daemon *d = user;

    if (d->pod.runner) /* A failed start can run the loop without one. */
        pods_wake(d->pod.runner->pods, uid);
}

void daemon_watch_foreign_policies(struct daemon *d)
{
    const struct foreign_policies_opts opts = { .client = d->cluster.client,
                                                .wake_pod = on_foreign_policies_changed,
                                                .user = d };

    if (d->config->virtual_node && d->config->enforce_policies && !d->config->ignore_foreign_policies)
        d->network.foreign_policies = foreign_policies_start(&opts);
}
