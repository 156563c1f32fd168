/* SPDX-License-Identifier: Apache-2.0 */
#include "login.h"

#include <errno.h>

#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "registry.h"
#include "token.h"

enum { CREDENTIAL_IS_UNUSABLE = 1 };
enum { LOGIN_IS_OUR_TURN = 1 };

void login_init(struct login *l, const int64_t *credentials, size_t credentials_len)
{
    static const int64_t only_anonymous[] = { 0 };

    *l = (struct login){ .credentials = credentials, .credentials_len = credentials_len };
    if (credentials_len == 0) {
        l->credentials = only_anonymous;
        l->credentials_len = ARRAY_LEN(only_anonymous);
    }
    fiber_queue_init(&l->waiters);
}

void login_done(struct login *l)
{
    free(l->authorization);
}

/* ---- the header ---- */

static void login_drop_header(struct login *l)
{
    free(TAKE_PTR(l->authorization));
    l->state = LOGIN_NONE;
    l->credential = 0;
}

/* Takes the header. */
static void login_set_header(struct login *l, char *authorization, uint32_t credential)
{
    login_drop_header(l);
    l->state = LOGIN_UNPROVEN;
    l->authorization = authorization;
    l->credential = credential;
    l->generation++;
}

void login_after_success(struct login *l)
{
    if (l->state == LOGIN_UNPROVEN)
        l->state = LOGIN_ACCEPTED;
}

bool login_has_next_credential(const struct login *l)
{
    return l->credential != 0 && l->current + 1 < l->credentials_len;
}

void login_skip_credential(struct login *l)
{
    l->credentials += l->current + 1;
    l->credentials_len -= l->current + 1;
    l->current = 0;
    l->has_probed = false;
    l->generation++;
    login_drop_header(l);
}

/* ---- trying the credentials ---- */

static bool credential_is_anonymous(const struct puller_credential *c)
{
    return str_empty(c->username) && str_empty(c->identity_token) && str_empty(c->registry_token);
}

/* Returns 0 with a new header, CREDENTIAL_IS_UNUSABLE, or an error if the credential could not be evaluated. */
static int login_try_credential(struct endpoint *e, uint32_t number, struct err *err)
{
    static const struct puller_credential anonymous;
    const struct puller_credential *c = number ? &e->host->registry->config->credentials[number - 1] : &anonymous;
    struct login *l = &e->login;
    struct token token = { .authorization = NULL };

    if (l->challenge.kind == CHALLENGE_BASIC && !str_empty(c->username)) {
        login_set_header(l, token_basic_header(c), number);
        return 0;
    }
    if (l->challenge.kind != CHALLENGE_BEARER)
        return CREDENTIAL_IS_UNUSABLE;
    if (!str_empty(c->registry_token) && !strpbrk(c->registry_token, "\r\n")) {
        login_set_header(l, xasprintf("Bearer %s", c->registry_token), number);
        return 0;
    }

    const int r = token_fetch(e, &l->challenge, c, &token, err);
    if (r < 0)
        return r;
    if (r == TOKEN_REFUSED)
        return CREDENTIAL_IS_UNUSABLE;
    login_set_header(l, token.authorization, token.is_anonymous || credential_is_anonymous(c) ? 0 : number);
    return 0;
}

static int login_try_credentials(struct endpoint *e, const char *challenges, struct err *err)
{
    struct login *l = &e->login;
    struct challenge challenge;

    challenge_parse(challenges, &challenge);
    if (challenge.kind != CHALLENGE_NONE)
        l->challenge = challenge;
    if (l->state == LOGIN_UNPROVEN)
        l->current++;
    login_drop_header(l);

    for (; l->current < l->credentials_len; l->current++) {
        const int r = login_try_credential(e, (uint32_t)l->credentials[l->current], err);

        if (r != CREDENTIAL_IS_UNUSABLE)
            return r;
    }

    l->current = 0;
    l->generation++;
    if (l->challenge.kind == CHALLENGE_BEARER && token_server_is_insecure(e, l->challenge.realm)) {
        AUTO(free) char *realm = redact_url(l->challenge.realm);

        return err_wrap(err, "no credential is sent to the token server '%.200s' without TLS", realm);
    }
    return err->code;
}

/* ---- one request at a time ---- */

/* Returns LOGIN_IS_OUR_TURN, 0 if there is a newer header, or the failure of the login that this request waited for. */
static int login_wait_for_turn(struct login *l, unsigned generation, struct err *err)
{
    while (l->is_busy) {
        if (fiber_queue_wait(&l->waiters) < 0)
            return err_set(err, -ECANCELED, "cancelled");
        if (!l->is_busy && l->outcome.code) {
            err_copy(err, &l->outcome);
            return l->outcome.code;
        }
    }
    if (generation != l->generation)
        return 0;

    l->is_busy = true;
    return LOGIN_IS_OUR_TURN;
}

/* After a cancellation, one of the waiting requests logs in itself. */
static int login_end_turn(struct login *l, int result, const struct err *err)
{
    err_clear(&l->outcome);
    if (result < 0 && result != -ECANCELED)
        err_copy(&l->outcome, err);
    l->is_busy = false;
    fiber_queue_wake_all(&l->waiters);
    return result;
}

int login_after_refusal(struct endpoint *e, unsigned generation, const struct response *refusal, struct err *err)
{
    const int r = login_wait_for_turn(&e->login, generation, err);

    if (r != LOGIN_IS_OUR_TURN)
        return r;
    return login_end_turn(&e->login, login_try_credentials(e, refusal->challenges, err), err);
}

static int login_probe(struct endpoint *e, struct err *err)
{
    AUTO(response_done) struct response response = { .status = 0 };
    AUTO(free) char *api = route_api_url(e->host->config, &e->route);
    AUTO(free) char *url = xasprintf("%s/", api);
    const struct http_request request = { .method = "GET", .url = url, .total_timeout_ms = host_timeout_ms(e->host) };
    const struct exchange_opts opts = { .sink = NULL };
    struct err transport = ERR_INIT;

    const int r = route_send(e, &e->route, &request, true, &opts, &response, &transport);
    if (r == -ECANCELED)
        return err_set(err, r, "cancelled");
    e->login.has_probed = true;
    if (r < 0 || response.status != 401)
        return err->code;
    return login_try_credentials(e, response.challenges, err);
}

int login_after_not_found(struct endpoint *e, unsigned generation, struct err *err)
{
    struct login *l = &e->login;

    if (l->authorization || (l->has_probed && !l->is_busy))
        return err->code;

    const int r = login_wait_for_turn(l, generation, err);
    if (r != LOGIN_IS_OUR_TURN)
        return r;
    return login_end_turn(l, login_probe(e, err), err);
}
