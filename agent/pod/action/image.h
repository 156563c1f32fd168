/* SPDX-License-Identifier: Apache-2.0 */
/* image.h - what the check and the pull of an image have in common. */
#pragma once

#include "action.h"

/* A prefetch belongs to no container, and sends no event. */
bool action_is_prefetch(const struct action *a);
/* Returns the image of a prefetch, or the container's next image that is not known to be present: its own, or that of
 * an image volume. */
struct image_want action_wanted_image(const struct action *a);

struct image_lookup {            /* It is known before the credentials are. */
    const char *missing_secrets; /* the names of the pull secrets that cannot be read, in the arena, or NULL */
    bool is_offline;             /* The Secrets come from the disk, because the API server is unreachable. */
    bool prefers_wasm;           /* by its RuntimeClass */
};
/* Finds the pod's credentials for that image. The action needs an arena. done gets the action as its user argument, and
 * may be called before this function returns. */
void action_find_credentials(struct action *a, struct image_lookup *ret,
                             void (*done)(void *user, const struct err *err, const struct rt_auths *auths));

/* image is NULL if it is absent. */
void action_end_with_image(struct action *a, const struct err *err, const struct rt_image *image);
