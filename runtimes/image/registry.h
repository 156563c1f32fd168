/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registry.h - one repository of one registry, over HTTP: whatever stands between "give me this"
 * and its bytes.
 *
 * What is learned on the way is kept for the next request: whether the registry speaks TLS, which
 * credential it takes, the token it gave. When it asks for authorization (401), all requests that
 * were refused wait for one authorization and go again; a credential that was refused is followed
 * by the next one. A registry that is busy or broken for a moment (429, 502 …) is asked again, after the time that it
 * names; so is a document whose connection broke. One that does not answer HEAD as it should gets a GET instead.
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
#include "base/list.h"
#include "base/loop.h"
#include "image/ref.h"
#include "rt/runtime.h"

struct registry;
struct registry_login;

struct registry_opts { /* all copied but loop and pool, which must live longer; the pool has http1_only */
    struct loop *loop;
    struct http_pool *pool;
    const struct rt_image_ref *ref;
    const struct rt_auths *auths;
    bool plain_http;
    struct http_tls *tls; /* whom to trust; NULL: the system's. One reference more is taken */
};
struct registry *registry_new(const struct registry_opts *opts);
struct registry *registry_free(struct registry *r); /* NULL. All its requests are done or cancelled */
DEFINE_CLEANUP(struct registry *, registry_free)

/* Returns the first credential with which a manifest request succeeded, or NULL if all were anonymous. It lives as long
 * as the registry. */
const struct rt_auth *registry_accepted_auth(const struct registry *r);

/* Does this host ([host]:port) mean this machine? Then plain HTTP is tried when TLS fails. Pure. */
bool registry_is_loopback(const char *host);

/* Milliseconds to wait, by the value of a Retry-After header (seconds, or a date; server_s is now, by the same clock);
 * -1: it does not say. Pure. */
int64_t registry_retry_after_ms(const char *value, int64_t server_s);

/* Is there still a try after these failures in a row? Then the timer is started: for what the answer asks for
 * (Retry-After), but no less than a pause that doubles each time. */
bool registry_pause(const struct http_call *c, unsigned *failures, struct loop_timer *pause);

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
    struct http_call call; /* status, headers and body, while on_data and on_done run; resumed after HTTP_DATA_PAUSE */
    /* private */
    struct list waiting;          /* for authorization */
    struct registry_login *login; /* of the host that is asked */
    char *target;                 /* where the registry has sent us, NULL: it is asked itself */
    struct loop_timer pause;
    unsigned failures;
    char *path, *accept;
    uint64_t from_byte;
    unsigned serial, tries; /* of the authorization it was sent with */
    struct buf refusal;     /* body of an answer that is not 2xx */
};
void registry_get_init(struct registry_get *g, struct registry *r, registry_data_fn on_data, registry_done_fn on_done,
                       size_t body_max_bytes);
/* path: below the repository ("manifests/latest", "blobs/sha256:…"). 0: on_done will come; < 0: it
 * will not. */
int registry_get_start(struct registry_get *g, const char *path, const char *accept, uint64_t from_byte,
                       struct err *err);
void registry_get_cancel(struct registry_get *g); /* frees; also when not started. No on_done after it */
/* The digest that was asked for alone. NULL: the registry did not answer with it, and the body has come instead. */
const char *registry_get_digest(const struct registry_get *g);

/* ---- shared by registry.c (requests) and registry_auth.c (what makes them accepted) ---- */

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
    char *host;                  /* with its port */
    const struct rt_auth *auths; /* at least one; one that is all NULL is anonymous */
    size_t auths_len;
    char *authorization; /* NULL: none yet */
    unsigned serial;     /* of the authorization, to tell whether a refused request knew the newest */
    bool accepted;       /* something was answered with it */
    size_t next_auth;    /* credential to try next */
    bool authorizing;    /* its call is in flight */
    bool knocked;        /* it was asked at /v2/ whether it wants anything */
    struct challenge challenge;
    struct http_call call;
    struct loop_timer pause; /* before the token server is asked again */
    unsigned failures;
    struct list waiting; /* struct registry_get */
    struct err refusal;  /* the last one */
};

struct registry {
    struct loop *loop;
    struct http_pool *pool;
    struct arena *arena; /* of the credentials */
    char *path, *text;
    const char *scheme;
    struct http_tls *tls;
    bool may_fall_back;        /* from TLS to plain HTTP */
    struct registry_login own; /* next: those of hosts that it sends us to. They get no credentials */
};

void registry_send(struct registry_get *g); /* ends in on_done, also at once when it cannot be sent */
void registry_fail(struct registry_get *g, const struct err *err); /* it was answered so, at last */

/* -EAGAIN for a status that passes by itself, else fallback. */
int registry_status_code(int status, int fallback);

void registry_login_init(struct registry_login *l, struct registry *r, const char *host);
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
