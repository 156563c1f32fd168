/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_log.h - records the subject (base/subject.h) of each crash in a file, for the program's next start.
 *
 * A crash is a fault or an abort in the process that opened the log. SIGKILL is none. Each line of the file has a
 * subject and the build's version, and lines of other versions do not count, because an upgrade may have fixed the bug.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct err;

struct crash_log {
    uint64_t *subjects; /* one for each earlier crash; the caller frees the array */
    size_t len;
};

/* Installs the signal handlers, once in a process, and reads the file. The handlers stay even if the read fails. */
int crash_log_open(const char *path, struct crash_log *ret, struct err *err);
/* Lets the handlers run after a stack overflow of the calling thread. It does nothing unless the log is open. */
void crash_log_prepare_thread(void);
