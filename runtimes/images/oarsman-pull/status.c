/* SPDX-License-Identifier: Apache-2.0 */
#include "status.h"

#include <errno.h>
#include <stdio.h>

#include "base/backoff.h"
#include "base/fiber.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"

#define PAUSE_FIRST_MS 200
#define FAILURES_MAX   5

#define SERVER_ERROR_FIELDS(F)              \
    F(value, const char *, code, "code", 0) \
    F(value, const char *, message, "message", 0)
JSON_DEFINE(server_error, SERVER_ERROR_FIELDS);

#define SERVER_ERRORS_FIELDS(F)                   \
    F(objects, server_error, errors, "errors", 0) \
    F(value, const char *, details, "details", 0)
JSON_DEFINE(server_errors, SERVER_ERRORS_FIELDS);

static const struct status {
    int status;
    bool is_transient;
    const char *text;
} statuses[] = {
    { 400, false, "Bad Request" },
    { 401, false, "Unauthorized" },
    { 403, false, "Forbidden" },
    { 404, false, "Not Found" },
    { 405, false, "Method Not Allowed" },
    { 408, true, "Request Timeout" },
    { 416, false, "Range Not Satisfiable" },
    { 429, true, "Too Many Requests" },
    { 500, true, "Internal Server Error" },
    { 501, false, "Not Implemented" },
    { 502, true, "Bad Gateway" },
    { 503, true, "Service Unavailable" },
    { 504, true, "Gateway Timeout" },
};

static struct status status_find(int status)
{
    for (size_t i = 0; i < ARRAY_LEN(statuses); i++) {
        if (statuses[i].status == status)
            return statuses[i];
    }
    return (struct status){ status, status >= 500 && status <= 599, "" };
}

int status_error_code(int status, int fallback)
{
    return status_find(status).is_transient ? -EAGAIN : fallback;
}

const char *status_text(int status)
{
    return status_find(status).text;
}

void status_server_message(const struct buf *body, char *ret, size_t ret_bytes)
{
    AUTO(arena_unref) struct arena *arena = arena_new(256 * KIB);
    struct server_errors document;

    ret[0] = '\0';
    if (json_decode(&server_errors_type, buf_str(body), body->len, JSON_LIKE_GO, arena, &document, NULL) < 0)
        return;
    if (document.errors.len == 0) {
        (void)snprintf(ret, ret_bytes, "%s", str_or(document.details, ""));
        return;
    }

    const struct server_error *first = &document.errors.items[0];
    if (str_empty(first->message))
        (void)snprintf(ret, ret_bytes, "%s", str_or(first->code, ""));
    else
        (void)snprintf(ret, ret_bytes, "%s: %s", str_or(first->code, ""), first->message);
}

bool status_pause(const struct response *r, unsigned *failures)
{
    const int64_t backoff_ms = backoff_delay_ms(PAUSE_FIRST_MS, RETRY_AFTER_MAX_MS, *failures);

    if (r->retry_after_ms > RETRY_AFTER_MAX_MS || *failures == FAILURES_MAX)
        return false;
    ++*failures;
    return fiber_sleep(max_i64(r->retry_after_ms, backoff_ms)) == 0;
}
