/* SPDX-License-Identifier: Apache-2.0 */
/* empty_projections.h - the events for the sources of a projected volume that add no files. */
#pragma once

#include "k8s/pod.h"
#include "refs/refs.h"

/* A source that the API server has dropped would otherwise leave the pod without its files, and without a hint. */
void report_empty_projections(const struct refs_events *sink, const struct k8s_pod *pod);
