/* SPDX-License-Identifier: Apache-2.0 */
/* service.c - starts the agent of a machine that has joined. */
#include <stdio.h>

#include "agent_service.h"
#include "base/str.h"
#include "join/files.h"
#include "join/join.h"
#include "service_flags.h"

static char **join_service_flags(const struct join *j)
{
    char **flags = strv_new();

    strv_pushf(&flags, "--kubeconfig=%s", j->kubeconfig);
    strv_pushf(&flags, "--config=%s", j->config);
    for (char **f = j->line.settings + 1; *f; f++)
        strv_push(&flags, *f);
    return flags;
}

void join_check_service_flags(const struct join *j, struct complaints *out)
{
    AUTO(strv_free) char **flags = join_service_flags(j);

    for (char **f = flags; *f; f++) {
        const char *bad = strpbrk(*f, agent_service_flag_syntax());
        if (bad && agent_service_is_installed())
            complaints_add(out, "%s: a flag in " JOIN_FLAGS_FILE " cannot contain %s", *f,
                           *bad <= ' ' ? "whitespace" : "quotes or backslashes");
    }
}

int join_configure_service(const struct join *j, struct err *err)
{
    AUTO(strv_free) char **words = join_service_flags(j);
    AUTO(buf_done) struct buf flags = BUF_TEXT;

    for (char **word = words; *word; word++)
        buf_printf(&flags, "%s%s", word == words ? "" : " ", *word);
    return agent_service_is_installed() ? join_write_service_flags(buf_str(&flags), err) : 0;
}

int join_start_service(const struct join *j, struct err *err)
{
    if (!agent_service_is_installed()) {
        AUTO(strv_free) char **words = join_service_flags(j);
        AUTO(free) char *quoted = service_flags_for_shell(words);
        (void)printf("start it: oarsman agent %s\n", quoted);
        return JOIN_NO_SERVICE;
    }
    if (agent_service_enable(true, err) < 0)
        return err_wrap(err, "cannot start the service (see %s)", agent_service_log_command());
    (void)puts("the service oarsman is running");
    return 0;
}
