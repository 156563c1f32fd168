/* SPDX-License-Identifier: Apache-2.0 */
/* measure.h - all of eviction's access to the kernel and the disks. The simulator has its own implementation. */
#pragma once

#include "policy.h"
#include "thresholds.h"

struct node_cgroups;
struct rt_runtime;
struct loop;
struct measurer;
struct pod_settings;

/* The arguments are borrowed until measurer_free(). */
struct measurer *measurer_new(struct loop *loop, struct rt_runtime *runtime, struct node_cgroups *cgroups,
                              const struct config *config, const struct pod_settings *settings);
/* No callback runs afterwards. m may be NULL. */
struct measurer *measurer_free(struct measurer *m);

/* Has a worker read the statistics of the node's two file systems. fn runs once, possibly from within. It does not wait
 * for a disk that has stalled, because memory must still be watched. */
void measure_disks(struct measurer *m, void (*fn)(void *user), void *user);
/* Reads a few small files of the kernel, and adds the last result of measure_disks(). */
void measure_signals(struct measurer *m, struct observations *ret);

/* This callback runs once, later, unless the measurement hangs. To keep a result, take a reference to its arena. */
typedef void (*measure_done_fn)(void *user, const struct pod_usage *pods, size_t len);
/* Measures the cgroups of all pods that have a sandbox. */
void measure_pod_cgroups(struct measurer *m, measure_done_fn done, void *user);
/* Measures the files of one pod. A background measurement yields to all other disk I/O. */
void measure_pod_files(struct measurer *m, const struct k8s_pod *pod, bool background, measure_done_fn done,
                       void *user);

/* Calls fn whenever the kernel reports that tasks stall on memory, or that the alarm below has gone off. */
void measure_notify_low_memory(struct measurer *m, void (*fn)(void *user), void *user);
/* Sets an alarm on the memory usage of all pods. It replaces the previous one. */
void measure_set_memory_alarm(struct measurer *m, int64_t bytes);
