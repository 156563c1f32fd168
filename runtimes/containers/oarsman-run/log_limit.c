/* SPDX-License-Identifier: Apache-2.0 */
/* log_limit.c - decides how much of the container's output may be read. rt/log_limit.h describes the protocol. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "run.h"

enum {
    ROTATION_WAIT_MS = 2000, /* The agent rotates a log at most once a second. */
    EMPTY_RECORD_BYTES = 41, /* Each byte of output can become such a record. */
    RESERVED_BYTES = 256,    /* for the heads of the pending records, and a report of lost output */
    RECORDS_IN_A_FILE = 16,  /* Both pending records then fit into the quarter by which a log may grow. */
    LIMIT_BYTES_MIN = 4096,
    LIMIT_FILES_MAX = 1000,
};

/* The sizes of the last rotated files, as a ring. The confined supervisor cannot look at the directory, so it does not
 * know what their compression has saved. These pages take no memory until the first rotation. */
static int64_t rotated_sizes[LIMIT_FILES_MAX];

void run_log_set_limit(struct run_log *log, const struct rt_log_limit *limit)
{
    const bool is_valid = limit->max_bytes >= LIMIT_BYTES_MIN && limit->max_bytes <= RT_LOG_LIMIT_BYTES_MAX &&
                          limit->max_files >= 2 && limit->max_files <= LIMIT_FILES_MAX;

    log->limit = is_valid ? *limit : (struct rt_log_limit){ .max_bytes = 0 };
    log->record_bytes = (size_t)(log->limit.max_bytes / RECORDS_IN_A_FILE);
}

/* A request that fails or gets lost is repeated at the next step. */
static void request_rotation(struct run_log *log, const struct run_paths *paths)
{
    (void)run_report_write(&paths->log_full, "", 0);
    log->rotation_deadline_boot_ms = clock_boot_ms() + ROTATION_WAIT_MS;
}

int run_log_reopen(struct run_log *log, struct err *err)
{
    const int64_t size_bytes = lseek(log->fd, 0, SEEK_END);
    const int r = run_log_open(log, err);

    if (r < 0)
        return r;
    log->is_unattended = false;
    if (size_bytes <= 0 || lseek(log->fd, 0, SEEK_END) > 0) /* There has been no rotation. */
        return 0;
    rotated_sizes[log->rotations % LIMIT_FILES_MAX] = size_bytes + log->overflow_bytes;
    log->rotations++;
    log->overflow_bytes = 0;
    log->overflow_dropped_bytes = 0;
    log->dropped_bytes = 0;
    return 0;
}

/* The count includes the loss that the replaced file has reported, because that report is gone too. */
static void replace_overflow(struct run_log *log, int64_t size_bytes)
{
    const int64_t dropped_bytes = log->overflow_bytes + log->overflow_dropped_bytes;

    log->overflow_bytes = size_bytes;
    log->overflow_dropped_bytes = log->dropped_bytes;
    log->dropped_bytes = dropped_bytes;
    log->lost += (uint64_t)dropped_bytes;
    if (dropped_bytes > 0)
        log->has_dropped = true;
}

static int move_to_overflow(struct run_log *log, const struct run_paths *paths, int64_t size_bytes, struct err *err)
{
    if (renameat(AT_FDCWD, paths->log, AT_FDCWD, paths->log_overflow) == 0) {
        replace_overflow(log, size_bytes);
        return run_log_open(log, err);
    }
    if (errno == ENOENT) /* The agent has ended in the middle of a rotation. */
        return run_log_reopen(log, err);
    return err_errno(err, errno, "rename");
}

static void start_empty_log(struct run_log *log, const struct run_paths *paths, int64_t size_bytes)
{
    struct err err = ERR_INIT;

    if (move_to_overflow(log, paths, size_bytes, &err) == 0)
        return;
    if (ftruncate(log->fd, 0) == 0) {
        log->lost += (uint64_t)size_bytes;
        log->error = -err.code;
    }
}

/* Returns the most that the rotated files can take. */
static int64_t rotated_bytes(const struct run_log *log)
{
    const int64_t max_bytes = rt_log_rotated_bytes(&log->limit);
    int64_t bytes = 0;

    for (size_t age = 1; age <= log->rotations && age < (size_t)log->limit.max_files; age++)
        bytes += rotated_sizes[(log->rotations - age) % LIMIT_FILES_MAX];
    return bytes < max_bytes ? bytes : max_bytes;
}

/* Returns the size at which the log becomes the overflow file. */
static int64_t largest_log_bytes(const struct run_log *log)
{
    return (rt_log_total_bytes(&log->limit) - rotated_bytes(log)) / 2;
}

static int64_t allowed_bytes(const struct run_log *log)
{
    const int64_t allowed = rt_log_full_bytes(&log->limit) + log->missed_rotations * log->limit.max_bytes;
    const int64_t largest = largest_log_bytes(log);

    return allowed < largest ? allowed : largest;
}

size_t run_log_capacity(struct run_log *log, const struct run_paths *paths, bool may_wait)
{
    if (!log->limit.max_bytes)
        return SIZE_MAX;
    const int64_t size_bytes = lseek(log->fd, 0, SEEK_END);

    if (size_bytes <= log->limit.max_bytes) {
        log->missed_rotations = 0;
        log->rotation_deadline_boot_ms = 0;
    } else if (!log->rotation_deadline_boot_ms) {
        request_rotation(log, paths);
    }

    const size_t pending_bytes = log->pending_len[RUN_LOG_STDOUT] + log->pending_len[RUN_LOG_STDERR];
    const int64_t free_bytes = allowed_bytes(log) - size_bytes - (int64_t)pending_bytes - RESERVED_BYTES;
    if (free_bytes >= EMPTY_RECORD_BYTES)
        return (size_t)(free_bytes / EMPTY_RECORD_BYTES);
    if (may_wait && !log->is_unattended && run_log_wait_ms(log) > 0)
        return 0;

    /* An agent removes the request at once, even if the rotation takes longer. */
    log->is_unattended = unlinkat(AT_FDCWD, paths->log_full.path, 0) == 0;
    request_rotation(log, paths);
    if (allowed_bytes(log) < largest_log_bytes(log))
        log->missed_rotations++;
    else
        start_empty_log(log, paths, size_bytes);
    return 1;
}

int run_log_wait_ms(const struct run_log *log)
{
    const int64_t left_ms = log->rotation_deadline_boot_ms - clock_boot_ms();

    return left_ms > 0 ? (int)left_ms : 0;
}
