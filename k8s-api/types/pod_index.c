/* SPDX-License-Identifier: Apache-2.0 */
#include "k8s/pod_index.h"

#include <stdlib.h>

#include "base/str.h"

enum { UNINDEXED_NAMES_MAX = 32 };

struct name_entry {
    const char *name;
    size_t value; /* a position, or the uses of a volume */
};

struct name_list {
    struct name_entry *items; /* sorted by name, and then by value */
    size_t len;
};

struct k8s_pod_index {
    const struct k8s_pod_spec *spec; /* the one that has been indexed */
    const struct k8s_pod_status *status;
    struct name_list containers;
    struct name_list volumes;
    struct name_list uses; /* one entry for each name */
    struct name_list writable_claims;
    struct name_list extras;
};

/* ---- The spec's lists ---- */

static size_t container_count(const struct k8s_pod_spec *spec)
{
    return spec->init_containers.len + spec->containers.len + spec->ephemeral_containers.len;
}

static const struct k8s_container *container_at(const struct k8s_pod_spec *spec, size_t position)
{
    if (position < spec->init_containers.len)
        return &spec->init_containers.items[position];
    position -= spec->init_containers.len;
    if (position < spec->containers.len)
        return &spec->containers.items[position];
    return &spec->ephemeral_containers.items[position - spec->containers.len].container;
}

static size_t use_count(const struct k8s_container *c)
{
    return c->volume_mounts.len + c->volume_devices.len;
}

/* The container's mounts come first, and then its devices. */
static struct name_entry use_at(const struct k8s_pod_spec *spec, size_t position, size_t i)
{
    const struct k8s_container *c = container_at(spec, position);
    unsigned uses = 0;

    if (position < spec->init_containers.len + spec->containers.len)
        uses |= K8S_VOLUME_NOT_ONLY_EPHEMERAL;
    if (i >= c->volume_mounts.len)
        return (struct name_entry){ c->volume_devices.items[i - c->volume_mounts.len].name, uses | K8S_VOLUME_DEVICE };

    const struct k8s_volume_mount *mount = &c->volume_mounts.items[i];

    if (!str_empty(mount->sub_path) || !str_empty(mount->sub_path_expr))
        uses |= K8S_VOLUME_SUB_PATH;
    if (str_eq(mount->mount_propagation, "Bidirectional"))
        uses |= K8S_VOLUME_BIDIRECTIONAL;
    return (struct name_entry){ mount->name, uses | K8S_VOLUME_MOUNTED };
}

/* Returns NULL unless the volume is a claim without readOnly. */
static const char *writable_claim_of(const struct k8s_volume *volume)
{
    const struct k8s_persistent_volume_claim_volume_source *claim = volume->persistent_volume_claim;

    return claim && !claim->read_only ? str_or(claim->claim_name, "") : NULL;
}

static const char *extra_name_at(const struct k8s_pod *pod, size_t i)
{
    return str_or(pod->status.extra_node_allocatable_resources.items[i].container_name, "");
}

/* ---- Sorted names ---- */

/* A missing name sorts first. */
static int compare_optional_names(const char *a, const char *b)
{
    if (!a)
        return b ? -1 : 0;
    if (!b)
        return 1;
    return strcmp(a, b);
}

static int compare_name_entries(const void *a, const void *b)
{
    const struct name_entry *x = a;
    const struct name_entry *y = b;
    const int by_name = compare_optional_names(x->name, y->name);

    if (by_name != 0)
        return by_name;
    return (x->value > y->value) - (x->value < y->value);
}

static void name_list_sort(struct name_list *list)
{
    qsort(list->items, list->len, sizeof(*list->items), compare_name_entries);
}

/* Returns the first entry with this name, or NULL. */
static const struct name_entry *name_list_find(const struct name_list *list, const char *name)
{
    size_t low = 0;
    size_t high = list->len;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (compare_optional_names(list->items[middle].name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == list->len || !str_eq(list->items[low].name, name))
        return NULL;
    return &list->items[low];
}

static void combine_uses(struct name_list *uses)
{
    size_t len = 0;

    for (size_t i = 0; i < uses->len; i++) {
        if (len > 0 && str_eq(uses->items[len - 1].name, uses->items[i].name))
            uses->items[len - 1].value |= uses->items[i].value;
        else
            uses->items[len++] = uses->items[i];
    }
    uses->len = len;
}

void k8s_pod_index_build(struct k8s_pod *pod, struct arena *arena)
{
    const struct k8s_pod_spec *spec = &pod->spec;
    const size_t containers = container_count(spec);
    const size_t extras = pod->status.extra_node_allocatable_resources.len;
    size_t names = containers + spec->volumes.len + extras;

    for (size_t i = 0; i < containers; i++)
        names += use_count(container_at(spec, i));
    if (names <= UNINDEXED_NAMES_MAX)
        return;

    struct k8s_pod_index *index = ARENA_NEW(arena, struct k8s_pod_index);
    struct name_entry *entries = arena_alloc(arena, (names + spec->volumes.len) * sizeof(*entries));

    if (!index || !entries)
        return;
    index->spec = spec;
    index->status = &pod->status;
    index->containers.items = entries;
    index->volumes.items = entries + containers;
    index->uses.items = entries + containers + spec->volumes.len;
    index->extras.items = entries + names - extras;
    index->writable_claims.items = entries + names;
    for (size_t i = 0; i < extras; i++)
        index->extras.items[index->extras.len++] = (struct name_entry){ extra_name_at(pod, i), i };
    for (size_t i = 0; i < spec->volumes.len; i++) {
        const char *claim = writable_claim_of(&spec->volumes.items[i]);

        index->volumes.items[index->volumes.len++] = (struct name_entry){ spec->volumes.items[i].name, i };
        if (claim)
            index->writable_claims.items[index->writable_claims.len++] = (struct name_entry){ claim, i };
    }
    for (size_t i = 0; i < containers; i++) {
        index->containers.items[index->containers.len++] = (struct name_entry){ container_at(spec, i)->name, i };
        for (size_t k = 0; k < use_count(container_at(spec, i)); k++)
            index->uses.items[index->uses.len++] = use_at(spec, i, k);
    }
    name_list_sort(&index->containers);
    name_list_sort(&index->volumes);
    name_list_sort(&index->uses);
    name_list_sort(&index->writable_claims);
    name_list_sort(&index->extras);
    combine_uses(&index->uses);
    pod->index = index;
}

/* ---- Searching ---- */

#define IS_SAME_LIST(a, b) ((a).items == (b).items && (a).len == (b).len)

static bool has_indexed_containers(const struct k8s_pod *pod)
{
    if (!pod->index)
        return false;
    const struct k8s_pod_spec *indexed = pod->index->spec;

    return IS_SAME_LIST(pod->spec.init_containers, indexed->init_containers) &&
           IS_SAME_LIST(pod->spec.containers, indexed->containers) &&
           IS_SAME_LIST(pod->spec.ephemeral_containers, indexed->ephemeral_containers);
}

static bool has_indexed_volumes(const struct k8s_pod *pod)
{
    return pod->index && IS_SAME_LIST(pod->spec.volumes, pod->index->spec->volumes);
}

bool k8s_pod_find_container(const struct k8s_pod *pod, const char *name, size_t *ret_position)
{
    if (has_indexed_containers(pod)) {
        const struct name_entry *entry = name_list_find(&pod->index->containers, name);

        if (entry)
            *ret_position = entry->value;
        return entry != NULL;
    }
    for (size_t i = 0; i < container_count(&pod->spec); i++) {
        if (str_eq(container_at(&pod->spec, i)->name, name)) {
            *ret_position = i;
            return true;
        }
    }
    return false;
}

const struct k8s_volume *k8s_pod_find_volume(const struct k8s_pod *pod, const char *name)
{
    if (has_indexed_volumes(pod)) {
        const struct name_entry *entry = name_list_find(&pod->index->volumes, name);

        return entry ? &pod->spec.volumes.items[entry->value] : NULL;
    }
    for (size_t i = 0; i < pod->spec.volumes.len; i++)
        if (str_eq(pod->spec.volumes.items[i].name, name))
            return &pod->spec.volumes.items[i];
    return NULL;
}

bool k8s_pod_writes_claim(const struct k8s_pod *pod, const char *claim_name)
{
    claim_name = str_or(claim_name, "");
    if (has_indexed_volumes(pod))
        return name_list_find(&pod->index->writable_claims, claim_name) != NULL;
    for (size_t i = 0; i < pod->spec.volumes.len; i++)
        if (str_eq(writable_claim_of(&pod->spec.volumes.items[i]), claim_name))
            return true;
    return false;
}

unsigned k8s_pod_volume_uses(const struct k8s_pod *pod, const char *name)
{
    size_t uses = 0;

    if (has_indexed_containers(pod)) {
        const struct name_entry *entry = name_list_find(&pod->index->uses, name);

        return entry ? (unsigned)entry->value : 0;
    }
    for (size_t i = 0; i < container_count(&pod->spec); i++) {
        for (size_t k = 0; k < use_count(container_at(&pod->spec, i)); k++) {
            const struct name_entry use = use_at(&pod->spec, i, k);

            if (str_eq(use.name, name))
                uses |= use.value;
        }
    }
    return (unsigned)uses;
}

const struct k8s_extra_node_allocatable_resource *k8s_pod_find_extra(const struct k8s_pod *pod, const char *name)
{
    const struct k8s_pod_status *status = &pod->status;

    if (pod->index &&
        IS_SAME_LIST(status->extra_node_allocatable_resources, pod->index->status->extra_node_allocatable_resources)) {
        const struct name_entry *entry = name_list_find(&pod->index->extras, name);

        return entry ? &status->extra_node_allocatable_resources.items[entry->value] : NULL;
    }
    for (size_t i = 0; i < status->extra_node_allocatable_resources.len; i++)
        if (str_eq(extra_name_at(pod, i), name))
            return &status->extra_node_allocatable_resources.items[i];
    return NULL;
}
