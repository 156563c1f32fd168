/* SPDX-License-Identifier: Apache-2.0 */
/* shell_text.h - reads environment files and systemd units. They are typed by hand, so any line end is accepted, and a
 * byte order mark too. Pure. */
#pragma once

#include "base/arena.h"
#include "base/map.h"

/* Splits at whitespace outside quotes, and removes quotes and backslashes. The caller frees the result. */
char **shell_split_words(const char *text);
/* Puts each NAME=VALUE into variables, with the value in the arena. All other lines are skipped. */
void shell_read_variables(const char *text, struct arena *arena, struct map *variables);
/* Puts a unit's Environment= into variables, and its command line under the name "ExecStart". Appends each
 * EnvironmentFile= to files. */
void shell_read_unit(const char *text, const char *service, struct arena *arena, struct map *variables, char ***files);
/* Replaces $NAME and ${NAME}, and appends those names to used. The result is in the arena. */
const char *shell_expand(const char *text, const struct map *variables, struct arena *arena, char ***used);
