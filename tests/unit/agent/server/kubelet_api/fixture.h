/* SPDX-License-Identifier: Apache-2.0 */
/* fixture.h - a whole server on loopback, with authorities, clients and a fake API server to ask. */
#pragma once

#include "base/clock.h"
#include "base/list.h"
#include "base/loop.h"
#include "fact.h"
#include "kubelet_api/server.h"
#include "peer.h"

/* Answers of the fake API server, and the requests it got. */
struct reviewer {
    struct loop *loop;
    int64_t delay_ms;           /* of each answer; those about tokens that begin with "slow" do not come */
    bool broken;                /* cannot be asked */
    const char *token;          /* valid: user "ada" of group "writers" */
    const char *allowed;        /* the one subresource that is allowed; NULL: none; "*": all */
    struct json_multimap extra; /* of ada */
    unsigned token_questions, access_questions, cancelled;
    char last_extra[64];                                            /* the first value of the first */
    char last_user[64], last_uid[64], last_groups[256], asked[256]; /* asked: "verb subresource;…" */
    struct list pending;
};

struct fixture {
    struct loop *loop;
    struct pki_pair ca, other_ca, serving, admin, stranger, server_only, expired, any_purpose;
    struct reviewer reviewer;
    struct server *server;
    struct server_deps deps;
    const char *dir;
    bool running; /* result of fake_running() */
};

/* ALL_FACTS(fixture_setup, fixture_teardown): the certificates are made once for all tests of a program. */
extern struct fixture f;
void fixture_setup(void);
void fixture_teardown(void);
void fixture_start(const struct server_route *routes, size_t routes_len, void (*change)(struct server_opts *o));
void fixture_start_plain(void); /* with nothing special: EACH_FACT(fixture_start_plain, fixture_stop) */
void fixture_stop(void);        /* the server alone */

struct answer {
    int status;
    char *body; /* owned */
};
/* One request, "GET /pods". token: NULL: none. */
struct answer fixture_ask(const struct pki_pair *who, const char *token, const char *request);
/* Asks and compares. body: NULL: any. */
void fixture_expect(const struct pki_pair *who, const char *token, const char *request, int status, const char *body);
/* A peer that sends this whole request and then follows its script; NULL: it reads to the end. */
void fixture_talk(struct peer *p, const struct pki_pair *who, void (*script)(struct peer *p), const char *format, ...)
    __attribute__((format(printf, 4, 5)));
int fixture_end(struct peer *p); /* turns the loop until it has ended; its status */
