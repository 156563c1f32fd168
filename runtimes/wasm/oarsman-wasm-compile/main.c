/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.c - oarsman-wasm-compile, the only program that reads and compiles Wasm modules.
 *
 *   oarsman-wasm-compile [--text] [--role ROLE] [--describe FD] [--memory BYTES] <module >code
 *   oarsman-wasm-compile --toml-to-json [--memory BYTES] <toml >json
 *   oarsman-wasm-compile --version
 *
 * On success compiled code on stdout, and on descriptor FD one JSON object about the module (description.h); else one
 * line on stderr and exit code 1. --text: the text format is accepted, too. --version: the engine and its settings;
 * code compiled with others cannot be used.
 */
#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <wasmtime.h>
#include <wasmtime/component.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "confine.h"
#include "convert.h"
#include "description.h"
#include "engine_config.h"
#include "wasm/scan.h"

struct arguments {
    bool version, text, toml;
    enum wasm_role role;
    int64_t describe_fd; /* -1: no description */
    uint64_t memory_max_bytes;
};

static int compile_parse(char **argv, struct arguments *a, struct err *err)
{
    for (char **arg = argv + 1; *arg; arg++) {
        if (str_eq(*arg, "--version"))
            a->version = true;
        else if (str_eq(*arg, "--text"))
            a->text = true;
        else if (str_eq(*arg, "--toml-to-json"))
            a->toml = true;
        else if (str_eq(*arg, "--role") && arg[1] && wasm_role_parse(arg[1], &a->role) == 0)
            arg++;
        else if (str_eq(*arg, "--describe") && arg[1] && str_to_i64(arg[1], 3, 1023, &a->describe_fd) == 0)
            arg++;
        else if (str_eq(*arg, "--memory") && arg[1] && str_to_u64(arg[1], UINT64_MAX, &a->memory_max_bytes) == 0)
            arg++;
        else
            return err_set(
                err, -EINVAL,
                "usage: oarsman-wasm-compile [--text] [--role ROLE] [--describe FD] [--memory BYTES] <module "
                ">code, --toml-to-json <toml >json, or --version; invalid argument: %.100s",
                *arg);
    }
    return 0;
}

/* The engine reports a heading and, below it, causes on lines of their own. */
static void compile_one_line(const char *from, size_t len, char *to, size_t to_bytes)
{
    size_t n = 0;
    bool gap = false;
    for (size_t i = 0; i < len && n + 2 < to_bytes; i++) {
        unsigned char c = (unsigned char)from[i];
        if (c <= ' ' || c == 0x7f) {
            gap = n > 0;
            continue;
        }
        if (gap)
            to[n++] = ' ';
        gap = false;
        to[n++] = (char)c;
    }
    to[n] = '\0';
}

/* Takes the engine's error: its message on one line. */
static int compile_error(wasmtime_error_t *error, const char *what, struct err *err)
{
    char line[ERR_MSG_MAX / 2];
    wasm_name_t message;
    wasmtime_error_message(error, &message);
    compile_one_line(message.data, message.size, line, sizeof(line));
    wasm_byte_vec_delete(&message);
    wasmtime_error_delete(error);
    return err_set(err, -EINVAL, "%s: %s", what, line);
}

/* ---- the module's bytes, as a binary ---- */

#define PIECE_BYTES ((size_t)1 * MIB)

/* To the end. ret: initialised with the limit. -E2BIG beyond it. */
static int input_read(int fd, const char *what, struct buf *ret, struct err *err)
{
    for (;;) {
        size_t left = ret->max_bytes - ret->len, want = left < PIECE_BYTES ? left : PIECE_BYTES;
        char *room = want ? buf_reserve(ret, want) : NULL;
        char beyond;
        if (want && !room)
            return err_set(err, -ENOMEM, "cannot allocate memory for the %s", what);
        ssize_t n = room ? read(fd, room, want) : read(fd, &beyond, 1);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_errno(err, errno, "reading the %s", what);
        if (n == 0)
            return 0;
        if (!room)
            return err_set(err, -E2BIG, "%s is larger than %llu MiB", what, ret->max_bytes / MIB);
        buf_commit(ret, (size_t)n);
    }
}

static bool looks_like_text(const struct buf *module)
{
    size_t at = 0;
    while (at < module->len && strchr(" \t\r\n", module->data[at]) && module->data[at])
        at++;
    return at < module->len && (module->data[at] == '(' || module->data[at] == ';');
}

/* Text becomes a binary, in place, if it is allowed. Input that is neither is refused by the scan. */
static int input_from_text(struct buf *module, bool text_allowed, struct err *err)
{
    wasm_byte_vec_t binary;
    if (wasm_format(module->data, module->len) != WASM_FORMAT_OTHER || !looks_like_text(module))
        return 0;
    if (!text_allowed)
        return err_set(
            err, -EOPNOTSUPP,
            "module is in text format (.wat), which this node does not accept: convert it to a binary (.wasm)");
    wasmtime_error_t *error = wasmtime_wat2wasm(module->data, module->len, &binary);
    if (error)
        return compile_error(error, "the module's text", err);
    buf_clear(module);
    int rc = buf_receive(module, binary.data, binary.size);
    wasm_byte_vec_delete(&binary);
    return rc < 0 ? err_set(err, rc, "the module's binary is too large") : 0;
}

static int conversion_error(const wasm_byte_vec_t *message, const char *prefix, struct err *err)
{
    char line[ERR_MSG_MAX / 2];
    compile_one_line(message->data, message->size, line, sizeof(line));
    return err_set(err, -EINVAL, "%s%s", prefix, line);
}

/* In Spin's roles, a core module is replaced by a component. */
static int input_to_component(struct buf *module, enum wasm_role role, struct err *err)
{
    const wasm_byte_vec_t input = { module->len, module->data };
    wasm_byte_vec_t output = { 0 };
    int rc = 0;
    if (role == WASM_ROLE_PLAIN || wasm_format(module->data, module->len) != WASM_FORMAT_MODULE)
        return 0;
    if (!convert_to_component(&input, wasm_role_is_command(role), &output))
        rc = conversion_error(&output, "module cannot be converted to a component: ", err);
    buf_clear(module);
    if (rc == 0 && buf_receive(module, output.data, output.size) < 0)
        rc = err_set(err, -E2BIG, "module is larger than %llu MiB as a component", LIMIT_WASM_MODULE_BYTES / MIB);
    wasm_byte_vec_delete(&output);
    return rc;
}

/* ---- the engine ---- */

static int compile_core(wasm_engine_t *engine, const void *module, size_t len, wasm_byte_vec_t *ret_code,
                        struct err *err)
{
    wasmtime_module_t *made = NULL;
    wasmtime_error_t *error = wasmtime_module_new(engine, module, len, &made);
    if (error)
        return compile_error(error, "module cannot be compiled", err);
    error = wasmtime_module_serialize(made, ret_code);
    wasmtime_module_delete(made);
    return error ? compile_error(error, "cannot serialize the compiled module", err) : 0;
}

static bool is_all_types(const wasmtime_component_instance_type_t *instance, const wasm_engine_t *engine)
{
    size_t count = wasmtime_component_instance_type_export_count(instance, engine);
    bool all = true;
    for (size_t i = 0; all && i < count; i++) {
        wasmtime_component_item_t item;
        const char *name;
        size_t len;
        if (!wasmtime_component_instance_type_export_nth(instance, engine, i, &name, &len, &item))
            return false;
        all = item.kind == WASMTIME_COMPONENT_ITEM_TYPE;
        wasmtime_component_item_delete(&item);
    }
    return all;
}

static bool is_needed(const wasmtime_component_type_t *type, const wasm_engine_t *engine,
                      const struct wasm_name *import)
{
    wasmtime_component_item_t item;
    if (!wasmtime_component_type_import_get(type, engine, import->name, strlen(import->name), &item))
        return import->sort != WASM_SORT_TYPE; /* The engine lists an imported type only if it is a resource. */
    bool needed = item.kind != WASMTIME_COMPONENT_ITEM_COMPONENT_INSTANCE ||
                  !is_all_types(item.of.component_instance, engine);
    wasmtime_component_item_delete(&item);
    return needed;
}

static int check_doubtful(const wasmtime_component_t *component, const wasm_engine_t *engine,
                          const struct wasm_names *doubtful, struct err *err)
{
    AUTO(free) struct wasm_name *items = xcalloc(doubtful->len + 1, sizeof(*items));
    struct wasm_names missing = { items, 0 };
    wasmtime_component_type_t *type = wasmtime_component_type(component);
    for (size_t i = 0; i < doubtful->len; i++)
        if (is_needed(type, engine, &doubtful->items[i]))
            items[missing.len++] = doubtful->items[i];
    wasmtime_component_type_delete(type);
    return missing.len ? wasm_imports_refuse(&missing, err) : 0;
}

static int compile_component(wasm_engine_t *engine, const void *module, size_t len, const struct wasm_names *doubtful,
                             wasm_byte_vec_t *ret_code, struct err *err)
{
    wasmtime_component_t *made = NULL;
    wasmtime_error_t *error = wasmtime_component_new(engine, module, len, &made);
    if (error)
        return compile_error(error, "component cannot be compiled", err);
    int rc = doubtful->len ? check_doubtful(made, engine, doubtful, err) : 0;
    if (rc == 0) {
        error = wasmtime_component_serialize(made, ret_code);
        rc = error ? compile_error(error, "cannot serialize the compiled component", err) : 0;
    }
    wasmtime_component_delete(made);
    return rc;
}

/*
 * compile() - compiles and serialises.
 *
 * doubtful: imports that this node does not offer, but that the module may not need: an interface with only types has
 *           nothing to call. Only the engine knows the types; imports that are needed refuse the module.
 */
static int compile(const void *module, size_t len, enum wasm_kind kind, const struct wasm_names *doubtful,
                   wasm_byte_vec_t *ret_code, struct err *err)
{
    wasm_byte_vec_t code = { 0 };
    wasm_config_t *config = wasm_config_new();
    if (!config)
        return err_set(err, -ENOMEM, "cannot create the Wasm engine");
    engine_config_apply(config, kind);
    wasmtime_config_cranelift_opt_level_set(config, WASMTIME_OPT_LEVEL_SPEED);
    wasm_engine_t *engine = wasm_engine_new_with_config(config); /* takes it */
    if (!engine)
        return err_set(err, -ENOMEM, "cannot create the Wasm engine");
    int rc = kind == WASM_CORE ? compile_core(engine, module, len, &code, err)
                               : compile_component(engine, module, len, doubtful, &code, err);
    wasm_engine_delete(engine);
    if (rc == 0 && code.size > LIMIT_WASM_ARTIFACT_BYTES) {
        wasm_byte_vec_delete(&code);
        rc = err_set(err, -E2BIG, "module's code is larger than %llu MiB", LIMIT_WASM_ARTIFACT_BYTES / MIB);
    }
    if (rc == 0)
        *ret_code = code;
    return rc;
}

/* ---- the steps ---- */

static int write_all(int fd, const char *data, size_t len, const char *what, struct err *err)
{
    while (len > 0) {
        ssize_t n = write(fd, data, len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_errno(err, errno, "writing %s", what);
        data += n;
        len -= (size_t)n;
    }
    return 0;
}

/* Refuses imports that are certainly missing; only the engine can decide about ret_doubtful. */
static int check_imports(const struct wasm_scan *scan, struct arena *arena, struct wasm_names *ret_doubtful,
                         struct err *err)
{
    struct wasm_names missing, certain = { .len = 0 }, doubtful = { .len = 0 };
    int rc = wasm_imports_missing(scan, arena, &missing, err);
    if (rc < 0)
        return rc;
    struct wasm_name *items = arena_alloc(arena, 2 * missing.len * sizeof(*items));
    if (!items)
        return err_set(err, -E2BIG, "the list of imports exceeds the memory limit");
    certain.items = items;
    doubtful.items = items + missing.len;
    for (size_t i = 0; i < missing.len; i++)
        if (missing.items[i].sort == WASM_SORT_TYPE ||
            (missing.items[i].sort == WASM_SORT_INSTANCE && !str_has_prefix(missing.items[i].name, "wasi:")))
            items[missing.len + doubtful.len++] = missing.items[i];
        else
            items[certain.len++] = missing.items[i];
    if (certain.len)
        return wasm_imports_refuse(&certain, err);
    *ret_doubtful = doubtful;
    return 0;
}

static int translate(const struct buf *module, struct arena *arena, const struct arguments *a, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_WASM_DESCRIPTION_BYTES);
    wasm_byte_vec_t code;
    struct wasm_description d;
    struct wasm_names doubtful = { .len = 0 };
    struct wasm_scan scan;
    enum wasm_kind kind;
    int rc = wasm_scan(module->data, module->len, arena, &scan, err);
    if (rc == 0)
        rc = wasm_role_kind(a->role, &scan, &kind, err);
    if (rc == 0)
        rc = check_imports(&scan, arena, &doubtful, err);
    if (rc == 0)
        rc = compile(module->data, module->len, kind, &doubtful, &code, err);
    if (rc < 0)
        return rc;
    rc = write_all(STDOUT_FILENO, code.data, code.size, "the compiled code", err);
    wasm_byte_vec_delete(&code);
    if (rc < 0 || a->describe_fd < 0)
        return rc;
    rc = description_of(&scan, kind, engine_config_key(), arena, &d, err);
    if (rc < 0)
        return rc;
    rc = json_encode(&wasm_description_type, &d, &text);
    return rc < 0 ? err_set(err, rc, "the module's description is too large")
                  : write_all((int)a->describe_fd, buf_str(&text), text.len, "the module's description", err);
}

static int toml_to_json(struct err *err)
{
    AUTO(buf_done) struct buf toml = BUF_INIT(LIMIT_WASM_TOML_BYTES);
    wasm_byte_vec_t output = { 0 };
    int rc = input_read(STDIN_FILENO, "file", &toml, err);
    if (rc < 0)
        return rc;
    if (convert_toml_to_json(&(wasm_byte_vec_t){ toml.len, toml.data }, LIMIT_WASM_TOML_DEPTH, &output))
        rc = write_all(STDOUT_FILENO, output.data, output.size, "the JSON text", err);
    else
        rc = conversion_error(&output, "", err);
    wasm_byte_vec_delete(&output);
    return rc;
}

static int compile_run(char **argv, struct err *err)
{
    struct arguments a = { .describe_fd = -1 };
    int rc = compile_parse(argv, &a, err);
    if (rc < 0)
        return rc;
    if (a.version)
        return printf("%s\n", engine_config_key()) < 0 || fflush(stdout) != 0 ? err_set(err, -EIO, "stdout") : 0;
    /* The engine's threads, before there is any: its own count would be that of the processors. */
    cpu_set_t set;
    char threads[16];
    int count = sched_getaffinity(0, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : 1;
    (void)snprintf(threads, sizeof(threads), "%d",
                   count > LIMIT_WASM_COMPILE_THREADS ? LIMIT_WASM_COMPILE_THREADS : count);
    (void)setenv("RAYON_NUM_THREADS", threads, 1);
    rc = compile_confine(a.memory_max_bytes, (int)a.describe_fd, err);
    if (rc < 0)
        return rc;
    if (a.toml)
        return toml_to_json(err);
    AUTO(buf_done) struct buf module = BUF_INIT(LIMIT_WASM_MODULE_BYTES);
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_WASM_SCAN_BYTES);
    rc = input_read(STDIN_FILENO, "module", &module, err);
    if (rc == 0)
        rc = input_from_text(&module, a.text, err);
    if (rc == 0)
        rc = input_to_component(&module, a.role, err);
    return rc == 0 ? translate(&module, arena, &a, err) : rc;
}

int main(int argc, char **argv)
{
    struct err err = ERR_INIT;
    (void)argc;
    if (compile_run(argv, &err) == 0)
        return 0;
    (void)fprintf(stderr, "%s\n", err.msg);
    return 1;
}
