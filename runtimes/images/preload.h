/* SPDX-License-Identifier: Apache-2.0 */
/*
 * preload.h - keeps the images of the archives in a directory loaded and pinned.
 *
 * Each image of a loaded archive gets a pin for each of its names, "COUNT NAME STAMP". The stamp is the archive's size,
 * modification time and file name, and COUNT is the number of its pins. The index alone therefore says which archives
 * need no loading, also after a restart, a power cut, or the removal of an image.
 */
#pragma once

#include <stdbool.h>

#include "store/record.h"

struct preload;

/* Cancels a pass, and runs the loop until it has ended. Accepts and returns NULL. */
struct preload *preload_free(struct preload *p);
/* Returns true if the archives that existed at startup are still being loaded, and may add or replace this image.
 * Accepts NULL. */
bool preload_delays(const struct preload *p, const char *image);

/* Returns true if all images of the archive with this stamp are pinned, and all of its names exist. stamps lists the
 * whole directory. Pure. */
bool preload_is_loaded(const struct image_set *images, const char *stamp, char *const *stamps);
/* Returns the image's pins that still hold: their archive is among stamps, or was replaced by one that has failed to
 * load. The caller frees the list. Pure. */
char **preload_current_pins(const struct stored_image *image, char *const *stamps, char *const *failed);
