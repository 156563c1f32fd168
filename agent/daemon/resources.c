/* SPDX-License-Identifier: Apache-2.0 */
/* resources.c - sets up agent/resources: the CPU, memory and topology managers, and the devices. */
#include "base/str.h"
#include "daemon_private.h"
#include "pinning/pinning.h"

static bool daemon_describe_devices(void *user, const struct k8s_pod *pod, struct arena *arena,
                                    struct device_pools *ret, const char **why)
{
    const struct daemon *d = user;

    return devices_topology(d->resources.devices, pod, arena, ret, why);
}

int daemon_open_pinning(struct daemon *d, struct err *err)
{
    AUTO(free) char *cpuset_dir = node_cgroups_cpuset_dir(runtime_stack_cgroups(d->machine.runtime));
    const struct pinning_opts opts = { .config = d->config,
                                       .containers = runtime_stack_runtime(d->machine.runtime)->containers,
                                       .system_dir = "/sys/devices/system",
                                       .cpuset_dir = cpuset_dir,
                                       .devices = daemon_describe_devices,
                                       .user = d };

    if (pinning_new(d->loop, &opts, &d->resources.pinning, err) < 0)
        return err_wrap(err, "CPU and memory managers");
    return 0;
}

static uint64_t daemon_numa_affinity(void *user, const char *pod_uid, const char *container)
{
    const struct daemon *d = user;
    const struct container_assignment *a = pinning_find(d->resources.pinning, pod_uid, container);

    return a ? a->affinity : 0;
}

static void each_unfinished_pod(void *user, void (*fn)(void *to, const struct k8s_pod *pod), void *to)
{
    struct daemon *d = user;
    struct pod_view view;

    if (!d->pod.runner) /* The devices are created before the pods. */
        return;
    for (size_t i = 0; pods_next_active(d->pod.runner->pods, &i, &view);) {
        if (!view.pod || view.is_remnant)
            continue;
        const char *phase = view.status ? view.status->phase : NULL;
        if (!str_eq(phase, "Succeeded") && !str_eq(phase, "Failed"))
            fn(to, view.pod);
    }
}

int daemon_open_devices(struct daemon *d, struct err *err)
{
    AUTO(free) char *checkpoint = xasprintf("%s/devices.json", d->config->state_dir);
    const struct devices_opts opts = { .client = d->cluster.client,
                                       .root_dir = d->config->root_dir,
                                       .node_name = d->machine.facts.name,
                                       .checkpoint_path = checkpoint,
                                       .plugin_dir = DEVICE_PLUGIN_DIR,
                                       .changed = daemon_on_node_outdated,
                                       .pods = each_unfinished_pod,
                                       .affinity = daemon_numa_affinity,
                                       .pinning = d->resources.pinning,
                                       .user = d };

    if (devices_new(d->loop, &opts, &d->resources.devices, err) < 0)
        return err_wrap(err, "device plugins");
    return 0;
}
