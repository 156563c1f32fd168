/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_images.h - gives a command the node's image settings, so that it cannot bypass the verifiers and mirrors.
 *
 * The settings are those of the running agent. Without one, they come from the service's files, or else from the last
 * agent that has run.
 */
#pragma once

struct config;
struct config_warn;
struct err;

enum node_images_use {
    NODE_IMAGES_SETTINGS,
    NODE_IMAGES_STORE, /* The command also takes the node's state directory and its registry credentials. */
};

/* Does what config_parse() does, with the node's image settings as the defaults. A state directory in argv that is not
 * the node's selects a separate store, which gets none of them. */
int node_images_parse(struct config *c, enum node_images_use use, char *const *argv, const struct config_warn *warn,
                      struct err *err);
