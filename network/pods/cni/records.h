/* SPDX-License-Identifier: Apache-2.0 */
/* records.h - records CNI attachments on disk, and finds and releases those of an earlier boot. */
#pragma once

#include "base/map.h"
#include "network/collect.h"
#include "pods/cni/netns.h"
#include "pods/network_internal.h"

/* ---- cni/records.c: the files DIR/SANDBOX-ID, which hold network records ---- */

/* Both are for fibers, and wait for a worker. The first does nothing without a record directory. The second begins with
 * the named namespace (cni/netns.h), and only that can fail. It lets the network be freed meanwhile. */
int cni_record_save(const struct rt_network *n, const struct network_record *record, struct err *err);
int cni_record_remove(const struct rt_network *n, const char *sandbox_id, struct err *err);

struct cni_scan {
    struct arena *arena;
    const char *dir;
    const char *host_process;        /* as in rt_network_config */
    bool is_first;                   /* No ADD or DEL runs during the first scan, so it may repair any file. */
    bool uses_cni;                   /* The node is in the CNI mode. */
    const struct cni_config *config; /* This is the active configuration, or NULL. */
    struct map live;                 /* sandbox ID → the struct json_raw of its record, which is empty before ADD */
    const struct rt_lost_sandbox *lost;
    size_t lost_len;
    int64_t owner_since_wall_ns, boot_wall_ns;
    const char *const *libcni_caches; /* the directories in which other runtimes list their attachments */
    struct map stale;                 /* result: sandbox ID → struct network_record, in the arena */
    struct err err;                   /* result: the first file that cannot be read */
};
/* Finds the stale attachments, and writes a file for each that has none. Blocking. */
void cni_scan_run(struct cni_scan *scan);

/* ---- cni/host_local.c: the address reservations of the IPAM plugin host-local. Blocking ---- */

struct host_local_reservation {
    const char *dir, *address;
    const char *container_id; /* "": the file is empty, because a power cut has lost its content */
    const char *interface;
    int64_t modified_wall_ns;
};
typedef void (*host_local_fn)(void *user, const struct host_local_reservation *reservation);
char *host_local_dir(const struct cni_config *config); /* of the reservations; the caller frees it. Pure. */
void host_local_each(const struct cni_config *config, const char *host_process, host_local_fn fn, void *user);
/* Deletes the reservation if it is still empty. No DEL can release it, because it names no container. */
void host_local_remove_empty(const struct host_local_reservation *reservation);

/* ---- cni/collect.c ---- */

/* Lets the operation's fiber wait for the end of the first scan. */
void cni_collect_before_del(struct rt_network *n);
/* The same, but it also waits for the DELs of this pod, and a few seconds for others that may free an address. */
void cni_collect_before_add(struct rt_network *n, const struct network_record *pod);
/* The DELs that had to wait for the end of this attachment may run. */
void cni_collect_after_del(struct rt_network *n, const char *sandbox_id);
/* An ADD has failed or the configuration has changed, so the failed DELs are retried soon. */
void cni_collect_hurry(struct rt_network *n);
void cni_collect_stop(struct rt_network *n); /* It runs the loop until the scan and the plugins have ended. */
