/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subject.h - what the current thread is working on, so that a crash can be attributed to it (base/crash_log.h), and
 * so that it gets a bounded share of what all subjects use (base/fair_queue.h).
 *
 * A subject is the hash of a name, such as a pod's UID, and 0 is none. Asynchronous work inherits it: a source of the
 * event loop keeps the subject under which it was initialized, and a worker job or an HTTP request the one under which
 * it was started. Code that serves several subjects, such as a batch, must set the subject itself.
 */
#pragma once

#include <stdint.h>

uint64_t subject_of(const char *name);
uint64_t subject_current(void);          /* async-signal-safe */
uint64_t subject_swap(uint64_t subject); /* Returns the previous one. */
/* Returns the calling thread's subject as a variable that another thread can read. */
const _Atomic uint64_t *subject_variable(void);

/* A tenant is a group of subjects, such as the pods of a namespace. These two are for the thread of the main loop. */
void subject_set_tenant(uint64_t subject, uint64_t tenant); /* 0 forgets the subject. */
uint64_t subject_tenant(uint64_t subject);                  /* A subject without a tenant is its own. */

struct subject_key { /* for a map */
    char text[17];
};
struct subject_key subject_key(uint64_t subject);

static inline void subject_restore(const uint64_t *outer)
{
    (void)subject_swap(*outer);
}

/* Sets the subject until the end of the enclosing block. */
#define SUBJECT_SCOPE(subject) \
    __attribute__((cleanup(subject_restore), unused)) const uint64_t outer_subject = subject_swap(subject)
