/* SPDX-License-Identifier: Apache-2.0 */
/* main.c - the table of commands, and those that are about the program itself: agent, help and version. Called as
 * "kubelet" the program is the agent, with a kubelet's command line. Called as "oarsman-prober" it is the prober. */
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/program.h"
#include "base/str.h"
#include "base/version.h"
#include "command.h"
#include "config/config.h"
#include "config/sizing.h"
#include "daemon/daemon.h"
#include "k8s/version.h"
#include "kubelet_version.h"
#include "manual.h"
#include "names.h"
#include "prober/prober.h"

const struct command *const commands[] = {
    &command_agent,
    &command_join,
    &command_virtual_node,
    &command_play,
    &command_ps,
    &command_exec,
    &command_attach,
    &command_logs,
    &command_port_forward,
    &command_image,
    &command_wasm,
    &command_cri,
    &command_status,
    &command_diagnose,
    &command_reset,
    &command_placeholder,
    &command_version,
    &command_help,
    NULL,
};

int command_fail(const char *name, const char *fmt, ...)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(&text, fmt, ap);
    va_end(ap);
    (void)fprintf(stderr, "oarsman %s: %s\n", name, buf_str(&text));
    return 1;
}

/* ---- agent ---- */

/* config: the defaults. */
static int run_agent_on(struct config *config, int argc, char **argv)
{
    AUTO(command_line_done) struct command_line line = { 0 };
    const struct config_warn warn = { .fn = daemon_log_config_warning, .user = config };
    struct err err = ERR_INIT;

    if (!command_parse(&command_agent, argc, argv, NULL, &line))
        return line.code;
    if (*line.names)
        return command_fail("agent", "unexpected argument \"%s\": flags begin with --", *line.names);
    config_size_defaults(config, (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
    const int r = config_parse(config, (int)strv_len(line.settings), line.settings, &warn, &err);
    const bool json = daemon_select_log_format(config);
    if (r >= 0)
        (void)daemon_run(config, &err);
    if (json)
        log_error("agent", "command failed", "error=" LOG_Q, LOG_QUOTE(err.msg));
    else
        (void)command_fail("agent", "%s", err.msg);
    if (r >= 0)
        _exit(1); /* Threads of the failed start may still use the configuration. */
    return 1;
}

static int run_agent(int argc, char **argv)
{
    AUTO(config_done) struct config config = { 0 };

    config_init(&config);
    return run_agent_on(&config, argc, argv);
}

/* A cluster that expects a kubelet sends pods that tolerate nothing. */
static int run_as_kubelet(int argc, char **argv)
{
    AUTO(config_done) struct config config = { 0 };

    config_init(&config);
    config.register_taint = false;
    for (int i = 1; i < argc; i++) /* Any other value of --version is the version that a kubelet is to report. */
        if (str_eq(argv[i], "--version") || str_eq(argv[i], "--version=true") || str_eq(argv[i], "--version=raw"))
            return kubelet_version_print();
    return run_agent_on(&config, argc, argv);
}

static const char *const agent_examples[] = {
    "oarsman agent --kubeconfig /etc/kubernetes/kubelet.conf",
    "oarsman agent --kubeconfig FILE --config /etc/oarsman/config.yaml --network-mode bridge", NULL
};

const struct command command_agent = {
    .name = "agent",
    .arguments = "--kubeconfig FILE …",
    .summary = "run the node agent",
    .about =
        "Pods keep running when the agent stops, and it adopts them at its next start. Before you uninstall oarsman or\n"
        "move the machine to another cluster, run oarsman reset.",
    .examples = agent_examples,
    .takes_settings = true,
    .run = run_agent,
};

/* ---- help; packages generate the manual page (roff) and bash's completion with it ---- */

/* Completes the command, settings of "agent", "join" and "play" behind a dash, and files elsewhere. */
static void print_completion(struct buf *out)
{
    buf_puts(out, "# bash completion for oarsman\n_oarsman()\n{\n\tlocal word=${COMP_WORDS[COMP_CWORD]}\n"
                  "\tif [ \"$COMP_CWORD\" -eq 1 ]; then\n\t\tCOMPREPLY=($(compgen -W \"");
    for (const struct command *const *c = commands; *c; c++)
        buf_printf(out, "%s%s", c == commands ? "" : " ", (*c)->name);
    buf_puts(out, "\" -- \"$word\"))\n\telif [[ ${COMP_WORDS[1]} == @(agent|join|play) && $word == -* ]]; then\n"
                  "\t\tCOMPREPLY=($(compgen -W \"");
    config_print_flags(out);
    buf_puts(
        out,
        "\" -- \"$word\"))\n\telse\n\t\tCOMPREPLY=($(compgen -f -- \"$word\"))\n\tfi\n}\ncomplete -F _oarsman oarsman\n");
}

static int run_help(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*print)(struct buf *out);
    } texts[] = { { "settings", config_print_markdown },
                  { "names", names_print },
                  { "manual", manual_print },
                  { "completion", print_completion } };

    if (argc > 1) {
        for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
            AUTO(buf_done) struct buf text = BUF_TEXT;
            if (!str_eq(argv[1], texts[i].name))
                continue;
            texts[i].print(&text);
            (void)fputs(buf_str(&text), stdout);
            return 0;
        }
        const struct command *command = command_find(argv[1]);
        if (command)
            command_print_help(command);
        return command ? 0 : 2;
    }
    (void)puts("oarsman: a Kubernetes node agent\n");
    for (const struct command *const *c = commands; *c; c++)
        (void)printf("  oarsman %-14s %s\n", (*c)->name, (*c)->summary);
    (void)puts("\nMore about a command: oarsman help COMMAND");
    return 0;
}

const struct command command_help = {
    .name = "help",
    .arguments = "[COMMAND | settings | names | manual | completion]",
    .summary = "list the commands, explain one, or list the settings",
    .about = "  settings    print all flags and configuration fields as a Markdown table\n"
             "  names       print oarsman's annotations, labels and taint\n"
             "  manual      print the manual page\n"
             "  completion  print the completion script for bash",
    .run = run_help,
};

static int run_version(int argc, char **argv)
{
    (void)argc;
    (void)argv;
    (void)printf("oarsman %s (Kubernetes " KUBERNETES_VERSION ")\n", build_version);
    return 0;
}

const struct command command_version = {
    .name = "version",
    .arguments = "",
    .summary = "print the version",
    .run = run_version,
};

int main(int argc, char **argv)
{
    const char *name = argc > 1 ? argv[1] : "help";

    if (argc == 1 && str_eq(argv[0], PROBER_NAME))
        return prober_main();
    program_reserve_standard_streams();
    program_add_sbin_to_path();
    (void)signal(SIGCHLD, SIG_DFL); /* If the caller ignores it, the exit codes of children are lost. */
    (void)umask(022); /* Containers of every user must be able to enter the directories that are created for them. */
    if (argc > 0 && str_eq(basename(argv[0]), "kubelet"))
        return run_as_kubelet(argc, argv);
    if (str_eq(name, "--help") || str_eq(name, "-h"))
        name = "help";
    if (str_eq(name, "--version"))
        name = "version";
    const struct command *command = command_find(name);
    int code = command ? command->run(argc > 1 ? argc - 1 : argc, argc > 1 ? argv + 1 : argv) : 2;
    if (fflush(stdout) < 0 && code == 0 && errno != EPIPE) /* a reader that has closed its pipe has seen enough */
        return command_fail(name, "standard output: %s", strerror(errno));
    return code;
}
