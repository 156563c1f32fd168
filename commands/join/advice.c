/* SPDX-License-Identifier: Apache-2.0 */
#include "join/advice.h"

#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "translate/resolver.h"

#define PLAN_SELECTOR "{key: node.oarsman.dev/engine, operator: DoesNotExist}"

enum { LIMIT_UPGRADE_PLANS = 16 };

void join_describe_resolver(const char *path, char *const *servers, const char *node_ip, struct buf *out)
{
    if (!*servers)
        return;
    for (char *const *server = servers; *server; server++)
        if (!resolver_is_local(*server))
            return;
    buf_printf(out, "warning: %s names only the resolver %s, which pods cannot reach", path, *servers);
    if (resolver_file_is_machines(path))
        buf_printf(out, ", so pods such as CoreDNS use %s\n    → let the resolver serve pods on that address, or add",
                   node_ip);
    else
        buf_puts(out, ", so CoreDNS would crash on this node\n    → add");
    buf_puts(out, " --resolv-conf=FILE with other servers to the agent's flags\n");
}

void join_collect_upgrade_plans(const struct json_map *labels, char ***plans)
{
    for (size_t i = 0; i < labels->len; i++) {
        const char *key = labels->items[i].key;

        if (str_has_prefix(key, JOIN_PLAN_LABEL) && !strv_has(*plans, key) && strv_len(*plans) < LIMIT_UPGRADE_PLANS)
            strv_push(plans, key);
    }
}

/* A node may not read the plans, and one that has not finished on any node has left no label. */
void join_describe_upgrade_plans(const char *node, char *const *plans, struct buf *out)
{
    if (!*plans) {
        buf_puts(out,
                 "note: this node would stall a new plan of system-upgrade-controller. If you create one, add to its\n"
                 "nodeSelector.matchExpressions: " PLAN_SELECTOR "\n");
        return;
    }
    buf_printf(out,
               "warning: the cluster uses system-upgrade-controller, whose plans stall at this node, so other nodes "
               "get no upgrades\n    → kubectl label --overwrite node %s",
               node);
    for (; *plans; plans++)
        buf_printf(out, " %s=disabled", *plans);
    buf_puts(out, "\n    → or, for all oarsman nodes, add to each plan's nodeSelector.matchExpressions: " PLAN_SELECTOR
                  "\n");
}

/* The server sends the alert before its certificate, so the type of its key is not known for certain. */
bool join_explain_refused_handshake(struct err *err, bool has_mldsa)
{
    static const char alert[] = "Handshake failed"; /* handshake_failure, as libcurl and GnuTLS name it */

    if (err->code != -EPROTO || has_mldsa || !strstr(err->msg, alert))
        return false;
    AUTO(free) char *cause = xstrdup(err->msg);
    (void)err_set(err, -EPROTO,
                  "%s: the server accepts none of this node's TLS algorithms; a cluster with ML-DSA keys needs "
                  "GnuTLS " JOIN_MLDSA_GNUTLS " or newer, which this build of oarsman lacks",
                  cause);
    return true;
}
