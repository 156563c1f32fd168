/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registry.h - one repository of one registry, over HTTP: whatever stands between "give me this"
 * and its bytes.
 *
 * The repository has a list of hosts: its mirrors, then the server (hosts.h). A request goes to one of them. Its owner
 * walks through the list with registry_next_host() and reports each failure with registry_record_failure().
 *
 * What is learned on the way is kept for the next request: whether the registry speaks TLS, which
 * credential it takes, the token it gave. When it asks for authorization (401), all requests that
 * were refused wait for one authorization and go again; a credential that was refused is followed
 * by the next one. A registry that is busy or broken for a moment (429, 502 …) is asked again, after the time that it
 * names; so is a document whose connection broke. One that does not answer HEAD as it should gets a GET instead.
 *
 * Redirects are followed here and not by the HTTP library, because a host's credentials, headers and client certificate
 * must not reach any other host.
 *
 * Spec: OCI distribution specification; docker token authentication
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/http.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/loop.h"
#include "hosts.h"
#include "image/ref.h"
#include "rt/runtime.h"

struct download_budget;
struct registry;
struct registry_login;

struct registry_opts { /* all copied but loop and pool, which must live longer; the pool has http1_only */
    struct loop *loop;
    struct http_pool *pool;
    const struct rt_image_ref *ref;
    const struct rt_auths *auths;
    bool plain_http;         /* It applies to the registry itself, unless hosts.toml names a server. */
    char *const *hosts_dirs; /* This and the next field are those of struct hosts_query. */
    const char *certs_dir;
    const char *content_dir;           /* This is containerd's content store, or NULL. */
    struct download_budget *budget;    /* It must outlive the registry. Without it, no download uses ranges. */
    int64_t progress_timeout_ms;       /* See struct rt_image_limits. 0 selects the default. */
    void (*warn)(const char *message); /* It may be NULL. */
};
struct registry *registry_new(const struct registry_opts *opts);
struct registry *registry_free(struct registry *r); /* NULL. All its requests are done or cancelled */
DEFINE_CLEANUP(struct registry *, registry_free)

/* Returns the first credential with which a manifest request succeeded, or NULL if all were anonymous. It lives as long
 * as the registry. */
const struct rt_auth *registry_accepted_auth(const struct registry *r);

/* Returns whether a failed pull can succeed in another attempt: a host has a credential left after the one in use, or
 * it was silent and has not had the full timeout. */
bool registry_may_retry(const struct registry *r);
/* Moves on to those credentials and timeouts. No request may be in flight. */
void registry_prepare_retry(struct registry *r);

/* Does this host ([host]:port) mean this machine? Then plain HTTP is tried when TLS fails. Pure. */
bool registry_is_loopback(const char *host);

/* Milliseconds to wait, by the value of a Retry-After header (seconds, or a date; server_s is now, by the same clock);
 * -1: it does not say. Pure. */
int64_t registry_retry_after_ms(const char *value, int64_t server_s);

/* Is there still a try after these failures in a row? Then the timer is started: for what the answer asks for
 * (Retry-After), but no less than a pause that doubles each time. */
bool registry_pause(const struct http_call *c, unsigned *failures, struct loop_timer *pause);

/* ---- the list of hosts ---- */

struct registry_waiter {
    struct list node;
    struct loop_defer defer;
};
/* Calls fn later, when the list of hosts has been read or has failed to load. The first call starts to read it. */
void registry_wait(struct registry *r, struct registry_waiter *w, loop_defer_fn fn);
void registry_wait_cancel(struct registry_waiter *w); /* A zeroed waiter is fine. */

/* Returns whether a host at this index or behind it can serve the path ("manifests/latest", "blobs/sha256:…"). */
bool registry_has_host(const struct registry *r, const char *path, size_t from);
/* Moves *host to the first such host. If there is none, the error names every failure recorded for the path. */
int registry_next_host(const struct registry *r, const char *path, size_t *host, struct err *err);
/* Returns whether a host before this one serves content by digest but may not resolve tags. */
bool registry_has_pull_only_host(const struct registry *r, size_t before);
const char *registry_host_name(const struct registry *r, size_t host);
/* Returns whether this failure looks like an outage of a host that has worked. */
bool registry_is_outage(const struct registry *r, size_t host, const struct err *err);
/* The source is a host's name or a directory. A later failure of the same source and path replaces this one. */
void registry_record_failure(struct registry *r, const char *path, const char *source, const struct err *err);

/* ---- one request ---- */

/* A way to connect to a host. A request tries one route after the other until the host has responded on one. */
struct registry_route {
    bool plain_http;
    bool system_cas; /* The system's CAs are trusted instead of the configured ones. */
    size_t client;   /* This is the index of the client certificate. */
};

struct registry_get;
typedef enum http_data (*registry_data_fn)(struct registry_get *g, const void *data, size_t len);
/* err NULL: a 2xx answer has come completely. Else -ENOENT (404), -EACCES (not allowed), -EAGAIN
 * (it was busy or broken each time), -EPROTO (any other answer), or what http.h says of the transport. */
typedef void (*registry_done_fn)(struct registry_get *g, const struct err *err);

struct registry_get {
    struct registry *registry;
    registry_data_fn on_data; /* NULL: the body is collected, up to body_max_bytes */
    registry_done_fn on_done;
    size_t body_max_bytes;
    bool head;             /* its digest is enough: registry_get_digest(). Set before the start */
    bool no_retry;         /* A busy host fails the request at once. Set it before the start. */
    struct http_call call; /* status, headers and body, while on_data and on_done run; resumed after HTTP_DATA_PAUSE */
    /* private */
    struct list waiting; /* for authorization */
    struct registry_host *host;
    struct registry_login *login; /* of the host that is asked */
    char *target;                 /* where the registry has sent us, NULL: it is asked itself */
    bool target_is_cached;        /* The target comes from an earlier request, and may have expired. */
    bool downgraded; /* A redirect has led from HTTPS to plain HTTP, so anybody may have written the response. */
    bool is_last_host;
    bool patient;         /* It was sent with the full timeout. */
    int64_t silent_at_ms; /* A timeout from then on means that the host is slow. INT64_MAX after the first data. */
    struct registry_route route;
    struct loop_timer pause;
    unsigned failures, redirects;
    char *path, *accept, *range;
    unsigned serial, tries;     /* of the authorization it was sent with */
    const struct rt_auth *auth; /* This credential was last sent to the host itself. NULL means none. */
    struct buf refusal;         /* body of an answer that is not 2xx */
    struct err *unsent;         /* The pause timer reports this failure to send the request. */
    struct err *untrusted;      /* This is why the configured CAs rejected the host's certificate. */
};
void registry_get_init(struct registry_get *g, struct registry *r, registry_data_fn on_data, registry_done_fn on_done,
                       size_t body_max_bytes);

struct registry_request { /* The strings are copied. */
    size_t host;          /* It comes from registry_next_host(). */
    const char *path;     /* It is relative to the repository. */
    const char *accept;
    const char *range;    /* This is the value of the Range header, or NULL. */
    const char *location; /* This is registry_get_location() of an earlier request for the path, or NULL. If the request
                             fails there, it goes to the host again. */
};
/* on_done comes later, not from within. */
void registry_get_start(struct registry_get *g, const struct registry_request *request);
void registry_get_cancel(struct registry_get *g); /* frees; also when not started. No on_done after it */
/* Returns the URL to which the request was redirected, or NULL. */
const char *registry_get_location(const struct registry_get *g);
/* Declares the response a valid manifest or digest, for registry_accepted_auth(). */
void registry_get_accept(const struct registry_get *g);
/* The digest that was asked for alone. NULL: the registry did not answer with it, and the body has come instead. */
const char *registry_get_digest(const struct registry_get *g);

/* ---- shared by the registry*.c files ---- */

/*
 * What a registry asks for when it answers 401.
 * Spec: RFC 9110, section 11.6.1; distribution specification, token authentication
 */
enum challenge_kind { CHALLENGE_NONE, CHALLENGE_BASIC, CHALLENGE_BEARER };

struct challenge {
    enum challenge_kind kind; /* NONE: nothing that we can answer */
    char realm[1024];         /* for BEARER: the URL of the token server, never empty */
    char service[256], scope[1024], error[128];
};

/* The value of a WWW-Authenticate header, which may hold several challenges; bearer is preferred.
 * NULL is fine. What does not fit is left out, a realm that does not fit makes the challenge
 * unusable. Pure. */
void challenge_parse(const char *header, struct challenge *ret);

/* What one host wants to see before it answers: got once for all requests that wait for it. */
struct registry_login {
    struct registry_login *next;
    struct registry *registry;
    struct registry_host *owner; /* This is the listed host, which may have sent us here. */
    char *host;                  /* with its port, unless that is the default */
    struct registry_route route;
    bool responded;              /* The route has worked. */
    const struct rt_auth *auths; /* at least one; one that is all NULL is anonymous */
    size_t auths_len;
    char *authorization;        /* NULL: none yet */
    const struct rt_auth *auth; /* The authorization was made from this credential. NULL means none. */
    unsigned serial;            /* of the authorization, to tell whether a refused request knew the newest */
    bool accepted;              /* something was answered with it */
    size_t next_auth;           /* credential to try next */
    bool authorizing;           /* its call is in flight */
    bool knocked;               /* it was asked at /v2/ whether it wants anything */
    struct challenge challenge;
    bool plain_realm;     /* The token server lacks the host's TLS, so it gets no credential and no header. */
    int64_t silent_at_ms; /* as in struct registry_get, for the token request */
    struct registry_login *token_server; /* It is used only for its route, which token_route tries to find. */
    struct registry_route token_route;
    struct http_call call;
    struct loop_timer pause; /* before the token server is asked again */
    unsigned failures;
    struct list waiting; /* struct registry_get */
    struct err refusal;  /* the last one */
};

struct registry_host {
    const struct hosts_entry *entry;
    const char *name;       /* Messages use this URL. */
    const char *repository; /* after the host's rewrites */
    bool may_fall_back;     /* from TLS to plain HTTP */
    bool slow;              /* A request has timed out without a response. */
    bool patient;           /* Requests get the full timeout; see registry_timeout_ms(). */
    bool given_up;          /* It has outlasted the full timeout, or demands a long pause. */
    /* The first index is registry_route.system_cas. The second is the client certificate; the last column has none.
     * NULL means the system's CAs without a client certificate. */
    struct http_tls *tls[2][LIMIT_HOSTS_CLIENTS + 1];
    struct registry_login own; /* next: those of hosts that it sends us to. They get no credentials */
    size_t logins_len;
};

struct registry {
    struct loop *loop;
    struct http_pool *pool;
    struct download_budget *budget;
    void (*warn)(const char *message);
    struct arena *arena; /* It holds the strings, the credentials and the hosts. */
    const char *domain, *path, *text, *content_dir;
    bool plain_http;
    struct rt_auths auths;
    const struct rt_auth *accepted_auth;
    int64_t progress_timeout_ms;
    uint64_t unfinished_bytes; /* received for unfinished layers, and lost if the pull fails; the pull counts them */

    struct hosts_query query;
    struct list loading; /* struct work */
    struct list waiters; /* struct registry_waiter */
    bool loaded;         /* Either hosts or load_err is set. */
    struct err load_err;
    struct arena *hosts_arena; /* It holds the entries. */
    struct registry_host *hosts;
    size_t hosts_len;
    struct list failures; /* struct registry_failure */
};

/* Initializes the host's own login and its TLS configurations. registry_free() releases them, also after an error. */
int registry_routes_init(struct registry *r, struct registry_host *h, bool plain_http, struct err *err);
/* Returns the login for the host of a URL, or NULL if there are too many. */
struct registry_login *registry_login_for(struct registry_host *h, const char *url, struct err *err);
/* Returns "SCHEME://HOST/v2". The caller frees it. */
char *registry_api_url(const struct registry_host *h, const struct registry_route *route);
/* Sets the TLS configuration and the dial timeout of a request to the login's host, and appends the configured headers
 * if they are meant for it. headers is the request's array, and has room for LIMIT_HOSTS_HEADERS more. */
void registry_route_apply(const struct registry_login *l, const struct registry_route *route,
                          struct http_request *request, struct http_header *headers);
void registry_append_headers(const struct hosts_entry *e, struct http_request *request, struct http_header *headers);
/* Chooses another route after a transport error, or with -EACCES after a rejected client certificate. Returns false if
 * no other route can help. */
bool registry_route_next(const struct registry_login *l, struct registry_route *route, int code);
/* Appends the text in percent-encoding. */
void registry_url_encode(struct buf *b, const char *s);

/* A host first gets a tenth of the progress timeout, so that a stalled connection or mirror is soon replaced. A host
 * that has never responded is probably dead, and gets at most a fifth. */
int64_t registry_timeout_ms(const struct registry_host *h);
bool registry_has_next_credential(const struct registry_login *l);
/* Drops the authorization, and the credentials up to the one that it was made from. */
void registry_skip_credential(struct registry_login *l);

void registry_send(struct registry_get *g);                        /* ends in on_done, also when it cannot be sent */
void registry_fail(struct registry_get *g, const struct err *err); /* it was answered so, at last */

/* -EAGAIN for a status that passes by itself, else fallback. */
int registry_status_code(int status, int fallback);

void registry_login_init(struct registry_login *l, struct registry *r, struct registry_host *owner, const char *host);
void registry_login_done(struct registry_login *l);

/* Takes g, whose answer was 401 or 403, and sends or fails it later. refusal: what the registry
 * said. */
void registry_authorize(struct registry_get *g, const struct err *refusal);
/* Some registries hide everything from strangers and ask for a token at their door alone: takes g, whose answer was
 * 404. false: there is nothing to be had by that. */
bool registry_knock(struct registry_get *g, const struct err *refusal);

/* "denied: requested access … is denied" out of the JSON that registries answer with; "" when there
 * is none. */
void registry_message(const struct buf *body, char *ret, size_t ret_bytes);
