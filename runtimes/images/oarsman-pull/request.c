/* SPDX-License-Identifier: Apache-2.0 */
#include "request.h"

#include <errno.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "digest.h"
#include "status.h"
#include "url.h"

#define REDIRECTS_MAX       10
#define ATTEMPTS_MAX        (16 + LIMIT_HOSTS_CLIENTS)
#define MIRROR_PAUSE_MAX_MS 5000 /* After a longer Retry-After, the next host or credential is tried. */

/* What follows an attempt. */
enum step {
    STEP_DONE,
    STEP_REPEAT,  /* The request goes out again, to wherever it is aimed now. */
    STEP_RESTART, /* It goes to the host itself again. */
    STEP_REFUSED, /* It has failed, but a GET may succeed where HEAD has not. */
    STEP_FAILED,
};

/* The state of a request between its attempts. */
struct attempt {
    struct request *request;
    struct response *response;
    struct endpoint *endpoint;
    struct route route;
    bool is_last_host;
    bool target_is_cached; /* It may have expired. */
    bool is_downgraded;    /* A redirect has led from HTTPS to plain HTTP, so anybody may have written the response. */
    unsigned count, failures, redirects;
    struct err untrusted; /* why the configured CAs have rejected the endpoint's certificate */

    /* These describe the last attempt. */
    unsigned generation; /* of the login */
    bool had_full_timeout;
    bool was_silent; /* It has timed out before the first byte of a body. */
};

/* ---- sending ---- */

/* Directs the request to a URL, or with NULL to the host itself. */
static int attempt_aim(struct attempt *a, const char *target, struct err *err)
{
    struct request *q = a->request;
    struct endpoint *endpoint = &q->host->own;

    if (target) {
        endpoint = host_endpoint_for(q->host, target, err);
        if (!endpoint)
            return -E2BIG;
    }
    free(q->target);
    q->target = xstrdup(target);
    a->endpoint = endpoint;
    a->route = endpoint->route;
    a->target_is_cached = false;
    err_clear(&a->untrusted);

    if (!target) {
        a->redirects = 0;
        a->is_downgraded = false;
        return 0;
    }
    a->redirects++;
    if (url_is_http(target) && !q->host->own.route.plain_http)
        a->is_downgraded = true;
    return 0;
}

static char *attempt_url(const struct attempt *a)
{
    const struct request *q = a->request;
    const struct puller_host *config = q->host->config;
    struct buf url = BUF_TEXT;

    if (q->target)
        return xstrdup(q->target);

    AUTO(free) char *api = route_api_url(config, &a->route);
    buf_printf(&url, "%s/%s/%s", api, config->repository, q->path);
    if (config->is_mirror) {
        buf_puts(&url, "?ns=");
        url_encode(&url, q->host->registry->config->domain);
    }
    return buf_take(&url);
}

/* Other requests benefit from this long before the body has arrived. */
static void attempt_on_head(void *user, const struct response *response)
{
    const struct attempt *a = user;

    if (response->status != 400) { /* nginx rejects a client certificate with this status. */
        a->endpoint->route = a->route;
        a->endpoint->has_responded = true;
    }
    if (response->status >= 200 && response->status < 400) /* Many registries redirect every request for a blob. */
        login_after_success(&a->endpoint->login);
}

static int attempt_send(struct attempt *a, struct err *err)
{
    struct request *q = a->request;
    const struct login *login = &a->endpoint->login;
    const int64_t timeout_ms = host_timeout_ms(q->host);
    const int64_t deadline_ms = clock_boot_ms() + timeout_ms;
    AUTO(free) char *url = attempt_url(a);
    AUTO(free) char *authorization = xstrdup(login->authorization); /* Another request may replace it meanwhile. */
    /* A digest is that of the stored bytes, so no proxy may compress them. */
    const struct http_header headers[] = {
        { "Accept", q->accept },
        { "Accept-Encoding", "identity" },
        { "Range", q->range },
    };
    const struct http_request request = {
        .method = q->wants_digest ? "HEAD" : "GET",
        .url = url,
        .headers = headers,
        .headers_len = q->range ? 3 : 2,
        .authorization = authorization,
        .total_timeout_ms = q->sink ? 0 : 2 * timeout_ms,
        .idle_timeout_ms = timeout_ms,
        .body_max_bytes = q->sink ? SIZE_MAX : q->max_bytes,
        .receive_bytes = q->sink ? DOWNLOAD_CHUNK_BYTES : 0,
    };
    const struct exchange_opts opts = { .sink = q->sink, .on_head = attempt_on_head, .user = a };
    const bool is_own = endpoint_is_own(a->endpoint);

    a->generation = login->generation;
    a->had_full_timeout = q->host->is_patient;
    if (is_own)
        q->credential = login->credential;

    const int r = route_send(a->endpoint, &a->route, &request, is_own, &opts, a->response, err);
    a->was_silent = r == -ETIMEDOUT && !a->response->has_data && clock_boot_ms() >= deadline_ms;
    return r;
}

/* ---- failures ---- */

/* Waits if the failure may pass. If another host remains, only throttling is worth a wait. */
static enum step attempt_retry_later(struct attempt *a, int code)
{
    const struct request *q = a->request;
    const struct response *response = a->response;
    const bool is_transient = code == -EAGAIN || (code == -ECONNRESET && !q->sink);
    const bool is_throttled = response->status == 429;
    const bool is_throttled_briefly = is_throttled && response->retry_after_ms <= MIRROR_PAUSE_MAX_MS;
    const bool has_other_account = is_throttled && login_has_next_credential(&q->host->own.login);

    if (q->has_no_retries || !is_transient)
        return STEP_REFUSED;
    if (is_throttled_briefly || (a->is_last_host && !has_other_account)) {
        if (status_pause(response, &a->failures))
            return STEP_RESTART;
    }
    if (has_other_account || response->retry_after_ms > RETRY_AFTER_MAX_MS)
        q->host->has_given_up = true;
    return STEP_REFUSED;
}

/* Registries scan or fetch content before they respond. A mirror gets the full timeout only after the hosts behind it
 * have failed, in the pull's next attempt. */
static enum step attempt_after_silence(const struct attempt *a, struct err *err)
{
    struct host *h = a->request->host;

    h->is_slow = true;
    if (a->had_full_timeout) {
        h->has_given_up = true;
        (void)err_wrap(err, "no response in the time that images.progressTimeout allows");
        return STEP_FAILED;
    }
    if (a->is_last_host) {
        h->is_patient = true;
        return STEP_RESTART;
    }
    (void)err_wrap(err, "failed to do request");
    return STEP_FAILED;
}

static enum step attempt_after_transport_error(struct attempt *a, struct err *err)
{
    /* A server that has worked does not stop speaking TLS. One that is overloaded sends any alert. */
    if (err->code == -EPROTO && a->endpoint->has_responded)
        err->code = -ECONNRESET;

    const int code = err->code;
    if (a->response->status == 0) {
        if (route_next(a->endpoint, &a->route, code)) {
            if (code == -EKEYREJECTED && !a->untrusted.code && !strstr(err->msg, "unknown authority"))
                a->untrusted = *err;
            return STEP_REPEAT;
        }
    }

    /* If a configured CA has signed the certificate, its objection says more than that of the system's CAs. */
    if (code == -EKEYREJECTED && a->untrusted.code)
        *err = a->untrusted;
    (void)err_wrap(err, "failed to do request%s", code == -ECONNREFUSED ? " (connection refused)" : "");
    if (route_is_unreachable(code) && !a->is_last_host)
        return STEP_FAILED;
    if (a->request->wants_digest)
        return STEP_REFUSED;
    return attempt_retry_later(a, code);
}

static void attempt_describe_status(const struct attempt *a, struct err *err)
{
    const struct response *response = a->response;
    const int status = response->status;
    AUTO(buf_done) struct buf via = BUF_TEXT;
    AUTO(free) char *url = redact_url(response->url);
    char message[512];

    status_server_message(&response->body, message, sizeof(message));
    const char *separator = message[0] ? ": server message: " : "";
    if (!endpoint_is_own(a->endpoint))
        buf_printf(&via, " (redirected to %s: %d)", a->endpoint->authority, status);

    if (status == 404)
        (void)err_set(err, -ENOENT, "%s: not found%s", a->request->host->registry->config->image, buf_str(&via));
    else if (status == 401 || status == 403)
        (void)err_set(err, -EACCES, "pull access denied, repository does not exist or may require authorization%s%s%s",
                      separator, message, buf_str(&via));
    else
        (void)err_set(err, status_error_code(status, -EPROTO), "unexpected status from GET request to %s: %d %s%s%s",
                      url, status, status_text(status), separator, message);
}

static enum step attempt_after_bad_status(struct attempt *a, struct err *err)
{
    const struct request *q = a->request;
    const int status = a->response->status;

    if (status == 400 && !a->route.plain_http) {
        if (route_next(a->endpoint, &a->route, -EACCES))
            return STEP_REPEAT;
    }

    attempt_describe_status(a, err);
    if ((status == 401 || status == 403) && !a->is_downgraded)
        return login_after_refusal(a->endpoint, a->generation, a->response, err) < 0 ? STEP_REFUSED : STEP_REPEAT;
    if (q->wants_digest && status != 429) /* Many hosts do not know HEAD, or respond to it at random. */
        return STEP_REFUSED;
    if (status == 404 && !q->target)
        return login_after_not_found(a->endpoint, a->generation, err) < 0 ? STEP_REFUSED : STEP_REPEAT;
    return attempt_retry_later(a, err->code);
}

/* ---- redirects ---- */

static int attempt_follow_redirect(struct attempt *a, struct err *err)
{
    AUTO(free) char *from = redact_url(a->response->url);
    AUTO(free) char *to = response_redirect_target(a->response);

    if (a->redirects == REDIRECTS_MAX)
        return err_set(err, -ELOOP, "%s: stopped after %d redirects", from, REDIRECTS_MAX);
    if (!to || (!url_is_https(to) && !url_is_http(to)))
        return err_set(err, -EINVAL, "%s redirects to an invalid URL", from);
    if (!url_path_digest(a->request->path) && url_is_http(to) && !url_is_http(from))
        return err_set(err, -EINVAL, "%s redirects from HTTPS to plain HTTP, and no digest protects the response",
                       from);
    a->count--; /* Redirects have their own limit. */
    return attempt_aim(a, to, err);
}

/* ---- the request ---- */

static bool host_seems_dead(const struct host *h)
{
    return h->is_slow && !h->own.has_responded && (!h->is_patient || h->has_given_up);
}

static enum step attempt_run(struct attempt *a, struct err *err)
{
    const struct request *q = a->request;
    const struct response *response = a->response;

    if (!a->is_last_host && host_seems_dead(q->host)) {
        (void)err_set(err, -ETIMEDOUT, "skipped, because an earlier request got no response");
        return STEP_FAILED;
    }
    a->count++;
    if (a->count > ATTEMPTS_MAX) {
        (void)err_set(err, -EACCES, "the registry sent too many authentication challenges");
        return STEP_FAILED;
    }

    const int r = attempt_send(a, err);
    if (r == -ECANCELED || !response->was_sent)
        return STEP_FAILED;
    if (a->was_silent)
        return attempt_after_silence(a, err);
    if (a->target_is_cached && !response_is_success(response))
        return STEP_RESTART;
    if (r < 0)
        return attempt_after_transport_error(a, err);
    if (response_is_redirect(response))
        return attempt_follow_redirect(a, err) < 0 ? STEP_REFUSED : STEP_REPEAT;
    if (!response_is_success(response))
        return attempt_after_bad_status(a, err);
    if (q->wants_digest && digest_check(response->content_digest, err) < 0)
        return STEP_REFUSED;
    return STEP_DONE;
}

int request_run(struct request *q, struct response *ret, struct err *err)
{
    struct attempt a = { .request = q, .response = ret, .is_last_host = !host_next(q->host, q->path) };
    AUTO(free) char *cached_target = TAKE_PTR(q->target);

    (void)attempt_aim(&a, NULL, NULL);
    if (cached_target)
        a.target_is_cached = attempt_aim(&a, cached_target, NULL) == 0;

    for (;;) {
        enum step step = attempt_run(&a, err);

        if (fiber_is_cancelled())
            return err_set(err, -ECANCELED, "cancelled");
        if (step == STEP_REFUSED && q->wants_digest) {
            q->wants_digest = false;
            step = STEP_RESTART;
        }

        if (step == STEP_DONE)
            return 0;
        if (step == STEP_REFUSED || step == STEP_FAILED)
            return err->code;
        if (step == STEP_RESTART)
            (void)attempt_aim(&a, NULL, NULL);
    }
}
