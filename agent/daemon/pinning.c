/* SPDX-License-Identifier: Apache-2.0 */
/* pinning.c - connects the CPU, memory and topology managers with the devices and the runtime. */
#include "pinning/pinning.h"

#include "daemon_private.h"

static bool daemon_describe_devices(void *user, const struct k8s_pod *pod, struct arena *arena,
                                    struct device_pools *ret, const char **why)
{
    const struct daemon *d = user;

    return devices_topology(d->devices, pod, arena, ret, why);
}

uint64_t daemon_numa_affinity(void *user, const char *pod_uid, const char *container)
{
    const struct daemon *d = user;
    const struct container_assignment *a = pinning_find(d->pinning, pod_uid, container);

    return a ? a->affinity : 0;
}

int daemon_open_pinning(struct daemon *d, struct err *err)
{
    AUTO(free) char *cpuset_dir = node_cgroups_cpuset_dir(runtime_stack_cgroups(d->stack));
    const struct pinning_opts opts = { .config = d->config,
                                       .containers = runtime_stack_runtime(d->stack)->containers,
                                       .system_dir = "/sys/devices/system",
                                       .cpuset_dir = cpuset_dir,
                                       .devices = daemon_describe_devices,
                                       .user = d };

    return pinning_new(d->loop, &opts, &d->pinning, err) < 0 ? err_wrap(err, "CPU and memory managers") : 0;
}
