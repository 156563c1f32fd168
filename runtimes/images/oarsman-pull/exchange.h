/* SPDX-License-Identifier: Apache-2.0 */
/* exchange.h - sends one HTTP request from a fiber, and waits for its response. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/http.h"

struct response {
    bool was_sent; /* It is false if the request was invalid. */
    bool has_data; /* A sink was present, and the first byte of the body has arrived. */
    int status;    /* It is 0 if no head has arrived. */
    char *url;
    /* The headers are NULL if they are absent. */
    char *location, *challenges, *content_digest, *content_length, *content_range, *content_type;
    int64_t retry_after_ms; /* It is 0 without that header. */
    struct buf body;        /* With a sink, it has only the beginning of a body that is not a success. */
};
void response_done(struct response *r); /* A zeroed response is valid, and this zeroes it again. */
DEFINE_CLEANUP_DONE(struct response, response_done)

static inline bool response_is_success(const struct response *r)
{
    return r->status >= 200 && r->status < 300;
}

bool response_is_redirect(const struct response *r);
/* Returns the absolute URL of a redirect, or NULL if it is invalid. The caller frees it. */
char *response_redirect_target(const struct response *r);

enum sink_result {
    SINK_TAKEN,
    SINK_FULL, /* The data comes again after sink_resume(). */
    SINK_STOP, /* The exchange ends now, with a success. */
};

/* Receives the body of a successful response. It is embedded in its owner. */
struct sink {
    enum sink_result (*write)(struct sink *s, const struct response *r, const void *data, size_t len);
    struct http_call *paused; /* private */
};
void sink_resume(struct sink *s); /* It does nothing unless the sink was full. */

struct exchange_opts { /* Each member may be NULL. */
    struct sink *sink;
    void (*on_head)(void *user, const struct response *r);
    void *user;
};

/* Returns 0 if a whole response has arrived, whatever its status. Otherwise it returns -ECANCELED or an error of
 * base/http.h. In each case, *ret is replaced with what has arrived. */
int exchange_run(struct http_pool *pool, const struct http_request *request, const struct exchange_opts *opts,
                 struct response *ret, struct err *err);

/* Returns the milliseconds that a Retry-After header asks for, or -1. server_s is the server's time. Pure. */
int64_t retry_after_parse(const char *value, int64_t server_s);
