/* SPDX-License-Identifier: Apache-2.0 */
/* agent_service.h - the agent's service under systemd or OpenRC. All functions block. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct err;

/* Returns whether a service manager is running and has the service. The next two functions need that. */
bool agent_service_is_installed(void);
/* Starts the service now and at each boot. With restart, a running agent reads its new files. */
int agent_service_enable(bool restart, struct err *err);
int agent_service_disable(struct err *err);
int agent_service_stop(struct err *err);

/* These are for the service of another program. It is wanted if it runs, or starts at boot. */
bool other_service_is_wanted(const char *name);
int other_service_turn_off(const char *name, struct err *err); /* disables and stops it */
int other_service_turn_on(const char *name, struct err *err);  /* enables and starts it */

/* Returns the command that shows the agent's log. */
const char *agent_service_log_command(void);
/* Returns the command that stops a process so that no service manager restarts it. The caller owns it. */
char *agent_service_stop_command(int64_t pid);

/* Returns the characters that the service manager interprets when it splits OARSMAN_FLAGS into words. */
const char *agent_service_flag_syntax(void);
