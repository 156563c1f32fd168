/* SPDX-License-Identifier: Apache-2.0 */
/* command.h - the sub-commands of the program. Options are parsed, and help is printed, from each one's table. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/cleanup.h"

struct command_option { /* -l, --word, --word VALUE, --word=VALUE */
    char letter;        /* 0: none */
    const char *word;
    /* Its name in the help: "DIR", "DIR…" for an option that may be repeated, or "[=N]" for one that may stand alone,
     * which is "1"; NULL: it takes none. */
    const char *value;
    const char *help;
    size_t offset; /* in the command's own struct: of a const char *; of a char ** if it may be repeated, for
                      strv_free(); of a bool if it takes no value */
};

struct command {
    const char *name;
    const char *arguments; /* for the usage line */
    const char *summary;
    const char *about;                    /* more for its own help; NULL: nothing */
    const char *const *examples;          /* ending in NULL */
    const struct command_option *options; /* ending in an empty row; NULL: none */
    bool takes_settings;                  /* a node's flags, too */
    unsigned names_max;                   /* after so many names, all arguments belong to another program; 0: never */
    /* argv[0] is the command's name. Returns the exit code of the program. */
    int (*run)(int argc, char **argv);
};

extern const struct command command_agent, command_join, command_play, command_ps, command_exec, command_attach,
    command_logs, command_port_forward, command_image, command_wasm, command_cri, command_reset, command_diagnose,
    command_status, command_virtual_node, command_placeholder, command_version, command_help;

extern const struct command *const commands[];        /* main.c has the table; ends in NULL */
const struct command *command_find(const char *name); /* NULL: unknown, and reported */

struct command_line {
    char **names;    /* all that is no option, in order; of argv */
    char **settings; /* a node's flags behind a first word, as config_parse() takes them */
    int code;        /* the exit code when there is nothing to do */
};
void command_line_done(struct command_line *l);
DEFINE_CLEANUP_DONE(struct command_line, command_line_done)

/* Reads options and names in any order, into values as the command's table says. false: it has printed the help, or
 * reported an error; ret is filled in any case. */
bool command_parse(const struct command *c, int argc, char **argv, void *values, struct command_line *ret);
void command_print_help(const struct command *c);
/* Returns "-n, --namespace NAMESPACE", with spaces in place of a missing letter. The caller owns it. */
char *command_option_syntax(const struct command_option *o);

/* Prints "oarsman NAME: message" to stderr. Returns the exit code, 1. */
int command_fail(const char *name, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
