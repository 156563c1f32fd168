/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_error.h - how a supervisor reports that it could not write a container's log.
 *
 * It writes the reason to the exit directory, once. The file's name is the container's id with this suffix. The agent
 * reports an event and removes the file.
 */
#pragma once

#define RT_LOG_ERROR_SUFFIX ".log-error"
