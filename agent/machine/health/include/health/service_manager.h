/* SPDX-License-Identifier: Apache-2.0 */
/* service_manager.h - notifications to systemd (sd_notify(3)). The state belongs to the process. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct err;

/*
 * Takes NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID out of the environment, so that no plugin inherits them. Call it
 * before any thread starts. It fails if the watchdog's variables are invalid.
 *
 * The start can wait for the API server without a limit, so a thread feeds the watchdog until health_new() takes over.
 */
int service_manager_open(struct err *err);
/* Stops that thread, if it still runs. Returns the time between two notifications, or 0 if there is no watchdog. */
int64_t service_manager_end_startup(void);

bool service_manager_listens(void);
/* Sends state without blocking. It does nothing if no service manager listens. */
int service_manager_notify(const char *state, struct err *err);
