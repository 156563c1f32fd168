/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rlimit_policy.h - the rlimits of a container: the node's defaults, changed by an annotation of the pod. Pure.
 *
 * The annotation is that of NRI's ulimit-adjuster plugin. Pod Security admission does not see annotations, so the node
 * bounds the hard limits that a pod may request.
 */
#pragma once

#include "base/json.h"
#include "base/rlimits.h"

struct rlimit_facts {                 /* about the agent's process and the kernel */
    uint64_t own_hard[RLIMITS_COUNT]; /* the hard limits that containers inherit */
    bool may_raise;                   /* The agent has CAP_SYS_RESOURCE. */
    uint64_t nr_open;                 /* fs.nr_open: the kernel's maximum of RLIMIT_NOFILE */
};

struct rlimit_policy {
    struct rlimits defaults;
    uint64_t allowed[RLIMITS_COUNT]; /* the highest hard limit that an annotation may request */
    struct rlimit_facts facts;
};

/* defaults and maximums are the node's settings. A limit without a maximum may not exceed the hard limit that the
 * container has without an annotation. Fails for a default that the agent cannot grant. */
int rlimit_policy_init(struct rlimit_policy *ret, const struct rlimits *defaults, const struct rlimits *maximums,
                       const struct rlimit_facts *facts, struct err *err);

/* The error names the annotation, the limit and the reason. */
int rlimit_policy_decide(const struct rlimit_policy *policy, const struct json_map *annotations, const char *container,
                         struct rlimits *ret, struct err *err);
