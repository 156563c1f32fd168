/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_limit.h - how the agent and a supervisor keep a container's logs within twice their configured size.
 *
 * When the log exceeds max_bytes, oarsman-run creates a file in the exit directory. The agent removes that file,
 * rotates the log and has it reopened. Meanwhile the log can grow by a quarter, and then the container has to wait.
 *
 * A container must not depend on the agent. Without a rotation, oarsman-run lets the log grow in steps, and waits
 * before a step only if the agent has taken the last request. At half of the space that the rotated files leave, it
 * renames the log to an overflow file, which the agent's next rotation adopts. When the other half is full too, the
 * log replaces that file, whose size is reported as lost output.
 *
 * conmon cannot wait. It empties a log that has reached the total size by itself.
 */
#pragma once

#include <stdint.h>

#define RT_LOG_FULL_SUFFIX     ".log-full" /* follows the container's id */
#define RT_LOG_OVERFLOW_SUFFIX ".overflow" /* follows the log's name, and sorts after the time of a rotation */

/* The line "3 MAX_BYTES MAX_FILES" in the FIFO ctl sets the limit of a running oarsman-run. */
enum { RT_LOG_LIMIT_MESSAGE = 3 };

/* A larger size counts as no limit. */
#define RT_LOG_LIMIT_BYTES_MAX ((int64_t)1 << 40)

struct rt_log_limit {
    int64_t max_bytes; /* of one file; 0: there is no limit */
    int64_t max_files; /* including the current one */
};

/* The size at which the container waits for the rotation. */
static inline int64_t rt_log_full_bytes(const struct rt_log_limit *limit)
{
    return limit->max_bytes + limit->max_bytes / 4;
}

/* The permitted size of all files together. */
static inline int64_t rt_log_total_bytes(const struct rt_log_limit *limit)
{
    return 2 * limit->max_bytes * limit->max_files;
}

/* The total size of the rotated files that the agent keeps. A full log and an overflow file fit beside them. */
static inline int64_t rt_log_rotated_bytes(const struct rt_log_limit *limit)
{
    return rt_log_total_bytes(limit) - 2 * rt_log_full_bytes(limit);
}
