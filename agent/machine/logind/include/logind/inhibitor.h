/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inhibitor.h - delays a shutdown of the machine with an inhibitor lock of systemd-logind.
 *
 * logind announces a shutdown, and stops no service until the lock is released or its InhibitDelayMaxSec is over. A
 * machine without D-Bus or logind causes one warning, and is tried again from time to time.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct inhibitor;
struct loop;

/* Called when a shutdown is announced, and when it is cancelled. */
typedef void (*inhibitor_fn)(void *user, bool shuts_down);

/* It raises logind's limit to delay_s if necessary. The inhibitor lasts as long as the process. */
struct inhibitor *inhibitor_new(struct loop *loop, int64_t delay_s, inhibitor_fn fn, void *user);
/* Lets the shutdown proceed. If it is cancelled, the lock is taken again. */
void inhibitor_release(struct inhibitor *i);
