/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crash_log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/version.h"

enum { SUBJECT_DIGITS = 20, SIGNAL_STACK_BYTES = 64 * KIB, CRASH_LOG_BYTES = MIB, BLOCKS_PER_SUBJECT = 2 };

static const int crash_signals[] = { SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP };

static struct {
    pid_t pid; /* A forked child inherits the handlers, but its crash is only an error for its parent. */
    char path[PATH_MAX];
    char suffixes[CRASH_KIND_NR][128]; /* of the lines */
    struct sigaction previous[NSIG];
} crash_state;

/* ---- Recording. These functions are async-signal-safe. ---- */

/* The line starts with the newline, so that a torn write does not damage the next one. */
static int append_subject(uint64_t subject, enum crash_kind kind)
{
    char line[1 + SUBJECT_DIGITS + sizeof(crash_state.suffixes[0])] = "\n";
    const size_t suffix_len = strlen(crash_state.suffixes[kind]);
    const size_t len = 1 + SUBJECT_DIGITS + suffix_len;
    AUTO(close) int fd = open(crash_state.path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    if (fd < 0)
        return -errno;
    for (size_t i = SUBJECT_DIGITS; i > 0; i--, subject /= 10)
        line[i] = (char)('0' + subject % 10);
    memcpy(line + 1 + SUBJECT_DIGITS, crash_state.suffixes[kind], suffix_len);
    const ssize_t written = write(fd, line, len);

    if (written < 0)
        return -errno;
    return (size_t)written == len ? 0 : -ENOSPC;
}

/* The previous action follows, so a core dump or a sanitizer's report shows the original crash. */
static void on_crash(int signum, siginfo_t *info, void *context)
{
    const uint64_t subject = subject_swap(0); /* A sanitizer may abort after its report. */
    const bool is_from_outside = info->si_code <= 0 && info->si_pid != getpid();

    (void)context;
    if (subject && getpid() == crash_state.pid && !is_from_outside)
        (void)append_subject(subject, CRASH_FAULT);
    (void)sigaction(signum, &crash_state.previous[signum], NULL);
    if (info->si_code <= 0 || signum == SIGTRAP) /* A fault repeats when the handler returns. */
        (void)raise(signum);
}

/* ---- Setup ---- */

/* The stack is never freed, because the threads live as long as the process. It takes no memory until it is used. */
void crash_log_prepare_thread(void)
{
    static _Thread_local bool is_prepared;
    stack_t stack;

    if (!crash_state.pid || is_prepared)
        return;
    is_prepared = true;
    if (sigaltstack(NULL, &stack) < 0 || !(stack.ss_flags & SS_DISABLE))
        return;
    stack = (stack_t){
        .ss_sp = mmap(NULL, SIGNAL_STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0),
        .ss_size = SIGNAL_STACK_BYTES,
    };
    if (stack.ss_sp != MAP_FAILED)
        (void)sigaltstack(&stack, NULL);
}

static int crash_log_read(struct crash_log *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(CRASH_LOG_BYTES);
    const int r = file_read(AT_FDCWD, crash_state.path, &text, err);

    if (r < 0 && r != -ENOENT)
        return r;
    err_clear(err);
    AUTO(strv_free) char **lines = strv_split(buf_str(&text), '\n');
    size_t cap = 0;

    for (char **line = lines; *line; line++) {
        char *suffix = strchr(*line, ' ');
        const bool is_block = str_eq(suffix, crash_state.suffixes[CRASH_BLOCK]);
        uint64_t subject;

        if (!is_block && !str_eq(suffix, crash_state.suffixes[CRASH_FAULT]))
            continue;
        *suffix = '\0';
        if (str_to_u64(*line, UINT64_MAX, &subject) < 0)
            continue;
        ret->items = xgrow(ret->items, &cap, ret->len + 1, sizeof(*ret->items));
        ret->items[ret->len++] = (struct crash){ .subject = subject, .kind = is_block ? CRASH_BLOCK : CRASH_FAULT };
    }
    return 0;
}

int crash_log_open(const char *path, struct crash_log *ret, struct err *err)
{
    const struct sigaction action = { .sa_sigaction = on_crash, .sa_flags = SA_SIGINFO | SA_ONSTACK };

    *ret = (struct crash_log){ .len = 0 };
    if (strlen(path) >= sizeof(crash_state.path))
        return err_errno(err, ENAMETOOLONG, "%s", path);
    (void)snprintf(crash_state.path, sizeof(crash_state.path), "%s", path);
    (void)snprintf(crash_state.suffixes[CRASH_FAULT], sizeof(crash_state.suffixes[0]), " %s", build_version);
    (void)snprintf(crash_state.suffixes[CRASH_BLOCK], sizeof(crash_state.suffixes[0]), " %s blocked", build_version);
    crash_state.pid = getpid();
    crash_log_prepare_thread();
    for (size_t i = 0; i < ARRAY_LEN(crash_signals); i++)
        (void)sigaction(crash_signals[i], &action, &crash_state.previous[crash_signals[i]]);
    return crash_log_read(ret, err);
}

int crash_log_add_block(uint64_t subject, struct err *err)
{
    struct crash_log log = { .len = 0 };

    if (!crash_state.pid)
        return err_set(err, -EBADF, "there is no crash log");
    int r = crash_log_read(&log, err);
    const struct crash_counts counts = crash_log_count(&log, subject);

    free(log.items);
    if (r < 0)
        return r;
    if (counts.blocks >= BLOCKS_PER_SUBJECT)
        return err_set(err, -EALREADY, "%s: it has been recorded twice already", crash_state.path);
    r = append_subject(subject, CRASH_BLOCK);
    return r < 0 ? err_errno(err, -r, "write %s", crash_state.path) : 0;
}
