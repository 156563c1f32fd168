/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_former_files.c - reads the input as each of the files of a former node agent, and as its rules. */
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "convert/former_options.h"
#include "convert/registries.h"
#include "convert/replace_plan.h"
#include "convert/shell_text.h"
#include "fuzz.h"
#include "images/rewrite.h"
#include "registry/hosts.h"

static void fuzz_as_options(const char *text, size_t len, struct arena *arena)
{
    AUTO(former_options_done) struct former_options options = { .arena = arena };
    AUTO(former_settings_done) struct former_settings settings = { .flags = NULL };
    AUTO(map_done) struct map variables = MAP_INIT;
    AUTO(strv_free) char **files = strv_new(), **used = strv_new();
    struct err err = ERR_INIT;

    shell_read_variables(text, arena, &variables);
    shell_read_unit(text, "k3s", arena, &variables, &files);
    (void)shell_expand(text, &variables, arena, &used);
    former_options_add_variables(&options, "FILE", "K3S_", &variables);
    (void)former_options_add_yaml(&options, "FILE", text, len, &err);
    former_options_add_arguments(&options, "FILE", text);
    (void)former_options_convert(&options, &settings, &err);
    for (char **flag = settings.flags; *flag; flag++)
        assert(str_has_prefix(*flag, "--") && strchr(*flag, '='));
}

static void fuzz_as_registries(const char *text, size_t len, struct arena *arena)
{
    struct registry_files files;
    struct err err = ERR_INIT;

    if (registries_convert("FILE", text, len, len % 2, arena, &files, &err) < 0)
        return;
    for (const struct registry_file *file = files.first; file; file = file->next) {
        struct hosts hosts = { .len = 0 };

        assert(path_is_name(file->directory));
        (void)hosts_parse("/d", file->text, strlen(file->text), "r.example", arena, &hosts, &err);
        for (size_t i = 0; i < hosts.len; i++) {
            const struct hosts_rewrite *first = hosts.items[i]->rewrites;

            if (hosts.items[i]->rewrites_len > 0)
                free(rt_image_rewrite(first->pattern, first->replacement, "library/app-2"));
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(free) char *text = xstrndup((const char *)data, len);
    AUTO(buf_done) struct buf deletions = BUF_TEXT;

    replace_delete_rules(text, &deletions);
    fuzz_as_options(text, strlen(text), arena);
    fuzz_as_registries(text, strlen(text), arena);
    return 0;
}
