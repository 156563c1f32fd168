/* SPDX-License-Identifier: Apache-2.0 */
/*
 * merge.h - combines the responses of all plugins to one event, and validates the result. Pure.
 *
 * A plugin that sets a field owns it. Another one that sets it too causes a conflict, unless it also removes it.
 */
#pragma once

#include "base/map.h"
#include "nri/messages.h"
#include "rt/runtime.h"

/* What runs the container. Each target supports all adjustments of those before it. */
enum nri_target { NRI_TARGET_SPIN, NRI_TARGET_WASM, NRI_TARGET_OCI, NRI_TARGET_OARSMAN_RUN, NRI_TARGET_NONE };

struct nri_merge {
    struct arena *arena; /* unbounded */
    enum nri_target target;
    struct nri_container *created; /* It is adjusted for the next plugin. NULL: the event is not a creation. */
    struct nri_adjustment adjustment;
    const char *adjusted_by; /* the names of the plugins; NULL: the adjustment is empty */
    struct nri_changes changes;
    struct map claims;
};
void nri_merge_done(struct nri_merge *m);

int nri_merge_adjustment(struct nri_merge *m, const char *plugin, const struct nri_adjustment *a, struct err *err);
int nri_merge_changes(struct nri_merge *m, const char *plugin, const struct nri_changes *changes, struct err *err);
/* Gives the collected updates of a container the values of a newer update, which is copied. */
void nri_merge_supersede(struct nri_merge *m, const struct nri_update *newer);
struct nri_owners nri_merge_owners(const struct nri_merge *m);

/* ---- validate.c: the checks of NRI's default validator ---- */

struct nri_policy {
    struct rt_strings required_plugins;
    const char *toleration;     /* the pod annotation that waives them; may be NULL */
    struct rt_strings rejected; /* the values of the setting nri.rejectedAdjustments */
};
/* Returns whether nri_validate() can fail even if there are no plugins. */
bool nri_policy_requires_plugins(const struct nri_policy *policy, const struct json_map *pod_annotations);
int nri_validate(const struct nri_policy *policy, const struct nri_validate_request *request, struct err *err);
