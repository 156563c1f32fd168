/* SPDX-License-Identifier: Apache-2.0 */
/* check_result.h - results and texts that both the agent and the prober give. Pure. */
#pragma once

#include <stddef.h>

#include "probe/check.h"

#define CHECK_HTTP_TIMEOUT "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"

/* Returns output as a message, without the NUL bytes that would truncate it. The caller frees it. */
char *check_message(const char *output, size_t len);
/* Returns the result for a connection error. A shortage on the node says nothing about the container. */
enum check_answer check_failure(int code);
