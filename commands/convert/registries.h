/* SPDX-License-Identifier: Apache-2.0 */
/* registries.h - converts the registries.yaml of k3s and RKE2 into hosts.toml files. Pure. */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"

struct registry_file {
    struct registry_file *next;
    const char *directory; /* the registry's name, or "_default" */
    const char *text;      /* It may contain passwords. */
};

struct registry_files { /* All of it is in the arena. */
    struct registry_file *first;
    const char *unused; /* the keys without an effect, with commas; NULL: none */
};

/* With only_mirrors, the registry itself is not tried after its mirrors. No message quotes a value. */
int registries_convert(const char *source, const char *text, size_t len, bool only_mirrors, struct arena *arena,
                       struct registry_files *ret, struct err *err);
