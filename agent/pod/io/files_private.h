/* SPDX-License-Identifier: Apache-2.0 */
/* files_private.h - what files.c and links.c share. */
#pragma once

#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "pod/files.h"

struct pod_files {
    struct loop *loop;
    struct list works;
    struct size_checks *checks; /* the batch that is being collected; NULL: none */
    struct loop_defer start_checks;
    struct list link_requests; /* The first one is running. */
    struct map found_uids;     /* the pods that had a directory when the agent started */
    bool has_found_all;
};

void link_requests_drop(struct pod_files *f); /* Frees those that have not started. */
