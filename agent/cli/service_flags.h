/* SPDX-License-Identifier: Apache-2.0 */
/* The service's environment file holds OARSMAN_FLAGS beside the administrator's own variables. */
#pragma once

/* Returns the text with a new assignment of OARSMAN_FLAGS, or with none if flags is NULL. The caller frees it. */
char *service_flags_replace(const char *text, const char *flags);

/* Returns the value of the last double-quoted assignment, or NULL if there is none. The caller frees it. */
char *service_flags_value(const char *text);
/* Joins the words with spaces, and quotes those that a shell would interpret. The caller frees the result. */
char *service_flags_for_shell(char *const *words);
