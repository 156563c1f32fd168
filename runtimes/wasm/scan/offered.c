/* SPDX-License-Identifier: Apache-2.0 */
/*
 * offered.c - what this node offers to modules.
 *
 * The tables repeat what the host's linker has (WASI 0.1, 0.2 and 0.3, wasi:http), so that a module that cannot run is
 * refused before it is compiled, with the names of the missing imports. Versions of WASI 0.2 and 0.3 are compatible in
 * both directions; an interface newer than the engine may have functions that the engine lacks.
 */
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "scan_private.h"

#define PREVIEW1 "wasi_snapshot_preview1."

static const char *const preview1[] = {
    "args_get",
    "args_sizes_get",
    "clock_res_get",
    "clock_time_get",
    "environ_get",
    "environ_sizes_get",
    "fd_advise",
    "fd_allocate",
    "fd_close",
    "fd_datasync",
    "fd_fdstat_get",
    "fd_fdstat_set_flags",
    "fd_fdstat_set_rights",
    "fd_filestat_get",
    "fd_filestat_set_size",
    "fd_filestat_set_times",
    "fd_pread",
    "fd_prestat_dir_name",
    "fd_prestat_get",
    "fd_pwrite",
    "fd_read",
    "fd_readdir",
    "fd_renumber",
    "fd_seek",
    "fd_sync",
    "fd_tell",
    "fd_write",
    "path_create_directory",
    "path_filestat_get",
    "path_filestat_set_times",
    "path_link",
    "path_open",
    "path_readlink",
    "path_remove_directory",
    "path_rename",
    "path_symlink",
    "path_unlink_file",
    "poll_oneoff",
    "proc_exit",
    "proc_raise",
    "random_get",
    "sched_yield",
    "sock_accept",
    "sock_recv",
    "sock_send",
    "sock_shutdown",
};

enum { WASI_2, WASI_3, WASI_NR };
static const struct {
    const char *prefix;
    uint64_t patch_max;
} versions[WASI_NR] = { [WASI_2] = { "0.2.", 12 }, [WASI_3] = { "0.3.", 9 } };

static const struct {
    const char *name;
    bool offered[WASI_NR];
} interfaces[] = {
    { "wasi:cli/environment", { true, true } },
    { "wasi:cli/exit", { true, true } },
    { "wasi:cli/stderr", { true, true } },
    { "wasi:cli/stdin", { true, true } },
    { "wasi:cli/stdout", { true, true } },
    { "wasi:cli/terminal-input", { true, true } },
    { "wasi:cli/terminal-output", { true, true } },
    { "wasi:cli/terminal-stderr", { true, true } },
    { "wasi:cli/terminal-stdin", { true, true } },
    { "wasi:cli/terminal-stdout", { true, true } },
    { "wasi:cli/types", { false, true } },
    { "wasi:clocks/monotonic-clock", { true, true } },
    { "wasi:clocks/system-clock", { false, true } },
    { "wasi:clocks/types", { false, true } },
    { "wasi:clocks/wall-clock", { true, false } },
    { "wasi:filesystem/preopens", { true, true } },
    { "wasi:filesystem/types", { true, true } },
    { "wasi:http/client", { false, true } },
    { "wasi:http/outgoing-handler", { true, false } },
    { "wasi:http/types", { true, true } },
    { "wasi:io/error", { true, false } },
    { "wasi:io/poll", { true, false } },
    { "wasi:io/streams", { true, false } },
    { "wasi:random/insecure", { true, true } },
    { "wasi:random/insecure-seed", { true, true } },
    { "wasi:random/random", { true, true } },
    { "wasi:sockets/instance-network", { true, false } },
    { "wasi:sockets/ip-name-lookup", { true, true } },
    { "wasi:sockets/network", { true, false } },
    { "wasi:sockets/tcp", { true, false } },
    { "wasi:sockets/tcp-create-socket", { true, false } },
    { "wasi:sockets/types", { false, true } },
    { "wasi:sockets/udp", { true, false } },
    { "wasi:sockets/udp-create-socket", { true, false } },
};

/* The host can call these exports. If a component has several of one kind, the earlier row is preferred. */
static const struct {
    enum wasm_kind kind;
    const char *interface;
    unsigned version; /* With WASI_NR, interface is the export's full name. */
} entries[] = {
    { WASM_COMMAND, "wasi:cli/run", WASI_3 },
    { WASM_COMMAND, "wasi:cli/run@0.3.0-rc-2026-03-15", WASI_NR },
    { WASM_COMMAND, "wasi:cli/run", WASI_2 },
    { WASM_COMMAND, "wasi:cli/run@0.2.0-rc-2023-11-10", WASI_NR },
    { WASM_COMMAND, "wasi:cli/run@0.2.0-rc-2023-10-18", WASI_NR },
    { WASM_HTTP, "wasi:http/handler", WASI_3 },
    { WASM_HTTP, "wasi:http/handler@0.3.0-rc-2026-03-15", WASI_NR },
    { WASM_HTTP, "wasi:http/incoming-handler", WASI_2 },
    { WASM_HTTP, "wasi:http/incoming-handler@0.2.0-rc-2023-11-10", WASI_NR },
    { WASM_HTTP, "wasi:http/incoming-handler@0.2.0-rc-2023-10-18", WASI_NR },
    { WASM_HTTP, "fermyon:spin/inbound-http", WASI_NR },
};

/* Toolkits of Spin and wasmCloud import their whole world, called or not. These may be imported; whether the host has
 * them decides each call (engine/host/src/imports.rs). */
static const char *const known[] = {
    "fermyon:spin/",  "spin:",         "wasi:blobstore/", "wasi:config/",
    "wasi:keyvalue/", "wasi:logging/", "wasi:otel/",      "wasmcloud:",
};

/* The host implements these among the known interfaces. tests/lint/interfaces.py compares both lists. */
static const char *const implemented[] = {
    "fermyon:spin/config",
    "fermyon:spin/http",
    "fermyon:spin/key-value",
    "fermyon:spin/key-value@2.0.0",
    "fermyon:spin/llm",
    "fermyon:spin/llm@2.0.0",
    "fermyon:spin/mqtt@2.0.0",
    "fermyon:spin/mysql",
    "fermyon:spin/mysql@2.0.0",
    "fermyon:spin/postgres",
    "fermyon:spin/postgres@2.0.0",
    "fermyon:spin/redis",
    "fermyon:spin/redis@2.0.0",
    "fermyon:spin/sqlite",
    "fermyon:spin/sqlite@2.0.0",
    "fermyon:spin/variables@2.0.0",
    "spin:key-value/key-value@3.0.0",
    "spin:mqtt/mqtt@3.0.0",
    "spin:mysql/mysql@3.0.0",
    "spin:postgres/postgres@3.0.0",
    "spin:postgres/postgres@4.0.0",
    "spin:postgres/postgres@4.1.0",
    "spin:postgres/postgres@4.2.0",
    "spin:redis/redis@3.0.0",
    "spin:sqlite/sqlite@3.0.0",
    "spin:sqlite/sqlite@3.1.0",
    "spin:variables/variables@3.0.0",
    "wasi:blobstore/blobstore@0.2.0-draft",
    "wasi:blobstore/container@0.2.0-draft",
    "wasi:blobstore/types@0.2.0-draft",
    "wasi:config/runtime@0.2.0-draft",
    "wasi:config/store@0.2.0-draft",
    "wasi:config/store@0.2.0-draft-2024-09-27",
    "wasi:config/store@0.2.0-rc.1",
    "wasi:keyvalue/atomics@0.2.0-draft",
    "wasi:keyvalue/atomics@0.2.0-draft2",
    "wasi:keyvalue/batch@0.2.0-draft",
    "wasi:keyvalue/batch@0.2.0-draft2",
    "wasi:keyvalue/store@0.2.0-draft",
    "wasi:keyvalue/store@0.2.0-draft2",
    "wasi:logging/logging",
    "wasi:logging/logging@0.1.0-draft",
    "wasi:otel/logs@0.2.0-rc.2",
    "wasi:otel/metrics@0.2.0-rc.2",
    "wasi:otel/tracing@0.2.0-rc.2",
};

/* The host has the interfaces of WASI in these drafts too (engine/host/src/snapshots). */
static const struct {
    const char *suffix;
    unsigned version;
} snapshots[] = {
    { "@0.2.0-rc-2023-10-18", WASI_2 },
    { "@0.2.0-rc-2023-11-10", WASI_2 },
    { "@0.3.0-rc-2026-03-15", WASI_3 },
};

static bool is_interface(const char *name, const char *interface)
{
    size_t len = strlen(interface);
    return strncmp(name, interface, len) == 0 && name[len] == '@';
}

/* WASI_NR: none that is offered. */
static unsigned wasi_version_of(const char *name)
{
    const char *version = strchr(name, '@');
    unsigned v = 0;
    uint64_t patch;
    while (version && v < WASI_NR &&
           !(str_has_prefix(version + 1, versions[v].prefix) &&
             str_to_u64(version + 1 + strlen(versions[v].prefix), versions[v].patch_max, &patch) == 0))
        v++;
    return version ? v : WASI_NR;
}

/* "0.3.0-rc-2026-03-15": interfaces as they were before they were final. */
static bool is_draft(const char *name)
{
    const char *version = strchr(name, '@');
    return version && str_has_prefix(name, "wasi:") && strchr(version, '-');
}

size_t offered_entry_rank(enum wasm_kind kind, const char *export)
{
    unsigned version = wasi_version_of(export);
    for (size_t i = 0; i < ARRAY_LEN(entries); i++)
        if (entries[i].kind == kind && entries[i].version == version &&
            (version == WASI_NR ? str_eq(export, entries[i].interface) : is_interface(export, entries[i].interface)))
            return ARRAY_LEN(entries) - i;
    return 0;
}

bool offered_entry_draft(const char *export)
{
    for (size_t i = 0; i < ARRAY_LEN(entries); i++)
        if (is_draft(export) && is_interface(export, entries[i].interface))
            return true;
    return false;
}

bool offered_otherwise(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(interfaces); i++)
        if (is_interface(name, interfaces[i].name))
            return true;
    return false;
}

static bool is_part_of_wasi(const char *name, unsigned version)
{
    for (size_t i = 0; version < WASI_NR && i < ARRAY_LEN(interfaces); i++)
        if (interfaces[i].offered[version] && is_interface(name, interfaces[i].name))
            return true;
    return false;
}

static bool is_known(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (str_has_prefix(name, known[i]))
            return true;
    return is_draft(name);
}

static bool offered_instance(const char *name)
{
    return is_part_of_wasi(name, wasi_version_of(name)) || is_known(name);
}

/* These interfaces have no functions, so they need no implementation. */
static bool has_only_types(const char *name)
{
    if (str_has_prefix(name, "fermyon:spin/") || str_has_prefix(name, "spin:"))
        return str_has_suffix(name, "-types") || strstr(name, "-types@") != NULL;
    return is_interface(name, "wasi:otel/types") || is_interface(name, "wasmcloud:messaging/types");
}

bool offered_as_stub(const char *name)
{
    if (!is_known(name) || has_only_types(name))
        return false;
    for (size_t i = 0; i < ARRAY_LEN(snapshots); i++)
        if (str_has_suffix(name, snapshots[i].suffix) && is_part_of_wasi(name, snapshots[i].version))
            return false;
    return !strings_have(implemented, ARRAY_LEN(implemented), name);
}

static bool is_preview1(const char *name)
{
    if (!str_has_prefix(name, PREVIEW1))
        return false;
    for (size_t i = 0; i < ARRAY_LEN(preview1); i++)
        if (str_eq(name + strlen(PREVIEW1), preview1[i]))
            return true;
    return false;
}

bool offered_import(bool component, const struct wasm_name *import)
{
    if (!component)
        return import->sort == WASM_SORT_FUNCTION && is_preview1(import->name);
    return import->sort == WASM_SORT_INSTANCE && offered_instance(import->name);
}
