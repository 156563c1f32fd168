/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "images.h"

#define LONG_NAME                                                      \
    "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" \
    "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" \
    "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" \
    "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

FACT(a_layer_is_called_by_its_title_or_else_by_its_digest)
{
    static const struct {
        const char *titles[2];
        const char *names; /* NULL: refused */
        const char *why;
    } cases[] = {
        { { "model.gguf", "read me" }, "model.gguf|read me", NULL },
        { { NULL, "a" }, "sha256-0|a", NULL },
        { { NULL, NULL }, "sha256-0|sha256-1", NULL },
        { { "..a", ".b" }, "..a|.b", NULL },
        { { "a", "a" }, NULL, "the title \"a\" of layers[1] is also used by another layer" },
        { { NULL, "sha256-0" }, NULL, "layers[1] is also used by another layer" },
        { { "a/b", "c" }, NULL, "the title \"a/b\" of layers[0] is not a valid file name" },
        { { "/etc", "c" }, NULL, "not a valid file name" },
        { { "..", "c" }, NULL, "not a valid file name" },
        { { "a", "." }, NULL, "not a valid file name" },
        { { LONG_NAME, "c" }, NULL, "not a valid file name" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct rt_image_layer layers[] = {
            { .digest = "sha256:0", .title = cases[i].titles[0] },
            { .digest = "sha256:1", .title = cases[i].titles[1] },
        };
        struct err err = ERR_INIT;
        AUTO(strv_free) char **names = files_names(layers, ARRAY_LEN(layers), &err);
        AUTO(free) char *text = names ? xasprintf("%s|%s", names[0], names[1]) : NULL;
        if (!str_eq(text, cases[i].names) || (cases[i].why && !strstr(err.msg, cases[i].why)))
            fail_msg("row %zu: %s, %s", i, str_or(text, "refused"), err.msg);
    }
}
