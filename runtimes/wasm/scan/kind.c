/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kind.c - what a scanned module is run as, which export is called, and which imports it lacks.
 *
 * Among several versions of the entry point, the newest is called, because toolchains for WASI 0.3 leave only a stub
 * behind the 0.2 export. An unknown interface that contains only types needs no implementation. The scanner does not
 * resolve types, so it reports such an interface as missing, and the compiler then asks the engine.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "scan_private.h"

/* ---- a few of many names, for a message: "a, b (a memory) and 7 more" ---- */

#define LISTING_SHOWN      5
#define LISTING_NAME_BYTES 120 /* a longer name is cut */

struct listing {
    char text[LISTING_SHOWN * (LISTING_NAME_BYTES + 24) + 32];
    size_t len, shown, more;
};

static void listing_print(struct listing *l, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
static void listing_print(struct listing *l, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(l->text + l->len, sizeof(l->text) - l->len, fmt, ap);
    va_end(ap);
    if (n > 0)
        l->len += (size_t)n;
    if (l->len >= sizeof(l->text))
        l->len = sizeof(l->text) - 1;
}

/* note: NULL, or what stands in brackets. */
static void listing_add(struct listing *l, const char *name, const char *note)
{
    if (l->shown == LISTING_SHOWN) {
        l->more++;
        return;
    }
    listing_print(l, "%s%.*s%s", l->shown++ ? ", " : "", LISTING_NAME_BYTES, name,
                  strlen(name) > LISTING_NAME_BYTES ? "…" : "");
    if (note)
        listing_print(l, " (%s)", note);
}

static const char *listing_text(struct listing *l)
{
    if (l->shown == 0)
        return "nothing";
    if (l->more)
        listing_print(l, " and %zu more", l->more);
    l->more = 0;
    return l->text;
}

/* Functions of core modules and instances of components are the rule; any other name has its sort beside it. */
static void listing_add_names(struct listing *l, const struct wasm_names *names)
{
    static const char *const notes[WASM_SORT_NR] = {
        [WASM_SORT_TABLE] = "a table", [WASM_SORT_MEMORY] = "a memory",       [WASM_SORT_GLOBAL] = "a global",
        [WASM_SORT_TAG] = "a tag",     [WASM_SORT_MODULE] = "a module",       [WASM_SORT_VALUE] = "a value",
        [WASM_SORT_TYPE] = "a type",   [WASM_SORT_COMPONENT] = "a component",
    };
    for (size_t i = 0; i < names->len; i++) {
        enum wasm_sort sort = names->items[i].sort;
        listing_add(l, names->items[i].name, sort < WASM_SORT_NR ? notes[sort] : NULL);
    }
}

/* ---- kinds ---- */

static const struct {
    const char *name;
    const char *entry; /* the usual export: a function, or an interface */
} kinds[WASM_KIND_NR] = {
    [WASM_CORE] = { "core", "_start" },
    [WASM_COMMAND] = { "command", "wasi:cli/run" },
    [WASM_HTTP] = { "http", "wasi:http/incoming-handler" },
};

const char *wasm_kind_name(enum wasm_kind kind)
{
    return kinds[kind].name;
}

int wasm_kind_parse(const char *name, enum wasm_kind *ret)
{
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (str_eq(name, kinds[i].name)) {
            *ret = (enum wasm_kind)i;
            return 0;
        }
    return -EINVAL;
}

static int core_kind(const struct wasm_names *exports, enum wasm_kind *ret, struct err *err)
{
    bool callable = false;
    for (size_t i = 0; i < exports->len; i++) {
        const struct wasm_name *export = &exports->items[i];
        if (str_has_prefix(export->name, "proxy_abi_version_") || str_has_prefix(export->name, "proxy_on_"))
            return err_set(
                err, -EOPNOTSUPP,
                "module is a proxy-wasm filter (it exports %.100s): it runs inside a proxy, not as a container",
                export->name);
        callable |= export->sort == WASM_SORT_FUNCTION;
    }
    if (!callable) {
        struct listing list = { .len = 0 };
        listing_add_names(&list, exports);
        return err_set(err, -EOPNOTSUPP, "module has no function to call: it exports %s", listing_text(&list));
    }
    *ret = WASM_CORE;
    return 0;
}

static bool exports_entry(const struct wasm_names *exports, enum wasm_kind kind)
{
    for (size_t i = 0; i < exports->len; i++)
        if (exports->items[i].sort == WASM_SORT_INSTANCE && offered_entry_rank(kind, exports->items[i].name) > 0)
            return true;
    return false;
}

static int refuse_exports(const struct wasm_names *exports, const char *reason, struct err *err)
{
    struct listing list = { .len = 0 };
    for (size_t i = 0; i < exports->len; i++) {
        const char *name = exports->items[i].name;
        if (offered_entry_draft(name) && !offered_entry_rank(WASM_HTTP, name) &&
            !offered_entry_rank(WASM_COMMAND, name))
            return err_set(err, -EOPNOTSUPP,
                           "component is built for a draft of WASI (it exports %.100s): build it with a newer SDK",
                           name);
    }
    listing_add_names(&list, exports);
    return err_set(err, -EOPNOTSUPP, "%s: it exports %s", reason, listing_text(&list));
}

int wasm_scan_kind(const struct wasm_scan *scan, enum wasm_kind *ret, struct err *err)
{
    static const enum wasm_kind components[] = { WASM_HTTP, WASM_COMMAND }; /* the one that wins first */
    if (!scan->component)
        return core_kind(&scan->exports, ret, err);
    for (size_t k = 0; k < ARRAY_LEN(components); k++)
        if (exports_entry(&scan->exports, components[k])) {
            *ret = components[k];
            return 0;
        }
    return refuse_exports(
        &scan->exports, "component exports neither wasi:cli/run nor wasi:http/incoming-handler of WASI " WASI_VERSIONS,
        err);
}

/* ---- roles ---- */

static const struct {
    const char *name;
    enum wasm_kind kind, entry_kind;
    const char *mismatch;
    const char *handlers[2]; /* A message trigger calls one of these exports, instead of that of entry_kind. */
} roles[WASM_ROLE_NR] = {
    [WASM_ROLE_PLAIN] = { .name = "plain" },
    [WASM_ROLE_SPIN_HTTP] = { "spin-http", WASM_HTTP, WASM_HTTP,
                              .mismatch = "the http trigger needs an HTTP handler, or the wagi executor" },
    [WASM_ROLE_SPIN_WAGI] = { "spin-wagi", WASM_HTTP, WASM_COMMAND, .mismatch = "the wagi executor needs a command" },
    [WASM_ROLE_SPIN_COMMAND] = { "spin-command", WASM_COMMAND, WASM_COMMAND,
                                 .mismatch = "the command trigger needs a command" },
    [WASM_ROLE_SPIN_TASK] = { "spin-task", WASM_HTTP, WASM_COMMAND, .mismatch = "the command trigger needs a command" },
    [WASM_ROLE_SPIN_REDIS] = { "spin-redis", WASM_HTTP, WASM_HTTP,
                               .mismatch = "the redis trigger needs a Redis handler",
                               .handlers = { "spin:redis/inbound-redis@3.0.0", "fermyon:spin/inbound-redis" } },
    [WASM_ROLE_SPIN_MQTT] = { "spin-mqtt", WASM_HTTP, WASM_HTTP, .mismatch = "the mqtt trigger needs an MQTT handler",
                              .handlers = { "handle-message" } },
};

const char *wasm_role_name(enum wasm_role role)
{
    return roles[role].name;
}

int wasm_role_parse(const char *name, enum wasm_role *ret)
{
    for (size_t i = 0; i < ARRAY_LEN(roles); i++)
        if (str_eq(name, roles[i].name)) {
            *ret = (enum wasm_role)i;
            return 0;
        }
    return -EINVAL;
}

static bool is_message_handler(enum wasm_role role, const char *export)
{
    return strings_have(roles[role].handlers, ARRAY_LEN(roles[role].handlers), export);
}

static bool fits_role(const struct wasm_scan *scan, enum wasm_role role)
{
    for (size_t i = 0; scan->component && i < scan->exports.len; i++)
        if (is_message_handler(role, scan->exports.items[i].name))
            return true;
    return !roles[role].handlers[0] && exports_entry(&scan->exports, roles[role].entry_kind);
}

int wasm_role_kind(enum wasm_role role, const struct wasm_scan *scan, enum wasm_kind *ret, struct err *err)
{
    if (role == WASM_ROLE_PLAIN)
        return wasm_scan_kind(scan, ret, err);
    if (!fits_role(scan, role))
        return refuse_exports(&scan->exports, roles[role].mismatch, err);
    *ret = roles[role].kind;
    return 0;
}

bool wasm_role_is_command(enum wasm_role role)
{
    return roles[role].entry_kind == WASM_COMMAND;
}

int wasm_role_entry(enum wasm_role role, enum wasm_kind kind, const struct rt_strings *exports, const char *function,
                    const char **ret, struct err *err)
{
    for (size_t i = 0; i < exports->len; i++)
        if (is_message_handler(role, exports->items[i])) {
            *ret = exports->items[i];
            return 0;
        }
    return wasm_entry(role == WASM_ROLE_PLAIN ? kind : roles[role].entry_kind, exports, function, ret, err);
}

/* ---- the export to call ---- */

/* The functions of a component have types of their own, which a caller must know. Only the type of its world's function
 * is known here. */
static size_t entry_rank(enum wasm_kind kind, const char *export, const char *function)
{
    if (kind == WASM_CORE)
        return str_eq(export, str_or(function, kinds[kind].entry));
    return str_empty(function) || str_eq(export, function) ? offered_entry_rank(kind, export) : 0;
}

int wasm_entry(enum wasm_kind kind, const struct rt_strings *exports, const char *function, const char **ret,
               struct err *err)
{
    struct listing list = { .len = 0 };
    size_t best = 0;
    for (size_t i = 0; i < exports->len; i++) {
        size_t rank = entry_rank(kind, exports->items[i], function);
        if (rank > best) {
            *ret = exports->items[i];
            best = rank;
        }
        listing_add(&list, exports->items[i], NULL);
    }
    if (best > 0)
        return 0;
    if (kind != WASM_CORE && !str_empty(function))
        return err_set(err, -EINVAL, "%.200s cannot be called: the component's entry point is %s, and it exports %s",
                       function, kinds[kind].entry, listing_text(&list));
    return err_set(err, -EINVAL, "%s does not export the entry point %.200s: it exports %s",
                   kind == WASM_CORE ? "module" : "component", str_or(function, kinds[kind].entry),
                   listing_text(&list));
}

/* ---- missing imports ---- */

int wasm_imports_missing(const struct wasm_scan *scan, struct arena *arena, struct wasm_names *ret, struct err *err)
{
    AUTO(map_done) struct map seen = MAP_INIT;
    struct wasm_name *items = arena_alloc(arena, scan->imports.len * sizeof(*items));
    size_t len = 0;
    if (!items)
        return err_set(err, -E2BIG, "the list of imports exceeds the memory limit");
    for (size_t i = 0; i < scan->imports.len; i++) {
        const struct wasm_name *import = &scan->imports.items[i];
        if (!offered_import(scan->component, import) && !map_put(&seen, import->name, items))
            items[len++] = *import;
    }
    *ret = (struct wasm_names){ items, len };
    return 0;
}

char *wasm_imports_stubbed(const struct rt_strings *imports)
{
    struct listing list = { .len = 0 };
    for (size_t i = 0; i < imports->len; i++)
        if (offered_as_stub(imports->items[i]))
            listing_add(&list, imports->items[i], NULL);
    return list.shown > 0 ? xstrdup(listing_text(&list)) : NULL;
}

int wasm_imports_refuse(const struct wasm_names *missing, struct err *err)
{
    struct listing list = { .len = 0 };
    bool other_version = false, unstable = false;
    for (size_t i = 0; i < missing->len; i++) {
        other_version |= offered_otherwise(missing->items[i].name);
        unstable |= str_has_prefix(missing->items[i].name, "wasi_unstable.");
    }
    listing_add_names(&list, missing);
    return err_set(err, -EOPNOTSUPP, "module needs imports that this node does not offer: %s%s%s", listing_text(&list),
                   other_version ? " (it supports WASI " WASI_VERSIONS ")" : "",
                   unstable ? " (wasi_unstable predates WASI 0.1: build the module for wasi_snapshot_preview1)" : "");
}
