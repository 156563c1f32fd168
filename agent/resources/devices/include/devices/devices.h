/* SPDX-License-Identifier: Apache-2.0 */
/* devices.h - device plugins, resource claims (DRA) and the PodResources API. Pods use them through pod/devices.h. */
#pragma once

#include "k8s/client.h"
#include "plugins/plugins.h"
#include "pod/devices.h"

#define DEVICE_PLUGIN_DIR "/var/lib/kubelet/device-plugins" /* Plugins expect it, whatever the root directory is. */

struct devices_opts { /* All members are borrowed until devices_free(), except for checkpoint_path. */
    struct k8s_client *client;
    const char *root_dir, *node_name, *checkpoint_path;
    const char *plugin_dir;      /* Plugins register here, and also in ROOT/device-plugins. */
    void (*changed)(void *user); /* devices_resources() has a new result. */
    void (*pods)(void *user, void (*fn)(void *to, const struct k8s_pod *pod), void *to); /* all that have not ended */
    /* Returns the NUMA nodes that a container's devices should be on, or 0. It may be NULL, and so may pinning. */
    uint64_t (*affinity)(void *user, const char *pod_uid, const char *container);
    const struct pinning *pinning;
    void *user;
};

/* Reads the checkpoint and opens the sockets. Blocking. */
int devices_new(struct loop *loop, const struct devices_opts *opts, struct devices **ret, struct err *err);
struct devices *devices_free(struct devices *d); /* Returns NULL. */
DEFINE_CLEANUP(struct devices *, devices_free)

/* These handle the DRA drivers and the device plugins that register in ROOT/plugins_registry. */
struct plugin_handler devices_plugin_handler(struct devices *d);
struct plugin_handler devices_registry_handler(struct devices *d);

/* This is the function "devices" of struct pinning_opts. The arena has no maximum. */
struct device_pools;
bool devices_topology(const struct devices *d, const struct k8s_pod *pod, struct arena *arena, struct device_pools *ret,
                      const char **why);

struct device_resource {
    const char *name;              /* "nvidia.com/gpu" */
    int64_t capacity, allocatable; /* all devices and the healthy ones; capacity -1 removes it from the Node */
};
size_t devices_resources(struct devices *d, const struct device_resource **ret); /* borrowed until the next call */
