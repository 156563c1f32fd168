/* SPDX-License-Identifier: Apache-2.0 */
/*
 * place.h - where agents and plays of this machine have their things.
 *
 * Each run folder has a file, locked as long as its process lives. A process that was killed leaves the file, so that
 * others find what it has left, also after a reboot.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "config/config.h"

struct err;

#define HOST_PLACES_DIR "/var/lib/oarsman/places"

struct host_place {
    bool alive;  /* its process runs */
    int64_t pid; /* of the process that was there last */
    struct config config;
};

/* Takes config->run_dir for this process, as long as *lock_fd is open. *lock_fd is -1 at the first call, and may be set
 * although the settings could not be written. Another call then only writes them. -EBUSY: another process runs there,
 * and err says which. */
int host_place_take(const char *dir, const struct config *config, int *lock_fd, struct err *err);
/* Nothing is left at run_dir. */
void host_place_forget(const char *dir, const char *run_dir);

/* All places in no order, until fn returns non-zero, which is returned. place: borrowed. A file that is none is passed
 * over. */
typedef int (*host_place_fn)(void *user, const struct host_place *place);
int host_places_each(const char *dir, host_place_fn fn, void *user, struct err *err);
/* Returns 1 if another running process is missing from host_places_each(), because its file is empty, damaged or has
 * flags of a newer release. Otherwise it returns 0 or an error. */
int host_places_have_unknown(const char *dir, const char *own_run_dir, struct err *err);
/* A guest's usual run folder, or the next one where none runs yet; caller owns. */
char *host_place_for_guest(const char *dir);

/* ---- guests: processes that run pods on a machine which is for other things, too. Whatever they could take from each
 * other is named after the run folder, so the next one with the same folder finds what a killed one has left. ---- */

/* Fills what follows from run_dir: root_dir (on disk, below state_dir), a control group below cgroup_root, the bridge
 * and its range of addresses. A bridge and a range that were configured stay. Pure. */
void host_guest_configure(struct config *config);

/* Where records of pods lie: a node's outlive the machine's, a guest's do not. Caller owns. Pure. */
char *host_records_dir(const struct config *config);
/* The directory of the records of CNI attachments, which outlive a boot. The caller owns it. Pure. */
char *host_attachments_dir(const struct config *config);
/* Whether anything is recorded of a pod. */
bool host_has_pods(const struct config *config);                      /* It is also true if that is unknown. */
int host_has_sandboxes(const struct config *config, struct err *err); /* of this boot; 1, 0 or an error */

/* The address that others reach this machine by. ret[0]: the source address of the default route, else of any interface
 * but loopback, else 127.0.0.1; caller frees. ret[1]: NULL. */
void host_address(char *ret[2]);
