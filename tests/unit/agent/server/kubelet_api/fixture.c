/* SPDX-License-Identifier: Apache-2.0 */
#include "fixture.h"

#include <gnutls/x509.h>

#include "base/file.h"
#include "base/httpd.h"

struct question {
    struct list node;
    struct reviewer *reviewer;
    struct loop_timer timer;
    void (*on_token)(void *arg, const struct server_identity *identity, const struct err *err);
    void (*on_access)(void *arg, bool allowed, const struct err *err);
    void *arg;
    bool yes;
};

struct fixture f;

static void answer(struct loop_timer *t)
{
    struct question *q = container_of(t, struct question, timer);
    static const char *const groups[] = { "writers", "system:authenticated" };
    const struct server_identity ada = {
        .user = "ada", .uid = "7", .groups = groups, .groups_len = 2, .extra = q->reviewer->extra
    };
    struct err err = ERR_INIT;
    if (q->reviewer->broken)
        err_set(&err, -EIO, "nobody there");
    list_remove(&q->node);
    loop_timer_stop(&q->timer);
    if (q->on_token)
        q->on_token(q->arg, q->yes ? &ada : NULL, err.code ? &err : NULL);
    else
        q->on_access(q->arg, q->yes, err.code ? &err : NULL);
    free(q);
}

static struct question *question(struct reviewer *r, void *arg, bool yes, bool slow)
{
    struct question *q = NEW(struct question);
    q->reviewer = r;
    q->arg = arg;
    q->yes = yes && !r->broken;
    list_push_back(&r->pending, &q->node);
    loop_timer_init(&q->timer, r->loop, "review", answer);
    if (!slow)
        loop_timer_start(&q->timer, r->delay_ms);
    return q;
}

static void review_token(void *user, const char *token,
                         void (*done)(void *arg, const struct server_identity *identity, const struct err *err),
                         void *arg)
{
    struct reviewer *r = user;
    r->token_questions++;
    question(r, arg, str_eq(token, r->token), str_has_prefix(token, "slow"))->on_token = done;
}

static void review_access(void *user, const struct server_identity *who, const char *verb, const char *subresource,
                          void (*done)(void *arg, bool allowed, const struct err *err), void *arg)
{
    struct reviewer *r = user;
    size_t len = strlen(r->asked);
    r->access_questions++;
    (void)snprintf(r->last_user, sizeof(r->last_user), "%s", who->user);
    (void)snprintf(r->last_uid, sizeof(r->last_uid), "%s", str_or(who->uid, ""));
    (void)snprintf(r->last_extra, sizeof(r->last_extra), "%s",
                   who->extra.len && who->extra.items[0].value.len ? who->extra.items[0].value.items[0] : "");
    r->last_groups[0] = '\0';
    for (size_t i = 0; i < who->groups_len; i++)
        (void)snprintf(r->last_groups + strlen(r->last_groups), sizeof(r->last_groups) - strlen(r->last_groups), "%s,",
                       who->groups[i]);
    (void)snprintf(r->asked + len, sizeof(r->asked) - len, "%s %s;", verb, subresource);
    question(r, arg, r->allowed && (str_eq(r->allowed, "*") || str_eq(r->allowed, subresource)), false)->on_access =
        done;
}

static void cancel_review(void *user, void *arg)
{
    struct reviewer *r = user;
    struct question *q;
    list_each(q, &r->pending, struct question, node)
        if (q->arg == arg) {
            list_remove(&q->node);
            loop_timer_stop(&q->timer);
            free(q);
            r->cancelled++;
        }
}

static const struct server_auth_ops reviewer_ops = { .review_token = review_token,
                                                     .review_access = review_access,
                                                     .cancel = cancel_review };

struct fake_list {
    struct httpd_body body;
    const char *text;
};

static int fake_list_read(struct httpd_body *b, struct buf *out, size_t max_bytes)
{
    (void)max_bytes;
    buf_puts(out, TAKE(container_of(b, struct fake_list, body)->text, ""));
    return HTTPD_BODY_END;
}

static void fake_list_free(struct httpd_body *b)
{
    free(container_of(b, struct fake_list, body));
}

static struct httpd_body *fake_pods(void *user, bool running)
{
    struct fake_list *l = NEW(struct fake_list);

    (void)user;
    l->body = (struct httpd_body){ .read = fake_list_read, .free = fake_list_free };
    l->text = running ? "{\"kind\":\"PodList\",\"items\":[]}" : "{\"kind\":\"PodList\"}";
    return &l->body;
}

/* Pod "web" has the containers "app" (DIR/app/0.log), "gone" (a log that is not there) and "quiet" (none yet). */
static int fake_find_log(void *user, const struct server_container *c, uint32_t back, char **ret_path, char **ret_id,
                         uint64_t *ret_subject, struct err *err)
{
    (void)user;
    *ret_subject = 1;
    if (!str_eq(c->namespace_, "default") || !str_eq(c->pod, "web")) {
        err_set(err, -ENOENT, "pod \"%s\" not found", c->pod);
        return SERVER_NOT_FOUND;
    }
    if (str_eq(c->container, "quiet")) {
        err_set(err, -EINVAL, "container \"quiet\" in pod \"web\" is waiting to start: ContainerCreating");
        return SERVER_BAD_REQUEST;
    }
    *ret_path = xasprintf("%s/%s/%s", f.dir, c->container, back ? "0.old.log" : "0.log");
    *ret_id = xasprintf("id-of-%s", c->container);
    return 0;
}

static bool fake_running(void *user, const struct server_container *c, const char *id)
{
    (void)user;
    return f.running && str_has_prefix(id, "id-of-") && str_eq(id + 6, c->container);
}

static void fake_metrics(void *user, struct buf *out)
{
    (void)user;
    buf_puts(out, "up 1\n");
}

void fixture_setup(void)
{
    f = (struct fixture){ .dir = fact_folder() };
    f.ca = pki_make(&(struct pki_wish){ .name = "ca", .is_ca = true });
    f.other_ca = pki_make(&(struct pki_wish){ .name = "other", .is_ca = true });
    f.serving = pki_make(&(struct pki_wish){ .name = "node", .purpose = GNUTLS_KP_TLS_WWW_SERVER });
    f.admin = pki_make(&(struct pki_wish){
        .name = "admin", .groups = { "ops", "dev" }, .issuer = &f.ca, .purpose = GNUTLS_KP_TLS_WWW_CLIENT });
    f.stranger =
        pki_make(&(struct pki_wish){ .name = "admin", .issuer = &f.other_ca, .purpose = GNUTLS_KP_TLS_WWW_CLIENT });
    f.server_only =
        pki_make(&(struct pki_wish){ .name = "admin", .issuer = &f.ca, .purpose = GNUTLS_KP_TLS_WWW_SERVER });
    f.expired = pki_make(&(struct pki_wish){
        .name = "admin", .issuer = &f.ca, .purpose = GNUTLS_KP_TLS_WWW_CLIENT, .from_s = -7200, .until_s = -3600 });
    f.any_purpose = pki_make(&(struct pki_wish){ .name = "tool", .issuer = &f.ca });
}

void fixture_start(const struct server_route *routes, size_t routes_len, void (*change)(struct server_opts *o))
{
    struct err err = ERR_INIT;
    assert_int_equal(loop_new(&f.loop, &err), 0);
    f.running = true;
    f.deps = (struct server_deps){
        .pods = { .user = &f, .list = fake_pods, .find_log = fake_find_log, .is_running = fake_running },
        .user = &f,
        .metrics = fake_metrics,
    };
    f.reviewer = (struct reviewer){ .loop = f.loop, .token = "sesame", .allowed = "*" };
    list_init(&f.reviewer.pending);
    struct server_opts o = {
        .address = "127.0.0.1",
        .cert_pem = f.serving.cert,
        .key_pem = f.serving.key,
        .client_ca_pem = f.ca.cert,
        .auth = &reviewer_ops,
        .auth_user = &f.reviewer,
        .token_ttl_ms = 60000,
        .allow_ttl_ms = 60000,
        .deny_ttl_ms = 60000,
        .deps = &f.deps,
        .routes = routes,
        .routes_len = routes_len,
    };
    if (change)
        change(&o);
    if (server_new(f.loop, &o, &f.server, &err) < 0)
        fail_msg("%s", err.msg);
    assert_true(server_port(f.server, SERVER_TLS) > 0);
}

void fixture_stop(void)
{
    f.server = server_free(f.server);
    assert_true(list_empty(&f.reviewer.pending)); /* no request waits for a review */
    while (loop_once(f.loop, 0))
        ;
    f.loop = loop_free(f.loop);
}

void fixture_teardown(void)
{
    struct pki_pair *all[] = { &f.ca,       &f.other_ca,    &f.serving, &f.admin,
                               &f.stranger, &f.server_only, &f.expired, &f.any_purpose };
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        pki_done(all[i]);
}

void fixture_start_plain(void)
{
    fixture_start(NULL, 0, NULL);
}

struct answer fixture_ask(const struct pki_pair *who, const char *token, const char *request)
{
    struct peer p;
    peer_start(&p, server_port(f.server, SERVER_TLS), who, "%s HTTP/1.1%s%s", request,
               token ? "\r\nAuthorization: Bearer " : "", token ? token : "");
    DRIVE(f.loop, p.done);
    struct answer a = { .status = peer_status(&p), .body = peer_body(&p) };
    peer_done(&p);
    return a;
}

void fixture_expect(const struct pki_pair *who, const char *token, const char *request, int status, const char *body)
{
    struct answer a = fixture_ask(who, token, request);
    if (a.status != status || (body && strcmp(a.body, body) != 0))
        fail_msg("%s: %d \"%s\", expected %d \"%s\"", request, a.status, a.body, status, body ? body : "...");
    free(a.body);
}

void fixture_talk(struct peer *p, const struct pki_pair *who, void (*script)(struct peer *p), const char *format, ...)
{
    va_list args;
    *p = (struct peer){ .port = server_port(f.server, SERVER_TLS), .who = who, .fd = -1, .script = script };
    va_start(args, format);
    assert_true(vasprintf(&p->request, format, args) >= 0);
    va_end(args);
    peer_start_thread(p);
}

int fixture_end(struct peer *p)
{
    DRIVE(f.loop, p->done);
    int status = peer_status(p);
    peer_done(p);
    return status;
}
