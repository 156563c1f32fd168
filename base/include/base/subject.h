/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subject.h - what the current thread is working on, so that a crash can be attributed to it (base/crash_log.h).
 *
 * A subject is the hash of a name, such as a pod's UID, and 0 is none. Asynchronous work inherits it: a source of the
 * event loop keeps the subject under which it was initialized, and a worker job or an HTTP request the one under which
 * it was started.
 */
#pragma once

#include <stdint.h>

uint64_t subject_of(const char *name);
uint64_t subject_current(void);          /* async-signal-safe */
uint64_t subject_swap(uint64_t subject); /* Returns the previous one. */

static inline void subject_restore(const uint64_t *outer)
{
    (void)subject_swap(*outer);
}

/* Sets the subject until the end of the enclosing block. */
#define SUBJECT_SCOPE(subject) \
    __attribute__((cleanup(subject_restore), unused)) const uint64_t outer_subject = subject_swap(subject)
