/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_log.h - records the subject (base/subject.h) of each crash in a file, for the program's next start.
 *
 * A crash is a fault or an abort in the process that opened the log. A signal from another process, such as systemd's
 * watchdog, is none. A block is a subject's blocking of the event loop, for which the program has ended itself.
 *
 * A line of the file is "SUBJECT VERSION" or "SUBJECT VERSION blocked". Lines of other versions of the program do not
 * count, because an upgrade may have fixed the bug.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct err;

enum crash_kind { CRASH_FAULT, CRASH_BLOCK, CRASH_KIND_NR };

struct crash {
    uint64_t subject;
    enum crash_kind kind;
};

struct crash_log {
    struct crash *items; /* The caller frees the array. */
    size_t len;
};

struct crash_counts {
    size_t faults, blocks;
};

static inline struct crash_counts crash_log_count(const struct crash_log *log, uint64_t subject)
{
    struct crash_counts counts = { .faults = 0 };

    for (size_t i = 0; i < log->len; i++) {
        if (log->items[i].subject != subject)
            continue;
        if (log->items[i].kind == CRASH_BLOCK)
            counts.blocks++;
        else
            counts.faults++;
    }
    return counts;
}

/* Installs the signal handlers, once in a process, and reads the file. The handlers stay even if the read fails. */
int crash_log_open(const char *path, struct crash_log *ret, struct err *err);
/* Lets the handlers run after a stack overflow of the calling thread. It does nothing unless the log is open. */
void crash_log_prepare_thread(void);
/* Records a block, from any thread. It fails if the log is not open, or has two blocks of the subject already. */
int crash_log_add_block(uint64_t subject, struct err *err);
