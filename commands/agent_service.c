/* SPDX-License-Identifier: Apache-2.0 */
#include "agent_service.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"

enum { SERVICE_COMMAND_MS = 120000 };

struct service_commands {
    const char *exists, *enable, *start, *restart, *stop, *disable, *log;
    /* These are for any service, whose name replaces NAME. */
    const char *is_running, *is_enabled, *turn_off[2], *turn_on[2];
    const char *flag_syntax;
};

static const struct service_commands systemd_commands = {
    .exists = "systemctl cat oarsman.service",
    .enable = "systemctl enable oarsman.service",
    .start = "systemctl start oarsman.service",
    .restart = "systemctl restart oarsman.service",
    .stop = "systemctl stop oarsman.service",
    .disable = "systemctl disable oarsman.service",
    .is_running = "systemctl is-active NAME",
    .is_enabled = "systemctl is-enabled NAME",
    .turn_off = { "systemctl disable NAME", "systemctl stop NAME" },
    .turn_on = { "systemctl enable NAME", "systemctl start NAME" },
    .log = "journalctl -u oarsman",
    .flag_syntax = " \t\r\n\"'\\",
};

static const struct service_commands openrc_commands = {
    .exists = "rc-service --exists oarsman",
    .enable = "rc-update add oarsman default",
    .start = "rc-service oarsman start",
    .restart = "rc-service oarsman restart",
    .stop = "rc-service oarsman stop",
    .disable = "rc-update del oarsman default",
    .is_running = "rc-service NAME status",
    .is_enabled = "test -e /etc/runlevels/default/NAME",
    .turn_off = { "rc-update del NAME default", "rc-service NAME stop" },
    .turn_on = { "rc-update add NAME default", "rc-service NAME start" },
    .log = "tail /var/log/oarsman.log",
    .flag_syntax = " \t\n",
};

static const struct service_commands *service_commands_find(void)
{
    if (path_presence("/run/systemd/system", NULL) != PATH_ABSENT)
        return &systemd_commands;
    return path_presence("/run/openrc/softlevel", NULL) != PATH_ABSENT ? &openrc_commands : NULL;
}

/* The output is not captured, because a daemon that the command starts could keep the pipe open. */
static int service_command_run(const char *command, struct err *err)
{
    AUTO(strv_free) char **argv = strv_split(command, ' ');
    const struct proc_spec spec = { .path = argv[0], .argv = (const char *const *)argv };
    struct proc_exit exit = { .code = 0 };
    const int r = proc_run(&spec, SERVICE_COMMAND_MS, NULL, NULL, &exit, err);

    if (r < 0)
        return r;
    if (exit.timed_out)
        return err_set(err, -ETIMEDOUT, "\"%s\" timed out", command);
    return exit.code ? err_set(err, -EIO, "\"%s\" failed with exit code %d", command, exit.code) : 0;
}

bool agent_service_is_installed(void)
{
    const struct service_commands *commands = service_commands_find();

    if (!commands)
        return false;
    return service_command_run(commands->exists, NULL) == 0;
}

static const struct service_commands *service_commands_or_default(void)
{
    const struct service_commands *commands = service_commands_find();

    return commands ? commands : &systemd_commands;
}

int agent_service_enable(bool restart, struct err *err)
{
    const struct service_commands *commands = service_commands_or_default();
    const int r = service_command_run(commands->enable, err);

    if (r < 0)
        return r;
    return service_command_run(restart ? commands->restart : commands->start, err);
}

int agent_service_disable(struct err *err)
{
    return service_command_run(service_commands_or_default()->disable, err);
}

int agent_service_stop(struct err *err)
{
    return service_command_run(service_commands_or_default()->stop, err);
}

static int other_service_run(const char *pattern, const char *name, struct err *err)
{
    const char *mark = strstr(pattern, "NAME");
    AUTO(free) char *command = xasprintf("%.*s%s%s", (int)(mark - pattern), pattern, name, mark + strlen("NAME"));

    return service_command_run(command, err);
}

bool other_service_is_wanted(const char *name)
{
    const struct service_commands *commands = service_commands_find();

    if (!commands)
        return false;
    return other_service_run(commands->is_running, name, NULL) == 0 ||
           other_service_run(commands->is_enabled, name, NULL) == 0;
}

/* OpenRC fails to disable a service that is disabled. */
int other_service_turn_off(const char *name, struct err *err)
{
    const struct service_commands *commands = service_commands_or_default();
    const bool is_enabled = other_service_run(commands->is_enabled, name, NULL) == 0;

    if (is_enabled && other_service_run(commands->turn_off[0], name, err) < 0)
        return err->code;
    return other_service_run(commands->turn_off[1], name, err);
}

int other_service_turn_on(const char *name, struct err *err)
{
    const struct service_commands *commands = service_commands_or_default();
    const int r = other_service_run(commands->turn_on[0], name, err);

    return r < 0 ? r : other_service_run(commands->turn_on[1], name, err);
}

const char *agent_service_log_command(void)
{
    return service_commands_or_default()->log;
}

const char *agent_service_flag_syntax(void)
{
    return service_commands_or_default()->flag_syntax;
}

static bool is_supervised_by_openrc(int64_t pid)
{
    AUTO(buf_done) struct buf text = BUF_INIT(KIB);
    AUTO(free) char *expected = xasprintf("%lld", (long long)pid);

    return file_read(AT_FDCWD, "/run/openrc/options/oarsman/child_pid", &text, NULL) == 0 &&
           str_eq(buf_str(&text), expected);
}

/* Under systemd, the cgroup of a process ends with the name of its unit. */
char *agent_service_stop_command(int64_t pid)
{
    AUTO(buf_done) struct buf text = BUF_INIT(64 * KIB);
    AUTO(free) char *path = xasprintf("/proc/%lld/cgroup", (long long)pid);
    const char *end = file_read(AT_FDCWD, path, &text, NULL) == 0 ? strstr(buf_str(&text), ".service\n") : NULL;
    const char *begin = end;

    if (is_supervised_by_openrc(pid))
        return xstrdup("rc-service oarsman stop");
    while (begin && begin > buf_str(&text) && begin[-1] != '/')
        begin--;
    return end ? xasprintf("systemctl stop %.*s", (int)(end - begin), begin) : xasprintf("kill %lld", (long long)pid);
}
