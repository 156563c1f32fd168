/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.h - measures the files of a set of pods, one pod at a time.
 *
 * Each pod has a deadline, after which the scan continues without it. The pod is not measured again until the late
 * measurement has ended, and its result is still delivered.
 */
#pragma once

#include "base/loop.h"
#include "base/map.h"
#include "measure.h"

struct pods;

struct scan {
    /* The owner sets these members before scan_init(). */
    struct pods *pods;
    struct measurer *measurer;
    void (*measured)(struct scan *s, const struct pod_usage *usage); /* runs for each pod */
    void (*done)(struct scan *s);

    bool running, background;
    int64_t started_ms;
    struct map results; /* maps the UID of each pod to its struct pod_usage; valid until done() returns */
    size_t next;        /* iterates over results */
    struct map pending; /* holds the UIDs of the measurements that have not ended */
    char *awaited;      /* is the UID whose deadline is running, or NULL */
    struct loop_timer timer;
};

void scan_init(struct scan *s, struct loop *loop);
/* The measurer must be freed before the loop runs again. */
void scan_done(struct scan *s);
/* Starts a scan without pods, in place of one that is running. No callback runs before the caller has returned. */
void scan_start(struct scan *s, bool background);
void scan_add_pod(struct scan *s, const char *uid);
