/* SPDX-License-Identifier: Apache-2.0 */
/*
 * capability.h - capabilities as bits, by the names that the API uses ("NET_ADMIN"), and
 * what this process may give away: not every root is a whole one.
 *
 * In a container of its own, or under a hardened unit, the agent's root lacks capabilities, and the kernel then
 * refuses containers that ask for them (or for a negative oom_score_adj, or a limit above the hard one). Such
 * requests are cut to what is there, and a warning says so once.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "rt/runtime.h"

#define CAPABILITY_NR 41 /* up to CAP_CHECKPOINT_RESTORE */

extern const uint64_t capability_default; /* of a container that asks for no others */
extern const uint64_t capability_all;

const char *capability_name(int number); /* "CAP_CHOWN"; NULL beyond the last */
/* Applies to the defaults, in containerd's order: add "ALL", drop "ALL", add, drop. The prefix "CAP_" is accepted only
 * in drop, because admission policies look for the names without it. Unknown names are no reason not to run a
 * container: OWN_CUT_UNKNOWN_NAMES is added to *cuts. */
uint64_t capability_mask(const struct rt_strings *add, const struct rt_strings *drop, unsigned *cuts);

struct own_power {
    uint64_t capabilities; /* the bounding set */
    int oom_score_adj;     /* lowest that may be given */
    uint64_t nofile_hard;  /* open files: the highest limit that may be given */
};

enum own_cut { /* bits */
               OWN_CUT_CAPABILITIES = 1,
               OWN_CUT_OOM_SCORE_ADJ = 2,
               OWN_CUT_UNKNOWN_NAMES = 4,
               OWN_CUT_NOFILE = 8,
               OWN_CUT_ALL = 15,
};

int own_power_read(struct own_power *ret, struct err *err);
/* Each returns what may be given, and adds to *cuts when that is less. Pure. */
uint64_t own_clamp_capabilities(const struct own_power *own, uint64_t wanted, unsigned *cuts);
int own_clamp_oom_score_adj(const struct own_power *own, int wanted, unsigned *cuts);
uint64_t own_clamp_nofile(const struct own_power *own, uint64_t wanted, unsigned *cuts);
/* The warning about one kind of cut. Pure. */
const char *own_cut_text(enum own_cut cut);
