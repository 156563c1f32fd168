/* SPDX-License-Identifier: Apache-2.0 */
/* advice.h - warns of the ways in which a new node can harm its cluster. Pure. */
#pragma once

#include "base/buf.h"
#include "base/json.h"

/* servers are the nameservers that the agent reads from path. */
void join_describe_resolver(const char *path, char *const *servers, const char *node_ip, struct buf *out);

#define JOIN_PLAN_LABEL "plan.upgrade.cattle.io/" /* followed by the name of a plan */

/* Adds the plans of system-upgrade-controller that have labelled a node, unless they are in the list. */
void join_collect_upgrade_plans(const struct json_map *labels, char ***plans);
void join_describe_upgrade_plans(const char *node, char *const *plans, struct buf *out);
