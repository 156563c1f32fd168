/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pool.h - the placeholders that the agent is connected to (network/placeholder.h).
 *
 * The pool does not store who uses a placeholder: the network records name it. A restarted placeholder container has a
 * new socket but the same namespace, so a record reserves all sockets of its placeholder's pod.
 */
#pragma once

#include "base/dir_watch.h"
#include "base/map.h"

struct placeholder {
    struct placeholder_pool *pool;
    char *name;    /* of its socket */
    int socket_fd; /* -1: the next scan connects */
    int netns_fd;  /* -1: not received yet */
    bool is_leaving;
    uint64_t released_at; /* a value of the pool's releases; 0: never used */
    struct loop_fd watch;
};

struct placeholder_pool { /* It is embedded in its owner. A zeroed one is empty. */
    struct loop *loop;
    char *dir;
    const struct map *records; /* of network_record.h */
    void (*changed)(struct placeholder_pool *pool);
    struct map by_name;
    bool is_listed; /* The directory has been read completely, so a placeholder that is not in by_name is gone. */
    uint64_t releases;
    struct dir_watch watch;
};

/* Reads the directory once before it returns, without calling changed(). */
void placeholder_pool_start(struct placeholder_pool *pool, struct loop *loop, const char *dir,
                            const struct map *records, void (*changed)(struct placeholder_pool *pool));
void placeholder_pool_done(struct placeholder_pool *pool);

size_t placeholder_pool_size(const struct placeholder_pool *pool); /* the usable ones, free or not */
/* Returns the free placeholder that has been unused for the longest time, because packets for its last pod may still
 * arrive. NULL: none is free. */
const struct placeholder *placeholder_pool_choose(const struct placeholder_pool *pool);
bool placeholder_pool_has_lost(const struct placeholder_pool *pool, const char *name);
/* Follows the removal of the record that named this placeholder. */
void placeholder_pool_release(struct placeholder_pool *pool, const char *name);
