/* SPDX-License-Identifier: Apache-2.0 */
#include "play.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "k8s/workload.h"
#include "manifest/manifest.h"
#include "manifest/workload.h"
#include "terminal.h"

void claims_done(struct claims *c)
{
    for (size_t i = 0; i < c->len; i++)
        k8s_object_unref(c->volumes[i]);
    free(c->volumes);
    strv_free(c->directories);
    strv_free(c->notes);
    *c = (struct claims){ .volumes = NULL };
}

/* ---- which volume fits ---- */

/* From a claim in the files, or from a StatefulSet's template for it. NULL: there is none. */
static const struct k8s_persistent_volume_claim_spec *spec_of_claim(const struct manifest *m, const char *namespace_,
                                                                    const char *name)
{
    struct workload w;

    for (size_t i = 0; i < m->len; i++) {
        const struct k8s_persistent_volume_claim *claim = K8S_OBJECT_AS(m->objects[i], k8s_persistent_volume_claim);
        if (claim && str_eq(claim->metadata.name, name) && str_eq(claim->metadata.namespace, namespace_))
            return &claim->spec;
        if (!workload_of_object(m->objects[i], &w) || !w.set || !str_eq(w.namespace_, namespace_))
            continue;
        for (size_t k = 0; k < w.set->volume_claim_templates.len; k++) {
            const struct k8s_stateful_set_claim *t = &w.set->volume_claim_templates.items[k];
            AUTO(free) char *begin = xasprintf("%s-%s-", t->metadata.name, w.name);
            if (str_has_prefix(name, begin))
                return &t->spec;
        }
    }
    return NULL;
}

static int64_t storage_of(const struct k8s_resource_list *l)
{
    for (size_t i = 0; i < l->len; i++)
        if (str_eq(l->items[i].name, "storage"))
            return k8s_quantity_value(&l->items[i].quantity);
    return 0;
}

static bool has_modes(const struct k8s_persistent_volume *pv, const struct k8s_persistent_volume_claim_spec *claim)
{
    for (size_t i = 0; i < claim->access_modes.len; i++) {
        bool has = false;
        for (size_t k = 0; k < pv->spec.access_modes.len; k++)
            has = has || str_eq(pv->spec.access_modes.items[k], claim->access_modes.items[i]);
        if (!has)
            return false;
    }
    return true;
}

static bool has_labels(const struct k8s_persistent_volume *pv, const struct k8s_label_selector *s)
{
    for (size_t i = 0; s && i < s->match_labels.len; i++)
        if (!str_eq(json_map_get(&pv->metadata.labels, s->match_labels.items[i].key), s->match_labels.items[i].value))
            return false;
    return !s || !s->match_expressions.len;
}

/* Kubernetes' rules: one names the other; else the class is the same and the volume is large enough. */
static bool volume_fits(const struct k8s_persistent_volume *pv, const struct k8s_persistent_volume_claim_spec *claim,
                        const char *namespace_, const char *name)
{
    const struct k8s_object_reference *bound = pv->spec.claim_ref;

    if (bound && !str_empty(bound->name))
        return str_eq(bound->name, name) && str_eq(str_or(bound->namespace, "default"), namespace_);
    if (!claim || !str_empty(claim->volume_name))
        return claim && str_eq(claim->volume_name, pv->metadata.name);
    return str_eq(str_or(pv->spec.storage_class_name, ""), str_or(claim->storage_class_name, "")) &&
           storage_of(&pv->spec.capacity) >= storage_of(&claim->resources.requests) && has_modes(pv, claim) &&
           has_labels(pv, claim->selector);
}

/* ---- binding ---- */

/* Does nothing if the claim is bound already. */
static int bind_claim(struct claims *c, const struct manifest *m, const char *dir, const char *namespace_,
                      const char *name, struct err *err)
{
    const struct k8s_persistent_volume_claim_spec *spec = spec_of_claim(m, namespace_, name);
    const struct k8s_persistent_volume *best = NULL; /* the smallest that fits */
    const struct k8s_object_reference claim = { .namespace = namespace_, .name = name };
    AUTO(free) char *folder = xasprintf("%s/%s/%s", dir, namespace_, name);
    AUTO(free)
    char *own = xasprintf("%s_%s", namespace_, name); /* No PersistentVolume can have it, but a directory can. */
    const struct k8s_local_volume_source local = { .path = folder };
    struct k8s_persistent_volume pv = { .metadata.name = own, .spec.local = &local };

    for (size_t i = 0; i < c->len; i++) {
        const struct k8s_object_reference *bound = K8S_OBJECT_AS(c->volumes[i], k8s_persistent_volume)->spec.claim_ref;
        if (str_eq(bound->name, name) && str_eq(bound->namespace, namespace_))
            return 0;
    }
    for (size_t i = 0; i < m->len; i++) {
        const struct k8s_persistent_volume *v = K8S_OBJECT_AS(m->objects[i], k8s_persistent_volume);
        bool given = false;
        for (size_t k = 0; v && k < c->len; k++)
            given = given || str_eq(k8s_object_metadata(c->volumes[k])->name, v->metadata.name);
        if (v && !given && volume_fits(v, spec, namespace_, name) &&
            (!best || storage_of(&v->spec.capacity) < storage_of(&best->spec.capacity)))
            best = v;
    }
    if (best && (best->spec.local || best->spec.host_path))
        pv = *best;
    else
        strv_push(&c->directories, folder);
    if (best && pv.spec.local == &local)
        strv_pushf(&c->notes, "%s: uses a local directory: PersistentVolume \"%s\" is neither hostPath nor local", name,
                   best->metadata.name);
    pv.spec.claim_ref = &claim;
    c->volumes = xrealloc(c->volumes, (c->len + 1) * sizeof(*c->volumes));
    if (k8s_object_new(&k8s_persistent_volume_type, &pv, NULL, &c->volumes[c->len], err) < 0)
        return err->code;
    c->len++;
    return 0;
}

int claims_bind(struct claims *c, const struct manifest *m, const char *dir, struct k8s_object *const *pods, size_t len,
                struct err *err)
{
    for (size_t i = 0; i < len; i++) {
        const struct k8s_pod *pod = K8S_OBJECT_AS(pods[i], k8s_pod);
        for (size_t k = 0; k < pod->spec.volumes.len; k++) {
            const struct k8s_persistent_volume_claim_volume_source *v =
                pod->spec.volumes.items[k].persistent_volume_claim;
            if (v && bind_claim(c, m, dir, pod->metadata.namespace, v->claim_name, err) < 0)
                return err->code;
        }
    }
    return 0;
}

/* ---- folders ---- */

/* Any user can write, as with the storage classes for single machines. */
int claims_create(const struct claims *c, struct err *err)
{
    for (char **folder = c->directories; folder && *folder; folder++)
        if (path_mkdirs(*folder, 0755, err) < 0 || chmod(*folder, 0777) < 0)
            return err->code ? err->code : err_errno(err, errno, "chmod %s", *folder);
    return 0;
}

void claims_remove(const struct claims *c)
{
    struct err err = ERR_INIT;

    for (char **folder = c->directories; folder && *folder; folder++)
        if (path_remove_tree(*folder, &err) < 0)
            terminal_note("%s", err.msg);
}
