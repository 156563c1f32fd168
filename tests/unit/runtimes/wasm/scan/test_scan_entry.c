/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "wasm/scan.h"

FACT(the_export_to_call_is_found)
{
    static const struct {
        enum wasm_kind kind;
        const char *exports[4], *function, *entry, *words;
    } cases[] = {
        { WASM_CORE, GROUP("add", "_start"), NULL, "_start", NULL },
        { WASM_CORE, GROUP("add", "_start"), "", "_start", NULL },
        { WASM_CORE, GROUP("add", "_start"), "add", "add", NULL },
        { WASM_CORE, GROUP("add", "mul"), NULL, NULL,
          "module does not export the entry point _start: it exports add, mul" },
        { WASM_CORE, GROUP("_start"), "sub", NULL, "module does not export the entry point sub: it exports _start" },
        { WASM_CORE, GROUP(NULL), NULL, NULL, "module does not export the entry point _start: it exports nothing" },
        { WASM_COMMAND, GROUP("x", "wasi:cli/run@0.2.6"), NULL, "wasi:cli/run@0.2.6", NULL },
        { WASM_COMMAND, GROUP("x", "wasi:cli/run@0.2.6"), "wasi:cli/run@0.2.6", "wasi:cli/run@0.2.6", NULL },
        { WASM_COMMAND, GROUP("x", "wasi:cli/run@0.2.6"), "x", NULL,
          "x cannot be called: the component's entry point is wasi:cli/run, and it exports x, wasi:cli/run@0.2.6" },
        { WASM_COMMAND, GROUP("wasi:cli/run@0.2.6", "wasi:cli/run@0.3.0"), NULL, "wasi:cli/run@0.3.0", NULL },
        { WASM_COMMAND, GROUP("wasi:cli/run@0.3.0", "wasi:cli/run@0.2.6"), NULL, "wasi:cli/run@0.3.0", NULL },
        { WASM_COMMAND, GROUP("wasi:cli/run@0.3.0", "wasi:cli/run@0.2.6"), "wasi:cli/run@0.2.6", "wasi:cli/run@0.2.6",
          NULL },
        { WASM_HTTP, GROUP("wasi:http/incoming-handler@0.2.6", "wasi:http/handler@0.3.0-rc-2026-03-15"), NULL,
          "wasi:http/handler@0.3.0-rc-2026-03-15", NULL },
        { WASM_HTTP, GROUP("fermyon:spin/inbound-http", "wasi:http/incoming-handler@0.2.0-rc-2023-10-18"), NULL,
          "wasi:http/incoming-handler@0.2.0-rc-2023-10-18", NULL },
        { WASM_HTTP, GROUP("wasi:cli/run@0.2.6", "wasi:http/incoming-handler@0.2.6"), NULL,
          "wasi:http/incoming-handler@0.2.6", NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rt_strings exports = { cases[i].exports, 0 };
        const char *entry = NULL;
        struct err err = ERR_INIT;
        while (exports.items[exports.len])
            exports.len++;
        int rc = wasm_entry(cases[i].kind, &exports, cases[i].function, &entry, &err);
        if (rc != (cases[i].entry ? 0 : -EINVAL) || !str_eq(entry, cases[i].entry) ||
            (cases[i].words && !str_eq(err.msg, cases[i].words)))
            fail_msg("%zu: %d %s %s", i, rc, str_or(entry, "-"), err.msg);
    }
}
