/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kept.c - serializes the objects that a pod last received, so that it can start with them after a reboot without the
 * API server. This file does no I/O.
 */
#include "base/arena.h"
#include "base/buf.h"
#include "base/json_write.h"
#include "base/map.h"
#include "base/str.h"
#include "environment/projected_pem.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/runtime_class.h"
#include "k8s/secret.h"
#include "k8s/service_brief.h"
#include "k8s/token_request.h"
#include "refs_private.h"

#define OMITTED_SECRET "OmittedSecret" /* the kind of an item that has only a name */

#define SAVED_OBJECT_FIELDS(F)                              \
    F(value, const char *, kind, "kind", 0)                 \
    F(value, const char *, name, "name", 0)                 \
    F(value, const char *, audience, "audience", 0)         \
    F(value, int64_t, expiration_s, "expirationSeconds", 0) \
    F(value, uint32_t, source_index, "sourceIndex", 0)      \
    F(value, struct json_raw, object, "object", 0)
JSON_DEFINE(saved_object, SAVED_OBJECT_FIELDS);

#define SAVED_OBJECTS_FIELDS(F) F(objects, saved_object, items, "items", 0)
JSON_DEFINE(saved_objects, SAVED_OBJECTS_FIELDS);

static const struct {
    const char *name;
    const struct json_type *type;
} saved_kinds[REFERENCE_KIND_NR] = {
    [REFERENCE_CONFIG_MAP] = { "ConfigMap", &k8s_config_map_type },
    [REFERENCE_SECRET] = { "Secret", &k8s_secret_type },
    [REFERENCE_TOKEN] = { "TokenRequest", &k8s_token_request_type },
    [REFERENCE_SERVICES] = { "Service", &k8s_service_brief_type },
    [REFERENCE_RUNTIME_CLASS] = { "RuntimeClass", &k8s_runtime_class_type },
    [REFERENCE_CLAIM] = { "PersistentVolumeClaim", &k8s_persistent_volume_type },
    [REFERENCE_OWN_CLAIM] = { "EphemeralVolume", &k8s_persistent_volume_type },
    [REFERENCE_TRUST_BUNDLE] = { "ClusterTrustBundle", &projected_pem_type },
    /* The private key of a pod certificate is never written to disk, so that kind has no name here. */
};

static void write_saved_object(struct json_writer *w, const struct fetched *f)
{
    if (!saved_kinds[f->kind].name)
        return;
    json_write_object(w);
    json_write_key_string(w, "kind", saved_kinds[f->kind].name);
    if (f->name)
        json_write_key_string(w, "name", f->name);
    if (f->audience)
        json_write_key_string(w, "audience", f->audience);
    if (f->expiration_s)
        json_write_key_int(w, "expirationSeconds", f->expiration_s);
    if (f->source_index)
        json_write_key_int(w, "sourceIndex", (int64_t)f->source_index);
    json_write_key(w, "object");
    json_encode_value(k8s_object_type(f->object), k8s_object_get(f->object), w);
    json_write_end(w);
}

static void write_omitted_secret(struct json_writer *w, const char *name)
{
    json_write_object(w);
    json_write_key_string(w, "kind", OMITTED_SECRET);
    json_write_key_string(w, "name", name);
    json_write_end(w);
}

/* Returns true if the Service appears in the environment of containers in this namespace. */
static bool is_service_visible(const struct k8s_object *service, const char *namespace_)
{
    const struct k8s_service_meta *meta = &K8S_OBJECT_AS(service, k8s_service_brief)->metadata;

    return str_eq(meta->namespace, namespace_) ||
           (str_eq(meta->namespace, "default") && str_eq(meta->name, "kubernetes"));
}

void saved_refs_encode(const struct fetched_set *set, const char *namespace_, bool secrets, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    json_write_object(&w);
    json_write_key_array(&w, "items");
    for (size_t i = 0; i < set->len; i++) {
        const struct fetched *f = &set->items[i];

        if (f->kind == REFERENCE_SECRET && !secrets)
            write_omitted_secret(&w, f->name);
        else if (f->kind != REFERENCE_TOKEN || secrets)
            write_saved_object(&w, f);
    }
    for (size_t i = 0; i < set->services_len && !buf_too_large(out); i++)
        if (is_service_visible(set->services[i], namespace_))
            write_saved_object(&w, &(struct fetched){ .kind = REFERENCE_SERVICES, .object = set->services[i] });
    json_write_end(&w);
    json_write_end(&w);
}

int saved_refs_decode(const char *text, struct arena *arena, struct fetched_set *ret, struct map *ret_omitted,
                      struct err *err)
{
    struct saved_objects all;
    int r = json_decode(&saved_objects_type, text, strlen(text), NULL, arena, &all, err);

    for (size_t i = 0; r == 0 && i < all.items.len; i++) {
        const struct saved_object *o = &all.items.items[i];
        AUTO(k8s_object_unref) struct k8s_object *object = NULL;
        enum reference_kind kind = 0;
        if (str_eq(o->kind, OMITTED_SECRET) && o->name)
            (void)map_put(ret_omitted, o->name, ret_omitted);
        while (kind < REFERENCE_KIND_NR && !str_eq(saved_kinds[kind].name, o->kind))
            kind++;
        if (kind == REFERENCE_KIND_NR || !saved_kinds[kind].type) /* It has no object, or is of a newer version. */
            continue;
        r = k8s_decode(saved_kinds[kind].type, o->object.text, o->object.len, &object, err);
        const struct reference ref = { .kind = kind,
                                       .name = o->name,
                                       .audience = o->audience,
                                       .expiration_s = o->expiration_s,
                                       .source_index = o->source_index };
        if (r == 0 && kind == REFERENCE_SERVICES)
            fetched_add_service(ret, object);
        else if (r == 0)
            fetched_add(ret, &ref, object);
    }
    return r;
}
