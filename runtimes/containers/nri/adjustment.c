/* SPDX-License-Identifier: Apache-2.0 */
/* adjustment.c - applies an adjustment to a container or to another adjustment. Pure. */
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "fields.h"

#define AT(member)           offsetof(struct nri_adjustment, member)
#define IN_CONTAINER(member) offsetof(struct nri_container, member)
#define LIST(member)         NRI_KEYED_LIST, AT(member), sizeof(*((struct nri_adjustment *)0)->member.items)
#define POINTER(member)      NRI_POINTER, AT(member), 0

const struct nri_field nri_adjustment_fields[] = {
    { 1, "Annotations", LIST(annotations), IN_CONTAINER(annotations), NRI_TARGET_SPIN },
    { 2, "Mounts", LIST(mounts), IN_CONTAINER(mounts), NRI_TARGET_WASM },
    { NRI_FIELD_HOOKS, "OciHooks", NRI_SPECIAL, 0, 0, 0, NRI_TARGET_OCI },
    { 4, "Devices", LIST(linux_.devices), IN_CONTAINER(linux_.devices), NRI_TARGET_OCI },
    { 5, "CdiDevices", LIST(cdi_devices), 0, NRI_TARGET_OCI },
    { 6, "Env", LIST(env), 0, NRI_TARGET_WASM },
    { NRI_FIELD_ARGS, "Args", NRI_SPECIAL, 0, 0, 0, NRI_TARGET_WASM },
    { 28, "CgroupsPath", NRI_STRING, AT(linux_.cgroups_path), 0, 0, NRI_TARGET_NONE },
    { 29, "OomScoreAdj", POINTER(linux_.oom_score_adj), IN_CONTAINER(linux_.oom_score_adj), NRI_TARGET_SPIN },
    { 30, "Rlimits", LIST(rlimits), IN_CONTAINER(rlimits), NRI_TARGET_SPIN },
    { 31, "IoPriority", POINTER(linux_.io_priority), IN_CONTAINER(linux_.io_priority), NRI_TARGET_OARSMAN_RUN },
    { NRI_FIELD_SECCOMP, "SeccompPolicy", POINTER(linux_.seccomp_policy), IN_CONTAINER(linux_.seccomp_policy),
      NRI_TARGET_OCI },
    { NRI_FIELD_NAMESPACE, "Namespace", LIST(linux_.namespaces), IN_CONTAINER(linux_.namespaces), NRI_TARGET_OCI },
    { NRI_FIELD_SYSCTL, "Sysctl", LIST(linux_.sysctl), IN_CONTAINER(linux_.sysctl), NRI_TARGET_OCI },
    { 35, "LinuxNetDevices", LIST(linux_.net_devices), 0, NRI_TARGET_NONE },
    { 36, "LinuxSched", POINTER(linux_.scheduler), IN_CONTAINER(linux_.scheduler), NRI_TARGET_OARSMAN_RUN },
    { 37, "Rdt", NRI_SPECIAL, 0, 0, 0, NRI_TARGET_NONE },
    { 40, "MemoryPolicy", POINTER(linux_.memory_policy), 0, NRI_TARGET_OARSMAN_RUN },
    { .name = NULL },
};

/* ---- fields ---- */

struct nri_list nri_field_list(const struct nri_field *f, const void *message)
{
    struct nri_list list = { .len = 0 };

    if (f->shape == NRI_KEYED_LIST)
        memcpy(&list, (const char *)message + f->offset, sizeof(list));
    return list;
}

const char *nri_field_key(const struct nri_field *f, struct nri_list list, size_t i)
{
    return *(const char *const *)(const void *)(list.items + i * f->element_bytes);
}

static bool special_field_is_set(const struct nri_field *f, const struct nri_adjustment *a)
{
    const struct nri_rdt *rdt = &a->linux_.rdt;

    if (f->number == NRI_FIELD_HOOKS)
        return oci_hooks_len(&a->hooks) > 0;
    if (f->number == NRI_FIELD_ARGS)
        return a->args.len > 0;
    const bool enables_monitoring = rdt->enable_monitoring && rdt->enable_monitoring->value;
    return rdt->clos_id || rdt->schemata.len || enables_monitoring;
}

bool nri_field_is_set(const struct nri_field *f, const void *message)
{
    const char *pointer;

    if (f->shape == NRI_SPECIAL)
        return special_field_is_set(f, message);
    if (f->shape == NRI_KEYED_LIST)
        return nri_field_list(f, message).len > 0;
    memcpy(&pointer, (const char *)message + f->offset, sizeof(pointer));
    return f->shape == NRI_STRING ? !str_empty(pointer) : pointer != NULL;
}

static struct nri_list edit_keyed_list(const struct nri_field *f, struct nri_list old, struct nri_list edits,
                                       bool keep_marks, struct arena *arena)
{
    const size_t size = f->element_bytes;
    char *items = arena_alloc(arena, (old.len + edits.len) * size);
    AUTO(map_done) struct map edited = MAP_INIT;
    size_t len = 0;

    for (size_t i = 0; i < edits.len; i++) {
        const char *key = nri_field_key(f, edits, i);

        (void)map_put(&edited, key[0] == '-' ? key + 1 : key, items);
    }
    for (size_t i = 0; i < old.len; i++)
        if (!map_get(&edited, nri_field_key(f, old, i)))
            memcpy(items + len++ * size, old.items + i * size, size);
    for (size_t i = 0; i < edits.len; i++)
        if (keep_marks || nri_field_key(f, edits, i)[0] != '-')
            memcpy(items + len++ * size, edits.items + i * size, size);
    return (struct nri_list){ items, len };
}

void nri_field_apply(const struct nri_field *f, const void *message, void *to, bool keep_marks, struct arena *arena)
{
    struct nri_list list;

    if (f->shape == NRI_SPECIAL || !nri_field_is_set(f, message))
        return;
    if (f->shape != NRI_KEYED_LIST) {
        memcpy(to, (const char *)message + f->offset, sizeof(void *));
        return;
    }
    memcpy(&list, to, sizeof(list));
    list = edit_keyed_list(f, list, nri_field_list(f, message), keep_marks, arena);
    memcpy(to, &list, sizeof(list));
}

/* ---- adjustments ---- */

static void append_all_hooks(struct oci_hooks *to, const struct oci_hooks *more, struct arena *arena)
{
    NRI_APPEND(arena, to->prestart, more->prestart.items, more->prestart.len);
    NRI_APPEND(arena, to->create_runtime, more->create_runtime.items, more->create_runtime.len);
    NRI_APPEND(arena, to->create_container, more->create_container.items, more->create_container.len);
    NRI_APPEND(arena, to->start_container, more->start_container.items, more->start_container.len);
    NRI_APPEND(arena, to->poststart, more->poststart.items, more->poststart.len);
    NRI_APPEND(arena, to->poststop, more->poststop.items, more->poststop.len);
}

static void adjust_environment(struct nri_container *c, const struct json_map *edits, struct arena *arena)
{
    static const struct nri_field variables = { .shape = NRI_KEYED_LIST, .element_bytes = sizeof(struct json_pair) };
    struct json_pair *pairs = arena_alloc(arena, (c->env.len + 1) * sizeof(*pairs));
    const char **items = arena_alloc(arena, (c->env.len + edits->len) * sizeof(*items));
    struct json_map env = { pairs, c->env.len };

    for (size_t i = 0; i < c->env.len; i++) {
        const char *text = c->env.items[i];
        const size_t len = strcspn(text, "=");
        const char *value = text[len] == '=' ? text + len + 1 : "";

        pairs[i] = (struct json_pair){ arena_strndup(arena, text, len), value };
    }
    nri_field_apply(&variables, edits, &env, false, arena);
    c->env.items = items;
    c->env.len = 0;
    for (size_t i = 0; i < env.len; i++)
        if (env.items[i].key[0])
            items[c->env.len++] = arena_printf(arena, "%s=%s", env.items[i].key, env.items[i].value);
}

static void add_resources_and_rules(struct nri_resources *to, const struct nri_resources *by, struct arena *arena)
{
    nri_resources_overlay(to, by, arena);
    NRI_APPEND(arena, to->devices, by->devices.items, by->devices.len);
}

void nri_container_adjust(struct nri_container *c, const struct nri_adjustment *by, struct arena *arena)
{
    for (const struct nri_field *f = nri_adjustment_fields; f->name; f++)
        if (f->container_offset)
            nri_field_apply(f, by, (char *)c + f->container_offset, false, arena);
    if (by->env.len)
        adjust_environment(c, &by->env, arena);
    if (by->args.len) {
        c->args.items = by->args.items;
        c->args.len = by->args.len;
    }
    append_all_hooks(&c->hooks, &by->hooks, arena);
    add_resources_and_rules(&c->linux_.resources, &by->linux_.resources, arena);
}

void nri_adjustment_add(struct nri_adjustment *sum, const struct nri_adjustment *then, struct arena *arena)
{
    for (const struct nri_field *f = nri_adjustment_fields; f->name; f++)
        nri_field_apply(f, then, (char *)sum + f->offset, true, arena);
    if (then->args.len)
        sum->args = then->args;
    append_all_hooks(&sum->hooks, &then->hooks, arena);
    add_resources_and_rules(&sum->linux_.resources, &then->linux_.resources, arena);
}
