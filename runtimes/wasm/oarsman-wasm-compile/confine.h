/* SPDX-License-Identifier: Apache-2.0 */
/*
 * confine.h - drops the compiler's privileges before it reads the first byte of a module.
 *
 * Afterwards the process belongs to nobody, in an empty file system, without capabilities and with no way to gain any;
 * its memory is bounded, and it may make only the system calls for threads, memory, reading and writing (see
 * confine.c). A module that exploits a mistake in the compiler can only change its own code, which runs in its own
 * sandbox anyway.
 *
 * Without root the user and the file system stay what they are: the filter alone keeps it from opening files.
 */
#pragma once

#include <stdint.h>

struct err;

/* memory_max_bytes: of its data; 0: no bound. keep_fd: stays open beside 0 to 2; -1: none. */
int compile_confine(uint64_t memory_max_bytes, int keep_fd, struct err *err);
