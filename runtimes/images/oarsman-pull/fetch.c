/* SPDX-License-Identifier: Apache-2.0 */
#include "fetch.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"
#include "download.h"
#include "failures.h"
#include "request.h"
#include "url.h"

#define OUTAGE_MIN_BYTES (1 * MIB) /* Before a pull has got this far, an early error is more useful than patience. */
#define OUTAGE_PAUSE_MS  1000

static const char document_types[] = "application/vnd.oci.image.index.v1+json, "
                                     "application/vnd.oci.image.manifest.v1+json, "
                                     "application/vnd.docker.distribution.manifest.list.v2+json, "
                                     "application/vnd.docker.distribution.manifest.v2+json, */*";

enum { DOCUMENT_IS_DIGEST = 1 };

/* ---- documents ---- */

/* The store checks the digest itself. This check only lets the next host replace wrong content. */
static int document_check(const struct registry *r, const char *path, const struct response *response, struct err *err)
{
    const char *expected = url_path_digest(path);
    const char *text = buf_str(&response->body);
    char actual[DIGEST_TEXT_MAX];

    if (expected) {
        digest_of(expected, text, response->body.len, actual);
        if (!str_eq(actual, expected))
            return err_set(err, -EBADMSG, "unexpected digest %s, expected %s", actual, expected);
        return 0;
    }

    /* A misconfigured mirror often returns its web page for every path. Without another host to try, the manifest's
     * parser gives the more exact error. */
    if (r->hosts_len > 1 && text[strspn(text, " \t\r\n")] != '{')
        return err_set(err, -EINVAL, "the response is not a manifest; its content type is %.100s",
                       str_or(response->content_type, "missing"));
    return 0;
}

/* Returns 0 if the response has the document, DOCUMENT_IS_DIGEST if it has only the digest, or an error. If a mirror
 * may not resolve tags, the hosts behind it are asked only for the digest, so that the mirror serves the manifest. */
static int document_get(struct registry *r, const char *path, const struct puller_command *call,
                        struct response *response, struct err *err)
{
    const bool is_tag = !url_path_digest(path);

    for (struct host *h = registry_find_host(r, path, 0); h; h = host_next(h, path)) {
        struct request request = {
            .host = h,
            .path = path,
            .accept = document_types,
            .wants_digest = call->type == PULLER_GET_DIGEST || (is_tag && host_follows_pull_only_host(h)),
            .max_bytes = (size_t)call->max_bytes,
        };

        int rc = request_run(&request, response, err);
        free(request.target);
        if (rc == 0 && !request.wants_digest)
            rc = document_check(r, path, response, err);
        if (rc == -ECANCELED)
            return rc;
        if (rc < 0) {
            failures_record(r, path, h->config->name, err);
            continue;
        }

        if (!r->accepted_credential && str_has_prefix(path, "manifests/"))
            r->accepted_credential = request.credential;
        return request.wants_digest ? DOCUMENT_IS_DIGEST : 0;
    }
    return failures_describe(r, path, err);
}

static int document_hand_over(const struct buf *document, int pipe_fd, struct err *err)
{
    for (size_t offset = 0; offset < document->len;) {
        const ssize_t n = write(pipe_fd, document->data + offset, document->len - offset);

        if (n >= 0) {
            offset += (size_t)n;
            continue;
        }

        const int rc = errno == EAGAIN ? fiber_wait_fd(pipe_fd, LOOP_WRITE, -1) : -errno;
        if (rc < 0)
            return err_errno(err, -rc, "write to the image store");
    }
    return 0;
}

int fetch_document(struct registry *r, const struct puller_command *call, int pipe_fd, struct puller_report *result,
                   struct err *err)
{
    AUTO(response_done) struct response response = { .status = 0 };
    int rc = document_get(r, call->path, call, &response, err);

    if (rc == DOCUMENT_IS_DIGEST && call->type == PULLER_GET_DIGEST) {
        (void)snprintf(result->digest, sizeof(result->digest), "%s", response.content_digest);
        return 0;
    }
    if (rc == DOCUMENT_IS_DIGEST) {
        AUTO(free) char *path = xasprintf("manifests/%s", response.content_digest);

        rc = document_get(r, path, call, &response, err);
    }
    if (rc < 0)
        return rc;
    return document_hand_over(&response.body, pipe_fd, err);
}

/* ---- blobs ---- */

struct outage {
    int64_t since_ms; /* It is 0 before the first outage. */
    uint64_t offset;
};

/* Returns whether this failure looks like an outage of a host that has worked. */
static bool host_has_outage(const struct host *h, int code)
{
    return download_error_is_transient(code) && h->own.has_responded && !h->has_given_up;
}

/* Waits before the next round through the hosts. Returns false if there is none. */
static bool outage_wait(const struct registry *r, struct outage *outage, uint64_t offset, struct err *err)
{
    if (r->layer_bytes < OUTAGE_MIN_BYTES)
        return false;

    if (!outage->since_ms || outage->offset != offset) {
        AUTO(free)
        char *message = xasprintf("the download of %s is interrupted and will resume: %s", r->config->image, err->msg);

        *outage = (struct outage){ .since_ms = clock_boot_ms(), .offset = offset };
        r->store->warn(message);
    }
    if (clock_boot_ms() - outage->since_ms >= r->config->progress_timeout_ms) {
        (void)err_wrap(err, "no progress within images.progressTimeout");
        return false;
    }
    return fiber_sleep(OUTAGE_PAUSE_MS) == 0;
}

static int blob_get(struct registry *r, const struct puller_command *call, const struct blob *blob,
                    struct puller_report *result, struct err *err)
{
    struct outage outage = { .since_ms = 0 };

    for (;;) {
        bool has_outage = false, has_slow_host = false;

        for (struct host *h = registry_find_host(r, blob->path, call->host); h; h = host_next(h, blob->path)) {
            if (window_bytes(blob->window) == call->offset)
                result->host = (uint32_t)host_index(h);

            const int rc = download_blob(h, blob, err);
            if (rc == 0 || rc == -ECANCELED)
                return rc;

            const bool is_first_sender = result->host == host_index(h) && window_bytes(blob->window) > call->offset;
            if (rc == -EBADMSG && is_first_sender) {
                result->flags |= PULLER_WRONG_CONTENT;
                return rc;
            }
            failures_record(r, blob->path, h->config->name, err);
            has_outage = has_outage || host_has_outage(h, rc);
            has_slow_host = has_slow_host || rc == DOWNLOAD_TRICKLES;
        }
        if (has_slow_host) /* It is better than none. */
            continue;

        (void)failures_describe(r, blob->path, err);
        if (!has_outage)
            return err->code;
        if (!outage_wait(r, &outage, window_bytes(blob->window), err))
            return err->code;
    }
}

int fetch_blob(struct registry *r, const struct puller_command *call, int pipe_fd, struct puller_report *result,
               struct err *err)
{
    AUTO(window_free) struct window *window = window_new(r, call->id, pipe_fd, call->offset);
    const struct blob blob = {
        .path = call->path,
        .size_bytes = call->size_bytes,
        .max_bytes = call->max_bytes,
        .window = window,
    };

    result->host = call->host;
    r->layer_bytes += call->offset;
    const int rc = blob_get(r, call, &blob, result, err);
    if (rc == 0)
        return window_flush(window, err);

    (void)window_flush(window, NULL); /* The store keeps these bytes for the next pull. */
    return rc;
}

int fetch_blame(struct registry *r, const struct puller_command *call, struct puller_report *result, struct err *err)
{
    const bool is_host = call->host < r->hosts_len;
    struct err failure = ERR_INIT;

    (void)err_set(&failure, call->code, "%s", call->text);
    failures_record(r, call->path, is_host ? r->hosts[call->host].config->name : r->config->content_dir, &failure);

    const struct host *next = registry_find_host(r, call->path, is_host ? call->host + 1 : 0);
    if (!next)
        return failures_describe(r, call->path, err);
    result->host = (uint32_t)host_index(next);
    return 0;
}
