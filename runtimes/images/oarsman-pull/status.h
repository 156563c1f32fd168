/* SPDX-License-Identifier: Apache-2.0 */
/* status.h - the meaning of a response that is not a success, and the pause before the next attempt. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "exchange.h"

#define RETRY_AFTER_MAX_MS 60000 /* A longer Retry-After is an error. */

/* Returns -EAGAIN if the same request may succeed a moment later, and otherwise fallback. */
int status_error_code(int status, int fallback);
const char *status_text(int status); /* It is empty for an unusual status. */

/* Extracts a text such as "DENIED: access is denied" from a JSON body. It is empty if there is none. */
void status_server_message(const struct buf *body, char *ret, size_t ret_bytes);

/* Waits for the time that the response asks for, but at least for a time that doubles with each failure. Returns false
 * if no attempt is left, if the response asks for too long a time, or after a cancellation. */
bool status_pause(const struct response *r, unsigned *failures);
