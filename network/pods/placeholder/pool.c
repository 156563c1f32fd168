/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/placeholder/pool.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "network/placeholder.h"
#include "pods/network_record.h"

enum { SETTLE_MS = 5, RETRY_MS = 1000, PLACEHOLDERS_MAX = 4096 };

static const char mod[] = "placeholders";

/* ---- which are in use ---- */

static char *placeholder_pod_name(const char *socket_name)
{
    return xstrndup(socket_name, strcspn(socket_name, RT_PLACEHOLDER_RUN_SEPARATOR));
}

static void list_used_pods(const struct placeholder_pool *pool, struct map *ret)
{
    const struct network_record *record;

    for (size_t i = 0; (record = network_record_next(pool->records, &i));) {
        if (!record->placeholder)
            continue;
        AUTO(free) char *pod = placeholder_pod_name(record->placeholder);
        (void)map_put(ret, pod, ret);
    }
}

static bool placeholder_is_used(const struct placeholder *p, const struct map *used_pods)
{
    AUTO(free) char *pod = placeholder_pod_name(p->name);

    return map_get(used_pods, pod) != NULL;
}

static bool placeholder_is_usable(const struct placeholder *p)
{
    return p->netns_fd >= 0 && !p->is_leaving;
}

size_t placeholder_pool_size(const struct placeholder_pool *pool)
{
    const struct placeholder *p;
    size_t size = 0;

    map_each(p, &pool->by_name)
        size += placeholder_is_usable(p);
    return size;
}

const struct placeholder *placeholder_pool_choose(const struct placeholder_pool *pool)
{
    AUTO(map_done) struct map used_pods = MAP_INIT;
    const struct placeholder *p, *best = NULL;

    list_used_pods(pool, &used_pods);
    map_each(p, &pool->by_name) {
        if (!placeholder_is_usable(p) || placeholder_is_used(p, &used_pods))
            continue;
        if (!best || p->released_at < best->released_at)
            best = p;
    }
    return best;
}

bool placeholder_pool_has_lost(const struct placeholder_pool *pool, const char *name)
{
    const struct placeholder *p = map_get(&pool->by_name, name);

    return p ? p->is_leaving : pool->is_listed;
}

/* ---- one connection ---- */

static void placeholder_disconnect(struct placeholder *p)
{
    loop_fd_stop(&p->watch);
    cleanup_close(&p->socket_fd);
}

static void placeholder_free(void *value)
{
    struct placeholder *p = value;

    placeholder_disconnect(p);
    cleanup_close(&p->netns_fd);
    free(p->name);
    free(p);
}

/* Closing the connection lets a terminating placeholder exit. */
static void drop_unused_leavers(struct placeholder_pool *pool)
{
    AUTO(map_done) struct map used_pods = MAP_INIT;
    struct placeholder *p;

    list_used_pods(pool, &used_pods);
    map_each(p, &pool->by_name)
        if (p->is_leaving && !placeholder_is_used(p, &used_pods))
            placeholder_free(map_remove(&pool->by_name, p->name));
}

void placeholder_pool_release(struct placeholder_pool *pool, const char *name)
{
    struct placeholder *p = map_get(&pool->by_name, name);

    if (p)
        p->released_at = ++pool->releases;
    drop_unused_leavers(pool);
}

static void log_pool_error(const char *name, int errnum)
{
    if (log_is_news(clock_boot_ms(), "placeholder error %d", errnum))
        log_warn(mod, "cannot reach a placeholder, retrying", "path=" LOG_Q " error=" LOG_Q, LOG_QUOTE(name),
                 LOG_QUOTE(strerror(errnum)));
}

/* Returns a descriptor. -ECONNRESET: the stream has ended. */
static int receive_namespace(int socket_fd)
{
    char byte;
    int netns_fd;
    const ssize_t len = unix_receive(socket_fd, &byte, sizeof(byte), &netns_fd, 1, MSG_DONTWAIT);

    if (len < 0)
        return (int)len;
    if (len == 0) {
        cleanup_close(&netns_fd);
        return -ECONNRESET;
    }
    return netns_fd < 0 ? -EBADMSG : netns_fd;
}

static void placeholder_on_readable(struct loop_fd *watch, int events)
{
    struct placeholder *p = container_of(watch, struct placeholder, watch);
    struct placeholder_pool *pool = p->pool;
    const int r = receive_namespace(p->socket_fd);

    (void)events;
    if (r == -EAGAIN || r == -EINTR)
        return;
    if (r >= 0) {
        cleanup_close(&p->netns_fd);
        p->netns_fd = r;
    } else if (r == -ECONNRESET) {
        loop_fd_stop(&p->watch);
        p->is_leaving = true;
        drop_unused_leavers(pool);
        dir_watch_wait(&pool->watch, SETTLE_MS); /* A killed placeholder leaves its socket behind. */
    } else {
        log_pool_error(p->name, -r);
        placeholder_disconnect(p);
        dir_watch_wait(&pool->watch, RETRY_MS);
    }
    pool->changed(pool);
}

/* Returns false if it has to be retried. */
static bool placeholder_connect(struct placeholder *p, int dir_fd)
{
    int r = unix_connect_at(dir_fd, p->name, SOCK_SEQPACKET | SOCK_NONBLOCK, NULL);

    if (r == -ECONNREFUSED || r == -ENOENT) {
        (void)unlinkat(dir_fd, p->name, 0);
        p->is_leaving = true;
        return true;
    }
    if (r >= 0) {
        p->socket_fd = r;
        r = loop_fd_start(&p->watch, p->socket_fd, LOOP_READ);
    }
    if (r < 0) {
        log_pool_error(p->name, -r);
        placeholder_disconnect(p);
    }
    return r >= 0;
}

/* ---- the directory ---- */

static int pool_add_socket(int dir_fd, const char *name, void *user)
{
    struct placeholder_pool *pool = user;
    struct placeholder *p = map_get(&pool->by_name, name);

    if (p && p->is_leaving)
        (void)unlinkat(dir_fd, name, 0);
    if (p || name[0] == '.' || !strstr(name, RT_PLACEHOLDER_RUN_SEPARATOR))
        return 0;
    if (map_len(&pool->by_name) >= PLACEHOLDERS_MAX)
        return -E2BIG;
    p = NEW(struct placeholder);
    *p = (struct placeholder){ .pool = pool, .name = xstrdup(name), .socket_fd = -1, .netns_fd = -1 };
    loop_fd_init(&p->watch, pool->loop, mod, placeholder_on_readable);
    (void)map_put(&pool->by_name, name, p);
    return 0;
}

/* The directory is on the host's tmpfs, so nothing here blocks. Returns false if the scan has to be retried. */
static bool pool_read_directory(struct placeholder_pool *pool)
{
    struct placeholder *p;
    int r = path_mkdirs(pool->dir, 0755, NULL);
    const bool is_watched = dir_watch_add(&pool->watch, pool->dir);
    bool is_complete = true;

    if (r == 0)
        r = path_each(pool->dir, pool_add_socket, pool, NULL);
    if (r < 0)
        log_pool_error(pool->dir, -r);
    else
        pool->is_listed = true;

    AUTO(close) int dir_fd = open(pool->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0)
        return false;
    map_each(p, &pool->by_name)
        if (p->socket_fd < 0 && !p->is_leaving)
            is_complete &= placeholder_connect(p, dir_fd);
    drop_unused_leavers(pool);
    return is_complete && is_watched && r == 0;
}

static void pool_scan(struct placeholder_pool *pool)
{
    const bool is_complete = pool_read_directory(pool);

    dir_watch_wait(&pool->watch, is_complete ? DIR_WATCH_UNTIL_CHANGE : RETRY_MS);
}

static void pool_on_directory_change(struct dir_watch *watch)
{
    struct placeholder_pool *pool = container_of(watch, struct placeholder_pool, watch);

    pool_scan(pool);
    pool->changed(pool);
}

void placeholder_pool_start(struct placeholder_pool *pool, struct loop *loop, const char *dir,
                            const struct map *records, void (*changed)(struct placeholder_pool *pool))
{
    static const struct dir_watch_kind kind = {
        .name = mod, .events = IN_MOVED_TO | IN_DELETE_SELF, .settle_ms = SETTLE_MS, .scan = pool_on_directory_change
    };

    *pool = (struct placeholder_pool){ .loop = loop, .dir = xstrdup(dir), .records = records, .changed = changed };
    dir_watch_init(&pool->watch, loop, &kind, pool->dir);
    pool_scan(pool);
}

void placeholder_pool_done(struct placeholder_pool *pool)
{
    dir_watch_done(&pool->watch);
    map_destroy(&pool->by_name, placeholder_free);
    free(TAKE_PTR(pool->dir));
}
