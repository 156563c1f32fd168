/* SPDX-License-Identifier: Apache-2.0 */
/* Modules that cannot be had, and the words for each; and some that look alike and can. */
#include <sys/stat.h>

#include "fact.h"
#include "world.h"

static struct world w;

static void set_up(void)
{
    world_init(&w, "refused");
}

static void tear_down(void)
{
    world_done(&w);
}
ALL_FACTS(world_need, NULL);
EACH_FACT(set_up, tear_down);

#define COMPONENT(imports, export)                                                                      \
    "(component " imports "(core module $m (func (export \"f\") (result i32) i32.const 0))"             \
    "(core instance $i (instantiate $m)) (func $f (result (result)) (canon lift (core func $i \"f\")))" \
    "(instance $r (export \"f\" (func $f))) (export \"" export "\" (instance $r)))"

FACT(modules_are_told_apart)
{
    static const struct {
        const char *name, *text;
        const char *words; /* what the message contains; NULL: compiled, of this kind */
        enum wasm_kind kind;
    } cases[] = {
        { "a command", COMPONENT("", "wasi:cli/run@0.2.6"), NULL, WASM_COMMAND },
        { "a handler", COMPONENT("", "wasi:http/incoming-handler@0.2.0"), NULL, WASM_HTTP },
        { "a Redis handler of Spin", COMPONENT("", "fermyon:spin/inbound-redis"),
          "component exports neither wasi:cli/run nor wasi:http/incoming-handler", WASM_CORE },
        { "an interface of types alone",
          COMPONENT(
              "(import \"my:own/types@1.0.0\" (instance (type (record (field \"a\" u32))) (export \"t\" (type (eq 0)))))",
              "wasi:cli/run@0.2.6"),
          NULL, WASM_COMMAND },
        { "an interface with a function",
          COMPONENT("(import \"my:own/log@1.0.0\" (instance (export \"log\" (func))))", "wasi:cli/run@0.2.6"),
          "module needs imports that this node does not offer: my:own/log@1.0.0", WASM_CORE },
        { "an interface with a resource",
          COMPONENT("(import \"my:own/file@1.0.0\" (instance (export \"f\" (type (sub resource)))))",
                    "wasi:cli/run@0.2.6"),
          "module needs imports that this node does not offer: my:own/file@1.0.0", WASM_CORE },
        { "an interface of WASI that is not here",
          COMPONENT("(import \"wasi:nn/graph@0.2.0\" (instance (export \"load\" (func))))", "wasi:cli/run@0.2.6"),
          "module needs imports that this node does not offer: wasi:nn/graph@0.2.0", WASM_CORE },
        { "a function of its own", COMPONENT("(import \"log\" (func))", "wasi:cli/run@0.2.6"),
          "module needs imports that this node does not offer: log", WASM_CORE },
        { "a host that is not here", "(module (import \"env\" \"log\" (func)) (func (export \"_start\")))",
          "module needs imports that this node does not offer: env.log", WASM_CORE },
        { "the oldest WASI", "(module (import \"wasi_unstable\" \"fd_write\" (func)) (func (export \"_start\")))",
          "wasi_unstable predates WASI 0.1", WASM_CORE },
        { "a filter", "(module (func (export \"proxy_abi_version_0_2_1\")))", "proxy-wasm filter", WASM_CORE },
        { "nothing to call", "(module (memory (export \"m\") 1))", "module has no function to call", WASM_CORE },
        { "code that is none", "(module (func (export \"_start\") i32.add drop))",
          "module cannot be compiled: ", WASM_CORE },
        { "text that is none", "(modul)", "the module's text: ", WASM_CORE },
        { "neither text nor binary", "#!/bin/sh\n", "not a WebAssembly module: it starts with 23 21 2f", WASM_CORE },
        { "nothing", "", "not a WebAssembly module: it is empty", WASM_CORE },
        { "a program",
          "\x7f"
          "ELF\2\1\1",
          "compiled code (an ELF file)", WASM_CORE },
    };
    world_open(&w);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *path = world_text_module(&w, "module", cases[i].text);
        struct answer a = world_get(&w, path, cases[i].name);
        if (cases[i].words ? !strstr(a.err.msg, cases[i].words) : a.err.code || a.kind != cases[i].kind)
            fail_msg("%s: kind %d, %s", cases[i].name, (int)a.kind, a.err.msg);
    }
    assert_int_equal(world_files(&w, ".tmp"), 0);
    assert_int_equal(world_files(&w, ".json"), 3);
}

FACT(compiled_code_is_refused)
{
    AUTO(free) char *path = world_text_module(&w, "hello", HELLO);
    world_open(&w);
    struct answer good = world_get(&w, path, "sha256:good");
    assert_int_equal(good.err.code, 0);
    struct answer a = world_get(&w, good.path, "sha256:precompiled");
    assert_string_equal(a.err.msg,
                        "compiled code (an ELF file) instead of a WebAssembly module: this node runs only code "
                        "that it has compiled");
}

FACT(text_is_accepted_if_allowed)
{
    AUTO(free) char *path = world_text_module(&w, "hello", "\n  ;; a comment\n" HELLO);
    world_open(&w);
    struct answer a = world_get(&w, path, "sha256:text");
    assert_int_equal(a.err.code, 0);
    world_close(&w);
    w.config.text_format = false;
    world_open(&w);
    a = world_get(&w, path, "sha256:more text");
    assert_string_equal(a.err.msg, "module is in text format (.wat), which this node does not accept: "
                                   "convert it to a binary (.wasm)");
}

FACT(declared_memory_costs_nothing)
{
    AUTO(free)
    char *path = world_text_module(
        &w, "large", "(module (memory 16384) (data (i32.const 1073741800) \"x\") (func (export \"_start\")))");
    w.config.memory_max_bytes = 256 * MIB;
    world_open(&w);
    struct answer a = world_get(&w, path, "sha256:large");
    if (a.err.code)
        fail_msg("%s", a.err.msg);
    assert_int_equal(a.memory_min_bytes, 1 * GIB);
}

FACT(a_slow_compilation_is_ended_and_not_repeated_at_once)
{
    AUTO(free) char *path = world_slow_module(&w, "slow");
    w.config.deadline_ms = 30; /* The size of the module multiplies it by 5. */
    world_open(&w);
    struct answer a = world_get(&w, path, "sha256:slow");
    assert_string_equal(a.err.msg, "compiling took longer than 150 ms");
    assert_int_equal(a.err.code, -ETIMEDOUT);
    struct answer again = world_get(&w, path, "sha256:slow");
    assert_string_equal(again.err.msg, a.err.msg);
    struct wasm_cache_counters counters = wasm_cache_counters(w.cache);
    assert_int_equal(counters.compilations, 1);
    assert_int_equal(counters.failures, 1);
    assert_true(counters.last_compile_ms >= 150);
    assert_int_equal(world_files(&w, ""), 0);
}

FACT(an_unwanted_compilation_gives_its_additional_time_to_a_queued_one)
{
    AUTO(free) char *path = world_slow_module(&w, "slow");
    struct wasm_cache_wait *waits[LIMIT_WASM_COMPILE_LARGE + 1];
    struct answer a = { .calls = 0 };
    w.config.deadline_ms = 500;
    world_open(&w);
    for (size_t i = 0; i < ARRAY_LEN(waits); i++) {
        AUTO(free) char *identity = xasprintf("sha256:slow%zu", i);
        const struct wasm_cache_request request = { .path = path, .identity = identity };
        waits[i] = wasm_cache_get(w.cache, &request, answer_take, &a);
        if (i == LIMIT_WASM_COMPILE_LARGE)
            wasm_cache_wait_cancel(waits[0]);
        while (a.calls == 0 && wasm_cache_wait_progress(waits[i]).deadline_ms == 0)
            (void)loop_once(w.loop, 100);
        assert_int_equal(a.calls, 0);
    }
    assert_int_equal(wasm_cache_counters(w.cache).failures, 0);
    assert_int_equal(world_files(&w, ".json"), 0);
}

FACT(a_compilation_with_too_much_memory_is_ended)
{
    AUTO(free) char *path = world_slow_module(&w, "slow");
    w.config.memory_max_bytes = 160 * MIB;
    world_open(&w);
    struct answer a = world_get(&w, path, "sha256:slow");
    assert_string_equal(a.err.msg, "compiling needs more than 160 MiB of memory");
    assert_int_equal(a.err.code, -ENOMEM);
    assert_int_equal(world_files(&w, ""), 0);
}

FACT(only_regular_files_are_read)
{
    AUTO(free) char *fifo = xasprintf("%s/fifo", w.dir);
    AUTO(free) char *sparse = world_text_module(&w, "sparse", "");
    world_open(&w);
    assert_int_equal(mkfifo(fifo, 0600), 0);
    struct answer a = world_get(&w, fifo, "sha256:fifo");
    assert_true(str_has_suffix(a.err.msg, "/fifo is not a file"));
    a = world_get(&w, "/no/such/module", "sha256:none");
    assert_int_equal(a.err.code, -ENOENT);
    assert_int_equal(truncate(sparse, LIMIT_WASM_MODULE_BYTES + 1), 0);
    a = world_get(&w, sparse, "sha256:sparse");
    assert_string_equal(a.err.msg, "module is larger than 256 MiB");
    assert_int_equal(wasm_cache_counters(w.cache).compilations, 0);
}
