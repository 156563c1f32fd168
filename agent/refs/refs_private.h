/* SPDX-License-Identifier: Apache-2.0 */
/*
 * refs_private.h - what the API server is asked for one pod: service account tokens, and the PersistentVolumes behind
 * its claims (a node may get them, one by one, but not watch them). Both are asked for until they come. The error says
 * why they have not so far; changed() is called when that is another one, or when they have come; never from within.
 */
#pragma once

#include "base/err.h"
#include "base/list.h"
#include "environment/reference.h"

struct arena;
struct buf;
struct k8s_client;
struct k8s_token_request;

/* ---- token.c ---- */

/* For how long the answer is to be used: 80 % of its life, at most a day. */
int64_t token_use_ms(const struct k8s_token_request *request, int64_t expiration_s);

struct token;
struct token *token_find(const struct list *tokens, const struct reference *ref); /* NULL: it has not been asked for */
struct token *token_new(struct list *tokens, struct k8s_client *client, const struct k8s_pod *pod,
                        const struct reference *ref, void (*changed)(void *user), void *user);
struct k8s_object *token_object(const struct token *t); /* a TokenRequest; NULL: not yet */
const struct err *token_error(const struct token *t);   /* NULL: none */
void tokens_free(struct list *tokens);

/* ---- kept.c ---- */

/* set: what a pod of this namespace was given. secrets: Secrets and tokens, too. */
void kept_write(const struct fetched_set *set, const char *namespace_, bool secrets, struct buf *out);
/* ret: to be emptied with fetched_done(); its strings lie in the arena. */
int kept_read(const char *text, struct arena *arena, struct fetched_set *ret, struct err *err);

/* ---- claim.c ---- */

struct claim;
struct claim *claim_find(const struct list *claims, const struct reference *ref); /* NULL: it has not been asked for */
void claim_new(struct list *claims, struct k8s_client *client, const struct k8s_pod *pod, const struct reference *ref,
               void (*changed)(void *user), void *user);
struct k8s_object *claim_volume(const struct claim *c); /* the PersistentVolume; NULL: not yet */
const struct err *claim_error(const struct claim *c);   /* NULL: none */
/* Reads the PersistentVolumes that have come once more. changed() is called for one that differs. */
void claims_reread(struct list *claims);
void claims_free(struct list *claims);
