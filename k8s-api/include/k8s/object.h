/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object.h - decoded API objects: single ones, the items of a list, the events of a watch.
 *
 * An object is immutable, counts its references and lies in one arena with all that it points to. Only the loop thread
 * takes and drops references. An update is a new object.
 *
 *   AUTO(k8s_object_unref) struct k8s_object *o = NULL;
 *   r = k8s_decode(&k8s_pod_type, data, len, &o, err);
 *   const struct k8s_pod *pod = K8S_OBJECT_AS(o, k8s_pod);
 */
#pragma once

#include <stddef.h>

#include "base/json.h"
#include "k8s/meta.h"

struct k8s_object;

/* data: borrowed during the call. Unknown fields below "spec" are noted. 0, -EINVAL, -E2BIG. */
int k8s_decode(const struct json_type *type, const char *data, size_t len, struct k8s_object **ret_object,
               struct err *err);
/* An object that is a copy of value (of that type; borrowed). unknown: likewise; NULL: none. 0, -E2BIG. */
int k8s_object_new(const struct json_type *type, const void *value, const struct json_paths *unknown,
                   struct k8s_object **ret_object, struct err *err);

struct k8s_object *k8s_object_ref(struct k8s_object *o);
struct k8s_object *k8s_object_unref(struct k8s_object *o); /* NULL */
DEFINE_CLEANUP(struct k8s_object *, k8s_object_unref)

const struct json_type *k8s_object_type(const struct k8s_object *o);
const void *k8s_object_get(const struct k8s_object *o); /* borrowed: lives as long as the object */
/* NULL when o is NULL or holds another type. */
const void *k8s_object_as(const struct k8s_object *o, const struct json_type *type);
#define K8S_OBJECT_AS(o, stem) ((const struct stem *)k8s_object_as((o), &stem##_type))
/* NULL for types without metadata. */
const struct k8s_object_meta *k8s_object_metadata(const struct k8s_object *o);
/* Name and version of an object, for any type. A field that the type leaves out is NULL. Borrowed. */
struct k8s_object_id {
    const char *name, *namespace, *uid, *resource_version;
};
struct k8s_object_id k8s_object_id(const struct k8s_object *o);
/* Fields of the spec that this version does not know ("spec.containers[0].newThing"): never NULL. Strings in
 * which a NUL was replaced are listed too. */
const struct json_paths *k8s_object_unknown(const struct k8s_object *o);
size_t k8s_object_bytes(const struct k8s_object *o); /* memory held; for tests and benchmarks */

/* ---- lists ---- */

/* Each item becomes an object as soon as its bytes have arrived, so a large list is never one piece of memory. The API
 * server leaves kind and apiVersion out of the items: they are NULL there; use k8s_object_type(). */
#define K8S_LIST_FIELDS(F)                               \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_list_meta, metadata, "metadata", 0)     \
    F(each, json_each, items, "items", 0)
JSON_STRUCT(k8s_list, K8S_LIST_FIELDS);

/* item: taken, also on failure. A negative result ends the decoding with that error. */
typedef int (*k8s_list_fn)(void *user, struct k8s_object *item, struct err *err);

/* The whole list is LIMIT_K8S_LIST_BYTES at most. The caller checks the HTTP status first: a Status is not a list. */
struct k8s_list_decoder;
struct k8s_list_decoder *k8s_list_decoder_new(const struct json_type *item_type, k8s_list_fn fn, void *user);
int k8s_list_decoder_feed(struct k8s_list_decoder *d, const char *data, size_t len, struct err *err);
/* ret_list: strings borrowed until the decoder is freed. */
int k8s_list_decoder_finish(struct k8s_list_decoder *d, struct k8s_list *ret_list, struct err *err);
struct k8s_list_decoder *k8s_list_decoder_free(struct k8s_list_decoder *d); /* NULL */
DEFINE_CLEANUP(struct k8s_list_decoder *, k8s_list_decoder_free)

/* ---- watches ---- */

/* One event a line: {"type":"ADDED","object":{…}}. */
enum k8s_watch_type {
    K8S_WATCH_ADDED,
    K8S_WATCH_MODIFIED,
    K8S_WATCH_DELETED,
    K8S_WATCH_BOOKMARK, /* the object holds kind and metadata.resourceVersion alone */
    K8S_WATCH_ERROR,    /* the object is a k8s_status */
    K8S_WATCH_NR,
};

/* object: taken, also on failure. A negative result ends the decoding with that error, and only then the function may
 * free the decoder. */
typedef int (*k8s_watch_fn)(void *user, enum k8s_watch_type type, struct k8s_object *object, struct err *err);

struct k8s_watch_decoder;
struct k8s_watch_decoder *k8s_watch_decoder_new(const struct json_type *type, k8s_watch_fn fn, void *user);
/* -EINVAL, -E2BIG (an event beyond LIMIT_K8S_OBJECT_BYTES): the rest of the stream cannot be used. */
int k8s_watch_decoder_feed(struct k8s_watch_decoder *d, const char *data, size_t len, struct err *err);
struct k8s_watch_decoder *k8s_watch_decoder_free(struct k8s_watch_decoder *d); /* NULL */
DEFINE_CLEANUP(struct k8s_watch_decoder *, k8s_watch_decoder_free)
