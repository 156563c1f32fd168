/* SPDX-License-Identifier: Apache-2.0 */
/* advice.h - warns of the ways in which a new node can harm its cluster. Pure. */
#pragma once

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"

/* servers are the nameservers that the agent reads from path. */
void join_describe_resolver(const char *path, char *const *servers, const char *node_ip, struct buf *out);

#define JOIN_PLAN_LABEL "plan.upgrade.cattle.io/" /* followed by the name of a plan */

/* Adds the plans of system-upgrade-controller that have labelled a node, unless they are in the list. */
void join_collect_upgrade_plans(const struct json_map *labels, char ***plans);
void join_describe_upgrade_plans(const char *node, char *const *plans, struct buf *out);

#define JOIN_MLDSA_GNUTLS "3.8.10" /* the first version with ML-DSA in TLS */

/* Adds the likely cause to err if the server has refused the TLS handshake for want of a common algorithm. Returns
 * whether it has. has_mldsa tells whether the TLS library supports such keys. */
bool join_explain_refused_handshake(struct err *err, bool has_mldsa);
