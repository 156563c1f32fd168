/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watch_unsaved.h - what a restored snapshot is known to lack.
 *
 * A watch with opts.snapshot_is_urgent marks the namespace of each urgent change on the disk at once, until the
 * snapshot has that change. A restore leaves out the objects of marked namespaces. NetworkPolicies are the exception,
 * because a missing one allows more than an old one. Their owner must use k8s_watch_is_unsaved().
 */
#pragma once

#include "k8s/watch.h"

/* Returns whether the objects come from a snapshot in which this namespace is out of date. */
bool k8s_watch_is_unsaved(const struct k8s_watch *w, const char *namespace_);
/* Marks a namespace whose changes the watch may have missed. The next save of the snapshot removes the mark. */
void k8s_watch_mark_unsaved(struct k8s_watch *w, const char *namespace_);
