/* SPDX-License-Identifier: Apache-2.0 */
/*
 * probes.h - probes and hooks (pod/probes.h) over struct checks.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/now.h"
#include "decide/health.h"
#include "k8s/container.h"
#include "pod/cluster.h"
#include "pod/probes.h"
#include "probe/check.h"
#include "probe/port_lookup.h"

/* All borrowed until probes_free(). cluster: gets an event for each probe that fails. */
struct probes *probes_new(struct loop *loop, struct checks *checks, struct pod_cluster *cluster);
struct probes *probes_free(struct probes *p); /* what is under way ends without an answer. NULL */
DEFINE_CLEANUP(struct probes *, probes_free)

/* Enables the checks of early_check.h for the probes that are set from now on. */
void probes_enable_early_checks(struct probes *p);
/* Lets early checks notice an opening port. Without it, no command runs early. lookups is borrowed, and may be NULL. */
void probes_watch_ports(struct probes *p, struct port_lookups *lookups);

void probes_metrics(const struct probes *p, struct buf *out); /* as Prometheus reads it */

struct hooks *hooks_new(struct loop *loop, struct checks *checks, struct pod_cluster *cluster);
struct hooks *hooks_free(struct hooks *h); /* likewise. NULL */
DEFINE_CLEANUP(struct hooks *, hooks_free)

/*
 * ---- The schedule of a probe, and how many results make a verdict. Pure. ----
 *
 * A probe runs first initialDelaySeconds after its container has started, and then every periodSeconds; after a result
 * that took longer than that it runs again at once, and then keeps to its schedule. successThreshold good results in a
 * row, or failureThreshold bad ones, make a verdict.
 */

struct probe_tally { /* all zero: no result yet */
    bool good;       /* the last results were */
    int in_a_row;
};

/* Counts one more result. Returns the verdict that follows; PROBE_UNDECIDED: none, the old one holds. */
enum probe_verdict probe_count(struct probe_tally *t, const struct k8s_probe *probe, bool good);
/* Whether a failure is counted and reported. first: the probe has neither succeeded nor failed before. A kubelet's
 * first probe comes up to one period later than ours, so a first failure must not bring a restart any nearer. */
bool probe_failure_counts(enum probe_kind kind, bool first);
/* Whether a change from a to b changes the container's state: without a verdict it counts as alive, and as neither
 * started nor ready. */
bool probe_verdicts_differ(enum probe_kind kind, enum probe_verdict a, enum probe_verdict b);
/* Whether the probe runs again: not for a container that has started, or is to be killed. */
bool probe_goes_on(enum probe_kind kind, enum probe_verdict verdict);

/* When the probe runs first (ms since boot). began: when the agent began. Probes of containers that ran by then are
 * spread over their period; spread: any number, always the same for one probe. */
int64_t probe_first_ms(const struct probe_target *t, const struct now *now, const struct now *began, uint64_t spread);
/* Returns the time before which a kubelet would not run the probe's command, or 0 for a network probe. A command could
 * disturb the entry point, so the first regular check waits until then. */
int64_t probe_command_first_ms(const struct probe_target *t);
/* Returns true if a failed check may have timed out only because the agent did not run for stalled_ms of it. */
bool probe_timeout_is_from_stall(int64_t timeout_ms, int64_t duration_ms, int64_t stalled_ms, bool is_last_try);
/* When the probe runs next, after it was due at due_ms and has ended by now_ms; a time that has passed: at once.
 * settled: all is well, and nothing waits for the next result. Then all probes of a tenth of a second run together,
 * which takes half as much processor time. */
int64_t probe_next_ms(const struct k8s_probe *probe, int64_t due_ms, int64_t now_ms, bool settled);
