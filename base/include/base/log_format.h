/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_format.h - selects the format of log lines.
 *
 * The JSON format has the keys of Kubernetes components, and "level":
 *   {"ts":1767323045678.901,"caller":"pod","level":"info","msg":"gone","v":0,"pod":{"name":"web","namespace":"a"}}
 * "ts" counts milliseconds, an error has no "v", and the field "error" is called "err". "pod" and "node" are objects,
 * and the values of all other fields are strings, so that a log store never sees two types for one key.
 */
#pragma once

enum log_format { LOG_FORMAT_TEXT, LOG_FORMAT_JSON };

void log_set_format(enum log_format format); /* Call it before any thread starts. */
