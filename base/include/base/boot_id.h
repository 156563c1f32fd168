/* SPDX-License-Identifier: Apache-2.0 */
/* boot_id.h - checks that clock_boot_id() can be compared with the boot ID in a record. */
#pragma once

struct err;

/*
 * Fails if a transient error has prevented reading the boot ID. The process must then use no records, because a wrong
 * ID looks like a reboot. A system without /proc, such as a chroot in which images are preloaded, is not an error.
 */
int boot_id_check(struct err *err) __attribute__((warn_unused_result));
