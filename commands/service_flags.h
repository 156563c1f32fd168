/* SPDX-License-Identifier: Apache-2.0 */
/* The service's environment file holds OARSMAN_FLAGS beside the administrator's own variables. */
#pragma once

#include <stdbool.h>

/* Returns the text with a new assignment of OARSMAN_FLAGS, or with none if flags is NULL. The caller frees it. */
char *service_flags_replace(const char *text, const char *flags);

/* Returns the value of the last assignment, or NULL if there is none. The caller frees it. */
char *service_flags_value(const char *text);
char **service_flags_split(const char *value); /* at whitespace, as the service manager does */

/* These two take flags of the form "--NAME=VALUE". Their lists may be NULL. */
bool service_flags_have(char *const *flags, const char *flag); /* with any value */
/* Appends the earlier flags that the given ones do not replace, and then those. Labels add up. The earlier
 * --config and --kubeconfig are left out. */
void service_flags_merge(char *const *earlier, char *const *given, char ***ret);

/* Joins the words with spaces, and quotes those that a shell would interpret. The caller frees the result. */
char *service_flags_for_shell(char *const *words);
