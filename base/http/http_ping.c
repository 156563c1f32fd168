/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_ping.c - makes an old libcurl notice the end of an HTTP/2 response.
 *
 * If the last DATA frame of a response overflows the stream's buffer, libcurl pauses nghttp2 within that frame. It
 * delivers all data, but resumes nghttp2, and so learns of the end, only when more input arrives on the connection.
 * libcurl offers no PING frame for connections of a multi handle. A response that falls silent is therefore followed by
 * "OPTIONS *", which is HTTP's own ping (RFC 9110 section 9.3.7). Any reply will do, and Go's server sends one without
 * calling the API server's handlers.
 *
 * A connection takes no ping after a GOAWAY, or at its limit of streams. So these responses also get a buffer that few
 * of them fill. A larger response on such a connection can still wait for other traffic, or for its timeout.
 */
#include "base/http.h"

#include "base/limits.h"
#include "base/mem.h"
#include "http_private.h"

#define PING_AFTER_MS 250
#define RECEIVE_BYTES (256 * KIB) /* The API server compresses responses above 128 KiB. */

static bool end_may_be_missed(const struct transfer *t)
{
    return !t->is_event_stream && !t->pool->single_use && pool_pauses_http2(t->pool);
}

static int ping_refuse_lookup(void *resolver, void *reserved, void *user)
{
    (void)resolver, (void)reserved, (void)user;
    return 1;
}

static curl_socket_t ping_refuse_socket(void *user, curlsocktype purpose, struct curl_sockaddr *to)
{
    (void)user, (void)purpose, (void)to;
    return CURL_SOCKET_BAD;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl's signature */
static size_t ping_discard(char *data, size_t size, size_t n, void *user)
{
    (void)data, (void)user;
    return size * n;
}

/* libcurl shares a connection only between handles with the same TLS and proxy settings, so the ping is a copy. */
static CURL *ping_new(const struct transfer *t)
{
    char *url = NULL;
    CURL *ping = curl_easy_duphandle(t->easy);
    if (!ping)
        abort();

    (void)curl_easy_getinfo(t->easy, CURLINFO_EFFECTIVE_URL, &url);
    (void)curl_easy_setopt(ping, CURLOPT_URL, url);
    (void)curl_easy_setopt(ping, CURLOPT_NOBODY, 1L);
    (void)curl_easy_setopt(ping, CURLOPT_CUSTOMREQUEST, "OPTIONS");
    (void)curl_easy_setopt(ping, CURLOPT_REQUEST_TARGET, "*");
    (void)curl_easy_setopt(ping, CURLOPT_HTTPHEADER, NULL);
    (void)curl_easy_setopt(ping, CURLOPT_FOLLOWLOCATION, 0L);

    /* The transfer's callbacks must not see the ping, and a ping on a new connection would be useless. */
    (void)curl_easy_setopt(ping, CURLOPT_PRIVATE, NULL);
    (void)curl_easy_setopt(ping, CURLOPT_ERRORBUFFER, NULL);
    (void)curl_easy_setopt(ping, CURLOPT_HEADERFUNCTION, ping_discard);
    (void)curl_easy_setopt(ping, CURLOPT_WRITEFUNCTION, ping_discard);
    (void)curl_easy_setopt(ping, CURLOPT_RESOLVER_START_FUNCTION, ping_refuse_lookup);
    (void)curl_easy_setopt(ping, CURLOPT_PREREQFUNCTION, NULL);
    (void)curl_easy_setopt(ping, CURLOPT_OPENSOCKETFUNCTION, ping_refuse_socket);
    return ping;
}

void ping_cancel(struct transfer *t)
{
    loop_timer_stop(&t->silence);
    if (!t->ping)
        return;
    (void)curl_multi_remove_handle(t->channel->multi, t->ping);
    curl_easy_cleanup(TAKE_PTR(t->ping));
}

static void ping_on_silence(struct loop_timer *timer)
{
    struct transfer *t = container_of(timer, struct transfer, silence);

    ping_cancel(t);
    t->ping = ping_new(t);
    (void)curl_multi_add_handle(t->channel->multi, t->ping); /* After a failure, the call may time out. */
}

void ping_init(struct transfer *t)
{
    loop_timer_init(&t->silence, t->pool->loop, t->pool->name, ping_on_silence);
    if (end_may_be_missed(t))
        (void)curl_easy_setopt(t->easy, CURLOPT_BUFFERSIZE, (long)RECEIVE_BYTES);
}

void ping_schedule(struct transfer *t)
{
    long version = 0;

    if (!end_may_be_missed(t))
        return;
    (void)curl_easy_getinfo(t->easy, CURLINFO_HTTP_VERSION, &version);
    if (version == CURL_HTTP_VERSION_2_0)
        loop_timer_start(&t->silence, PING_AFTER_MS);
}
