/* SPDX-License-Identifier: Apache-2.0 */
/*
 * api_server.h - a simulated API server that need not store what it is sent.
 *
 * It implements k8s/rest.h and k8s/watch.h for one object of each kind, and counts the requests. Responses and watch
 * events arrive after random delays, so that they cross. JSON arguments may use single quotes.
 */
#pragma once

#include "base/loop.h"
#include "k8s/rest.h"
#include "sim.h"

struct api_kind {
    struct k8s_object *object; /* NULL: there is none */
    unsigned requests[K8S_DELETE + 1];
    /* A strategic merge patch that is applied after each write, like a mutating webhook or a schema that drops or
     * defaults fields. Each '#' in it becomes a number that is new for each write. */
    const char *mutation;
    /* Returns an outcome other than K8S_OK to reject a write. stored may be NULL. */
    enum k8s_outcome (*validate)(const struct k8s_object *stored, const struct k8s_object *written);
    void (*controller)(void); /* runs after each write of the client */
};

struct api_server {
    struct loop *loop;
    struct api_kind kinds[K8S_KIND_NR];
    const char *version; /* the response to /version; NULL: it is forbidden */
    unsigned version_requests;
};
extern struct api_server api;

void api_server_start(uint64_t seed);
void api_server_stop(void);
/* These two act as another client. The patch creates the object if there is none. */
void api_patch(enum k8s_kind_id kind, const char *patch);
void api_delete(enum k8s_kind_id kind);
void api_interrupt_watches(void);
/* Lets time pass, and returns how many requests for this kind have arrived meanwhile. */
unsigned api_requests_during(enum k8s_kind_id kind, int64_t ms);

#define API_OBJECT(kind, stem) K8S_OBJECT_AS(api.kinds[kind].object, stem)
