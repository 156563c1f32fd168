/* SPDX-License-Identifier: Apache-2.0 */
/* oom_watcher.h - finds the reports of the OOM killer in the kernel's log. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct err;
struct loop;
struct oom_watcher;

struct oom_summary {                  /* It is all zero if the kernel has omitted it. */
    char cgroup[512];                 /* the victim's */
    char limit_cgroup[512];           /* the cgroup that reached its limit; "" if the machine ran out of memory */
    int64_t usage_bytes, limit_bytes; /* of limit_cgroup */
};

struct oom_victim {
    char name[64]; /* The kernel escapes each unprintable byte as \xNN. */
    int64_t pid;
    int64_t rss_bytes;
    bool is_system_wide;
    struct oom_summary summary;
};

struct oom_parser {             /* It starts zeroed. */
    bool in_group_kill;         /* The kernel is killing the other processes of its victim's cgroup. */
    struct oom_summary summary; /* for the next victim */
};
/* Takes the next record of /dev/kmsg. Returns true if it names the first victim of an OOM kill. Pure. */
bool oom_parser_take(struct oom_parser *p, const char *record, struct oom_victim *ret);

typedef void (*oom_watcher_fn)(void *user, const struct oom_victim *victim);
/* Calls fn for each kill from now on. path is "/dev/kmsg". */
int oom_watcher_new(struct loop *loop, const char *path, oom_watcher_fn fn, void *user, struct oom_watcher **ret,
                    struct err *err);
struct oom_watcher *oom_watcher_free(struct oom_watcher *w);
