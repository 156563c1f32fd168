/* SPDX-License-Identifier: Apache-2.0 */
/*
 * refs_static.c - objects that stand in the same files as the pods.
 *
 * An undefined RuntimeClass means the handler with that name.
 */
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"
#include "credentials/credentials.h"
#include "k8s/config_map.h"
#include "k8s/persistent_volume.h"
#include "k8s/runtime_class.h"
#include "k8s/secret.h"
#include "refs/refs.h"

struct refs_static {
    struct pod_refs port;
    struct k8s_object **objects;
    size_t len;
    struct credentials *credentials;
};

static const struct json_type *const types[REFERENCE_KIND_NR] = {
    [REFERENCE_CONFIG_MAP] = &k8s_config_map_type,
    [REFERENCE_SECRET] = &k8s_secret_type,
    [REFERENCE_RUNTIME_CLASS] = &k8s_runtime_class_type,
    [REFERENCE_CLAIM] = &k8s_persistent_volume_type,
};

/* Whether it is what a pod of this namespace means. A claim is asked for, and the volume is the answer. */
static bool is_meant(const struct k8s_object *o, enum reference_kind kind, const char *namespace_, const char *name)
{
    const struct k8s_object_meta *meta = k8s_object_metadata(o);

    if (!types[kind] || k8s_object_type(o) != types[kind])
        return false;
    if (kind == REFERENCE_CLAIM) {
        const struct k8s_object_reference *claim = K8S_OBJECT_AS(o, k8s_persistent_volume)->spec.claim_ref;
        return claim && str_eq(claim->name, name) && str_eq(claim->namespace, namespace_);
    }
    return str_eq(meta->name, name) &&
           (kind == REFERENCE_RUNTIME_CLASS || str_eq(str_or(meta->namespace, "default"), namespace_));
}

static struct k8s_object *refs_static_find(const struct refs_static *r, const char *namespace_,
                                           enum reference_kind kind, const char *name)
{
    for (size_t i = 0; i < r->len; i++)
        if (is_meant(r->objects[i], kind, namespace_, name))
            return r->objects[i];
    return NULL;
}

/* An undefined class has the handler of its own name, except for those of manifests/cluster/runtimeclass.yaml. */
static const char *implied_handler(const char *class_name)
{
    return str_eq(class_name, "oarsman-wasm") ? "wasm" : str_eq(class_name, "oarsman-spin") ? "spin" : class_name;
}

const char *refs_static_handler(const struct refs_static *r, const char *class_name)
{
    const struct k8s_runtime_class *class =
        K8S_OBJECT_AS(refs_static_find(r, NULL, REFERENCE_RUNTIME_CLASS, class_name), k8s_runtime_class);

    return class ? class->handler : implied_handler(class_name);
}

static struct k8s_object *class_like_its_handler(const char *name)
{
    const struct k8s_runtime_class class = { .kind = "RuntimeClass",
                                             .api_version = "node.k8s.io/v1",
                                             .metadata = { .name = name },
                                             .handler = implied_handler(name) };
    struct k8s_object *ret = NULL;

    (void)k8s_object_new(&k8s_runtime_class_type, &class, NULL, &ret, NULL); /* too large: there is none */
    return ret;
}

static enum refs_known refs_static_known(struct pod_refs *port, struct k8s_object *pod)
{
    (void)port, (void)pod;
    return REFS_ALL;
}

static void refs_static_release(struct pod_refs *port, const char *uid)
{
    (void)port, (void)uid;
}

static int refs_static_get(struct pod_refs *port, struct k8s_object *pod, const struct references *want,
                           struct fetched_set *ret, struct err *err)
{
    const struct refs_static *r = container_of(port, struct refs_static, port);
    const char *namespace_ = str_or(k8s_object_metadata(pod)->namespace, "default");

    (void)err;
    for (size_t i = 0; i < want->len; i++) {
        const struct reference *ref = &want->items[i];
        struct k8s_object *object = refs_static_find(r, namespace_, ref->kind, ref->name);
        AUTO(k8s_object_unref)
        struct k8s_object *made = !object && ref->kind == REFERENCE_RUNTIME_CLASS ? class_like_its_handler(ref->name)
                                                                                  : NULL;
        if (object || made)
            fetched_add(ret, ref, object ? object : made);
    }
    return 0;
}

static struct rt_op *refs_static_find_auths(struct pod_refs *port, const struct k8s_pod *pod, const char *image,
                                            const struct fetched_set *set, credentials_done_fn done, void *user)
{
    return credentials_find(container_of(port, struct refs_static, port)->credentials, pod, image, set, done, user);
}

static const struct pod_refs_ops ops = {
    .known = refs_static_known, .release = refs_static_release, .get = refs_static_get, .auths = refs_static_find_auths
};

struct refs_static *refs_static_new(struct loop *loop, struct k8s_object *const *objects, size_t len,
                                    const char *root_dir)
{
    struct refs_static *r = NEW(struct refs_static);

    *r = (struct refs_static){ .port = { .ops = &ops },
                               .len = len,
                               .objects = xcalloc(len + 1, sizeof(struct k8s_object *)) };
    (void)credentials_new(&(struct credentials_opts){ .loop = loop, .root_dir = root_dir }, &r->credentials, NULL);
    for (size_t i = 0; i < len; i++)
        r->objects[i] = k8s_object_ref(objects[i]);
    return r;
}

void refs_static_add(struct refs_static *r, struct k8s_object *object)
{
    r->objects = xrealloc(r->objects, (r->len + 1) * sizeof(struct k8s_object *));
    r->objects[r->len++] = k8s_object_ref(object);
}

struct refs_static *refs_static_free(struct refs_static *r)
{
    if (!r)
        return NULL;
    for (size_t i = 0; i < r->len; i++)
        k8s_object_unref(r->objects[i]);
    free(r->objects);
    credentials_free(r->credentials);
    free(r);
    return NULL;
}

struct pod_refs *refs_static_port(struct refs_static *r)
{
    return &r->port;
}
