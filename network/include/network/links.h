/* SPDX-License-Identifier: Apache-2.0 */
/* links.h - deletes a network interface that another program has left behind. Blocking. */
#pragma once

struct err;

/* A missing interface is no error. */
int rt_link_delete(const char *name, struct err *err);
