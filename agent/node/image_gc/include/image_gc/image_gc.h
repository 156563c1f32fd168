/* SPDX-License-Identifier: Apache-2.0 */
/*
 * image_gc.h - garbage-collects the unused images of all backends, by the kubelet's rules.
 *
 * Every five minutes it removes the images that have been unused for too long. If the disk usage has reached the high
 * threshold, it also removes the least recently used images, down to the low threshold.
 */
#pragma once

#include <stdbool.h>

struct config;
struct events;
struct image_gc;
struct loop;
struct rt_image_list;
struct rt_runtime;

struct image_gc_opts { /* all borrowed */
    const struct config *config;
    struct rt_runtime *runtime;
    struct events *events;
    const char *node_name;       /* the object of the events */
    void (*removed)(void *user); /* called after each removal of an image */
    /* Adds to the string vector the IDs of the images that pods use, even without a container in the runtime. */
    void (*list_used)(void *user, bool with_finished, char ***ids);
    void *user;
};

struct image_gc *image_gc_new(struct loop *loop, const struct image_gc_opts *opts);

/* Reports the images that exist now. An image's age counts from the first report or collection that finds it. */
void image_gc_observe(struct image_gc *gc, const struct rt_image_list *images);
/* Removes all unused images that are old enough, including those of finished pods, and calls done later. One call may
 * be outstanding at a time. */
void image_gc_remove_unused(struct image_gc *gc, void (*done)(void *user), void *user);
