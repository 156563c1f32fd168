/* SPDX-License-Identifier: Apache-2.0 */
#include "command.h"

#include "fact.h"
#include "terminal.h"

struct values {
    bool in, tty;
    const char *name;
    char **more;
};
static const struct command_option options[] = { { 'i', "stdin", NULL, "", offsetof(struct values, in) },
                                                 { 't', "tty", NULL, "", offsetof(struct values, tty) },
                                                 { 'n', "name", "NAME", "", offsetof(struct values, name) },
                                                 { 'm', "more", "NAME…", "", offsetof(struct values, more) },
                                                 { .word = NULL } };
static const struct command plain = { .name = "plain", .options = options, .takes_settings = true },
                            exec = { .name = "exec", .options = options, .names_max = 2 };
const struct command *const commands[] = { &plain, &exec, NULL };
static char reported[256];

int command_fail(const char *name, const char *fmt, ...)
{
    va_list ap;
    (void)name;
    va_start(ap, fmt);
    (void)vsnprintf(reported, sizeof(reported), fmt, ap);
    va_end(ap);
    return 1;
}

/* "-it web" as a shell has it; what came out as "in tty name | names | settings". */
static char *parsed(const struct command *c, const char *text)
{
    AUTO(strv_free) char **words = strv_split(text, ' ');
    AUTO(free) char **argv = xcalloc(strv_len(words) + 1, sizeof(*argv)); /* parsing moves them */
    AUTO(command_line_done) struct command_line line = { 0 };
    AUTO(buf_done) struct buf out = BUF_INIT(4096);
    struct values v = { .name = "-" };
    for (size_t i = 0; words[i]; i++)
        argv[i] = words[i];
    if (!command_parse(c, (int)strv_len(words), argv, &v, &line))
        return xstrdup(reported);
    buf_printf(&out, "%d %d %s", v.in, v.tty, v.name);
    for (char **m = v.more; m && *m; m++)
        buf_printf(&out, " +%s", *m);
    strv_free(v.more);
    buf_puts(&out, " |");
    for (char **n = line.names; *n; n++)
        buf_printf(&out, " %s", *n);
    for (char **s = line.settings + 1; *s; s++)
        buf_printf(&out, "%s %s", s == line.settings + 1 ? " |" : "", *s);
    return buf_take(&out);
}

FACT(options_are_parsed_as_in_other_tools)
{
    static const struct {
        const struct command *command;
        const char *text, *means;
    } cases[] = {
        { &plain, "x a b", "0 0 - | a b" },
        { &plain, "x a -it b -n c", "1 1 c | a b" },
        { &plain, "x -nc --stdin - ", "1 0 c | - " },
        { &plain, "x --name=c=d -- --tty", "0 0 c=d | --tty" },
        { &plain, "x --more a -mb --name c -m c d", "0 0 c +a +b +c | d" },
        { &plain, "x --run-dir /r a --port=1 --seccomp-default b",
          "0 0 - | a b | --run-dir /r --port=1 --seccomp-default" },
        { &exec, "x -it pod sh -c -n", "1 1 - | pod sh -c -n" },
        { &exec, "x pod -n c -- ls --tty", "0 0 c | pod ls --tty" },
        { &exec, "x --nam c", "unknown option --nam: did you mean --name?" },
        { &exec, "x --run-dir /r", "unknown option --run-dir: see oarsman help exec" },
        { &plain, "x --rundir /r", "unknown option --rundir: did you mean --run-dir?" },
        { &plain, "x -v=4 a", "0 0 - | a | --v=4" },
        { &plain, "x -v 4 a", "0 0 - | a | --v 4" },
        { &plain, "x -v4 -tv 3", "0 1 - | | --v=4 --v 3" },
        { &plain, "x --fail-swap-on a --cgroup_driver systemd --network-plugin cni b",
          "0 0 - | a b | --fail-swap-on --cgroup_driver systemd --network-plugin cni" },
        { &exec, "x -v 4", "unknown option -v: see oarsman help exec" },
        { &plain, "x -q", "unknown option -q: see oarsman help plain" },
        { &plain, "x --name", "--name: expected NAME" },
        { &plain, "x --tty=1", "--tty: expected no value" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *means = parsed(cases[i].command, cases[i].text);
        assert_string_equal(means, cases[i].means);
    }
}

FACT(the_progress_of_a_pull_has_size_and_speed)
{
    AUTO(buf_done) struct buf text = BUF_INIT(256);
    terminal_print_pull(&(struct rt_pull_progress){ .bytes_done = 5200000, .bytes_total = 45600000 }, 2000, &text);
    assert_string_equal(buf_str(&text), "5.2 MB of 46 MB, 2.6 MB/s");
}
