/* SPDX-License-Identifier: Apache-2.0 */
#include "play.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/pod.h"
#include "pod/settings.h"
#include "rt/runtime.h"

void machine_describe(struct machine *m, const struct rt_runtime *runtime, int64_t max_pods,
                      struct pod_settings *settings)
{
    struct statvfs fs;
    int64_t disk_bytes = statvfs("/", &fs) == 0 ? (int64_t)(fs.f_blocks * fs.f_frsize) : 0;
    const struct k8s_resource resources[MACHINE_RESOURCES] = {
        { "cpu", k8s_quantity_from_value(sysconf(_SC_NPROCESSORS_ONLN), K8S_DECIMAL_SI) },
        { "memory", k8s_quantity_from_value((int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE), K8S_BINARY_SI) },
        { "ephemeral-storage", k8s_quantity_from_value(disk_bytes, K8S_BINARY_SI) },
        { "pods", k8s_quantity_from_value(max_pods, K8S_DECIMAL_SI) },
    };

    m->runtime = runtime;
    memcpy(m->resources, resources, sizeof(resources));
    m->allocatable = (struct k8s_resource_list){ .items = m->resources, .len = MACHINE_RESOURCES };
    settings->node.allocatable = &m->allocatable;
    settings->facts.node_allocatable = &m->allocatable;
    settings->node.supplemental_groups_policy = true;
    settings->node.app_armor_optional = true;
}

/* A kubelet would run the pod without the resource; it is the scheduler that keeps such pods away. */
static char *lacks_resource(const struct k8s_container *c)
{
    const struct k8s_resource_list *lists[] = { &c->resources.limits, &c->resources.requests };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        for (size_t k = 0; k < lists[i]->len; k++)
            if (strchr(lists[i]->items[k].name, '/'))
                return xasprintf("%s: this machine does not provide %s", c->name, lists[i]->items[k].name);
    return NULL;
}

/* ---- host ports ---- */

static int port_bind(const struct k8s_container_port *p, bool reuse)
{
    const int yes = reuse;
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons((uint16_t)p->host_port) };
    AUTO(close) int fd = socket(AF_INET, (str_eq(p->protocol, "UDP") ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);

    if (!str_empty(p->host_ip))
        (void)inet_pton(AF_INET, p->host_ip, &address.sin_addr);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) < 0 ||
        bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
        return -errno;
    return TAKE_FD(fd);
}

/* A port map would silently take the port away from the program that uses it. So the play binds the port as any program
 * would, and keeps the socket without listening: the map leads its traffic to the pod. Ended connections that TCP still
 * remembers must not prevent the start, so the first socket has SO_REUSEADDR; but it would share the port with the next
 * program that asks, so the one that is kept has not. */
static bool port_take(struct machine *m, const struct k8s_container_port *p, bool promised)
{
    bool udp = str_eq(p->protocol, "UDP");

    for (size_t i = 0; i < m->ports_len && !promised; i++)
        if (m->ports[i].promised && m->ports[i].number == p->host_port && m->ports[i].udp == udp) {
            m->ports[i].promised = false;
            return true;
        }
    int fd = udp ? -1 : port_bind(p, true);

    if (fd == -EADDRINUSE)
        return false;
    if (fd >= 0)
        (void)close(fd);
    fd = port_bind(p, false);
    if (fd == -EADDRINUSE && udp)
        return false;
    if (fd >= 0) {
        m->ports = xgrow(m->ports, &m->ports_cap, m->ports_len + 1, sizeof(*m->ports));
        m->ports[m->ports_len++] = (struct machine_port){ fd, p->host_port, udp, promised };
    }
    return true;
}

bool machine_promise_port(void *m, const struct k8s_container_port *port)
{
    return str_eq(port->protocol, "SCTP") || port_take(m, port, true);
}

static char *lacks_port(struct machine *m, const struct k8s_container *c)
{
    for (size_t i = 0; i < c->ports.len; i++) {
        const struct k8s_container_port *p = &c->ports.items[i];
        bool ours = false;
        if (!p->host_port || str_eq(p->protocol, "SCTP") || port_take(m, p, false))
            continue;
        for (size_t k = 0; k < m->ports_len; k++)
            ours = ours || m->ports[k].number == p->host_port;
        return xasprintf("%s: hostPort %d: address already in use: another %s uses it", c->name, p->host_port,
                         ours ? "pod of this play" : "program on this machine");
    }
    return NULL;
}

char *machine_lacks(struct machine *m, const struct k8s_pod *pod, const char *handler)
{
    size_t init = pod->spec.init_containers.len, len = init + pod->spec.containers.len;
    AUTO(free) char *lacks = NULL;

    /* It would wait for ever: neither classes nor the node's handlers change during a play. */
    if (handler && !rt_handlers_have(m->runtime->handlers, m->runtime->handlers_len, handler))
        return xasprintf("%s: spec.runtimeClassName \"%s\": no runtime for \"%s\" is configured", pod->metadata.name,
                         pod->spec.runtime_class_name, handler);
    for (size_t i = 0; i < len && !lacks; i++) {
        const struct k8s_container *c = i < init ? &pod->spec.init_containers.items[i]
                                                 : &pod->spec.containers.items[i - init];
        lacks = lacks_resource(c);
        if (!lacks && !pod->spec.host_network)
            lacks = lacks_port(m, c);
    }
    return lacks ? xasprintf("%s/%s", pod->metadata.name, lacks) : NULL;
}

void machine_done(struct machine *m)
{
    for (size_t i = 0; i < m->ports_len; i++)
        (void)close(m->ports[i].fd);
    free(m->ports);
}
