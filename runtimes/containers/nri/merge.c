/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "fields.h"

enum { LIMIT_NRI_LIST = 4096, LIMIT_NRI_CLAIMS = 65536 };

struct field_claim {
    const char *container_id, *plugin;
    const struct nri_field *field;
    const char *key; /* NULL unless the field is a list */
    bool is_removal;
};

void nri_merge_done(struct nri_merge *m)
{
    map_done(&m->claims);
}

static int merge_claim(struct nri_merge *m, const struct field_claim *claim, struct err *err)
{
    AUTO(free) char *name = xasprintf("%.64s/%d/%s", claim->container_id, claim->field->number, str_or(claim->key, ""));
    struct field_claim *earlier = map_get(&m->claims, name);

    if (map_len(&m->claims) == LIMIT_NRI_CLAIMS)
        return err_set(err, -E2BIG, "plugin \"%s\" sets more than %d fields", claim->plugin, LIMIT_NRI_CLAIMS);
    if (!earlier) {
        if (!claim->is_removal)
            (void)map_put(&m->claims, name, arena_copy(m->arena, claim, sizeof(*claim)));
    } else if (claim->field->number == NRI_FIELD_HOOKS) {
        earlier->plugin = arena_printf(m->arena, "%s,%s", earlier->plugin, claim->plugin);
    } else if (claim->is_removal || (earlier->is_removal && str_eq(earlier->plugin, claim->plugin))) {
        *earlier = *claim;
    } else {
        return err_set(err, -EEXIST, "plugins \"%s\" and \"%s\" both tried to set %s%s%s", claim->plugin,
                       earlier->plugin, claim->field->name, claim->key ? " " : "", str_or(claim->key, ""));
    }
    return 0;
}

static int merge_claim_keys(struct nri_merge *m, struct field_claim claim, struct nri_list list, bool marked,
                            struct err *err)
{
    if (list.len > LIMIT_NRI_LIST)
        return err_set(err, -E2BIG, "plugin \"%s\" sets more than %d entries of %s", claim.plugin, LIMIT_NRI_LIST,
                       claim.field->name);
    claim.is_removal = marked && claim.field->number != NRI_FIELD_NAMESPACE;
    for (size_t i = 0; i < list.len; i++) {
        const char *key = nri_field_key(claim.field, list, i);

        if ((key[0] == '-') != marked)
            continue;
        claim.key = marked ? key + 1 : key;
        if (merge_claim(m, &claim, err) < 0)
            return err->code;
    }
    return 0;
}

/* claim.field is the first row of the message's table. Removals come first, wherever they are in a list. */
static int merge_claim_fields(struct nri_merge *m, struct field_claim claim, const void *message, struct err *err)
{
    for (; claim.field->name; claim.field++) {
        const struct nri_list list = nri_field_list(claim.field, message);

        if (merge_claim_keys(m, claim, list, true, err) < 0)
            return err->code;
        if (merge_claim_keys(m, claim, list, false, err) < 0)
            return err->code;
        if (list.len == 0 && nri_field_is_set(claim.field, message)) {
            if (merge_claim(m, &claim, err) < 0)
                return err->code;
        }
    }
    return 0;
}

/* ---- adjustments ---- */

static bool is_device_type(const char *type, const char *allowed)
{
    return strlen(type) == 1 && strchr(allowed, type[0]);
}

/* Checks the values that the agent uses itself. The runtime checks the others. */
static int check_adjusted_values(const struct nri_adjustment *a, struct err *err)
{
    for (size_t i = 0; i < a->annotations.len; i++) {
        const char *key = a->annotations.items[i].key;

        if (nri_annotation_is_reserved(key[0] == '-' ? key + 1 : key))
            return err_set(err, -EINVAL, "the annotation %s is reserved", key);
    }
    for (size_t i = 0; i < a->linux_.devices.len; i++) {
        const struct oci_device *d = &a->linux_.devices.items[i];

        if (d->path[0] == '-') /* a removal */
            continue;
        if (!d->path[0] || !is_device_type(d->type, "bcup") || d->major < 0 || d->minor < 0)
            return err_set(err, -EINVAL, "the device \"%s\" has an invalid path, type or number", d->path);
    }
    if (a->linux_.resources.devices.len > LIMIT_NRI_LIST)
        return err_set(err, -E2BIG, "there are more than %d device rules", LIMIT_NRI_LIST);
    for (size_t i = 0; i < a->linux_.resources.devices.len; i++) {
        const struct oci_device_rule *r = &a->linux_.resources.devices.items[i];

        if (!is_device_type(str_or(r->type, "a"), "abc") || strlen(r->access) > 3 ||
            r->access[strspn(r->access, "rwm")])
            return err_set(err, -EINVAL, "device rule %zu has an invalid type or access", i);
    }
    return 0;
}

static int check_adjustment_support(const struct nri_adjustment *a, enum nri_target target, struct err *err)
{
    static const char *const scopes[] = { " for Spin applications", " for WebAssembly",
                                          " with a runtime other than oarsman-run", "" };

    for (const struct nri_field *f = nri_adjustment_fields; f->name; f++)
        if (f->target > target && nri_field_is_set(f, a))
            return err_set(err, -ENOTSUP, "the adjustment %s is not supported%s", f->name,
                           f->target == NRI_TARGET_NONE ? "" : scopes[target]);
    if (a->linux_.resources.devices.len && target < NRI_TARGET_OCI)
        return err_set(err, -ENOTSUP, "device rules are not supported%s", scopes[target]);
    return check_adjusted_values(a, err);
}

static bool adjustment_is_empty(const struct nri_adjustment *a)
{
    for (const struct nri_field *f = nri_adjustment_fields; f->name; f++)
        if (nri_field_is_set(f, a))
            return false;
    return !nri_resources_are_set(&a->linux_.resources) && a->linux_.resources.devices.len == 0;
}

int nri_merge_adjustment(struct nri_merge *m, const char *plugin, const struct nri_adjustment *adjustment,
                         struct err *err)
{
    static const struct nri_field args = { .number = NRI_FIELD_ARGS };
    struct nri_adjustment a = *adjustment;
    struct nri_resources *resources = &a.linux_.resources;
    const char *id = m->created->id;

    if (str_eq(a.linux_.cgroups_path, m->created->linux_.cgroups_path))
        a.linux_.cgroups_path = NULL;
    if (resources->cpu.quota && resources->cpu.quota->value == 0) /* In an update, 0 changes nothing instead. */
        resources->cpu.quota = nri_int_new(m->arena, -1);
    if (a.args.len && !a.args.items[0][0]) { /* An empty first argument is the removal mark. */
        a.args.items++;
        a.args.len--;
        (void)merge_claim(m, &(struct field_claim){ id, plugin, &args, NULL, true }, NULL);
    }
    if (adjustment_is_empty(&a))
        return 0;
    if (check_adjustment_support(&a, m->target, err) < 0)
        return err_wrap(err, "plugin \"%s\"", plugin);
    if (merge_claim_fields(m, (struct field_claim){ id, plugin, .field = nri_adjustment_fields }, &a, err) < 0)
        return err->code;
    if (merge_claim_fields(m, (struct field_claim){ id, plugin, .field = nri_resource_fields }, resources, err) < 0)
        return err->code;
    nri_container_adjust(m->created, &a, m->arena);
    nri_adjustment_add(&m->adjustment, &a, m->arena);
    m->adjusted_by = m->adjusted_by ? arena_printf(m->arena, "%s, %s", m->adjusted_by, plugin) : plugin;
    return 0;
}

/* ---- updates ---- */

int nri_merge_changes(struct nri_merge *m, const char *plugin, const struct nri_changes *changes, struct err *err)
{
    struct nri_update *accepted = arena_alloc(m->arena, (changes->updates.len + 1) * sizeof(*accepted));
    size_t len = 0;

    for (size_t i = 0; i < changes->updates.len; i++) {
        const struct nri_update *u = &changes->updates.items[i];
        const struct field_claim claim = { u->container_id, plugin, .field = nri_resource_fields };

        if (m->created && str_eq(u->container_id, m->created->id))
            return err_set(err, -EINVAL, "plugin \"%s\" asked update of \"%s\" during creation", plugin,
                           u->container_id);
        if (merge_claim_fields(m, claim, &u->linux_.resources, err) == 0)
            accepted[len++] = *u;
        else if (u->ignore_failure)
            err_clear(err);
        else
            return err->code;
    }
    NRI_APPEND(m->arena, m->changes.updates, accepted, len);
    NRI_APPEND(m->arena, m->changes.evictions, changes->evictions.items, changes->evictions.len);
    return 0;
}

void nri_merge_supersede(struct nri_merge *m, const struct nri_update *newer)
{
    for (size_t i = 0; i < m->changes.updates.len; i++) {
        struct nri_update *u = (struct nri_update *)(uintptr_t)&m->changes.updates.items[i];
        struct nri_resources copy;

        if (!str_eq(u->container_id, newer->container_id))
            continue;
        const struct json_bytes bytes = nri_encode(&nri_resources_message, &newer->linux_.resources, m->arena);
        if (nri_decode(&nri_resources_message, bytes, m->arena, &copy, NULL) == 0)
            nri_resources_overlay(&u->linux_.resources, &copy, m->arena);
    }
}

/* ---- owners ---- */

/* Makes room for one more element in a list that only this function has allocated, and returns that element. */
static void *owners_grow(void *member, size_t size, struct arena *arena)
{
    struct nri_list list;

    memcpy(&list, member, sizeof(list));
    if ((list.len & (list.len - 1)) == 0)
        list.items = array_join(arena, list.items, list.len, NULL, list.len + 1, size);
    list.len++;
    memcpy(member, &list, sizeof(list));
    return (char *)(uintptr_t)list.items + (list.len - 1) * size;
}

static void owners_add_claim(struct nri_field_owners *to, const struct field_claim *claim, struct arena *arena)
{
    const char *plugin = claim->is_removal ? arena_printf(arena, "-%s", claim->plugin) : claim->plugin;
    struct nri_compound_owner *compound = NULL;

    if (!claim->key) {
        struct nri_simple_owner *simple = owners_grow(&to->simple, sizeof(*simple), arena);

        *simple = (struct nri_simple_owner){ claim->field->number, plugin };
        return;
    }
    for (size_t i = 0; i < to->compound.len; i++)
        if (to->compound.items[i].field == claim->field->number)
            compound = (struct nri_compound_owner *)(uintptr_t)&to->compound.items[i];
    if (!compound)
        compound = owners_grow(&to->compound, sizeof(*compound), arena);
    compound->field = claim->field->number;
    struct json_pair *pair = owners_grow(&compound->keys.plugins, sizeof(*pair), arena);
    *pair = (struct json_pair){ claim->key, plugin };
}

struct nri_owners nri_merge_owners(const struct nri_merge *m)
{
    struct nri_container_owners *all = arena_alloc(m->arena, (map_len(&m->claims) + 1) * sizeof(*all));
    AUTO(map_done) struct map by_id = MAP_INIT;
    const struct field_claim *claim;

    map_each(claim, &m->claims) {
        struct nri_container_owners *owners = map_get(&by_id, claim->container_id);

        if (!owners) {
            owners = &all[map_len(&by_id)];
            owners->container_id = claim->container_id;
            (void)map_put(&by_id, claim->container_id, owners);
        }
        owners_add_claim(&owners->fields, claim, m->arena);
    }
    return (struct nri_owners){ .containers = { all, map_len(&by_id) } };
}
