/* SPDX-License-Identifier: Apache-2.0 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "init/init.h"

#define DELETE_WAIT_MS 10000

/* ---- commands for an existing container ---- */

static int read_state(const struct init_options *o, struct arena **arena, struct init_state *ret, struct err *err)
{
    *arena = arena_new(64 * KIB);
    return init_state_read(o->root, o->id, *arena, ret, err);
}

static int command_start(const struct init_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = NULL;
    struct init_state s;
    int r = read_state(o, &arena, &s, err);

    if (r < 0)
        return r;
    return o->program->start ? o->program->start(o, &s, err) : init_state_start(o->root, &s, err);
}

static int command_state(const struct init_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = NULL;
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct json_writer w = JSON_WRITER(&text);
    struct init_state s;

    if (read_state(o, &arena, &s, err) < 0)
        return err->code;
    const int status = init_state_status(o->root, &s, err);
    if (status < 0)
        return status;
    json_write_object(&w);
    json_write_key_string(&w, "ociVersion", "1.0.2");
    json_write_key_string(&w, "id", s.id);
    json_write_key_string(&w, "status", init_status_name((enum init_status)status));
    json_write_key_int(&w, "pid", status == INIT_STOPPED ? 0 : s.pid);
    json_write_key_string(&w, "bundle", s.bundle);
    json_write_end(&w);
    return puts(buf_str(&text)) < 0 ? err_errno(err, errno, "write") : 0;
}

/* Accepts "TERM", "SIGTERM" and "15". */
static int parse_signal_argument(const char *text, struct err *err)
{
    int64_t number;

    if (isdigit((unsigned char)text[0])) {
        if (str_to_i64(text, 1, SIGRTMAX, &number) == 0)
            return (int)number;
    } else {
        const char *name = strncasecmp(text, "SIG", 3) == 0 ? text + 3 : text;

        for (int i = 1; i < NSIG; i++)
            if (sigabbrev_np(i) && strcasecmp(sigabbrev_np(i), name) == 0)
                return i;
    }
    return err_set(err, -EINVAL, "unknown signal \"%s\"", text);
}

static int command_kill(const struct init_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = NULL;
    struct init_state s;
    int signum = parse_signal_argument(str_or(o->argument, "TERM"), err);

    if (signum < 0)
        return err->code;
    if (read_state(o, &arena, &s, err) < 0)
        return err->code;
    return init_state_signal(&s, signum, err);
}

static int command_delete(const struct init_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = NULL;
    struct init_state s;
    int r = read_state(o, &arena, &s, err);

    if (r == -ENOENT && o->force) {
        err_clear(err);
        /* The process of an interrupted "create" has died with its parent. */
        return init_state_remove(o->root, o->id, err);
    }
    if (r < 0)
        return r;
    const int status = o->force ? INIT_STOPPED : init_state_status(o->root, &s, err);
    if (status < 0)
        return status;
    if (status != INIT_STOPPED)
        return err_set(err, -EBUSY, "container %s is %s: use --force to kill it", o->id,
                       init_status_name((enum init_status)status));
    r = init_state_signal(&s, SIGKILL, err);
    if (r < 0 && r != -ESRCH)
        return r;
    err_clear(err);
    if (r == 0) {
        if (!init_state_wait(&s, DELETE_WAIT_MS))
            return err_set(err, -ETIMEDOUT, "container %s did not exit after SIGKILL", o->id);
    }
    init_cgroup_remove(s.cgroup);
    if (o->program->before_delete)
        o->program->before_delete(o);
    return init_state_remove(o->root, o->id, err);
}

/* ---- the command line ---- */

static const struct command {
    const char *name;
    int (*run)(const struct init_options *o, struct err *err); /* NULL: the program supplies it */
    const char *help, *summary;
} commands[] = {
    { "create", NULL, "[--bundle DIR] [--pid-file FILE] [--console-socket SOCKET] ID",
      "create a container from a bundle" },
    { "start", command_start, "ID", "start a created container" },
    { "state", command_state, "ID", "print the state of a container as JSON" },
    { "kill", command_kill, "ID [SIGNAL]", "send a signal to a container's main process (default TERM)" },
    { "delete", command_delete, "[--force] ID", "delete a stopped container" },
    { "exec", NULL, "--process FILE [--console-socket SOCKET] ID", "run another process in a container" },
};

/* The last command is exec, which not every program has. */
static size_t commands_len(const struct init_program *p)
{
    return p->exec ? ARRAY_LEN(commands) : ARRAY_LEN(commands) - 1;
}

static const struct option long_options[] = {
    { "root", required_argument, NULL, 'r' },
    { "log", required_argument, NULL, 'l' },
    { "log-format", required_argument, NULL, 'F' },
    { "cache", required_argument, NULL, 'c' },
    { "bundle", required_argument, NULL, 'b' },
    { "pid-file", required_argument, NULL, 'p' },
    { "console-socket", required_argument, NULL, 's' },
    { "process", required_argument, NULL, 'P' },
    { "force", no_argument, NULL, 'f' },
    { "all", no_argument, NULL, 'a' },
    { "help", no_argument, NULL, 'h' },
    { "version", no_argument, NULL, 'v' },
    { NULL, 0, NULL, 0 },
};

/* cmake/manual-page turns this text into the manual page. */
static int usage(const struct init_program *p, FILE *to)
{
    for (size_t i = 0; i < commands_len(p); i++)
        (void)fprintf(to, "%-6s %s [OPTION...] %s %s\n", i ? "" : "usage:", p->name, commands[i].name,
                      commands[i].help);
    (void)fprintf(to,
                  "  run %s from OCI bundles\n\n"
                  "This program has the command line of an OCI runtime. The oarsman agent starts it when needed.\n\n"
                  "Commands:\n",
                  p->defaults.cache ? "WebAssembly modules" : "containers");
    for (size_t i = 0; i < commands_len(p); i++)
        (void)fprintf(to, "  %-8s %s\n", commands[i].name, commands[i].summary);
    (void)fprintf(to, "\nOptions:\n  --root DIR               directory for container state (default %s)\n",
                  p->defaults.root);
    if (p->defaults.cache)
        (void)fprintf(to, "  --cache DIR              directory for compiled modules (default %s)\n",
                      p->defaults.cache);
    if (p->exec)
        (void)fputs("  --process FILE           exec: the process, as in the field \"process\" of config.json\n", to);
    (void)fputs("  --log FILE               also append errors to this file\n"
                "  --log-format text|json   format of that file (default text)\n"
                "  -b, --bundle DIR         create: the bundle directory (default: the working directory)\n"
                "  --pid-file FILE          create: write the pid of the main process to this file\n"
                "  --console-socket SOCKET  Unix socket that receives the master of the terminal\n"
                "  -f, --force              delete: kill the container first if it is running\n"
                "  --all                    kill: accepted for compatibility; only the main process gets the signal\n"
                "  -v, --version            print the version\n"
                "  -h, --help               print this help\n",
                to);
    return to == stdout ? 0 : 2;
}

/* The error goes to the log for the calling program, and to standard error for people. */
static void report_error(const struct init_options *o, int log_fd, const char *message)
{
    AUTO(buf_done) struct buf line = BUF_TEXT;
    struct json_writer w = JSON_WRITER(&line);

    (void)fprintf(stderr, "%s\n", message);
    if (o->log_json) {
        json_write_object(&w);
        json_write_key_string(&w, "level", "error");
        json_write_key_string(&w, "msg", message);
        json_write_end(&w);
    } else {
        buf_puts(&line, message);
    }
    buf_putc(&line, '\n');
    if (log_fd >= 0)
        (void)file_write_all(log_fd, line.data, line.len, NULL); /* The message is on standard error as well. */
}

static const char *to_absolute_path(const char *path) /* The result is never freed. */
{
    AUTO(free) char *here = path[0] == '/' ? NULL : getcwd(NULL, 0);

    return here ? xasprintf("%s/%s", here, path) : path;
}

static int run_command(const struct init_program *p, struct init_options *o, const char *name, char **rest,
                       int rest_len)
{
    /* The log is opened first, because a command may enter another mount namespace. */
    AUTO(close) int log_fd = o->log ? open(o->log, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
    struct err err = ERR_INIT;
    size_t i = 0;
    int r = 0;

    while (i < commands_len(p) && !str_eq(commands[i].name, name))
        i++;
    if (i == commands_len(p))
        (void)err_set(&err, -EINVAL, "unknown command \"%s\": see --help", name);
    else if (rest_len < 1 || rest_len > (commands[i].run == command_kill ? 2 : 1))
        (void)err_set(&err, -EINVAL, "usage: %s %s %s", p->name, name, commands[i].help);
    if (err.code == 0) {
        o->id = rest[0];
        o->argument = rest_len > 1 ? rest[1] : NULL;
        if (commands[i].run)
            r = commands[i].run(o, &err);
        else if (str_eq(name, "exec"))
            r = p->exec(o, &err);
        else
            r = p->create(o, &err);
    }
    if (err.code == 0)
        return r;
    report_error(o, log_fd, err.msg);
    return 1;
}

int init_run_command_line(const struct init_program *p, int argc, char **argv)
{
    struct init_options o = p->defaults;
    int option;

    while ((option = getopt_long(argc, argv, "b:fhv", long_options, NULL)) != -1)
        switch (option) {
        case 'r':
            o.root = optarg;
            break;
        case 'l':
            o.log = optarg;
            break;
        case 'F':
            o.log_json = str_eq(optarg, "json");
            break;
        case 'c':
            o.cache = optarg;
            break;
        case 'b':
            o.bundle = optarg;
            break;
        case 'p':
            o.pid_file = optarg;
            break;
        case 's':
            o.console_socket = optarg;
            break;
        case 'P':
            o.process = optarg;
            break;
        case 'f':
            o.force = true;
            break;
        case 'a':
            break; /* --all is accepted, and only the init process gets the signal. */
        case 'h':
            return usage(p, stdout);
        case 'v':
            return puts(p->version) < 0;
        default:
            return usage(p, stderr);
        }
    if (optind >= argc)
        return usage(p, stderr);
    o.program = p;
    o.root = to_absolute_path(o.root);
    o.cache = o.cache ? to_absolute_path(o.cache) : NULL;
    return run_command(p, &o, argv[optind], argv + optind + 1, argc - optind - 1);
}

void init_reset_fds(int keep_fd)
{
    int fd;

    do
        fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO);
    (void)close(fd);
    if (keep_fd > STDERR_FILENO + 1)
        (void)close_range(STDERR_FILENO + 1, (unsigned)keep_fd - 1, 0);
    (void)close_range((unsigned)(keep_fd > STDERR_FILENO ? keep_fd : STDERR_FILENO) + 1, UINT_MAX, 0);
    (void)umask(022);
}
