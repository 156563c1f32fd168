/* SPDX-License-Identifier: Apache-2.0 */
/*
 * refs_private.h - the objects that are requested from the API server for each pod: service account tokens, and the
 * PersistentVolumes bound to its claims (a node may get those individually, but not watch them). Requests are retried
 * until they succeed, and the error holds the last failure. changed() is called when the error changes or the object
 * arrives, but never synchronously.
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

/* Returns how long a token may be used: 80% of its lifetime, but at most a day. */
int64_t token_use_ms(const struct k8s_token_request *request, int64_t expiration_s);

struct token;
struct token *token_new(struct list *tokens, struct k8s_client *client, const struct k8s_pod *pod,
                        const struct reference *ref, void (*changed)(void *user), void *user);
struct k8s_object *token_object(const struct token *t); /* Returns the TokenRequest, or NULL until it arrives. */
const struct err *token_error(const struct token *t);   /* Returns NULL if there is no error. */
void tokens_free(struct list *tokens);

/* ---- kept.c ---- */

/* Serializes the objects of a pod, with the Services of this namespace unless it is NULL. Secrets and tokens are
 * included only if secrets is true; otherwise only the names of the Secrets are. */
void saved_refs_encode(const struct fetched_set *set, const char *namespace_, bool secrets, struct buf *out);
/* The caller releases ret with fetched_done(). Its strings are allocated in the arena. The keys of ret_omitted are
 * the Secrets that existed, but were not stored. */
int saved_refs_decode(const char *text, struct arena *arena, struct fetched_set *ret, struct map *ret_omitted,
                      struct err *err);

/* ---- claim.c ---- */

struct claim;
struct claim *claim_new(struct list *claims, struct k8s_client *client, const struct k8s_pod *pod,
                        const struct reference *ref, void (*changed)(void *user), void *user);
struct k8s_object *claim_volume(const struct claim *c); /* Returns the PersistentVolume, or NULL until it arrives. */
const struct err *claim_error(const struct claim *c);   /* Returns NULL if there is no error. */
/* Fetches the known PersistentVolumes again. changed() is called for each one that differs. */
void claims_reread(struct list *claims);
void claims_free(struct list *claims);
