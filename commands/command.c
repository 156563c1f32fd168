/* SPDX-License-Identifier: Apache-2.0 */
/* command.c - parses the command line of a sub-command by its table of options, and prints its help. */
#include "command.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "config/config.h"

static const struct command_option none[] = { { .word = NULL } };

static const struct command_option *options_of(const struct command *c)
{
    return c->options ? c->options : none;
}

/* ---- suggestions ---- */

static const char *command_name(const void *user, size_t i)
{
    (void)user;
    return commands[i]->name;
}

const struct command *command_find(const char *name)
{
    size_t len = 0;

    for (; commands[len]; len++)
        if (str_eq(commands[len]->name, name))
            return commands[len];
    const char *near = str_nearest(name, len, command_name, NULL);
    (void)fprintf(stderr,
                  near ? "oarsman: unknown command \"%s\": did you mean %s?\n"
                       : "oarsman: unknown command \"%s\": see oarsman help%s\n",
                  name, str_or(near, ""));
    return NULL;
}

struct known_options {
    const struct command_option *own;
    size_t own_len;
};

static const char *known_option(const void *user, size_t i)
{
    const struct known_options *k = user;

    return i < k->own_len ? k->own[i].word : config_flag_name(i - k->own_len);
}

static void fail_unknown(const struct command *c, const char *word)
{
    struct known_options known = { options_of(c), 0 };
    size_t settings_len = 0;

    while (known.own[known.own_len].word)
        known.own_len++;
    while (c->takes_settings && config_flag_name(settings_len))
        settings_len++;
    const char *near = str_nearest(word, known.own_len + settings_len, known_option, &known);
    (void)command_fail(c->name,
                       near ? "unknown option --%s: did you mean --%s?" : "unknown option --%s: see oarsman help %s",
                       word, str_or(near, c->name));
}

/* ---- parsing ---- */

struct command_parser {
    const struct command *command;
    char **argv;
    int at; /* the argument being read */
    void *values;
    struct command_line *line;
};

/* given: the rest of the same argument, behind the option; NULL: nothing. */
static bool take_option(struct command_parser *p, const struct command_option *o, const char *given)
{
    char *place = (char *)p->values + o->offset;

    if (!o->value && (!given || str_eq(given, "true") || str_eq(given, "false"))) {
        *(bool *)place = !str_eq(given, "false");
        return true;
    }
    if (o->value && o->value[0] == '[' && !given)
        given = "1";
    if (o->value && !given)
        given = p->argv[p->at + 1] ? p->argv[++p->at] : NULL;
    if (!o->value || !given) {
        (void)command_fail(p->command->name, "--%s: expected %s", o->word, o->value ? o->value : "no value");
        return false;
    }
    if (!str_has_suffix(o->value, "…")) {
        *(const char **)(void *)place = given;
        return true;
    }
    char ***list = (char ***)(void *)place;
    if (!*list)
        *list = strv_new();
    strv_push(list, given);
    return true;
}

static void take_setting(struct command_parser *p, const char *arg, bool takes_value)
{
    strv_push(&p->line->settings, arg);
    if (!strchr(arg, '=') && takes_value && p->argv[p->at + 1])
        strv_push(&p->line->settings, p->argv[++p->at]);
}

static bool take_option_word(struct command_parser *p, const char *arg)
{
    AUTO(free) char *word = xstrndup(arg + 2, strcspn(arg + 2, "="));
    const char *equals = strchr(arg, '=');

    for (const struct command_option *o = options_of(p->command); o->word; o++)
        if (str_eq(o->word, word))
            return take_option(p, o, equals ? equals + 1 : NULL);
    bool takes_value;
    if (!p->command->takes_settings || !config_has_flag(word, &takes_value)) {
        fail_unknown(p->command, word);
        return false;
    }
    take_setting(p, arg, takes_value);
    return true;
}

/* -it, -n NAME, -nNAME */
static bool take_option_letters(struct command_parser *p, const char *letters)
{
    for (const char *l = letters; *l; l++) {
        const struct command_option *o = options_of(p->command);
        while (o->word && o->letter != *l)
            o++;
        if (!o->word && *l == 'v' && p->command->takes_settings) { /* the one setting with a letter: -v 4, -v=4, -v4 */
            AUTO(free) char *arg = xasprintf("--v%s%s", l[1] && l[1] != '=' ? "=" : "", l + 1);
            take_setting(p, arg, true);
            return true;
        }
        if (!o->word) {
            (void)command_fail(p->command->name, "unknown option -%c: see oarsman help %s", *l, p->command->name);
            return false;
        }
        if (o->value && o->value[0] != '[')
            return take_option(p, o, l[1] ? l + 1 : NULL);
        (void)take_option(p, o, NULL);
    }
    return true;
}

bool command_parse(const struct command *c, int argc, char **argv, void *values, struct command_line *ret)
{
    struct command_parser p = { .command = c, .argv = argv, .at = 1, .values = values, .line = ret };
    size_t names = 0;
    bool good = true, verbatim = false;

    *ret = (struct command_line){ .names = argv + 1, .settings = strv_new(), .code = 1 };
    strv_push(&ret->settings, "oarsman");
    for (; good && p.at < argc; p.at++) {
        char *arg = argv[p.at];
        if (verbatim || arg[0] != '-' || arg[1] == '\0') {
            argv[1 + names++] = arg; /* never ahead of p.at */
            verbatim = verbatim || names == c->names_max;
        } else if (str_eq(arg, "--")) {
            verbatim = true;
        } else if (str_eq(arg, "--help") || str_eq(arg, "-h")) {
            command_print_help(c);
            ret->code = 0;
            good = false;
        } else {
            good = arg[1] == '-' ? take_option_word(&p, arg) : take_option_letters(&p, arg + 1);
        }
    }
    if (good)
        argv[1 + names] = NULL;
    return good;
}

void command_line_done(struct command_line *l)
{
    strv_free(l->settings);
}

/* ---- help ---- */

char *command_option_syntax(const struct command_option *o)
{
    const char letter[] = { '-', o->letter, ',', '\0' };

    return xasprintf("%s --%s%s%s", o->letter ? letter : "   ", o->word, o->value && o->value[0] != '[' ? " " : "",
                     str_or(o->value, ""));
}

void command_print_help(const struct command *c)
{
    (void)printf("oarsman %s %s\n  %s\n", c->name, c->arguments, c->summary);
    if (c->about)
        (void)printf("\n%s\n", c->about);
    if (c->options)
        (void)puts("\nOptions:");
    for (const struct command_option *o = options_of(c); o->word; o++) {
        AUTO(free) char *syntax = command_option_syntax(o);
        (void)printf("  %-26s %s\n", syntax, o->help);
    }
    if (c->takes_settings && c->options) {
        (void)puts("  This command also accepts the agent's flags: see oarsman help agent");
    } else if (c->takes_settings) {
        AUTO(buf_done) struct buf text = BUF_TEXT;
        config_print_help(&text);
        (void)printf("\nOptions:\n%s", buf_str(&text));
    }
    if (c->examples)
        (void)puts("\nExamples:");
    for (const char *const *e = c->examples; e && *e; e++)
        (void)printf("  %s\n", *e);
}
