/* SPDX-License-Identifier: Apache-2.0 */
/* reclaim.h - what pods hold on the disk beyond their containers, for eviction and the garbage collection of images. */
#pragma once

#include <stdbool.h>

struct pods;

/* Starts to remove the logs of finished pods, and of other pods those that kubectl can no longer request. */
void pods_reclaim_logs(struct pods *p);
/* Returns true while the logs of a finished pod, or a pod's container, volumes or directory, are being removed. */
bool pods_are_freeing_disk(const struct pods *p);

/* Adds to the string vector the IDs of the images that pods have run or are about to run, including image volumes. */
void pods_list_images(const struct pods *p, bool with_finished, char ***ids);
