/* SPDX-License-Identifier: Apache-2.0 */
/* files_private.h - what files.c and links.c share. */
#pragma once

#include "base/fiber.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "pod/files.h"

struct pod_files {
    struct loop *loop;
    struct fiber_group fibers;  /* those that no caller waits in */
    struct size_checks *checks; /* the batch that is being collected; NULL: none */
    struct loop_defer start_checks;
    struct list link_requests; /* those that have not started */
    bool is_changing_links;
    struct map found_uids; /* the pods that had a directory when the agent started */
    bool has_found_all;
};

void link_requests_drop(struct pod_files *f);

/* A cancellation overrides the result, as pod/callback.h promises. */
static inline int files_run_on_worker(enum worker_class class_, fiber_worker_fn run, void *user, struct err *err)
{
    const int r = fiber_run_on_worker(class_, run, user, err);

    return fiber_is_cancelled() ? fiber_check_cancelled(err) : r;
}
