/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "base/err.h"
#include "base/proc.h"

/* Returns 0 if an OCI runtime's command has succeeded. Otherwise err gets the messages of its JSON log. */
int init_runtime_result(const char *verb, const struct proc_exit *exit, const char *log_path, struct err *err);
