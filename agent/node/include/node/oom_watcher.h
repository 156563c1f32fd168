/* SPDX-License-Identifier: Apache-2.0 */
/* oom_watcher.h - finds the kills in the kernel's log that a lack of memory on the whole machine has caused. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct err;
struct loop;
struct oom_watcher;

struct oom_victim {
    char name[64]; /* The kernel escapes each unprintable byte as \xNN. */
    int64_t pid;
};

struct oom_parser {     /* It starts zeroed. */
    bool in_group_kill; /* The kernel is killing the other processes of its victim's cgroup. */
};
/* Takes the next record of /dev/kmsg. Returns true if it names the victim of a system-wide OOM kill. Pure. */
bool oom_parser_take(struct oom_parser *p, const char *record, struct oom_victim *ret);

typedef void (*oom_watcher_fn)(void *user, const struct oom_victim *victim);
/* Calls fn for each kill from now on. path is "/dev/kmsg". */
int oom_watcher_new(struct loop *loop, const char *path, oom_watcher_fn fn, void *user, struct oom_watcher **ret,
                    struct err *err);
struct oom_watcher *oom_watcher_free(struct oom_watcher *w);
