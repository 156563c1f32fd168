/* SPDX-License-Identifier: Apache-2.0 */
/* network_policy.c - connects the enforcement of NetworkPolicies to the pods and the Node. */
#include "base/str.h"
#include "daemon_private.h"
#include "policy/policy.h"

static void daemon_wake_pod(void *user, const char *uid)
{
    struct daemon *d = user;

    if (d->runner)
        pods_wake(d->runner->pods, uid);
}

static void daemon_on_policy_condition(void *user)
{
    struct daemon *d = user;

    if (d->node)
        node_status_soon(d->node);
}

/* With external Services the node runs the cluster's network DaemonSets, and leaves policies to them. */
int daemon_open_policy(struct daemon *d, struct err *err)
{
    const struct policy_agent_opts opts = { .client = d->client,
                                            .network = runtime_stack_network(d->stack),
                                            .node_name = d->facts.name,
                                            .state_dir = d->config->state_dir,
                                            .wake_pod = daemon_wake_pod,
                                            .condition_changed = daemon_on_policy_condition,
                                            .user = d };

    if (!str_eq(d->config->network_services, "builtin"))
        return policy_agent_uninstall(opts.network, opts.state_dir, err);
    return policy_agent_new(&opts, &d->policy, err);
}
