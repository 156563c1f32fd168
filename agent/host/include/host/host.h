/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host.h - what runs containers on this machine, put together from a configuration: images, network, cgroups,
 * sandboxes and the OCI backend. Both the agent and `play` use it.
 */
#pragma once

#include <stdint.h>

#include "base/cleanup.h"
#include "config/config.h"
#include "rt/runtime.h"

struct loop;
struct err;
struct arena;
struct host;
struct rt_network;
struct rt_usage;

/* Programs of ours (oarsman-unpack, oarsman-pause) are looked for beside this one.
 * config is borrowed until the host is closed. Blocks: start only. err names what is missing and what to install. */
int host_open(struct loop *loop, const struct config *config, const struct config_warn *warn, struct host **ret,
              struct err *err);
/* What runs, runs on. Operations under way are ended first. */
struct host *host_close(struct host *h); /* NULL */
DEFINE_CLEANUP(struct host *, host_close)

/* For a process that leaves nothing behind: closes, and takes away what was made on this machine beside containers and
 * images (bridge, cgroups, run directory). No pod may be left. Failures go to warn. */
struct host *host_remove(struct host *h); /* NULL */

struct host_compilations { /* of Wasm modules, since the start; all 0 where none are run */
    uint64_t hits, done, failed;
    uint64_t version; /* another one: host_has_compiled() may answer otherwise */
};
struct host_compilations host_compilations(const struct host *h);
/* The group that all of an agent lie in: cgroupRoot, or what systemd has delegated. Caller owns. */
int host_cgroup_root(const struct config *config, char **ret, struct err *err);
const char *host_cgroup_prefix(const struct host *h); /* the same for an open host; NULL: the root cgroup */
bool host_has_cgroup_v2(const struct host *h);
char *host_cpuset_dir(const struct host *h); /* rt_cgroup_cpuset_dir() for all pods */
/* Memory in use, without inactive pages of files, by all of a group such as "/kubepods"; -1: not known. A few small
 * files. */
int64_t host_pods_memory(const struct host *h, const char *group);
/* Calls fn, later, with a descriptor that becomes readable when such a group uses that much memory, or finds no more
 * (rt_cgroup_memory_alarm()). fn closes it. Where there is none, fn is not called. */
void host_alarm_pods_memory(struct host *h, const char *group, int64_t bytes, void (*fn)(void *user, int fd),
                            void *user);
/* Limits for a group of the machine's own, by its path below each hierarchy. -ENOENT: there is none. Blocks: start
 * only. */
int host_limit_group(const char *group, const struct rt_resources *limits, struct err *err);
/* Finds the directory of the running program. host_open() and host_open_images() call this. */
int host_find_programs(struct err *err);
/* Returns the path of a helper program after host_find_programs() has succeeded. The caller owns it. */
char *host_program(const char *name);

struct rt_runtime *host_runtime(struct host *h); /* borrowed, as all here */
struct rt_usage *host_usage(const struct host *h,
                            struct arena *arena); /* of all pods, to be measured (sandbox/usage.h) */
struct rt_network *host_network(struct host *h);
bool host_has_image(struct host *h, const char *image);
bool host_has_compiled(struct host *h, const char *image); /* the WebAssembly in it */
/* Starts watching the preload directory. Only the agent does that. */
void host_preload_images(struct host *h, const struct config *config);
int host_set_bridge_cidr(struct host *h, const char *cidr, struct err *err); /* See rt_sandboxes_set_cidr(). */
/* fn is called when the health or the images of a CRI runtime have changed. It may be NULL. */
void host_on_backend_change(struct host *h, void (*fn)(void *user), void *user);
/* fn is called when an image has been pulled. NULL: not any more. */
void host_on_image(struct host *h, void (*fn)(void *user), void *user);
/* As rt_images_on_progress(). */
void host_on_pull(struct host *h, void (*fn)(void *user, const char *image, const struct rt_pull_progress *p),
                  void *user);

/* Only the images: for `oarsman image`. -EBUSY: an agent uses them, and read_only is not set. -ENOENT: there are none
 * yet, and read_only is set. */
int host_open_images(struct loop *loop, const struct config *config, bool read_only, struct rt_images **ret,
                     struct err *err);
