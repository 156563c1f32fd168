/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hints.h - finds the NUMA nodes that suit all resources of a request. Pure.
 *
 * A hint is a set of nodes that can serve one resource now. It is preferred if no smaller set could serve the resource
 * on an empty machine.
 */
#pragma once

#include <stddef.h>

#include "topology.h"

enum { HINT_NODES_MAX = 16 }; /* Every subset of the machine's nodes is examined. */

enum hint_fit { FIT_NEVER, FIT_IF_EMPTY, FIT_NOW };
struct hint_provider {
    enum hint_fit (*fit)(const void *user, uint64_t nodes);
    const void *user;
};
struct hint {
    uint64_t nodes; /* 0: none */
    bool preferred;
};

/* Returns the provider's smallest hint that includes the required nodes. */
struct hint hints_narrowest(const struct topology *t, const struct hint_provider *provider, uint64_t required);
/* The result is preferred if every provider prefers it. Otherwise it is the best intersection of their hints. */
struct hint hints_merge(const struct topology *t, const struct pinning_policy *policy,
                        const struct hint_provider *providers, size_t len);
