/* SPDX-License-Identifier: Apache-2.0 */
/*
 * auth.c - authentication and authorization of requests.
 *
 * The API server reviews tokens. Answers are kept for the configured time; a token is kept as its
 * digest only. When it cannot be asked, the answer is no, and is not kept.
 *
 * Anybody can show tokens, so there are few reviews at a time, and an address has a share of them: a small one
 * once its connection has shown an invalid token. Further requests are refused at once, and may try again.
 */
#include "server_private.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <stdlib.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/httpd.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

/* An answer that is kept. */
struct auth_entry {
    struct auth_identity identity; /* of a token; user NULL: it is invalid */
    bool allowed;                  /* an access */
    int64_t until_boot_ms;
};

/* A review under way. */
struct auth_wait {
    struct list node;
    struct auth_call *call;
    char *key;  /* of the answer's entry */
    char *peer; /* the client's address, for a token. NULL: it is about access */
    char *verb, *subresources;
};

void identity_done(struct auth_identity *i)
{
    free(i->user);
    free(i->uid);
    strv_free(i->groups);
    arena_unref(i->arena);
    *i = (struct auth_identity){ 0 };
}

static void identity_copy(struct auth_identity *dst, const struct auth_identity *src)
{
    identity_done(dst);
    *dst = (struct auth_identity){ .user = xstrdup(src->user),
                                   .uid = xstrdup(src->uid),
                                   .groups = strv_copy((const char *const *)src->groups),
                                   .extra = src->extra,
                                   .arena = src->arena ? arena_ref(src->arena) : NULL };
}

/* false: the extra part is larger than LIMIT_AUTH_EXTRA_BYTES, *ret stays. None of it may be left out: the API server
 * decides by it. */
static bool identity_take(const struct server_identity *from, struct auth_identity *ret)
{
    AUTO(arena_unref) struct arena *arena = from->extra.len ? arena_new(LIMIT_AUTH_EXTRA_BYTES) : NULL;
    void *extra = NULL;

    if (arena && json_copy(&json_multimap_type, &from->extra, 0, arena, &extra) < 0)
        return false;
    identity_done(ret);
    *ret = (struct auth_identity){ .user = xstrdup(from->user), .uid = xstrdup(from->uid), .groups = strv_new() };
    for (size_t g = 0; g < from->groups_len; g++)
        strv_push(&ret->groups, from->groups[g]);
    if (extra)
        ret->extra = *(const struct json_multimap *)extra;
    ret->arena = TAKE_PTR(arena);
    return true;
}

/* ---- caches ---- */

static void auth_entry_free(struct auth_entry *e)
{
    if (e)
        identity_done(&e->identity);
    free(e);
}

static void auth_entries_clear(struct map *entries, bool all)
{
    const char *key;
    void *value;

    for (size_t i = 0; map_next(entries, &i, &key, &value);)
        if (all || ((struct auth_entry *)value)->until_boot_ms < clock_boot_ms())
            auth_entry_free(map_remove(entries, key));
}

static const struct auth_entry *auth_entry_get(const struct map *entries, const char *key)
{
    const struct auth_entry *e = map_get(entries, key);

    return e && e->until_boot_ms > clock_boot_ms() ? e : NULL;
}

/* Makes room first: the expired entries go, or all of them. */
static struct auth_entry *auth_entry_add(struct map *entries, const char *key, int64_t ttl_ms)
{
    struct auth_entry *e = NEW(struct auth_entry);

    for (int all = 0; all < 2 && map_len(entries) >= LIMIT_AUTH_CACHE; all++)
        auth_entries_clear(entries, all);
    e->until_boot_ms = clock_boot_ms() + ttl_ms;
    auth_entry_free(map_put(entries, key, e));
    return e;
}

void auth_done(struct auth *a)
{
    auth_entries_clear(&a->tokens, true);
    auth_entries_clear(&a->accesses, true);
    map_done(&a->tokens);
    map_done(&a->accesses);
    if (a->clients)
        gnutls_x509_trust_list_deinit(a->clients, 1);
    a->clients = NULL;
}

int server_set_client_ca(struct server *s, const char *pem, struct err *err)
{
    gnutls_x509_trust_list_t list;
    const gnutls_datum_t datum = { .data = (unsigned char *)pem, .size = (unsigned)strlen(pem) };

    if (gnutls_x509_trust_list_init(&list, 0) < 0)
        return err_set(err, -ENOMEM, "out of memory");
    int n = gnutls_x509_trust_list_add_trust_mem(list, &datum, NULL, GNUTLS_X509_FMT_PEM, 0, 0);
    if (n <= 0) {
        gnutls_x509_trust_list_deinit(list, 1);
        return err_set(err, -EINVAL, "no certificate found: %s", n < 0 ? gnutls_strerror(n) : "the CA bundle is empty");
    }
    if (s->auth.clients)
        gnutls_x509_trust_list_deinit(s->auth.clients, 1);
    s->auth.clients = list;
    return 0;
}

static void auth_wait_free(struct auth_wait *w)
{
    w->call->wait = NULL;
    list_remove(&w->node);
    free(w->key);
    free(w->peer);
    free(w->verb);
    free(w->subresources);
    free(w);
}

void auth_call_done(struct auth_call *c)
{
    if (c->wait) {
        c->auth->ops->cancel(c->auth->user, c->wait);
        auth_wait_free(c->wait);
    }
    identity_done(&c->identity);
}

/* ---- tokens ---- */

static char *auth_digest_of(const char *text)
{
    unsigned char digest[32];
    char hex[2 * sizeof(digest) + 1];

    if (gnutls_hash_fast(GNUTLS_DIG_SHA256, text, strlen(text), digest) < 0)
        abort(); /* a library without SHA-256 has refused TLS long before */
    str_hex(digest, sizeof(digest), hex);
    return xstrdup(hex);
}

static struct auth_wait *wait_new(struct auth_call *c, const char *key)
{
    struct auth_wait *w = NEW(struct auth_wait);

    *w = (struct auth_wait){ .call = c, .key = xstrdup(key) };
    list_push_back(&c->auth->waits, &w->node);
    c->wait = w;
    return w;
}

/* Ends the wait, and gives the answer to the call. */
static void auth_wait_answer(struct auth_wait *w, enum auth_outcome answer)
{
    struct auth_call *c = w->call;

    auth_wait_free(w);
    c->answer = answer;
    c->answered = true;
    c->on_done(c);
}

/* identity NULL: the token is invalid. So it counts when the identity does not fit into the limits. */
static void auth_on_token(void *arg, const struct server_identity *identity, const struct err *err)
{
    struct auth_wait *w = arg;
    struct auth_call *c = w->call;
    struct auth_entry *e = err ? NULL : auth_entry_add(&c->auth->tokens, w->key, c->auth->token_ttl_ms);
    bool known = e && identity && identity_take(identity, &e->identity) && e->identity.user;

    if (known)
        identity_copy(&c->identity, &e->identity);
    else if (e)
        httpd_request_doubt(c->request);
    auth_wait_answer(w, known ? AUTH_YES : AUTH_NO);
}

/* Whether one more token of this client may be asked about now. */
static bool may_ask(const struct auth_call *c)
{
    const char *peer = httpd_request_peer(c->request);
    size_t share = httpd_request_is_doubted(c->request) ? LIMIT_AUTH_REVIEWS_DOUBTED : LIMIT_AUTH_REVIEWS_PEER;
    size_t open = 0, of_peer = 0;
    const struct auth_wait *w;

    list_each(w, &c->auth->waits, struct auth_wait, node) {
        open += w->peer != NULL;
        of_peer += str_eq(w->peer, peer);
    }
    return open < LIMIT_AUTH_REVIEWS && of_peer < share;
}

static enum auth_outcome who_by_token(struct auth_call *c, const char *token)
{
    struct auth *a = c->auth;
    AUTO(free) char *key = auth_digest_of(token);
    const struct auth_entry *e = auth_entry_get(&a->tokens, key);

    if (e && e->identity.user) {
        identity_copy(&c->identity, &e->identity);
        return AUTH_YES;
    }
    if (e)
        httpd_request_doubt(c->request);
    if (e || !a->ops)
        return AUTH_NO;
    if (!may_ask(c))
        return AUTH_BUSY;
    struct auth_wait *w = wait_new(c, key);
    w->peer = xstrdup(httpd_request_peer(c->request));
    a->ops->review_token(a->user, token, auth_on_token, w);
    return AUTH_WAIT;
}

enum auth_outcome auth_who(struct auth_call *c)
{
    const char *authorization = httpd_request_header(c->request, "Authorization");

    if (c->answered) {
        c->answered = false;
        return c->answer;
    }
    if (client_certificate_identity(c->auth->clients, c->request, &c->identity))
        return AUTH_YES;
    if (!authorization || strncasecmp(authorization, "Bearer ", 7) || str_empty(authorization + 7))
        return AUTH_NO;
    return who_by_token(c, authorization + 7);
}

/* ---- access ---- */

/* With its length, so that no name can look like two parts. */
static void add_key_part(struct buf *key, const char *part)
{
    buf_printf(key, "%zu:%s\n", strlen(part), part);
}

static char *access_key(const struct auth_identity *i, const char *verb, const char *subresource)
{
    AUTO(buf_done) struct buf key = BUF_TEXT;

    add_key_part(&key, verb);
    add_key_part(&key, subresource);
    add_key_part(&key, i->user);
    add_key_part(&key, str_or(i->uid, ""));
    for (char **g = i->groups; g && *g; g++)
        add_key_part(&key, *g);
    for (size_t x = 0; x < i->extra.len; x++) {
        const struct json_strings_pair *pair = &i->extra.items[x];
        buf_printf(&key, "=%zu ", pair->value.len); /* no group looks like it */
        add_key_part(&key, pair->key);
        for (size_t v = 0; v < pair->value.len; v++)
            add_key_part(&key, pair->value.items[v]);
    }
    return auth_digest_of(buf_str(&key));
}

static enum auth_outcome auth_ask(struct auth_call *c, const char *verb, const char *subresources);

static void on_access(void *arg, bool allowed, const struct err *err)
{
    struct auth_wait *w = arg;
    struct auth_call *c = w->call;

    if (!err)
        auth_entry_add(&c->auth->accesses, w->key, allowed ? c->auth->allow_ttl_ms : c->auth->deny_ttl_ms)->allowed =
            allowed;
    if (allowed || err) {
        auth_wait_answer(w, err ? AUTH_ERROR : AUTH_YES);
        return;
    }
    c->subresource++; /* perhaps by the next of the subresources */
    c->wait = NULL;
    enum auth_outcome outcome = auth_ask(c, w->verb, w->subresources);
    struct auth_wait *next = c->wait;
    if (outcome == AUTH_WAIT) {
        auth_wait_free(w);
        c->wait = next;
    } else {
        auth_wait_answer(w, outcome);
    }
}

static enum auth_outcome auth_ask(struct auth_call *c, const char *verb, const char *subresources)
{
    struct auth *a = c->auth;
    AUTO(strv_free) char **names = strv_split(subresources, '|');

    for (; c->subresource < strv_len(names); c->subresource++) {
        AUTO(free) char *key = access_key(&c->identity, verb, names[c->subresource]);
        const struct auth_entry *e = auth_entry_get(&a->accesses, key);
        if (e && e->allowed)
            return AUTH_YES;
        if (e)
            continue;
        struct auth_wait *w = wait_new(c, key);
        w->verb = xstrdup(verb);
        w->subresources = xstrdup(subresources);
        const struct server_identity caller = { .user = c->identity.user,
                                                .uid = c->identity.uid,
                                                .groups = (const char *const *)c->identity.groups,
                                                .groups_len = strv_len(c->identity.groups),
                                                .extra = c->identity.extra };
        a->ops->review_access(a->user, &caller, verb, names[c->subresource], on_access, w);
        return AUTH_WAIT;
    }
    return AUTH_NO;
}

enum auth_outcome auth_may(struct auth_call *c, const char *verb, const char *subresources)
{
    if (c->answered) {
        c->answered = false;
        return c->answer;
    }
    if (!subresources || c->auth->always_allow || !c->auth->ops)
        return AUTH_YES;
    c->subresource = 0;
    return auth_ask(c, verb, subresources);
}
