/* SPDX-License-Identifier: Apache-2.0 */
/* redact.h - removes credentials from text that goes into a message. Pure. */
#pragma once

/* Returns the URL without its login, query and fragment, each of which can grant access. The URL may be invalid. The
 * caller frees the result. */
char *redact_url(const char *url);
