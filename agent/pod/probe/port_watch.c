/* SPDX-License-Identifier: Apache-2.0 */
#include "port_watch.h"

#include "base/str.h"

enum { PORT_WATCH_HANDLES_MAX = 256 }; /* Further probes rely on their early checks alone. */

static int32_t resolve_probe_port(const struct k8s_container *container, const struct k8s_int_or_string *port)
{
    if (port->is_int)
        return port->i;
    for (size_t i = 0; i < container->ports.len; i++)
        if (str_eq(container->ports.items[i].name, port->s))
            return container->ports.items[i].container_port;
    return 0;
}

static int32_t first_tcp_port(const struct k8s_container *container)
{
    for (size_t i = 0; i < container->ports.len; i++)
        if (str_eq(str_or(container->ports.items[i].protocol, "TCP"), "TCP"))
            return container->ports.items[i].container_port;
    return 0;
}

uint16_t port_of_probe(const struct k8s_container *container, const struct k8s_probe *probe)
{
    int32_t port = 0;

    if (probe->exec)
        port = first_tcp_port(container);
    else if (probe->grpc)
        port = probe->grpc->port;
    else if (probe->http_get && str_empty(probe->http_get->host))
        port = resolve_probe_port(container, &probe->http_get->port);
    else if (probe->tcp_socket && str_empty(probe->tcp_socket->host))
        port = resolve_probe_port(container, &probe->tcp_socket->port);

    if (port < 0 || port > UINT16_MAX)
        return 0;
    return (uint16_t)port;
}

void port_watch_begin(struct port_watch *w, struct port_watches *all, const struct probe_target *target)
{
    const uint16_t port = port_of_probe(target->spec, target->probe);

    if (all->lookups && port)
        *w = (struct port_watch){ .all = all, .port = port, .handle = -1 };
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
    int r = -1;

    if (port_watch_has_handle(w, pod_uid))
        r = w->all->lookups->is_listening(w->handle, address, w->port);
    if (r == 0)
        w->was_closed = true;
    else
        port_watch_end(w);
    return r > 0;
}
