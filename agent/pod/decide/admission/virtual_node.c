/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/virtual_node.h"

#include "base/arena.h"
#include "base/str.h"
#include "decide/network_pods.h"
#include "k8s/node_taint.h"

bool virtual_node_skips(const struct k8s_pod *pod)
{
    if (!network_pod_daemon_set(pod))
        return false;
    for (size_t i = 0; i < pod->spec.tolerations.len; i++)
        if (str_eq(pod->spec.tolerations.items[i].key, NODE_TAINT))
            return false;
    return true;
}

const char *virtual_node_skip_message(const struct k8s_pod *pod, struct arena *arena)
{
    if (!virtual_node_skips(pod))
        return NULL;
    return arena_printf(arena,
                        "%s is not run here: a virtual node runs only DaemonSets that tolerate the key " NODE_TAINT,
                        network_pod_daemon_set(pod));
}

struct skipped_slots virtual_node_skipped_slots(struct skipped_slots before, int64_t skipped_pods, int64_t now_ms)
{
    enum { SURPLUS_MS = 60000 };
    const int64_t until_ms = before.surplus_until_ms ? before.surplus_until_ms : now_ms + SURPLUS_MS;

    if (skipped_pods >= before.count || now_ms >= until_ms)
        return (struct skipped_slots){ .count = skipped_pods };
    return (struct skipped_slots){ .count = before.count, .surplus_until_ms = until_ms };
}

const char *virtual_node_host_port_message(const struct k8s_pod *pod, struct arena *arena)
{
    if (pod->spec.host_network)
        return NULL;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t k = 0; k < c->ports.len; k++)
            if (c->ports.items[k].host_port)
                return arena_printf(
                    arena,
                    "container %s: ports[%zu].hostPort is not supported on this virtual node, because it "
                    "has no private bridge: use a Service or hostNetwork, or start the node with "
                    "--network-mode=bridge (the chart's extraArgs), where Services reach only pods "
                    "with hostNetwork",
                    c->name, k);
    }
    return NULL;
}
