/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seccomp.h - the profile "RuntimeDefault": which system calls a container may make.
 *
 * One table, two forms: the program that the kernel takes, and the linux.seccomp object of an OCI runtime
 * specification, for runtimes that insist on compiling it themselves.
 *
 * What the table allows is allowed; the rest fails with EPERM, but for calls that are newer than the table: with
 * ENOSYS, so that programs fall back as they would on an older kernel.
 */
#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json_write.h"

/* A capability as a bit of the masks below. */
#define RT_CAP_BIT(cap) (UINT64_C(1) << (cap))

#define RT_SECCOMP_MAX_BYTES (64 * 1024) /* the kernel's limit: 4096 instructions of 8 bytes each, with room */

/* The program: an array of struct sock_filter. Ready for the default capabilities and for none; for one that needs more
 * (CAP_SYS_ADMIN, CAP_SYS_TIME …) it is compiled, which takes 25 ms: a worker. */
int rt_seccomp_program(uint64_t capabilities, struct buf *ret_program, struct err *err);
/* The same from a profile of the node, text in the form of that object. ret_flags: for the system call that loads it.
 * -EOPNOTSUPP: it wants somebody to be asked about calls. Takes as long: a worker. */
int rt_seccomp_profile(const char *text, size_t len, struct buf *ret_program, unsigned *ret_flags, struct err *err);
/* The linux.seccomp object, as the writer's next value. Pure. */
void rt_seccomp_write(uint64_t capabilities, struct json_writer *w);
/* Checks a Localhost profile as rt_seccomp_profile() does, and rewrites it as linux.seccomp for an OCI runtime, which
 * would skip keys that it does not know. */
int rt_seccomp_normalize(struct buf *text, struct err *err);
