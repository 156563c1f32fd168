/* SPDX-License-Identifier: Apache-2.0 */
/* origins.h - finds out where the data of a pod's volumes is. It reads only the mount table, so it cannot hang. */
#pragma once

#include "decide/confirmation.h"
#include "environment/reference.h"

/* See pod_volumes_find_origins(). */
void volume_origins_find(const char *root_dir, const struct k8s_pod *pod, const struct fetched_set *claimed,
                         struct volume_origin *origins);
