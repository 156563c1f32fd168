/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle/process.h"
#include "fact.h"

#define LIST(...)                                                                                             \
    {                                                                                                         \
        ((const char *const[]){ __VA_ARGS__ }), sizeof((const char *const[]){ __VA_ARGS__ }) / sizeof(char *) \
    }
#define NONE    \
    {           \
        NULL, 0 \
    }

static char *joined(char *const *v)
{
    struct buf text = BUF_INIT(4096);
    for (size_t i = 0; i < strv_len(v); i++)
        buf_printf(&text, "%s|", v[i]);
    return buf_take(&text);
}

FACT(commands_and_arguments_follow_the_rules)
{
    const struct {
        const char *name;
        struct rt_strings command, args, entrypoint, cmd;
        const char *result; /* NULL: nothing to run */
    } cases[] = {
        { "the image's", NONE, NONE, LIST("e"), LIST("c"), "e|c|" },
        { "own arguments", NONE, LIST("a"), LIST("e"), LIST("c"), "e|a|" },
        { "own command", LIST("x"), NONE, LIST("e"), LIST("c"), "x|" },
        { "both own", LIST("x"), LIST("a"), LIST("e"), LIST("c"), "x|a|" },
        { "image without entry point", NONE, NONE, NONE, LIST("c"), "c|" },
        { "arguments alone", NONE, LIST("a"), NONE, LIST("c"), "a|" },
        { "entry point taken back", NONE, NONE, LIST(""), LIST("c"), "c|" },
        { "nothing", NONE, NONE, NONE, NONE, NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **args = NULL;
        AUTO(free) char *text = NULL;
        struct err err = ERR_INIT;
        int r = process_args(&cases[i].command, &cases[i].args, &cases[i].entrypoint, &cases[i].cmd, &args, &err);

        if (!cases[i].result) {
            assert_int_equal(r, -EINVAL);
            assert_string_equal(err.msg, "no command specified");
            continue;
        }
        text = joined(args);
        if (!str_eq(text, cases[i].result))
            fail_msg("%s: %s", cases[i].name, text);
    }
}

FACT(the_container_wins_over_its_image)
{
    const struct rt_strings image = LIST("A=image", "B=image", "PATH=/image");
    const struct json_pair own[] = { { "B", "own" }, { "C", "" } };
    const struct process_env_input in = {
        .image = &image, .container = own, .container_len = 2, .hostname = "h", .home = "/root"
    };
    AUTO(strv_free) char **env = process_env(&in);
    AUTO(free) char *text = joined(env);
    assert_string_equal(text, "PATH=/image|HOSTNAME=h|A=image|B=own|C=|HOME=/root|");
}

FACT(what_nobody_says_has_a_default)
{
    const struct rt_strings image = LIST("HOME=/mine", "BARE");
    const struct process_env_input in = { .image = &image, .home = "/root", .tty = true };
    AUTO(strv_free) char **env = process_env(&in);
    AUTO(free) char *text = joined(env);
    assert_string_equal(text, "PATH=" PROCESS_DEFAULT_PATH "|HOME=/mine|BARE=|TERM=xterm|");
}
