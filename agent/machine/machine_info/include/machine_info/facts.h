/* SPDX-License-Identifier: Apache-2.0 */
/* facts.h - the machine's identity, addresses and capacity. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "config/config.h"
#include "rt/container.h"

struct err;

struct machine_facts {
    char *name;  /* of the node: --hostname-override or the host's name, in lower case */
    char **ips;  /* addresses of the node, the primary one first, at most one of each family; ends in NULL */
    char *no_ip; /* why there is none yet: no lease, no cable; NULL: there is one */
    int64_t cpus;
    int64_t cpu_limit_milli; /* of a virtual node, whose cpus is this rounded up; 0: none */
    int64_t reserved_cpus;   /* So many of reservedSystemCPUs are online. */
    int64_t memory_bytes, hugepages_bytes, swap_bytes;
    struct rt_hugepages hugepages;
    int64_t nodefs_bytes; /* of the file system that holds root_dir */
    int64_t pids;         /* the most processes and threads; -1: not known */
    char *machine_id, *system_uuid, *kernel_version, *os_image;
    const char *boot_id;
    const char *architecture; /* "amd64" */
    bool in_user_namespace;   /* the agent itself */
};

/* Blocking (small files). server: the API server's URL, for the address that it sees; NULL: not known. A
 * wrong --node-ip or name is named in the error. */
int machine_facts_measure(const struct config *config, const char *server, struct machine_facts *ret, struct err *err);
/* Reads the pool of each page size. sys is "/sys". A lack of memory or descriptors is stored in *shortage. */
void machine_hugepages_measure(const char *sys, struct rt_hugepages *ret, struct err *shortage);
/* Updates f, except for the name, which identifies this node, and for an address that has gone. Sizes that differ by
 * less than a hundredth count as equal: some file systems and memory balloons never rest. False: nothing has
 * changed. */
bool machine_facts_follow(struct machine_facts *f, struct machine_facts *now);
void machine_facts_done(struct machine_facts *f);
DEFINE_CLEANUP_DONE(struct machine_facts, machine_facts_done)
