/* SPDX-License-Identifier: Apache-2.0 */
/* iptables.c - applies makeIPTablesUtilChains. */
#include <errno.h>

#include "base/log.h"
#include "base/str.h"
#include "daemon_private.h"
#include "network/util_chains.h"

static void daemon_on_util_chains(void *user, const char *program, const struct err *err)
{
    (void)user;
    if (!err)
        log_info("agent", "the iptables chains for other programs exist", "program=%s", program);
    else if (err->code == -ENOENT)
        log_info("agent", "KUBE-IPTABLES-HINT is not created, because the program is not installed", "program=%s",
                 program);
    else
        log_warn("agent", "cannot create the iptables chains for other programs, retrying", "error=" LOG_Q,
                 LOG_QUOTE(err->msg));
}

void daemon_maintain_util_chains(struct daemon *d)
{
    if (!d->util_chains && d->config->make_iptables_util_chains && str_eq(d->config->network_mode, "cni"))
        d->util_chains = rt_util_chains_new(d->loop, &(struct rt_util_chains_opts){ .changed = daemon_on_util_chains });
}
