/* SPDX-License-Identifier: Apache-2.0 */
/* client_private.h - shared by the parts of the client. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/fiber.h"
#include "base/file.h"
#include "base/http.h"
#include "base/ip.h"
#include "base/list.h"
#include "base/map.h"
#include "base/now.h"
#include "base/proc.h"
#include "k8s/backoff.h"
#include "k8s/client.h"
#include "k8s/kubeconfig.h"
#include "k8s/object.h"
#include "k8s/rest.h"
#include "outage.h"
#include "throttle.h"

/* ---- credentials (identity.c, kubeconfig.c) ---- */

/* Texts in the kubeconfig, or files that others replace while we run (kubeadm, cert-manager, the token controller). */
enum identity_part { IDENTITY_CA, IDENTITY_CERT, IDENTITY_KEY, IDENTITY_TOKEN, IDENTITY_PART_NR };

struct identity_origin {
    char *text; /* NULL: not given in place */
    size_t text_len;
    char *path;             /* NULL: no file */
    struct file_stamp seen; /* of the file, before it was read last */
};

struct identity_copy { /* of a file, as a worker has found it */
    char *path;        /* NULL: there is no copy */
    struct file_stamp stamp;
    char *text;
    struct err err;
};

struct k8s_identity {
    struct identity_copy copies[IDENTITY_PART_NR];
    struct fiber_group check;                         /* renews the copies */
    bool is_checked_in_background;                    /* Only the copies can show a change. */
    struct identity_origin origins[IDENTITY_PART_NR]; /* a text wins over a file */
    bool insecure, disable_compression;
    char *server_name;     /* NULL: the host of the URL */
    int64_t until_s;       /* when the client certificate expires; 0: there is none */
    struct plugin *plugin; /* NULL: none is needed */
};
struct k8s_identity *identity_free(struct k8s_identity *i); /* wipes the texts. NULL */
DEFINE_CLEANUP(struct k8s_identity *, identity_free)

/* Has a worker renew the copies of the files, unless one is doing so. done() follows unless i is freed first. */
void identity_check_in_background(struct k8s_identity *i, struct loop *loop, void (*done)(void *user), void *user);
bool identity_has(const struct k8s_identity *i, enum identity_part part);
/* A file has changed since the last reading. A failed read counts, too: it is not repeated before the next change. */
bool identity_tls_changed(const struct k8s_identity *i);
bool identity_token_changed(const struct k8s_identity *i);
/* Read and check the parts that are given. Blocking (small files). On failure *ret stays. Messages begin with
 * "certificate" for the authority, with "client" for certificate and key, with the file for a token. err must not be
 * NULL. Caller owns. */
int identity_read_tls(struct k8s_identity *i, struct http_tls **ret_tls, struct err *err);
int identity_read_part(const struct k8s_identity *i, enum identity_part part, struct buf *ret, struct err *err);
int identity_read_token(struct k8s_identity *i, char **ret_authorization, struct err *err); /* the header's value */

enum { ACCESS_RENEWED = 1 };
/*
 * access_renew() - reads credential files again that have changed. Called before each request: it costs a stat(2) a
 * file, so no timer is needed.
 *
 * 0: connections can stay (a token may be new); ACCESS_RENEWED: access->tls is another one; < 0: a file has changed and
 * cannot be used, so the former credentials stay. Each change is reported once. err must not be NULL.
 */
int access_renew(struct k8s_access *a, struct err *err);
/* Returns the headers of a request. content_type may be NULL. The caller frees the array, which borrows its strings. */
struct http_header *access_headers(const struct k8s_access *a, const char *accept, const char *content_type,
                                   size_t *ret_len);
/* Replaces token, certificate and key; NULL: none. 0, ACCESS_RENEWED, < 0: the former ones stay. */
int access_take(struct k8s_access *a, const char *token, const char *certificate, const char *key, struct err *err);

/* ---- credentials from a program (plugin.c) ---- */

enum plugin_mode { PLUGIN_NEVER_INTERACTIVE, PLUGIN_MAYBE_INTERACTIVE, PLUGIN_ALWAYS_INTERACTIVE };

struct plugin {
    /* from the kubeconfig; NULL: not set */
    char *command, *install_hint;
    char **argv, **env;
    const char *api_version; /* static */
    enum plugin_mode mode;
    bool provide_cluster_info, disable_compression;
    char *config; /* JSON for the program, by cluster */
    /* of the runs */
    struct k8s_client *client; /* NULL: nobody has asked yet */
    struct list waiting;
    struct proc proc;
    struct loop_timer timer; /* starts the next run */
    struct backoff again;
    bool running;
    uint64_t answers;      /* good ones */
    int64_t until_ms;      /* how long the last one is used, by clock_boot_ms() */
    int64_t not_before_ms; /* for the next run */
};
void plugin_init(struct plugin *p);
struct plugin *plugin_free(struct plugin *p); /* NULL */

struct credentials_wait {
    void (*fn)(struct credentials_wait *w, const struct err *err); /* NULL: ask again, there are some */
    struct list node;                                              /* list_remove(): the owner waits no longer */
};
/* false: fn is called when the plugin has ended, or when a suspended client resumes. */
bool client_has_credentials(struct k8s_client *c, struct credentials_wait *w);
uint64_t client_credentials_version(const struct k8s_client *c);
void client_credentials_accepted(struct k8s_client *c);
/* The server has rejected credentials of that version. true: a repeated request has others. */
bool client_renew_credentials(struct k8s_client *c, uint64_t rejected);

/* ---- the client (rest.c) ---- */

enum client_pool { POOL_REQUESTS, POOL_HEARTBEAT, POOL_WATCH, POOL_NR };

enum { API_CONNECT_TIMEOUT_MS = 10000 }; /* client-go's limit for the TLS handshake */

struct purpose {
    const char *name;
    enum client_pool pool;
    struct k8s_rate rate;
    int64_t timeout_ms; /* of a request */
};
extern const struct purpose client_purposes[K8S_PURPOSE_NR];

struct k8s_client {
    struct loop *loop;
    struct k8s_access *access;
    bool checks_files_in_background;
    struct http_pool *pools[POOL_NR];
    struct throttle throttles[K8S_PURPOSE_NR];
    struct ip_endpoint peers[K8S_PEERS_MAX];
    size_t peers_seen; /* The array is a ring. */
    void (*on_identity)(void *user, const struct err *err);
    void *user;
    struct moment server_time; /* of the last answer that was used for it; all zero: none */
    char *trouble;             /* NULL: none */
    bool suspended;
    struct list waiting;         /* struct credentials_wait, while it is suspended */
    struct snapshots *snapshots; /* NULL: watches have none */
    struct outage outage;
    unsigned heartbeat_timeouts; /* in a row */
    char *server;                /* NULL: that of access */
    void (*on_server_failure)(void *user);
    void *server_failure_user;
};

const char *client_server_url(const struct k8s_client *c);
void client_reconnect_watches(struct k8s_client *c);
void watches_forget_versions(void); /* those of all clients */
/* Records a transport failure, and returns the error to report. */
struct err client_note_failure(struct k8s_client *c, const struct outage_wait *w, const struct http_call *call,
                               const struct err *err);

/* Credentials for the next request, after access_renew(). Borrowed until the next call. */
const struct k8s_access *client_access(struct k8s_client *c);
int client_take_credentials(struct k8s_client *c, const char *token, const char *certificate, const char *key,
                            struct err *err);
void client_note_answer(struct k8s_client *c, const struct http_call *answer);
void client_note_trouble(struct k8s_client *c, const char *trouble); /* NULL: a good answer */
/* Adds to "Unauthorized" that our certificate has expired, if it has: the server does not say so. */
void client_explain(const struct k8s_client *c, enum k8s_outcome outcome, struct err *err);

/* Counts a request in k8s_requests and k8s_request_seconds (rest.c). http_status 0: there was no answer. */
void request_note(struct k8s_client *client, const char *method, int http_status, int64_t took_ns);

/* ---- URLs and answers (rest.c); pure ---- */

struct resource_path {
    const char *server;                         /* "https://host:port[/prefix]" */
    const char *api_version;                    /* "v1", "coordination.k8s.io/v1" */
    const char *resource;                       /* "pods" */
    const char *namespace, *name, *subresource; /* NULL: none */
};
/* Appends the URL without a query. -EINVAL: a part that cannot stand in a path. */
int resource_path_url(const struct resource_path *p, struct buf *ret_url, struct err *err);
void url_put_escaped(struct buf *out, const char *s); /* Appends s with percent-encoding. */
/* Appends "?key=value" or "&key=value", escaped. */
void url_add_query(struct buf *url, const char *key, const char *value);

/* status: NULL when the server sent none. */
enum k8s_outcome api_outcome(int http_status, const struct k8s_status *status);
/* Fills err: the server's message if there is one, else "request: HTTP 500: body". */
void api_error(enum k8s_outcome outcome, int http_status, const struct k8s_status *status, const char *request,
               const char *body, struct err *err);
/* The Status in an answer, or NULL: not JSON, or something else. Caller owns. */
struct k8s_object *api_status_decode(const char *body, size_t len);
/* Milliseconds; -1: not given. header: Retry-After, seconds only (the API server sends nothing else). */
int64_t api_retry_after_ms(const char *header, const struct k8s_status *status);

/* ---- the objects of a watch (watch_cache.c); pure ---- */

/* Objects by "namespace/name", with a counted reference each, and a list that is not complete yet. */
struct watch_cache {
    struct map objects;
    struct map listing;
    size_t vanished_at, listed_at; /* positions of watch_cache_list_step() */
};
void watch_cache_done(struct watch_cache *c);
struct k8s_object *watch_cache_get(const struct watch_cache *c, const char *namespace, const char *name);
/* Takes a reference of its own. Returns the former object of that name: caller owns; NULL: none. */
struct k8s_object *watch_cache_put(struct watch_cache *c, struct k8s_object *o);
struct k8s_object *watch_cache_remove(struct watch_cache *c, struct k8s_object *o); /* likewise */
bool watch_cache_has(const struct watch_cache *c, const struct k8s_object *o);      /* in the same version */

void watch_cache_list_begin(struct watch_cache *c);                     /* forgets a list that was not finished */
void watch_cache_list_add(struct watch_cache *c, struct k8s_object *o); /* o: taken */
/* Called when the list is complete, until it returns false: applies one difference to the cache and returns it.
 * *ret_before, *ret_after: caller owns a reference each; NULL: did not, or does no longer, exist. */
bool watch_cache_list_step(struct watch_cache *c, struct k8s_object **ret_before, struct k8s_object **ret_after);
