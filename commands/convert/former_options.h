/* SPDX-License-Identifier: Apache-2.0 */
/*
 * former_options.h - merges the options of a former node agent, and converts them into oarsman's. Pure.
 *
 * k3s and RKE2 take variables, then config.yaml and its drop-ins, and then arguments. A later value replaces an earlier
 * one, but the lists of a key that ends in "+", and those of arguments, are appended. Add them in that order.
 * No message quotes a value, because it may be a token.
 */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/map.h"

struct former_options { /* It starts zeroed, but for the arena. */
    struct arena *arena;
    struct map by_key;
    struct former_option *first, *last;
};
void former_options_done(struct former_options *o);
DEFINE_CLEANUP_DONE(struct former_options, former_options_done)

/* source names the file for messages. prefix is "K3S_" or "RKE2_", and NULL for other programs. */
void former_options_add_variables(struct former_options *o, const char *source, const char *prefix,
                                  const struct map *variables);
bool former_variable_is_option(const char *name, const char *prefix);
int former_options_add_yaml(struct former_options *o, const char *source, const char *text, size_t len,
                            struct err *err);
void former_options_add_arguments(struct former_options *o, const char *source, const char *command_line);
const char *former_options_get(const struct former_options *o, const char *key); /* the last value, or NULL */

struct former_settings { /* The strings are in the arena of the options, and NULL if they are not set. */
    const char *server, *token, *token_file, *node_name, *profile;
    const char *interface, *data_dir, *registries_file, *kubelet_config_file;
    bool with_node_id, disables_default_endpoint;
    char **flags; /* of the agent, each as "--NAME=VALUE" */
    char **notes; /* one for each file that has keys without an effect */
};
void former_settings_done(struct former_settings *s);
DEFINE_CLEANUP_DONE(struct former_settings, former_settings_done)

int former_options_convert(const struct former_options *o, struct former_settings *ret, struct err *err);
