/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layout.h - where an instance keeps its state, as a function of its configuration.
 *
 * A guest is a play process, which shares the machine with the node's agent and with other guests. Its resources are
 * named after its run directory, so the next guest with that directory finds what a killed one has left.
 */
#pragma once

#include <stdbool.h>

#include "config/config.h"

struct err;

/* Names in the run directory that other components write. */
#define INSTANCE_BACKENDS_DIR     "backends" /* also in the state directory */
#define INSTANCE_CGROUPS_DIR      "cgroups"
#define INSTANCE_CGROUP_ROOT_FILE "cgroup-root"
#define INSTANCE_ROUTES_DIR       "routes"
#define INSTANCE_SNAPSHOTS_DIR    "snapshots" /* also in the state directory */

/* Derives a guest's settings from run_dir: root_dir (on disk, below state_dir), a cgroup below cgroup_root, the bridge
 * and its address range. A configured bridge or range is kept. Pure. */
void instance_configure_guest(struct config *c);

/* The directory of the pods' records. A node's outlive a boot, and a guest's do not. The caller owns it. Pure. */
char *instance_records_dir(const struct config *c);
/* The directory of the records of CNI attachments, which outlive a boot. The caller owns it. Pure. */
char *instance_attachments_dir(const struct config *c);

/* Returns true if any pod has a record or a sandbox, or if that is unknown. */
bool instance_has_pods(const struct config *c);
/* Returns 1 if there is a sandbox of this boot, 0 if not, or an error. */
int instance_has_sandboxes(const struct config *c, struct err *err);
/* Returns true if the run directory, the pods, the attachments and the writable layers are all gone. */
bool instance_is_empty(const struct config *c);
/* Returns whether a CNI attachment is recorded, and also true if that is unknown. */
bool instance_has_attachments(const struct config *c);
