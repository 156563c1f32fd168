/* SPDX-License-Identifier: Apache-2.0 */
/* scratch.h - a temporary directory for a fuzzer whose parser reads files. It is removed when the fuzzer exits. */
#pragma once

#include <assert.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/mem.h"

static char scratch_directory[] = "/dev/shm/oarsman-fuzz-XXXXXX";

static inline void scratch_remove(void)
{
    (void)path_remove_tree(scratch_directory, NULL);
}

/* The caller frees the path. */
static inline char *scratch_path(const char *name)
{
    static const char *directory;

    if (!directory) {
        directory = mkdtemp(scratch_directory);
        assert(directory);
        (void)atexit(scratch_remove);
    }
    return xasprintf("%s/%s", directory, name);
}
