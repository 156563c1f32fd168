/* SPDX-License-Identifier: Apache-2.0 */
/* discard.h - removes trees and closes descriptors on a worker, for callers that do not wait for that. */
#pragma once

#include "base/loop.h"

/* Removes a tree or a file. What a kill leaves is swept at the next start. NULL is ignored. */
void discard_tree(struct loop *loop, const char *path);
/* Closing the last reference to a deleted file or to a file system can wait for the disk. -1 is ignored. */
void close_on_worker(struct loop *loop, int fd);
