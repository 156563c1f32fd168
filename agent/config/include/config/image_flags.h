/* SPDX-License-Identifier: Apache-2.0 */
/* image_flags.h - the settings that decide where images come from, and how they are verified and stored. */
#pragma once

struct config;

/* Returns "--NAME=VALUE" for each such setting that differs from its default, with absolute paths. The caller owns the
 * result. */
char **config_image_flags(const struct config *c);
