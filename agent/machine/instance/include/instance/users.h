/* SPDX-License-Identifier: Apache-2.0 */
/* users.h - the range of host IDs for the user namespaces of pods. It consists of the subordinate IDs of the user
 * "kubelet", or else of all IDs but the lowest. */
#pragma once

#include "config/config.h"
#include "rt/container.h"

struct err;

/* Returns the range. A guest (a play process) gets a subrange that is chosen by a hash of its run directory, and
 * leaves the first subrange to the node's agent. Validation errors have the kubelet's wording. This function blocks,
 * so call it only at startup. */
int instance_users(const struct config *c, struct rt_ids *ret, struct err *err);

/* uids and gids are the output of getsubids(1) or lines of subuid(5), or "" if there are none. Pure. */
int instance_users_parse(const char *uids, const char *gids, const struct config *c, struct rt_ids *ret,
                         struct err *err);
