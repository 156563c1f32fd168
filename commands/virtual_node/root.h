/* SPDX-License-Identifier: Apache-2.0 */
/* root.h - moves the container's root directory onto the volume at /var/lib. */
#pragma once

struct err;

/* Call it in a new mount namespace that has no shared mounts. The programs and all mounts keep their paths. */
int outer_root_switch(struct err *err);
