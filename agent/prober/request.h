/* SPDX-License-Identifier: Apache-2.0 */
/* request.h - the GET request that the kubelet sends for a probe or hook, and for each redirect. Pure. */
#pragma once

#include "base/buf.h"
#include "base/http.h"
#include "k8s/container.h"
#include "url.h"

struct probe_request {
    struct arena *arena; /* unbounded; it holds everything below */
    bool hook;
    struct url url;
    const char *host;            /* replaces the URL's authority in the Host header, unless it is "" */
    const char *referer;         /* "": none */
    struct http_header *headers; /* from the pod's spec, with canonical names */
    size_t headers_len;
    bool without_content_headers, without_authorization;
    bool only_http2;                /* The connection begins with the HTTP/2 preface. */
    const struct buf *grpc_message; /* If set, the request is a POST with this body. */
};

/* Returns 0, or -EINVAL if the action's host does not fit into a URL. */
int probe_request_init(struct probe_request *r, struct arena *arena, const struct k8s_http_get_action *action,
                       const char *authority, bool hook, struct err *err);
/* Returns the port, or -EINVAL if the request cannot be sent. */
int probe_request_validate(const struct probe_request *r, struct err *err);
/* Returns the error as Go's client reports it: `Get "URL": reason`. The text is in the arena. */
const char *probe_request_error(const struct probe_request *r, const char *reason);
bool probe_request_offers_http2(const struct probe_request *r);
const char *probe_request_target(const struct probe_request *r);
/* Returns the header fields of HTTP/1.1 in their order. Host is the first. */
const struct http_header *probe_request_fields(const struct probe_request *r, size_t *ret_len);
void probe_request_write(const struct probe_request *r, struct buf *out); /* as HTTP/1.1 */

enum { PROBE_RESPONSE_FINAL, PROBE_RESPONSE_REDIRECT };
/* Decides whether a response leads to another request, and fills *ret if so. Only redirects to the same host do.
 * -EINVAL: location, which may be NULL, is malformed. */
int probe_request_redirect(const struct probe_request *r, int status, const char *location, struct probe_request *ret,
                           struct err *err);
