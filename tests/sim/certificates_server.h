/* SPDX-License-Identifier: Apache-2.0 */
/*
 * certificates_server.h - an API server for certificates.k8s.io in virtual time.
 *
 * It replaces the functions of k8s/rest.h and k8s/watch.h, and holds the objects of one kind.
 */
#pragma once

#include "base/list.h"
#include "base/map.h"
#include "k8s/watch.h"

struct certificates_server {
    struct loop *loop;
    const char *version;           /* the only version that it serves, such as "v1"; NULL: none */
    bool knows_stub_request;       /* Servers before 1.36 reject a PodCertificateRequest without pkixPublicKey. */
    enum k8s_outcome create_error; /* It fails each creation with this, unless it is K8S_OK. */
    int64_t response_delay_ms;     /* The response to a creation comes this long after the watch event. */
    int64_t clock_ahead_ms;
    /* The test's signer or controller. It is called after each creation. */
    void (*on_created)(struct k8s_object *object);
    unsigned creates, lists; /* These count the attempts. */
    struct map objects;      /* by name */
    struct list calls, watches;
};
extern struct certificates_server server;

void server_start(uint64_t seed);
void server_stop(void);
/* These two notify the watches. server_put() copies the value. */
void server_put(const struct json_type *type, const void *value);
void server_delete(const char *name);
struct k8s_object *server_newest(void); /* the object that was created last, or NULL */
