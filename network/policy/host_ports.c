/* SPDX-License-Identifier: Apache-2.0 */
#include "host_ports.h"

#include <assert.h>

#include "base/mem.h"
#include "base/str.h"

/* The partition has the first report of each port. */
struct port_report {
    const struct policy_pod *pod;
    struct rt_policy_host_port port;
    struct port_report *next;
};

struct port_counter {
    struct policy_host_ports *ports;
    struct rt_policy_partition *partition;
    const struct policy_pod *pod;
    const struct ip_address *address;
    int delta;
    size_t len;
};

static struct port_report *reports_add(struct port_report *first, const struct policy_pod *pod,
                                       const struct rt_policy_host_port *port)
{
    struct port_report *report = NEW(struct port_report);
    struct port_report **link = &first;

    while (*link && pod->is_terminating)
        link = &(*link)->next;
    *report = (struct port_report){ pod, *port, *link };
    *link = report;
    return first;
}

static struct port_report *reports_remove(struct port_report *first, const struct policy_pod *pod)
{
    struct port_report **link = &first;

    while (*link && (*link)->pod != pod)
        link = &(*link)->next;
    struct port_report *report = *link;

    assert(report);
    *link = report->next;
    free(report);
    return first;
}

static void count_port(const struct port_counter *c, const struct rt_policy_host_port *port)
{
    AUTO(free)
    char *key = xasprintf("%s %d %d", IP_ADDRESS_TEXT(&port->host.address), (int)port->protocol, port->host.port);
    struct port_report *first = map_remove(&c->ports->reports, key);

    if (first)
        rt_policy_partition_translate(c->partition, &first->port, -1);
    first = c->delta > 0 ? reports_add(first, c->pod, port) : reports_remove(first, c->pod);
    if (!first)
        return;
    rt_policy_partition_translate(c->partition, &first->port, 1);
    (void)map_put(&c->ports->reports, key, first);
}

/* Returns an address of length 0 if the port is not open in this family. */
static struct ip_address host_address(const struct peer_pod *pod, const struct k8s_container_port *port, size_t len)
{
    const struct ip_address own = ip_address_parse(str_or(port->host_ip, ""));
    const struct ip_address wildcard = { .len = own.len };

    if (own.len && own.len != len)
        return (struct ip_address){ .len = 0 };
    if (own.len && ip_address_compare(&own, &wildcard) != 0)
        return own;
    for (size_t i = 0; i < pod->status.host_ips.len; i++) {
        const struct ip_address address = ip_address_parse(pod->status.host_ips.items[i].ip);

        if (address.len == len)
            return address;
    }
    return (struct ip_address){ .len = 0 };
}

static enum rt_protocol host_port_protocol(const struct k8s_container_port *port)
{
    if (str_eq(port->protocol, "UDP"))
        return RT_UDP;
    return str_eq(port->protocol, "SCTP") ? RT_SCTP : RT_TCP;
}

static void count_container(struct port_counter *c, const struct peer_pod *pod, const struct peer_container *container)
{
    for (size_t i = 0; i < container->ports.len && c->len < LIMIT_POLICY_HOST_PORTS; i++) {
        const struct k8s_container_port *spec = &container->ports.items[i];

        if (!spec->host_port)
            continue;
        const struct rt_policy_host_port port = {
            .protocol = host_port_protocol(spec),
            .host = { host_address(pod, spec, c->address->len), (uint16_t)spec->host_port },
            .pod = { *c->address, (uint16_t)spec->container_port },
        };

        c->len++;
        if (port.host.address.len)
            count_port(c, &port);
    }
}

void policy_host_ports_count(struct policy_host_ports *ports, struct rt_policy_partition *partition,
                             const struct policy_pod *pod, const struct ip_address *address, int delta)
{
    const struct peer_pod *peer = K8S_OBJECT_AS(pod->object, peer_pod);
    struct port_counter c = { ports, partition, pod, address, .delta = delta };

    for (size_t i = 0; i < peer->spec.containers.len; i++)
        count_container(&c, peer, &peer->spec.containers.items[i]);
    for (size_t i = 0; i < peer->spec.init_containers.len; i++)
        if (str_eq(peer->spec.init_containers.items[i].restart_policy, "Always"))
            count_container(&c, peer, &peer->spec.init_containers.items[i]);
}

static void reports_free(struct port_report *first)
{
    while (first) {
        struct port_report *next = first->next;

        free(first);
        first = next;
    }
}

void policy_host_ports_done(struct policy_host_ports *ports)
{
    map_destroy(&ports->reports, reports_free);
}
