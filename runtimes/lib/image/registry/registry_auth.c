/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authorization is got once for all requests that wait for it. The order in which credentials are
 * tried is that of the list; one moves on when an authorization made from a credential was refused
 * before anything was answered with it. One that has worked and is refused later has run out
 * (tokens live for minutes): it is renewed.
 *
 * A registry may send us to another host, which wants a token of its own: it is requested anonymously, since
 * our credentials are for the registry alone. The request then goes to that host directly.
 */
#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "registry.h"

#define REGISTRY_TOKEN_FIELDS(F)              \
    F(value, const char *, token, "token", 0) \
    F(value, const char *, access_token, "access_token", 0)
JSON_STRUCT(registry_token, REGISTRY_TOKEN_FIELDS);
JSON_TYPE(registry_token, REGISTRY_TOKEN_FIELDS);

static void next_credential(struct registry_login *l);
static int ask_for_token(struct registry_login *l, struct err *err);

static const struct rt_auth anonymous;

static bool is_anonymous(const struct rt_auth *a)
{
    return str_empty(a->username) && str_empty(a->identity_token) && str_empty(a->registry_token);
}

static const struct rt_auth *login_credential(const struct registry_login *l)
{
    return l->plain_realm ? &anonymous : &l->auths[l->next_auth - 1];
}

static void wake(struct registry_login *l, const struct err *err)
{
    struct list ready = LIST_INIT(ready); /* those that are refused again queue anew */
    struct registry_get *g;
    while ((g = list_first(&l->waiting, struct registry_get, waiting))) {
        list_remove(&g->waiting);
        list_push_back(&ready, &g->waiting);
    }
    while ((g = list_first(&ready, struct registry_get, waiting))) {
        list_remove(&g->waiting);
        if (err)
            registry_fail(g, err);
        else
            registry_send(g);
    }
}

static void accept_authorization(struct registry_login *l, char *authorization)
{
    free(l->authorization);
    l->authorization = authorization;
    l->auth = is_anonymous(login_credential(l)) ? NULL : login_credential(l);
    l->serial++;
    l->accepted = false;
    l->failures = 0;
    wake(l, NULL);
}

static char *basic(const struct rt_auth *a)
{
    AUTO(free) char *plain = xasprintf("%s:%s", str_or(a->username, ""), str_or(a->password, ""));
    AUTO(free) char *encoded = str_base64_encode(plain, strlen(plain));
    return xasprintf("Basic %s", encoded);
}

/* ---- the token server ---- */

void registry_url_encode(struct buf *b, const char *s)
{
    for (; *s; s++) {
        unsigned char c = (unsigned char)*s;
        bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || strchr("-._~", c);
        buf_printf(b, plain ? "%c" : "%%%02X", c);
    }
}

static void add_pair(struct buf *b, const char *name, const char *value)
{
    if (str_empty(value))
        return;
    buf_printf(b, "%s%s=", b->len ? "&" : "", name);
    registry_url_encode(b, value);
}

static void on_token_pause(struct loop_timer *t)
{
    struct registry_login *l = container_of(t, struct registry_login, pause);
    l->authorizing = false;
    next_credential(l);
}

/* The same credential once more, when the server was only busy. Meanwhile all others wait. */
static bool try_token_later(struct registry_login *l, const struct err *err)
{
    if ((err->code != -EAGAIN && err->code != -ECONNRESET) || !registry_pause(&l->call, &l->failures, &l->pause))
        return false;
    l->next_auth--;
    l->authorizing = true;
    return true;
}

static void registry_auth_on_token(struct http_call *c, const struct err *transport)
{
    struct registry_login *l = container_of(c, struct registry_login, call);
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct registry_token answer = { .token = NULL };
    struct err err = ERR_INIT;
    int status = http_call_status(c);
    l->authorizing = false;
    if (status) {
        l->token_server->route = l->token_route;
        l->token_server->responded = true;
    } else if (registry_route_next(l->token_server, &l->token_route, transport->code) && ask_for_token(l, NULL) == 0) {
        return;
    }
    if (transport->code) {
        err_copy(&err, transport);
        (void)err_wrap(&err, "failed to authorize: failed to fetch a token");
        l->owner->slow |= transport->code == -ETIMEDOUT && clock_boot_ms() >= l->silent_at_ms;
        if (try_token_later(l, &err))
            return;
        l->next_auth--; /* The server has not judged the credential, so a later request uses it again. */
        wake(l, &err);
        return;
    }
    const struct buf *body = http_call_body(c);
    if (status >= 200 && status < 300) {
        int rc = json_decode(&registry_token_type, buf_str(body), body->len, JSON_LIKE_GO, arena, &answer, &err);
        const char *token = str_empty(answer.token) ? answer.access_token : answer.token;
        if (rc == 0 && !str_empty(token) && !strpbrk(token, "\r\n")) {
            accept_authorization(l, xasprintf("Bearer %s", token));
            return;
        }
        (void)err_set(&l->refusal, -EPROTO, "failed to authorize: the token server's response contains no token");
    } else {
        char said[512];
        registry_message(body, said, sizeof(said));
        (void)err_set(&l->refusal, registry_status_code(status, -EACCES),
                      "failed to authorize: unexpected status from token request to %s: %d%s%s", l->challenge.realm,
                      status, said[0] ? ": server message: " : "", said);
        if (try_token_later(l, &l->refusal))
            return;
    }
    next_credential(l);
}

/* Chooses the route to the token server, and decides whether that server may see a credential. */
static int choose_token_server(struct registry_login *l, struct err *err)
{
    const char *realm = l->challenge.realm;
    bool tls = strncasecmp(realm, "https://", 8) == 0, plain = strncasecmp(realm, "http://", 7) == 0;
    struct registry_login *server = tls || plain ? registry_login_for(l->owner, realm, err) : NULL;
    if ((tls || plain) && !server)
        return -E2BIG;
    if (!server || !server->host[0] || strchr(server->host, '@'))
        return err_set(err, -EACCES, "failed to authorize: '%s' is not a valid URL for a token server", realm);
    l->plain_realm = plain && !l->owner->own.route.plain_http && !registry_is_loopback(server->host);
    l->token_server = server;
    l->token_route = server->route;
    /* A CA from certs_dir is trusted only for its own registry. */
    if (server != &l->owner->own && l->owner->entry->ca_exclusive)
        l->token_route.system_cas = true;
    return 0;
}

static int ask_for_token(struct registry_login *l, struct err *err)
{
    const struct rt_auth *a = login_credential(l);
    AUTO(buf_done) struct buf query = BUF_TEXT;
    AUTO(free) char *usual = xasprintf("repository:%s:pull", l->owner->repository);
    const char *scopes = str_or(l->challenge.scope, usual), *realm = l->challenge.realm;
    bool refresh = !str_empty(a->identity_token);
    if (refresh) {
        add_pair(&query, "grant_type", "refresh_token");
        add_pair(&query, "client_id", "oarsman");
        add_pair(&query, "refresh_token", a->identity_token);
    }
    add_pair(&query, "service", l->challenge.service);
    /* The token specification wants a parameter for each scope; OAuth 2, which takes identity tokens, one for all. */
    AUTO(strv_free) char **each = strv_split(scopes, ' ');
    if (refresh)
        add_pair(&query, "scope", scopes);
    for (char **scope = each; !refresh && *scope; scope++)
        add_pair(&query, "scope", *scope);
    AUTO(free) char *authorization = !refresh && !str_empty(a->username) ? basic(a) : NULL;
    AUTO(free)
    char *url = refresh ? xstrdup(realm) : xasprintf("%s%s%s", realm, strchr(realm, '?') ? "&" : "?", buf_str(&query));
    struct http_header headers[1 + LIMIT_HOSTS_HEADERS] = { { "Content-Type", "application/x-www-form-urlencoded" } };
    struct http_request request = {
        .method = refresh ? "POST" : "GET",
        .url = url,
        .headers_len = refresh ? 1 : 0,
        .authorization = authorization,
        .body = refresh ? buf_str(&query) : NULL,
        .body_len = refresh ? query.len : 0,
        .total_timeout_ms = registry_timeout_ms(l->owner),
        .body_max_bytes = 256 * KIB,
    };
    registry_route_apply(l->token_server, &l->token_route, &request, headers);
    const struct hosts_entry *entry = l->owner->entry;
    const bool is_own_server = l->token_server == &l->owner->own, for_own_host = l == &l->owner->own && !l->plain_realm;
    if (for_own_host && !is_own_server) /* As in containerd, an Authorization header can be the node's login. */
        registry_append_headers(entry, &request, headers);
    /* The HTTP library would pass configured headers and client certificates on to the target of a redirect. */
    const bool has_secrets = ((for_own_host || is_own_server) && entry->headers_len) ||
                             (is_own_server && entry->clients_len);
    request.redirects_max = refresh || has_secrets ? 0 : 3;
    l->silent_at_ms = clock_boot_ms() + request.total_timeout_ms - 1; /* libcurl rounds its times. */
    http_call_init(&l->call, NULL, NULL, registry_auth_on_token);
    int rc = http_call_start(&l->call, l->registry->pool, &request, err);
    l->authorizing = rc == 0;
    return rc;
}

/* ---- which credential ---- */

static void drop_authorization(struct registry_login *l)
{
    l->next_auth = 0; /* a later request starts again */
    l->serial++;
    free(TAKE_PTR(l->authorization));
    l->auth = NULL;
}

bool registry_has_next_credential(const struct registry_login *l)
{
    return l->auth && l->auth + 1 < l->auths + l->auths_len;
}

void registry_skip_credential(struct registry_login *l)
{
    http_call_cancel(&l->call);
    loop_timer_stop(&l->pause);
    l->auths_len -= (size_t)(l->auth + 1 - l->auths);
    l->auths = l->auth + 1;
    l->authorizing = l->accepted = l->knocked = false;
    err_clear(&l->refusal);
    drop_authorization(l);
}

static void next_credential(struct registry_login *l)
{
    while (l->next_auth < l->auths_len) {
        const struct rt_auth *a = &l->auths[l->next_auth++];
        struct err err = ERR_INIT;
        l->plain_realm = false;
        if (l->challenge.kind == CHALLENGE_BASIC && !str_empty(a->username)) {
            accept_authorization(l, basic(a));
            return;
        }
        if (l->challenge.kind != CHALLENGE_BEARER)
            continue;
        if (!str_empty(a->registry_token) && !strpbrk(a->registry_token, "\r\n")) {
            accept_authorization(l, xasprintf("Bearer %s", a->registry_token));
            return;
        }
        if (choose_token_server(l, &err) == 0 && ask_for_token(l, &err) == 0)
            return;
        err_copy(&l->refusal, &err);
    }
    drop_authorization(l);
    struct err err = l->refusal;
    if (l->plain_realm)
        (void)err_wrap(&err, "no credential is sent to the token server '%.200s' without TLS", l->challenge.realm);
    wake(l, &err);
}

static void take_challenge(struct registry_login *l, const struct http_call *c)
{
    AUTO(free) char *all = http_call_header_all(c, "WWW-Authenticate");
    struct challenge ch;
    challenge_parse(all, &ch);
    if (ch.kind != CHALLENGE_NONE)
        l->challenge = ch;
}

/* ---- whose login ---- */

void registry_login_init(struct registry_login *l, struct registry *r, struct registry_host *owner, const char *host)
{
    *l = (struct registry_login){
        .registry = r, .owner = owner, .host = xstrdup(host), .auths = &anonymous, .auths_len = 1
    };
    list_init(&l->waiting);
    loop_timer_init(&l->pause, r->loop, "token request", on_token_pause);
}

void registry_login_done(struct registry_login *l)
{
    struct registry_login *next;
    http_call_cancel(&l->call);
    loop_timer_stop(&l->pause);
    free(l->authorization);
    free(l->host);
    for (struct registry_login *other = TAKE_PTR(l->next); other; other = next) {
        next = TAKE_PTR(other->next);
        registry_login_done(other);
        free(other);
    }
}

void registry_authorize(struct registry_get *g, const struct err *refusal)
{
    struct registry_login *l = g->login;
    if (g->serial != l->serial) { /* there is a newer one meanwhile */
        registry_send(g);
        return;
    }
    list_push_back(&l->waiting, &g->waiting);
    if (l->authorizing)
        return;
    take_challenge(l, &g->call);
    if (!l->refusal.code || l->authorization)
        err_copy(&l->refusal, refusal);
    if (l->accepted && l->next_auth > 0)
        l->next_auth--; /* it has worked: get it anew */
    l->accepted = false;
    next_credential(l);
}

static void on_knocked(struct http_call *c, const struct err *transport)
{
    struct registry_login *l = container_of(c, struct registry_login, call);
    l->authorizing = false;
    if (!transport->code && http_call_status(c) == 401) {
        take_challenge(l, c);
        next_credential(l);
        return;
    }
    struct err err = l->refusal;
    wake(l, &err);
}

bool registry_knock(struct registry_get *g, const struct err *refusal)
{
    struct registry_login *l = g->login;
    struct registry *r = g->registry;
    if (g->target || l->authorization || (l->knocked && !l->authorizing))
        return false;
    list_push_back(&l->waiting, &g->waiting);
    if (l->authorizing)
        return true;
    l->knocked = true;
    AUTO(free) char *api = registry_api_url(g->host, &g->route);
    AUTO(free) char *url = xasprintf("%s/", api);
    struct http_header headers[LIMIT_HOSTS_HEADERS];
    struct http_request request = { .method = "GET", .url = url, .total_timeout_ms = registry_timeout_ms(g->host) };
    registry_route_apply(l, &g->route, &request, headers);
    err_copy(&l->refusal, refusal);
    http_call_init(&l->call, NULL, NULL, on_knocked);
    l->authorizing = http_call_start(&l->call, r->pool, &request, NULL) == 0;
    if (!l->authorizing)
        list_remove(&g->waiting);
    return l->authorizing;
}

/* ---- challenges ---- */

struct cursor {
    const char *s;
};

static void challenge_skip(struct cursor *c, const char *set)
{
    c->s += strspn(c->s, set);
}

static size_t token(struct cursor *c, const char **ret)
{
    *ret = c->s;
    size_t len = strcspn(c->s, " \t,=\"");
    c->s += len;
    return len;
}

/* token or "quoted \" string"; cut values count as absent. */
static void value(struct cursor *c, char *dst, size_t dst_bytes)
{
    size_t n = 0;
    bool quoted = *c->s == '"';
    if (quoted)
        c->s++;
    while (*c->s && (quoted ? *c->s != '"' : !strchr(" \t,", *c->s))) {
        if (quoted && *c->s == '\\' && c->s[1])
            c->s++;
        if (n + 1 < dst_bytes)
            dst[n] = *c->s;
        n++;
        c->s++;
    }
    if (quoted && *c->s == '"')
        c->s++;
    if (dst_bytes)
        dst[n < dst_bytes ? n : 0] = '\0';
}

static void parameter(struct challenge *ch, struct cursor *c, const char *name, size_t len)
{
    struct {
        const char *name;
        char *dst;
        size_t bytes;
    } known[] = {
        { "realm", ch->realm, sizeof(ch->realm) },
        { "service", ch->service, sizeof(ch->service) },
        { "scope", ch->scope, sizeof(ch->scope) },
        { "error", ch->error, sizeof(ch->error) },
    };
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (strlen(known[i].name) == len && strncasecmp(known[i].name, name, len) == 0) {
            value(c, known[i].dst, known[i].bytes);
            return;
        }
    value(c, NULL, 0);
}

static enum challenge_kind challenge_kind_of(const char *name, size_t len)
{
    if (len == 6 && strncasecmp(name, "bearer", 6) == 0)
        return CHALLENGE_BEARER;
    return len == 5 && strncasecmp(name, "basic", 5) == 0 ? CHALLENGE_BASIC : CHALLENGE_NONE;
}

static void keep_better(struct challenge *best, const struct challenge *ch)
{
    bool usable = ch->kind != CHALLENGE_BEARER || ch->realm[0];
    if (usable && ch->kind > best->kind)
        *best = *ch;
}

/* The grammar is ambiguous only on the surface: after a comma comes either another parameter (a token and "=") or
 * another challenge (a token, then a space or the end). */
void challenge_parse(const char *header, struct challenge *ret)
{
    struct challenge now = { .kind = CHALLENGE_NONE }, best = { .kind = CHALLENGE_NONE };
    struct cursor c = { header ? header : "" };
    for (;;) {
        const char *name;
        challenge_skip(&c, " \t,");
        size_t len = token(&c, &name);
        if (len == 0 && *c.s == '\0')
            break;
        struct cursor after = c;
        challenge_skip(&after, " \t");
        if (*after.s == '=') {
            after.s++;
            challenge_skip(&after, " \t");
            c = after;
            parameter(&now, &c, name, len);
        } else if (len == 0) {
            c.s++; /* a stray quote */
        } else {
            keep_better(&best, &now);
            now = (struct challenge){ .kind = challenge_kind_of(name, len) };
        }
    }
    keep_better(&best, &now);
    *ret = best;
}
