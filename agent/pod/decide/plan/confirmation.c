/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/confirmation.h"

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/persistent_volume.h"

bool pod_start_is_unconfirmed(const struct k8s_pod *pod, const struct pod_observed *observed)
{
    if (!observed->has_api || observed->in_source || pod_is_static(pod))
        return false;
    return observed->sandboxes_len == 0 || !observed->sandboxes[0].ready;
}

/* ---- Whether the pod can be replaced on another node ---- */

static bool has_owner_of_kind(const struct k8s_pod *pod, const char *kind)
{
    for (size_t i = 0; i < pod->metadata.owner_references.len; i++)
        if (str_eq(pod->metadata.owner_references.items[i].kind, kind))
            return true;
    return false;
}

/* Some provisioners have a label of their own for the node's name. */
static bool requirement_names_node(const struct k8s_node_selector_requirement *r, const char *node_name)
{
    if (!str_eq(r->operator, "In") || r->values.len != 1)
        return false;
    return str_eq(r->key, "kubernetes.io/hostname") || str_eq(r->values.items[0], node_name);
}

static bool term_names_node(const struct k8s_node_selector_term *term, const char *node_name)
{
    for (size_t i = 0; i < term->match_expressions.len; i++)
        if (requirement_names_node(&term->match_expressions.items[i], node_name))
            return true;
    for (size_t i = 0; i < term->match_fields.len; i++)
        if (requirement_names_node(&term->match_fields.items[i], node_name))
            return true;
    return false;
}

static bool is_only_on_node(const struct k8s_persistent_volume *pv, const char *node_name)
{
    const struct k8s_node_selector *required = pv->spec.node_affinity ? pv->spec.node_affinity->required : NULL;

    if (!required || required->node_selector_terms.len != 1)
        return false;
    return term_names_node(&required->node_selector_terms.items[0], node_name);
}

/* An ephemeral volume is no tie, because a replacement gets a new one. */
static bool is_tied_to_node(const struct k8s_pod *pod, const struct volume_origin *origins)
{
    if (has_owner_of_kind(pod, "DaemonSet"))
        return true;
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        if (!pod->spec.volumes.items[i].persistent_volume_claim || !origins[i].claimed)
            continue;
        if (is_only_on_node(origins[i].claimed, pod->spec.node_name))
            return true;
    }
    return false;
}

/* ---- Whether two instances conflict ---- */

/* The label stays if the StatefulSet is deleted without its pods, and controllers that work like one set it too. */
static bool has_stateful_identity(const struct k8s_pod *pod)
{
    return has_owner_of_kind(pod, "StatefulSet") ||
           json_map_get(&pod->metadata.labels, "statefulset.kubernetes.io/pod-name");
}

static bool has_word(const char *const *words, size_t len, const char *word)
{
    for (size_t i = 0; i < len; i++)
        if (str_eq(words[i], word))
            return true;
    return false;
}

/* The volume is not tied to this node. For a local volume, that means that other nodes have the same data. */
static bool claimed_is_shared_and_writable(const struct volume_origin *origin)
{
    const struct k8s_persistent_volume_spec *spec = &origin->claimed->spec;

    if (spec->host_path)
        return origin->has_remote_path || has_word(spec->access_modes.items, spec->access_modes.len, "ReadWriteMany");
    if (spec->nfs)
        return !spec->nfs->read_only && !has_word(spec->mount_options.items, spec->mount_options.len, "ro");
    return !spec->csi || !spec->csi->read_only;
}

static bool is_shared_and_writable(const struct k8s_volume *v, const struct volume_origin *origin)
{
    if (v->nfs)
        return !v->nfs->read_only;
    if (v->csi)
        return !v->csi->read_only.value;
    if (v->host_path)
        return origin->has_remote_path;
    if (!v->persistent_volume_claim || v->persistent_volume_claim->read_only)
        return false;
    return !origin->claimed || claimed_is_shared_and_writable(origin);
}

/* Init containers count, because they run again after a boot. Ephemeral containers do not. */
static const struct k8s_volume *find_written_shared_volume(const struct k8s_pod *pod,
                                                           const struct volume_origin *origins)
{
    AUTO(free) bool *is_written = xcalloc(pod->spec.volumes.len + 1, sizeof(*is_written));

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);

        if (c.kind == CONTAINER_EPHEMERAL)
            continue;
        for (size_t k = 0; k < container_volumes_len(c.spec); k++) {
            const struct k8s_volume *v = container_volume_at(pod, c.spec, k);
            const bool is_read_only = k < c.spec->volume_mounts.len && c.spec->volume_mounts.items[k].read_only;

            if (v && !is_read_only)
                is_written[v - pod->spec.volumes.items] = true;
        }
    }
    for (size_t i = 0; i < pod->spec.volumes.len; i++)
        if (is_written[i] && is_shared_and_writable(&pod->spec.volumes.items[i], &origins[i]))
            return &pod->spec.volumes.items[i];
    return NULL;
}

const char *pod_confirmation_reason(const struct k8s_pod *pod, const struct volume_origin *origins, struct arena *arena)
{
    if (is_tied_to_node(pod, origins))
        return NULL;

    const struct k8s_volume *shared = find_written_shared_volume(pod, origins);
    if (shared) {
        const char *reason = arena_printf(arena, "it can write to the shared volume \"%s\"", shared->name);

        return str_or(reason, "it can write to a shared volume");
    }
    return has_stateful_identity(pod) ? "it belongs to a StatefulSet" : NULL;
}

bool pod_tolerates_second_instance(const struct k8s_pod *pod)
{
    AUTO(free) struct volume_origin *unknown = xcalloc(pod->spec.volumes.len + 1, sizeof(*unknown));

    return !has_stateful_identity(pod) && !find_written_shared_volume(pod, unknown);
}
