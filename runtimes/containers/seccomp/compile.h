/* SPDX-License-Identifier: Apache-2.0 */
/* compile.h - the programs for the kernel: two are compiled when this program is built, the others when they are
 * needed. */
#pragma once

#include <linux/filter.h>

#include "seccomp/seccomp.h"

/* The bits of a container's capabilities that change the profile: equal keys, equal programs. Pure. */
uint64_t seccomp_key(uint64_t capabilities);
/* 25 ms: libseccomp sorts some 400 calls into a tree, for each of the kernel's architectures. */
int seccomp_compile(uint64_t capabilities, struct buf *ret_program, struct err *err);
/* shorten.c: turns libseccomp's program into one with the same verdicts that the kernel loads sooner. Pure. */
void seccomp_shorten(struct buf *program);

/* ---- what the default profile and those of the node have in common; ctx: libseccomp's ---- */

enum { SECCOMP_ARCHITECTURES_MAX = 3 };
struct seccomp_newest { /* number of the newest call that a profile names, on each architecture of this machine */
    uint32_t calls[SECCOMP_ARCHITECTURES_MAX];
};
void seccomp_note_call(struct seccomp_newest *newest, const char *name);
/* In front of the program: what is newer than all of them gets ENOSYS. */
void seccomp_add_newer_calls(void *ctx, const struct seccomp_newest *newest, struct buf *ret);
int seccomp_export(void *ctx, struct buf *ret, struct err *err);

/* built.c, which make_built.c writes: for the capabilities that nearly all containers have. */
struct seccomp_built {
    uint64_t key;
    const struct sock_filter *code;
    size_t size; /* bytes */
};
extern const struct seccomp_built seccomp_built[];
extern const size_t seccomp_built_len;
const struct seccomp_built *seccomp_find_built(uint64_t capabilities); /* NULL: there is none */
