/* SPDX-License-Identifier: Apache-2.0 */
/*
 * route.h - decides how to connect to an endpoint, and which of the host's settings it may see.
 *
 * Configured CAs are trusted in addition to the system's. They are tried alone first, because libcurl parses every
 * trusted certificate for each new connection. libcurl also takes only one client certificate, so several are tried in
 * turn. The CAs and skip_verify extend to a host's redirect targets and token server. Its headers extend only to
 * the token server, and its client certificates to neither.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/http.h"
#include "exchange.h"
#include "puller_protocol.h"

struct endpoint;
struct host;

/* A request tries one route after the other, until the endpoint has responded on one. */
struct route {
    bool plain_http;
    bool system_cas; /* The system's CAs are trusted instead of the configured ones. */
    size_t client;   /* the index of the client certificate */
};

struct route route_first(const struct puller_host *config, bool plain_http);
/* Chooses another route after a transport error, or with -EACCES after a rejected client certificate. Returns false if
 * no other route can help. */
bool route_next(const struct endpoint *e, struct route *route, int code);
/* Returns "SCHEME://HOST/v2". The caller frees it. */
char *route_api_url(const struct puller_host *config, const struct route *route);

/* Fills h->tls, which the caller releases also after an error. */
int route_load_tls(struct host *h, struct err *err);

/* Works like exchange_run(), but adds the route's TLS settings and the host's timeouts for connecting. A trusted
 * endpoint also gets the host's configured headers and its client certificate. */
int route_send(const struct endpoint *e, const struct route *route, const struct http_request *request, bool is_trusted,
               const struct exchange_opts *opts, struct response *ret, struct err *err);

/* Returns whether an error of the transport means that no connection was established. */
bool route_is_unreachable(int code);
