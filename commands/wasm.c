/* SPDX-License-Identifier: Apache-2.0 */
/* wasm.c - "oarsman wasm": compiles a WebAssembly module by hand, or for oarsman-wasm where no agent has done it. */
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"
#include "runtime/programs.h"
#include "wasm/cache.h"
#include "wasm/wasm.h"

#define DEFAULT_CACHE "/var/lib/oarsman/wasm"

static void put_names(const char *key, const struct rt_strings *names, struct json_writer *w)
{
    json_write_key_array(w, key);
    for (size_t i = 0; i < names->len; i++)
        json_write_string(w, names->items[i]);
    json_write_end(w);
}

struct wasm_arguments {
    const char *cache;
};

static int run_wasm(int argc, char **argv)
{
    AUTO(command_line_done) struct command_line line = { 0 };
    AUTO(arena_unref) struct arena *arena = arena_new(2 * LIMIT_WASM_DESCRIPTION_BYTES);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct json_writer w = JSON_WRITER(&text);
    struct wasm_arguments a = { DEFAULT_CACHE };
    struct wasm_module module;
    struct err err = ERR_INIT;

    if (!command_parse(&command_wasm, argc, argv, &a, &line))
        return line.code;
    if (!str_eq(line.names[0], "compile") || !line.names[1] || line.names[2])
        return command_fail("wasm", "expected %s", command_wasm.arguments);
    if (runtime_find_programs(&err) < 0)
        return command_fail("wasm", "%s", err.msg);
    AUTO(free) char *program = runtime_program("oarsman-wasm-compile");
    AUTO(free) char *path = xstrndup(line.names[1], strcspn(line.names[1], "#"));
    const char *hash = strchr(line.names[1], '#');
    const struct wasm_cache_config config = { .dir = a.cache, .compile = program };
    const struct wasm_cache_request request = { .path = path, .function = hash && hash[1] ? hash + 1 : NULL };
    if (wasm_cache_get_once(&config, &request, arena, &module, &err) < 0)
        return command_fail("wasm", "%s: %s", path, err.msg);
    json_write_object(&w);
    json_write_key_string(&w, "path", module.path);
    json_write_key_string(&w, "kind", wasm_kind_name(module.kind));
    put_names("imports", &module.imports, &w);
    put_names("exports", &module.exports, &w);
    json_write_end(&w);
    (void)puts(buf_str(&text));
    return 0;
}

static const struct command_option wasm_options[] = {
    { '\0', "cache", "DIR", "directory for compiled modules (default " DEFAULT_CACHE ")",
      offsetof(struct wasm_arguments, cache) },
    { .word = NULL },
};
static const char *const wasm_examples[] = { "oarsman wasm compile app.wasm", "oarsman wasm compile app.wasm#main",
                                             NULL };

const struct command command_wasm = {
    .name = "wasm",
    .arguments = "compile [--cache DIR] FILE[#FUNCTION]",
    .summary = "compile a WebAssembly module, and describe it",
    .examples = wasm_examples,
    .options = wasm_options,
    .run = run_wasm,
};
