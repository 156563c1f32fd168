/* SPDX-License-Identifier: Apache-2.0 */
#include "container_private.h"
#include "fact.h"

FACT(the_runtimes_words_are_found)
{
    static const struct {
        char text[160];
        const char *message;
    } cases[] = {
        { "2026-01-02T03:04:05.678901Z: executable file `x` not found\n", "executable file `x` not found" },
        { "time=\"2026-01-02T03:04:05Z\" level=error msg=\"container does not exist\"\n", "container does not exist" },
        { "warning: one\nlast line\n\n", "last line" },
        { "plain", "plain" },
        { "", "" },
        { "\n", "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char *text = xstrdup(cases[i].text);

        assert_string_equal(runtime_command_message(text), cases[i].message);
        free(text);
    }
}

FACT(a_program_that_cannot_be_executed_is_named)
{
    AUTO(arena_unref) struct arena *a = arena_new(4096);
    assert_string_equal(runtime_command_refusal(a, "/run.sh", "open executable: Permission denied"),
                        "exec /run.sh: permission denied");
    assert_string_equal(runtime_command_refusal(a, "/run.sh", "mount: busy"), "mount: busy");
    assert_string_equal(runtime_command_refusal(a, NULL, "open executable: Is a directory"),
                        "open executable: Is a directory");
}
