/* SPDX-License-Identifier: Apache-2.0 */
/* daemon.h - `oarsman agent`: creates all components and runs the event loop. */
#pragma once

#include <stdbool.h>

struct config;
struct err;

bool daemon_select_log_format(const struct config *config);     /* Returns whether the format is JSON. */
void daemon_log_config_warning(void *config, const char *text); /* the callback for config_parse() */

/*
 * Runs until SIGTERM or SIGINT, and leaves the pods running. config: borrowed. Returns only if the start fails. Threads
 * may then still run, so the caller must report the error and call _exit().
 */
int daemon_run(const struct config *config, struct err *err);
