/* SPDX-License-Identifier: Apache-2.0 */
/* images.h - opens the built-in image store by the configuration. Commands use it without a runtime stack. */
#pragma once

#include <stdbool.h>

struct config;
struct err;
struct loop;
struct rt_images;

/* With read_only, returns -ENOENT if there is no store yet. Without it, returns -EBUSY if an agent uses the store. */
int runtime_open_images(struct loop *loop, const struct config *config, bool read_only, struct rt_images **ret,
                        struct err *err);
