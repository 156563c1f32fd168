/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verify.h - asks the administrator's verifier programs whether an image may be pulled.
 *
 * The programs of a directory run one after the other, in the order of their names. Each gets the image's name and
 * digest as arguments and its descriptor on standard input. It accepts the image by exiting with 0, and its output is
 * the reason.
 *
 * Spec: containerd, docs/image-verification.md
 */
#pragma once

#include <stddef.h>

struct err;
struct loop;
struct verification;

struct verification_opts { /* All strings are copied. */
    struct loop *loop;
    const char *dir;
    const char *const *names; /* The programs run for each of these full references. There is at least one. */
    const char *digest, *media_type;
    size_t size_bytes;
};

/* done is called once, later, and err is NULL if all programs have accepted the image. The verification is freed by
 * then. */
struct verification *verification_start(const struct verification_opts *opts,
                                        void (*done)(void *user, const struct err *err), void *user);
/* Kills the running program, and done is not called. Accepts NULL, and returns NULL. */
struct verification *verification_cancel(struct verification *v);
