/* SPDX-License-Identifier: Apache-2.0 */
/* config.c - copies a sandbox's configuration, for its creation and into its record. */
#include <limits.h>
#include <unistd.h>

#include "base/clock.h"
#include "sandbox_internal.h"
#include "selinux_labels/label.h"

const void *sandbox_copy_config(struct arena *a, const void *config)
{
    const struct rt_sandbox_config *from = config;
    struct rt_sandbox_config *to = arena_copy(a, from, sizeof(*from));
    struct rt_port_mapping *ports = arena_copy(a, from->ports, from->ports_len * sizeof(*ports));
    struct rt_sysctl *sysctls = arena_copy(a, from->sysctls, from->sysctls_len * sizeof(*sysctls));

    if (arena_failed(a))
        return NULL;
    for (size_t i = 0; i < from->ports_len; i++)
        ports[i].host_ip = arena_strdup(a, ports[i].host_ip);
    for (size_t i = 0; i < from->sysctls_len; i++)
        sysctls[i] = (struct rt_sysctl){ arena_strdup(a, sysctls[i].name), arena_strdup(a, sysctls[i].value) };
    to->ports = ports;
    to->sysctls = sysctls;
    to->uid = arena_strdup(a, from->uid);
    to->name = arena_strdup(a, from->name);
    to->namespace_ = arena_strdup(a, from->namespace_);
    to->hostname = arena_strdup(a, from->hostname);
    to->log_directory = arena_strdup(a, from->log_directory);
    to->cgroup_parent = arena_strdup(a, from->cgroup_parent);
    to->runtime_handler = arena_strdup(a, from->runtime_handler);
    to->selinux = selinux_options_copy(a, &from->selinux);
    to->dns_servers = rt_strings_copy(a, &from->dns_servers);
    to->dns_searches = rt_strings_copy(a, &from->dns_searches);
    to->dns_options = rt_strings_copy(a, &from->dns_options);
    to->labels = rt_labels_copy(a, &from->labels);
    to->annotations = rt_labels_copy(a, &from->annotations);
    to->sandbox_volumes = rt_labels_copy(a, &from->sandbox_volumes);
    return to;
}

void sandbox_describe(struct rt_objects *all, const void *config, struct arena *a, void *record)
{
    const struct rt_sandbox_config *c = config;
    struct sandbox_record *r = record;
    char machine[HOST_NAME_MAX + 1] = "";

    (void)all;
    if (!c->hostname)
        (void)gethostname(machine, sizeof(machine));
    r->uid = arena_strdup(a, c->uid);
    r->name = arena_strdup(a, c->name);
    r->namespace_ = arena_strdup(a, c->namespace_);
    r->attempt = c->attempt;
    r->hostname = arena_strdup(a, c->hostname ? c->hostname : machine);
    r->log_directory = arena_strdup(a, c->log_directory);
    r->cgroup_parent = arena_strdup(a, c->cgroup_parent);
    r->runtime_handler = arena_strdup(a, c->runtime_handler);
    r->own_network = c->network != RT_NS_NODE;
    r->own_ipc = c->ipc != RT_NS_NODE;
    r->shared_pid = c->pid == RT_NS_POD;
    r->host_pid = c->pid == RT_NS_NODE;
    r->users = c->users;
    r->labels = rt_labels_copy(a, &c->labels);
    r->annotations = rt_labels_copy(a, &c->annotations);
    r->created_wall_ns = clock_wall_ns();
    r->resources = c->resources;
    r->size = c->size;
    r->overhead = c->overhead;
}
