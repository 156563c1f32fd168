/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.c - reads the format, imports, exports and initial memory of a binary, and of everything else only the length.
 *
 * Specs: WebAssembly Core Specification, "Binary Format", "Modules"; memories with 64-bit addresses and with pages of
 * another size as in the proposals of these names; Component Model, design/mvp/Binary.md, "Import and Export
 * Definitions", at a component's top level.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "wasm/scan.h"

/*
 * ---- numbers and names out of a binary, never beyond its end ----
 *
 * After an error a reader is bad, and stays so: every further read gives 0 and moves nothing. So a sequence of reads
 * needs one check at its end, and a loop over a stranger's count one in its condition.
 */

struct reader {
    const uint8_t *at, *end;
    bool bad;
};

static bool reader_ready(struct reader *r, size_t len)
{
    if (!r->bad && (size_t)(r->end - r->at) < len)
        r->bad = true;
    return !r->bad;
}

static bool reader_more(const struct reader *r)
{
    return !r->bad && r->at < r->end;
}

static uint8_t reader_u8(struct reader *r)
{
    return reader_ready(r, 1) ? *r->at++ : 0;
}

/* LEB128. A value that does not fit makes the reader bad. */
static uint64_t unsigned_leb(struct reader *r, unsigned bits)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < bits; shift += 7) {
        uint8_t byte = reader_u8(r);
        uint64_t part = byte & 0x7f;
        unsigned left = bits - shift;
        if (left < 7 && part >> left)
            break; /* does not fit */
        value |= part << shift;
        if (!(byte & 0x80))
            return r->bad ? 0 : value;
    }
    r->bad = true;
    return 0;
}

static uint32_t reader_u32(struct reader *r)
{
    return (uint32_t)unsigned_leb(r, 32);
}

static uint64_t reader_u64(struct reader *r)
{
    return unsigned_leb(r, 64);
}

struct name_part {
    const char *data; /* borrowed, not NUL-terminated */
    size_t len;
};

static struct name_part reader_name(struct reader *r) /* its length, then that many bytes */
{
    size_t len = reader_u32(r);
    struct name_part name = { (const char *)r->at, reader_ready(r, len) ? len : 0 };
    r->at += name.len;
    return name;
}

/* The next len bytes as a reader of their own; r goes on behind them. */
static struct reader reader_slice(struct reader *r, size_t len)
{
    struct reader slice = { .at = r->at, .end = r->at };
    if (!reader_ready(r, len)) {
        slice.bad = true;
        return slice;
    }
    r->at += len;
    slice.end = r->at;
    return slice;
}

/* ---- a scan under way: sections one after the other, names into growing lists ---- */

struct name_list {
    const char *what; /* "imports", "exports" */
    struct wasm_name *items;
    size_t len, cap, max;
};
struct scanning {
    struct arena *arena;
    struct name_list imports, exports;
    size_t name_bytes; /* of both together, so far */
    uint64_t memory_min_bytes;
    struct err *err;
};
enum { SCAN_ENOUGH = 1 }; /* of a section: nothing behind it is needed */

static int scan_malformed(struct scanning *s, const char *what)
{
    return err_set(s->err, -EINVAL, "malformed WebAssembly module: %s", what);
}

/* Names come from strangers: bytes that would upset a terminal or a C string become '?'. */
static void copy_visible(char *to, struct name_part from)
{
    for (size_t i = 0; i < from.len; i++) {
        unsigned char c = (unsigned char)from.data[i];
        to[i] = (char)(c < ' ' || c == 0x7f ? '?' : c);
    }
}

static int scan_grow(struct scanning *s, struct name_list *list)
{
    size_t cap = list->cap ? 2 * list->cap : 16;
    struct wasm_name *items = arena_alloc(s->arena, cap * sizeof(*items));
    if (!items)
        return -E2BIG;
    if (list->len)
        memcpy(items, list->items, list->len * sizeof(*items));
    list->items = items;
    list->cap = cap;
    return 0;
}

/* Adds "module.name", or "name" when module is NULL. */
static int scan_add(struct scanning *s, struct name_list *list, const struct name_part *module, struct name_part name,
                    enum wasm_sort sort)
{
    size_t front = module ? module->len + 1 : 0, bytes = front + name.len;
    if (list->len >= list->max)
        return err_set(s->err, -E2BIG, "module has more than %zu %s", list->max, list->what);
    if (bytes > LIMIT_WASM_NAME_BYTES)
        return err_set(s->err, -E2BIG, "module has a name of more than %llu bytes among its %s", LIMIT_WASM_NAME_BYTES,
                       list->what);
    s->name_bytes += bytes;
    if (s->name_bytes > LIMIT_WASM_NAMES_BYTES)
        return err_set(s->err, -E2BIG, "module has import and export names that total more than %llu bytes",
                       LIMIT_WASM_NAMES_BYTES);
    char *text = arena_alloc(s->arena, bytes + 1);
    if (!text || (list->len == list->cap && scan_grow(s, list) < 0))
        return err_set(s->err, -E2BIG, "the module's %s exceed the memory limit", list->what);
    if (module) {
        copy_visible(text, *module);
        text[module->len] = '.';
    }
    copy_visible(text + front, name);
    list->items[list->len++] = (struct wasm_name){ .name = text, .sort = sort };
    return 0;
}

/* ---- core modules ---- */

enum { CORE_IMPORT = 2, CORE_MEMORY = 5, CORE_EXPORT = 7 };
enum { LIMITS_MAX = 1, LIMITS_64 = 4, LIMITS_PAGE_SIZE = 8, LIMITS_KNOWN = 15 };
#define PAGE_SIZE_LOG2 16

static uint64_t shifted(uint64_t value, uint32_t bits)
{
    return bits >= 64 || (value << bits) >> bits != value ? UINT64_MAX : value << bits;
}

static uint64_t read_limits_bytes(struct reader *r) /* of the smallest size, for a memory */
{
    uint8_t flags = reader_u8(r);
    uint32_t page_log2 = PAGE_SIZE_LOG2;
    if (flags & ~LIMITS_KNOWN)
        r->bad = true;
    uint64_t min = flags & LIMITS_64 ? reader_u64(r) : reader_u32(r);
    if (flags & LIMITS_MAX)
        (void)(flags & LIMITS_64 ? reader_u64(r) : reader_u32(r));
    if (flags & LIMITS_PAGE_SIZE)
        page_log2 = reader_u32(r);
    return shifted(min, page_log2);
}

static void read_memory(struct scanning *s, struct reader *r)
{
    uint64_t bytes = read_limits_bytes(r), sum = s->memory_min_bytes + bytes;
    s->memory_min_bytes = sum < bytes ? UINT64_MAX : sum;
}

static void read_value_type(struct reader *r)
{
    uint8_t byte = reader_u8(r);
    if (byte == 0x63 || byte == 0x64) /* (ref null? heap type): a signed number, whose length is all that counts */
        for (unsigned n = 0; n < 5 && reader_u8(r) & 0x80; n++)
            ;
}

static void read_import_type(struct scanning *s, struct reader *r, uint8_t kind)
{
    switch (kind) {
    case 0: /* a function: its type */
        (void)reader_u32(r);
        break;
    case 1:
        read_value_type(r);
        (void)read_limits_bytes(r);
        break;
    case 2:
        read_memory(s, r);
        break;
    case 3: /* a global: and whether it can change */
        read_value_type(r);
        (void)reader_u8(r);
        break;
    case 4: /* a tag: an attribute and a type */
        (void)reader_u8(r);
        (void)reader_u32(r);
        break;
    default:
        r->bad = true;
        break;
    }
}

static const enum wasm_sort core_sorts[] = { WASM_SORT_FUNCTION, WASM_SORT_TABLE, WASM_SORT_MEMORY, WASM_SORT_GLOBAL,
                                             WASM_SORT_TAG };

static int read_core_imports(struct scanning *s, struct reader *r)
{
    for (uint32_t n = reader_u32(r); n && !r->bad; n--) {
        struct name_part module = reader_name(r), name = reader_name(r);
        uint8_t kind = reader_u8(r);
        read_import_type(s, r, kind);
        if (r->bad)
            break;
        int rc = scan_add(s, &s->imports, &module, name, core_sorts[kind]);
        if (rc < 0)
            return rc;
    }
    return r->bad ? scan_malformed(s, "its imports cannot be read") : 0;
}

static int read_memories(struct scanning *s, struct reader *r)
{
    for (uint32_t n = reader_u32(r); n && !r->bad; n--)
        read_memory(s, r);
    return r->bad ? scan_malformed(s, "its memories cannot be read") : 0;
}

static int read_core_exports(struct scanning *s, struct reader *r)
{
    for (uint32_t n = reader_u32(r); n && !r->bad; n--) {
        struct name_part name = reader_name(r);
        uint8_t kind = reader_u8(r);
        (void)reader_u32(r);
        if (kind >= ARRAY_LEN(core_sorts))
            r->bad = true;
        if (r->bad)
            break;
        int rc = scan_add(s, &s->exports, NULL, name, core_sorts[kind]);
        if (rc < 0)
            return rc;
    }
    return r->bad ? scan_malformed(s, "its exports cannot be read") : SCAN_ENOUGH;
}

/* Unknown sections are passed over: the engine judges them. */
static int scan_core_section(struct scanning *s, uint8_t id, struct reader *body)
{
    switch (id) {
    case CORE_IMPORT:
        return read_core_imports(s, body);
    case CORE_MEMORY:
        return read_memories(s, body);
    case CORE_EXPORT: /* sections stand in the order of their numbers: what follows is code */
        return read_core_exports(s, body);
    default:
        return 0;
    }
}

/* ---- components ---- */

enum { COMPONENT_IMPORT = 10, COMPONENT_EXPORT = 11, CORE_MODULE = 0x11 };

/* What a name may stand for; the number is the byte in the binary. */
static const enum wasm_sort component_sorts[] = { WASM_SORT_MODULE, WASM_SORT_FUNCTION,  WASM_SORT_VALUE,
                                                  WASM_SORT_TYPE,   WASM_SORT_COMPONENT, WASM_SORT_INSTANCE };

static enum wasm_sort read_sort(struct reader *r)
{
    uint8_t byte = reader_u8(r);
    if (byte >= ARRAY_LEN(component_sorts) || (byte == 0 && reader_u8(r) != CORE_MODULE)) {
        r->bad = true;
        return WASM_SORT_NR;
    }
    return component_sorts[byte];
}

/* A type, of which only the length matters: a number, but for types themselves (equal to that one, or a resource). */
static enum wasm_sort read_component_description(struct reader *r)
{
    enum wasm_sort sort = read_sort(r);
    if (sort == WASM_SORT_TYPE && reader_u8(r) != 0)
        return sort;
    (void)reader_u32(r);
    return sort;
}

static struct name_part read_component_name(struct reader *r)
{
    if (reader_u8(r) > 1) /* 0 and, in older components, 1 before the name of an interface */
        r->bad = true;
    return reader_name(r);
}

static int read_component_imports(struct scanning *s, struct reader *r)
{
    for (uint32_t n = reader_u32(r); n && !r->bad; n--) {
        struct name_part name = read_component_name(r);
        enum wasm_sort sort = read_component_description(r);
        if (r->bad)
            break;
        int rc = scan_add(s, &s->imports, NULL, name, sort);
        if (rc < 0)
            return rc;
    }
    return r->bad ? scan_malformed(s, "its imports cannot be read") : 0;
}

static int read_component_exports(struct scanning *s, struct reader *r)
{
    for (uint32_t n = reader_u32(r); n && !r->bad; n--) {
        struct name_part name = read_component_name(r);
        enum wasm_sort sort = read_sort(r);
        (void)reader_u32(r);
        uint8_t described = reader_u8(r);
        if (described)
            (void)read_component_description(r);
        if (r->bad || described > 1)
            return scan_malformed(s, "its exports cannot be read");
        int rc = scan_add(s, &s->exports, NULL, name, sort);
        if (rc < 0)
            return rc;
    }
    return r->bad ? scan_malformed(s, "its exports cannot be read") : 0;
}

static int scan_component_section(struct scanning *s, uint8_t id, struct reader *body)
{
    if (id == COMPONENT_IMPORT)
        return read_component_imports(s, body);
    return id == COMPONENT_EXPORT ? read_component_exports(s, body) : 0;
}

/* ---- any binary ---- */

static const uint8_t magic[4] = { 0x00, 0x61, 0x73, 0x6d }, elf[4] = { 0x7f, 0x45, 0x4c, 0x46 };
static const uint8_t core_version[4] = { 1, 0, 0, 0 }, component_version[4] = { 0x0d, 0, 1, 0 };

enum wasm_format wasm_format(const void *data, size_t len)
{
    const uint8_t *bytes = data;
    if (len >= sizeof(elf) && memcmp(bytes, elf, sizeof(elf)) == 0)
        return WASM_FORMAT_ELF;
    if (len < WASM_FORMAT_BYTES || memcmp(bytes, magic, sizeof(magic)) != 0)
        return WASM_FORMAT_OTHER;
    if (memcmp(bytes + 4, core_version, 4) == 0)
        return WASM_FORMAT_MODULE;
    return memcmp(bytes + 4, component_version, 4) == 0 ? WASM_FORMAT_COMPONENT : WASM_FORMAT_OTHER;
}

static int refuse_format(const uint8_t *data, size_t len, struct err *err)
{
    char shown[3 * WASM_FORMAT_BYTES + 1] = "";
    if (wasm_format(data, len) == WASM_FORMAT_ELF)
        return err_set(err, -EOPNOTSUPP,
                       "compiled code (an ELF file) instead of a WebAssembly module: "
                       "this node runs only code that it has compiled");
    if (len == 0)
        return err_set(err, -EINVAL, "not a WebAssembly module: it is empty");
    for (size_t i = 0; i < len && i < WASM_FORMAT_BYTES; i++)
        (void)snprintf(shown + strlen(shown), 4, i ? " %02x" : "%02x", data[i]);
    if (len >= WASM_FORMAT_BYTES && memcmp(data, magic, sizeof(magic)) == 0)
        return err_set(err, -EOPNOTSUPP, "unknown WebAssembly binary version: the module starts with %s", shown);
    return err_set(err, -EINVAL, "not a WebAssembly module: it starts with %s", shown);
}

int wasm_scan(const void *data, size_t len, struct arena *arena, struct wasm_scan *ret, struct err *err)
{
    enum wasm_format format = wasm_format(data, len);
    if (format != WASM_FORMAT_MODULE && format != WASM_FORMAT_COMPONENT)
        return refuse_format(data, len, err);
    const uint8_t *bytes = data;
    struct reader r = { .at = bytes + WASM_FORMAT_BYTES, .end = bytes + len };
    struct scanning s = {
        .arena = arena,
        .imports = { .what = "imports", .max = LIMIT_WASM_IMPORTS },
        .exports = { .what = "exports", .max = LIMIT_WASM_EXPORTS },
        .err = err,
    };
    for (int rc = 0; rc != SCAN_ENOUGH && reader_more(&r);) {
        uint8_t id = reader_u8(&r);
        struct reader body = reader_slice(&r, reader_u32(&r));
        if (r.bad)
            return scan_malformed(&s, "a section is truncated");
        rc = format == WASM_FORMAT_COMPONENT ? scan_component_section(&s, id, &body) : scan_core_section(&s, id, &body);
        if (rc < 0)
            return rc;
    }
    *ret = (struct wasm_scan){
        .component = format == WASM_FORMAT_COMPONENT,
        .imports = { s.imports.items, s.imports.len },
        .exports = { s.exports.items, s.exports.len },
        .memory_min_bytes = s.memory_min_bytes,
    };
    return 0;
}
