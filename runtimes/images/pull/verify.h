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

struct verification_opts {
    const char *dir;
    const char *const *names; /* The programs run for each of these full references. There is at least one. */
    const char *digest, *media_type;
    size_t size_bytes;
};

/* Returns 0 if all programs have accepted the image. It needs a fiber, whose cancellation kills the program. */
int verify_image(const struct verification_opts *opts, struct err *err);
