/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_pool.c - libcurl's multi interface on our loop.
 *
 * libcurl names the descriptors and the one timer that it waits for (multi_socket); each descriptor becomes a
 * struct loop_fd, the timer a struct loop_timer, and their events go to
 * curl_multi_socket_action(). No thread, no polling.
 */
#include "base/http.h"

#include <assert.h>
#include <dlfcn.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/subject.h"
#include "http_private.h"

#define CACHED_CONNECTIONS 8                         /* idle ones kept by a channel */
#define STREAMS_MAX        90                        /* of a connection; servers allow 100 and more */
#define FLUSH_BYTES        (CURL_MAX_WRITE_SIZE / 2) /* Headers may fill the rest of a buffer. */
#define FLUSHES            3                         /* The end of a gzip stream is progress that delivers nothing. */

struct channel_socket {
    struct list node;
    struct loop_fd source;
    struct channel *channel;
    int fd, events;
    int64_t changed_ms, stagger_max_ms; /* when events were set; 0 after the first byte */
    struct loop_timer stagger;
};

static unsigned pools; /* libcurl's global state lives as long as one of them */

/* ---- a channel ------------------------------------------------------------------------------------------- */

static void channel_reap(struct channel *c)
{
    int left = 0;
    for (CURLMsg *m; (m = curl_multi_info_read(c->multi, &left));) {
        struct transfer *t = NULL;
        CURLcode result = m->data.result;
        if (m->msg != CURLMSG_DONE)
            continue;
        (void)curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &t);
        if (t) /* A ping has no transfer. */
            transfer_end(t, result);
    }
}

bool pool_pauses_http2(const struct http_pool *pool)
{
    return !pool->http1_only && curl_version_info(CURLVERSION_NOW)->version_num < CURL_VERSION_BITS(8, 1, 0);
}

/*
 * Before 8.1, libcurl pauses an HTTP/2 connection when a stream's buffer is full, which happens when other streams read
 * on its behalf. cf_h2_recv() later returns the excess, but schedules no further run. The rest of its input, such as
 * the end of the response, then waits for the socket's next event, which may never come. We supply that event after a
 * full buffer, and after a stream was cancelled that may have been paused.
 */
static void channel_flush(struct channel *c)
{
    if (!pool_pauses_http2(c->pool))
        return;
    if (c->flushes < FLUSHES)
        c->flushes = FLUSHES;
    loop_timer_start(&c->flush, 0);
}

/*
 * After a message without data, such as a session ticket, GnuTLS says "try again", and libcurl waits for the socket.
 * But the TLS session with a proxy may already have read the response from that socket. We supply an event for each
 * such message, because libcurl does not tell whether there was one.
 */
static void channel_flush_tls_proxy(struct channel *c)
{
    c->flushes = TLS_PROXY_FLUSHES;
    loop_timer_start(&c->flush, 0);
}

static void channel_drive(struct channel *c, curl_socket_t fd, int events)
{
    int running = 0;
    (void)curl_multi_socket_action(c->multi, fd, events, &running);
    if (TAKE(c->delivered, 0) >= (c->flushes ? 1 : FLUSH_BYTES))
        channel_flush(c);
    channel_reap(c);
}

static void channel_on_flush(struct loop_timer *timer)
{
    struct channel *c = container_of(timer, struct channel, flush);
    AUTO(free) int *fds = xcalloc(list_len(&c->sockets) + 1, sizeof(*fds)); /* libcurl may close any of them. */
    struct channel_socket *s;
    size_t len = 0;

    list_each(s, &c->sockets, struct channel_socket, node)
        fds[len++] = s->fd;
    for (size_t i = 0; i < len; i++)
        channel_drive(c, fds[i], CURL_CSELECT_IN);
    if (--c->flushes > 0)
        loop_timer_start(timer, 0);
}

/* The resolver's descriptor is a Unix socket. */
static bool socket_has_ip_peer(const struct channel_socket *s)
{
    struct sockaddr_storage peer = { .ss_family = AF_UNIX };
    socklen_t len = sizeof(peer);

    return getpeername(s->fd, (struct sockaddr *)&peer, &len) == 0 && peer.ss_family != AF_UNIX;
}

bool channel_is_connected(struct channel *c)
{
    struct channel_socket *s;

    list_each(s, &c->sockets, struct channel_socket, node) {
        if (socket_has_ip_peer(s))
            return true;
    }
    return false;
}

static void socket_on_stagger(struct loop_timer *timer)
{
    struct channel_socket *s = container_of(timer, struct channel_socket, stagger);

    (void)loop_fd_start(&s->source, s->fd, s->events); /* After a failure, the call times out. */
}

static void on_socket_ready(struct loop_fd *f, int events)
{
    struct channel_socket *s = container_of(f, struct channel_socket, source);
    int mask = (events & (LOOP_READ | LOOP_HANGUP) ? CURL_CSELECT_IN : 0) |
               (events & LOOP_WRITE ? CURL_CSELECT_OUT : 0);
    if (s->stagger_max_ms && events == LOOP_READ && socket_has_ip_peer(s)) {
        loop_fd_stop(f);
        loop_timer_start(&s->stagger, (clock_boot_ms() - s->changed_ms) % TAKE(s->stagger_max_ms, 0));
        return;
    }
    if (s->channel->pool->has_tls_proxy)
        channel_flush_tls_proxy(s->channel);
    channel_drive(s->channel, f->fd, mask);
}

static void http_pool_on_timer(struct loop_timer *timer)
{
    channel_drive(container_of(timer, struct channel, timer), CURL_SOCKET_TIMEOUT, 0);
}

static struct channel_socket *socket_new(struct channel *c, CURL *easy, int fd)
{
    struct transfer *t = NULL;
    struct channel_socket *s = NEW(struct channel_socket);
    s->channel = c;
    s->fd = fd;
    (void)curl_easy_getinfo(easy, CURLINFO_PRIVATE, &t);
    s->stagger_max_ms = t && !t->has_connection ? t->stagger_max_ms : 0;
    SUBJECT_SCOPE(0); /* A connection outlives the request that opens it. */
    loop_timer_init(&s->stagger, c->pool->loop, c->pool->name, socket_on_stagger);
    loop_fd_init(&s->source, c->pool->loop, c->pool->name, on_socket_ready);
    list_push_back(&c->sockets, &s->node);
    return s;
}

static void socket_free(struct channel_socket *s)
{
    loop_fd_stop(&s->source);
    loop_timer_stop(&s->stagger);
    list_remove(&s->node);
    free(s);
}

static int curl_wants_socket(CURL *easy, curl_socket_t fd, int what, void *user, void *assigned)
{
    struct channel *c = user;
    struct channel_socket *s = assigned;
    if (what == CURL_POLL_REMOVE) {
        if (s)
            socket_free(s);
        (void)curl_multi_assign(c->multi, fd, NULL);
        return 0;
    }
    if (!s) {
        s = socket_new(c, easy, fd);
        (void)curl_multi_assign(c->multi, fd, s);
    }
    s->changed_ms = clock_boot_ms();
    s->events = (what & CURL_POLL_IN ? LOOP_READ : 0) | (what & CURL_POLL_OUT ? LOOP_WRITE : 0);
    return loop_fd_start(&s->source, fd, s->events) < 0 ? -1 : 0;
}

static int curl_wants_timer(CURLM *multi, long timeout_ms, void *user)
{
    struct channel *c = user;
    (void)multi;
    if (timeout_ms < 0)
        loop_timer_stop(&c->timer);
    else
        loop_timer_start(&c->timer, timeout_ms);
    return 0;
}

static struct channel *channel_new(struct http_pool *pool)
{
    struct channel *c = NEW(struct channel);
    c->pool = pool;
    list_init(&c->sockets);
    list_push_back(&pool->channels, &c->node);
    SUBJECT_SCOPE(0); /* A channel outlives the request that creates it. */
    loop_timer_init(&c->timer, pool->loop, pool->name, http_pool_on_timer);
    loop_timer_init(&c->flush, pool->loop, pool->name, channel_on_flush);
    c->multi = curl_multi_init();
    if (!c->multi)
        abort();
    (void)curl_multi_setopt(c->multi, CURLMOPT_SOCKETFUNCTION, curl_wants_socket);
    (void)curl_multi_setopt(c->multi, CURLMOPT_SOCKETDATA, c);
    (void)curl_multi_setopt(c->multi, CURLMOPT_TIMERFUNCTION, curl_wants_timer);
    (void)curl_multi_setopt(c->multi, CURLMOPT_TIMERDATA, c);
    (void)curl_multi_setopt(c->multi, CURLMOPT_MAXCONNECTS, (long)CACHED_CONNECTIONS);
    (void)curl_multi_setopt(c->multi, CURLMOPT_MAX_CONCURRENT_STREAMS, 1000L);
    (void)curl_multi_setopt(c->multi, CURLMOPT_MAX_HOST_CONNECTIONS, (long)pool->connections_max);
    return c;
}

static void channel_free(struct channel *c)
{
    (void)curl_multi_cleanup(c->multi);
    for (struct channel_socket *s; (s = list_first(&c->sockets, struct channel_socket, node));)
        socket_free(s);
    loop_timer_stop(&c->timer);
    loop_timer_stop(&c->flush);
    list_remove(&c->node);
    free(c);
}

/* ---- a pool ---------------------------------------------------------------------------------------------- */

static struct channel *channel_with_room(struct http_pool *pool)
{
    struct channel *c;
    list_each(c, &pool->channels, struct channel, node) {
        if (!c->retired && (pool->http1_only || pool->single_use || c->transfers < STREAMS_MAX))
            return c;
    }
    return channel_new(pool);
}

/* libcurl counts busy connections against its cache. With many transfers, it would close each one that becomes idle. */
static void channel_size_cache(struct channel *c)
{
    if (c->pool->http1_only)
        (void)curl_multi_setopt(c->multi, CURLMOPT_MAXCONNECTS, (long)(CACHED_CONNECTIONS + c->transfers));
}

CURLMcode pool_add(struct http_pool *pool, struct transfer *t)
{
    struct channel *c = channel_with_room(pool);
    CURLMcode r = curl_multi_add_handle(c->multi, t->easy);
    if (r == CURLM_OK) {
        t->channel = c;
        c->transfers++;
        channel_size_cache(c);
    }
    return r;
}

void pool_remove(struct transfer *t)
{
    struct channel *c = t->channel;
    if (!c)
        return;
    ping_cancel(t);
    (void)curl_multi_remove_handle(c->multi, t->easy);
    t->channel = NULL;
    if (!t->call && c->transfers > 1)
        channel_flush(c);
    if (--c->transfers == 0)
        loop_defer_start(&c->pool->queue_run); /* its own callbacks may be on the stack */
    channel_size_cache(c);
}

void pool_doubt(struct channel *c)
{
    if (c && !c->pool->single_use)
        c->retired = true;
}

void http_pool_retire(struct http_pool *pool)
{
    struct channel *c;
    list_each(c, &pool->channels, struct channel, node)
        pool_doubt(c);
    loop_defer_start(&pool->queue_run); /* it frees those that are empty */
}

/* Empty channels go, but for the first that is good: its connection waits for the next transfer. */
static void pool_tidy(struct http_pool *pool)
{
    struct channel *c;
    bool kept = false;
    list_each(c, &pool->channels, struct channel, node) {
        if (c->transfers == 0 && (c->retired || kept))
            channel_free(c);
        else
            kept |= !c->retired;
    }
}

/* Works off the queue. Transfers that are queued meanwhile wait for the next round. */
static void on_queue_run(struct loop_defer *d)
{
    struct http_pool *pool = container_of(d, struct http_pool, queue_run);
    size_t due = list_len(&pool->queue);
    struct transfer *t;
    struct channel *c;
    while (due-- > 0 && (t = list_first(&pool->queue, struct transfer, queue_node))) {
        list_remove(&t->queue_node);
        transfer_run_queued(t);
    }
    list_each(c, &pool->channels, struct channel, node)
        channel_reap(c);
    pool_tidy(pool);
    if (!list_empty(&pool->queue))
        loop_defer_start(&pool->queue_run);
}

void pool_queue(struct http_pool *pool, struct transfer *t)
{
    if (!list_linked(&t->queue_node))
        list_push_back(&pool->queue, &t->queue_node);
    loop_defer_start(&pool->queue_run);
}

/*
 * Where libcurl was built with SFTP, its start has libssh2 prepare OpenSSL, which touches 1.4 MiB of that library for
 * nothing: TLS is GnuTLS's. libssh2 does without when somebody has started it so before.
 */
static void global_init(void)
{
    int (*ssh_init)(int flags);

    *(void **)&ssh_init = dlsym(RTLD_DEFAULT, "libssh2_init");
    if (ssh_init)
        (void)ssh_init(1 /* LIBSSH2_INIT_NO_CRYPTO */);
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        abort(); /* its one cause is memory */
}

struct http_pool *http_pool_new(struct loop *loop, const struct http_pool_opts *opts)
{
    if (pools++ == 0)
        global_init();
    struct http_pool *pool = NEW(struct http_pool);
    pool->loop = loop;
    pool->name = opts->name;
    pool->user_agent = xstrdup(opts->user_agent);
    pool->proxy = xstrdup(opts->proxy);
    pool->connections_max = opts->connections_max;
    pool->http1_only = opts->http1_only;
    pool->http2_only = opts->http2_only;
    pool->single_use = opts->single_use;
    pool->on_connect = opts->on_connect;
    pool->user = opts->user;
    list_init(&pool->queue);
    list_init(&pool->transfers);
    list_init(&pool->channels);
    loop_defer_init(&pool->queue_run, loop, opts->name, on_queue_run);
    return pool;
}

struct http_pool *http_pool_free(struct http_pool *pool)
{
    if (!pool)
        return NULL;
    for (struct transfer *t; (t = list_first(&pool->transfers, struct transfer, node));) {
        if (t->call)
            t->call->impl = NULL;
        transfer_free(t);
    }
    for (struct channel *c; (c = list_first(&pool->channels, struct channel, node));)
        channel_free(c);
    loop_defer_stop(&pool->queue_run);
    http_tls_unref(pool->system_cas.tls);
    free(pool->user_agent);
    free(pool->proxy);
    free(pool);
    assert(pools > 0);
    if (--pools == 0)
        curl_global_cleanup();
    return NULL;
}
