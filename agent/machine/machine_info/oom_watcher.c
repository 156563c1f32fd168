/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/oom_watcher.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"

enum {
    RECORD_BYTES = 8192,     /* The kernel formats no longer record, and fails a read into a smaller buffer. */
    RECORDS_PER_ROUND = 512, /* A whole report is usually read before the exit of its victim is handled. */
};

/* Returns the bytes of "LABEL123kB" in text, or 0. */
static int64_t parse_kilobytes(const char *text, const char *label)
{
    const char *found = strstr(text, label);
    const char *number = found ? found + strlen(label) : "";
    AUTO(free) char *digits = xstrndup(number, strspn(number, "0123456789"));
    int64_t value;

    return str_to_i64(digits, 0, INT64_MAX / 4096, &value) == 0 ? value * 1024 : 0;
}

/* The process chooses its own name, so the fields from "task" on are ignored. */
static void parse_cgroup_field(const char *message, const char *label, char *out, size_t size)
{
    const char *found = strstr(message, label), *task = strstr(message, ",task=");
    const char *value = found && (!task || found < task) ? found + strlen(label) : "";

    (void)snprintf(out, size, "%.*s", (int)strcspn(value, ",\n"), value);
}

/* text is what follows "Killed process ", such as "4711 (name) total-vm:…". The name may contain parentheses. */
static bool parse_victim(const char *text, size_t len, struct oom_victim *ret)
{
    const size_t digits = strspn(text, "0123456789");
    const char *name_end = memrchr(text, ')', len);
    AUTO(free) char *pid = xstrndup(text, digits);

    if (!str_has_prefix(text + digits, " (") || !name_end)
        return false;
    if (str_to_i64(pid, 1, INT32_MAX, &ret->pid) < 0)
        return false;
    const char *name = text + digits + strlen(" (");

    (void)snprintf(ret->name, sizeof(ret->name), "%.*s", (int)(name_end - name), name);
    ret->rss_bytes = parse_kilobytes(name_end, "anon-rss:") + parse_kilobytes(name_end, "file-rss:") +
                     parse_kilobytes(name_end, "shmem-rss:");
    return true;
}

/* Returns the text after "Killed process ", or NULL for any other message. */
static const char *find_oom_victim(const char *message)
{
    static const char *const prefixes[] = {
        "Out of memory: Killed process ",
        "Out of memory (oom_kill_allocating_task): Killed process ",
        "Memory cgroup out of memory: Killed process ",
    };

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (str_has_prefix(message, prefixes[i]))
            return message + strlen(prefixes[i]);
    return NULL;
}

/*
 * A record is "PRIORITY,SEQUENCE,TIME,FLAGS;MESSAGE\n". A report of the OOM killer has these messages, among others:
 *
 *   NAME invoked oom-killer: gfp_mask=…
 *   memory: usage 1024kB, limit 1024kB, failcnt 7             only if a cgroup has reached its limit
 *   oom-kill:constraint=…,oom_memcg=CGROUP,task_memcg=CGROUP,task=NAME,…
 *   Out of memory: Killed process PID (NAME) total-vm:…      or "Memory cgroup out of memory: …"
 *   Tasks in CGROUP are going to be killed due to memory.oom.group set
 *
 * After the last one, a "Killed process" follows for each process of that cgroup. The first three cannot be relied on:
 * the kernel rate-limits them, and a long list of tasks can push them out of its buffer.
 *
 * A container chooses parts of other messages. That of a segfault begins with the process's name, which has up to 15
 * bytes, and contains a file name. Each message is therefore recognized by a longer prefix, or also by its end.
 */
bool oom_parser_take(struct oom_parser *p, const char *record, struct oom_victim *ret)
{
    const char *separator = strchr(record, ';');
    const char *message = separator ? separator + 1 : "";
    const char *victim = find_oom_victim(message);
    const size_t len = strcspn(message, "\n");
    const bool ends_with_number = len && isdigit((unsigned char)message[len - 1]);

    if (str_has_prefix(message, "Tasks in ") && strstr(message, "memory.oom.group set\n")) {
        p->in_group_kill = true;
    } else if (strstr(message, " invoked oom-killer:") && ends_with_number) {
        *p = (struct oom_parser){ .in_group_kill = false };
    } else if (str_has_prefix(message, "memory: usage ") && ends_with_number) {
        p->summary.usage_bytes = parse_kilobytes(message, "usage ");
        p->summary.limit_bytes = parse_kilobytes(message, "limit ");
    } else if (str_has_prefix(message, "oom-kill:constraint=")) {
        p->in_group_kill = false;
        parse_cgroup_field(message, ",task_memcg=", p->summary.cgroup, sizeof(p->summary.cgroup));
        parse_cgroup_field(message, ",oom_memcg=", p->summary.limit_cgroup, sizeof(p->summary.limit_cgroup));
    }
    const bool is_system_wide = str_has_prefix(message, "Out of memory");

    if (p->in_group_kill || !victim)
        return false;
    *ret = (struct oom_victim){ .is_system_wide = is_system_wide, .summary = p->summary };
    p->summary = (struct oom_summary){ .usage_bytes = 0 };
    return parse_victim(victim, strcspn(victim, "\n"), ret);
}

struct oom_watcher {
    struct loop_fd readable;
    int fd;
    struct oom_parser parser;
    oom_watcher_fn fn;
    void *user;
};

static void oom_watcher_on_readable(struct loop_fd *f, int events)
{
    struct oom_watcher *w = container_of(f, struct oom_watcher, readable);
    char record[RECORD_BYTES + 1];
    struct oom_victim victim;

    (void)events;
    for (int i = 0; i < RECORDS_PER_ROUND; i++) {
        const ssize_t len = read(w->fd, record, RECORD_BYTES);

        if (len < 0 && errno == EAGAIN)
            return;
        if (len < 0 && (errno == EPIPE || errno == EINTR)) /* EPIPE: the kernel has overwritten unread records. */
            continue;
        if (len <= 0) {
            log_warn("node", "cannot read the kernel's log; some OOM kills will get no event", "error=" LOG_Q,
                     LOG_QUOTE(len ? strerror(errno) : "end of file"));
            loop_fd_stop(f);
            return;
        }
        record[len] = '\0';
        if (oom_parser_take(&w->parser, record, &victim))
            w->fn(w->user, &victim);
    }
}

int oom_watcher_new(struct loop *loop, const char *path, oom_watcher_fn fn, void *user, struct oom_watcher **ret,
                    struct err *err)
{
    AUTO(close) int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

    if (fd < 0)
        return err_errno(err, errno, "open %s", path);
    /* An earlier agent has reported the earlier kills. In a container the path can lead to a terminal or a pipe. */
    if (lseek(fd, 0, SEEK_END) < 0 && errno != ESPIPE)
        return err_errno(err, errno, "seek to the end of %s", path);
    struct oom_watcher *w = NEW(struct oom_watcher);

    *w = (struct oom_watcher){ .fd = TAKE_FD(fd), .fn = fn, .user = user };
    loop_fd_init(&w->readable, loop, "kernel log", oom_watcher_on_readable);
    const int r = loop_fd_start(&w->readable, w->fd, LOOP_READ);

    if (r < 0) {
        oom_watcher_free(w);
        return err_errno(err, -r, "watch %s", path);
    }
    *ret = w;
    return 0;
}

struct oom_watcher *oom_watcher_free(struct oom_watcher *w)
{
    if (!w)
        return NULL;
    loop_fd_stop(&w->readable);
    (void)close(w->fd);
    free(w);
    return NULL;
}
