/* SPDX-License-Identifier: Apache-2.0 */
#include "port_watch.h"

#include "base/str.h"

enum { PORT_WATCH_HANDLES_MAX = 256 }; /* Further probes get no lookups. */

static int32_t resolve_probe_port(const struct k8s_container *container, const struct k8s_int_or_string *port)
{
    if (port->is_int)
        return port->i;
    for (size_t i = 0; i < container->ports.len; i++)
        if (str_eq(container->ports.items[i].name, port->s))
            return container->ports.items[i].container_port;
    return 0;
}

/* Returns 0 if the probe goes to another host. */
static int32_t port_of_network_probe(const struct k8s_container *container, const struct k8s_probe *probe)
{
    if (probe->grpc)
        return probe->grpc->port;
    if (probe->http_get && str_empty(probe->http_get->host))
        return resolve_probe_port(container, &probe->http_get->port);
    if (probe->tcp_socket && str_empty(probe->tcp_socket->host))
        return resolve_probe_port(container, &probe->tcp_socket->port);
    return 0;
}

static bool container_has_network_to_itself(const struct k8s_pod *pod)
{
    if (pod->spec.host_network || pod->spec.containers.len > 1)
        return false;
    for (size_t i = 0; i < pod->spec.init_containers.len; i++)
        if (str_eq(pod->spec.init_containers.items[i].restart_policy, "Always"))
            return false;
    return true;
}

static void port_watch_add(struct port_watch *w, int32_t port)
{
    if (port > 0 && port <= UINT16_MAX && w->ports_len < PORT_WATCH_PORTS_MAX)
        w->ports[w->ports_len++] = (uint16_t)port;
}

static void port_watch_add_declared(struct port_watch *w, const struct k8s_pod *pod,
                                    const struct k8s_container *container)
{
    for (size_t i = 0; i < container->ports.len; i++)
        if (str_eq(str_or(container->ports.items[i].protocol, "TCP"), "TCP"))
            port_watch_add(w, container->ports.items[i].container_port);
    if (w->ports_len == 0 && container_has_network_to_itself(pod))
        w->ports[w->ports_len++] = PORT_LOOKUP_ANY;
}

void port_watch_begin(struct port_watch *w, struct port_watches *all, const struct k8s_pod *pod,
                      const struct probe_target *target)
{
    *w = (struct port_watch){ .handle = -1 };
    if (target->probe->exec)
        port_watch_add_declared(w, pod, target->spec);
    else
        port_watch_add(w, port_of_network_probe(target->spec, target->probe));
    if (all->lookups && w->ports_len > 0)
        w->all = all;
}

void port_watch_end(struct port_watch *w)
{
    if (w->all && w->handle >= 0) {
        w->all->lookups->close(w->handle);
        w->all->open_handles--;
    }
    w->all = NULL;
}

bool port_watch_is_over(const struct port_watch *w)
{
    return !w->all;
}

static bool port_watch_has_handle(struct port_watch *w, const char *pod_uid)
{
    struct port_watches *all = w->all;

    if (w->handle >= 0)
        return true;
    if (all->open_handles >= PORT_WATCH_HANDLES_MAX)
        return false;
    w->handle = all->lookups->open(all->lookups, pod_uid);
    if (w->handle < 0)
        return false;
    all->open_handles++;
    return true;
}

bool port_watch_look_up(struct port_watch *w, const char *pod_uid, const char *address)
{
    if (port_watch_is_over(w))
        return false;

    int r = port_watch_has_handle(w, pod_uid) ? 1 : -1;
    for (size_t i = 0; r > 0 && i < w->ports_len; i++)
        r = w->all->lookups->is_listening(w->handle, address, w->ports[i]);
    if (r == 0)
        w->was_closed = true;
    if (r < 0)
        port_watch_end(w);
    return r > 0;
}
