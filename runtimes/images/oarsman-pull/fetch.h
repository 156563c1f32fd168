/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch.h - the calls of the store. Each tries the hosts in order, and writes the content to the call's pipe.
 *
 * The functions run in a fiber. They fill the members of the result that depend on the content, also after an error.
 */
#pragma once

#include "puller_protocol.h"
#include "registry.h"

/* PULLER_GET_DOCUMENT and PULLER_GET_DIGEST */
int fetch_document(struct registry *r, const struct puller_command *call, int pipe_fd, struct puller_report *result,
                   struct err *err);

/* PULLER_GET_BLOB. The next host continues where a failed one has stopped. If all hosts fail during an outage, and the
 * pull is well under way, they are tried again until the progress timeout. */
int fetch_blob(struct registry *r, const struct puller_command *call, int pipe_fd, struct puller_report *result,
               struct err *err);

/* PULLER_BLAME. It does not wait. */
int fetch_blame(struct registry *r, const struct puller_command *call, struct puller_report *result, struct err *err);
