/* SPDX-License-Identifier: Apache-2.0 */
/* cpus.h - chooses CPUs by the topology. Pure. */
#pragma once

#include "topology.h"

/* Returns the names of the units that contain any of the CPUs. */
struct cpuset cpus_units(const struct topology *t, const struct cpuset *cpus, enum cpu_level level);
struct cpuset cpus_in_units(const struct topology *t, const struct cpuset *cpus, enum cpu_level level,
                            const struct cpuset *units);
struct cpuset cpus_in_nodes(const struct topology *t, const struct cpuset *cpus, uint64_t nodes);
unsigned cpus_count_units(const struct topology *t, const struct cpuset *cpus, enum cpu_level level);
unsigned cpus_per_unit(const struct topology *t, enum cpu_level level); /* the average, rounded down */

/* Returns count of the available CPUs, or all of them if there are fewer. */
struct cpuset cpus_choose(const struct topology *t, const struct pinning_policy *policy, const struct cpuset *available,
                          unsigned count);
