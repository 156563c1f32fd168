/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dir_watch.h - decides when a directory is scanned again: after a change has settled, or after a time.
 *
 * Each scan calls dir_watch_add() before it reads a directory, so that it misses no change and finds a directory that
 * was recreated. It ends with dir_watch_wait(). Scans never overlap, and a change during one causes another.
 *
 * If inotify is unavailable or one of its limits is reached, one warning is logged, and the scans become periodic.
 */
#pragma once

#include <sys/inotify.h>

#include "base/loop.h"

#define DIR_WATCH_UNTIL_CHANGE INT64_MAX

struct dir_watch;

struct dir_watch_kind {
    const char *name;                  /* the module in the log */
    uint32_t events;                   /* the mask of inotify_add_watch() */
    int64_t settle_ms;                 /* the time without events that precedes a scan */
    void (*scan)(struct dir_watch *w); /* starts a scan */
    bool (*ignores)(struct dir_watch *w, const struct inotify_event *e); /* NULL: each event is a change */
};

struct dir_watch { /* It is embedded in its owner, and its members are private. */
    const struct dir_watch_kind *kind;
    const char *dir;
    int fd;
    int errnum; /* why a directory of this scan is not watched; 0: all that exist are */
    struct loop_fd events;
    struct loop_timer timer;
    unsigned changes; /* since the last scan began */
    bool scanning, warned;
};

/* The first scan begins here: the caller performs it, or calls dir_watch_wait(). dir is borrowed for the warning. */
void dir_watch_init(struct dir_watch *w, struct loop *loop, const struct dir_watch_kind *kind, const char *dir);
/* Returns whether path is watched. Blocking; any one thread, during a scan. */
bool dir_watch_add(struct dir_watch *w, const char *path);
/* Ends a scan. The next one starts after a change, and at the latest after max_ms. */
void dir_watch_wait(struct dir_watch *w, int64_t max_ms);
void dir_watch_done(struct dir_watch *w); /* No worker may be scanning. Accepts a zeroed struct. */
