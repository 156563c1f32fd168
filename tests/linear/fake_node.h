/* SPDX-License-Identifier: Apache-2.0 */
/* fake_node.h - the agent's pod manager, with real volumes, references, probes and records, in virtual time. */
#pragma once

#include <stdbool.h>

#include "k8s/object.h"

/*
 * Starts the pod, lets it run, restarts the agent, and deletes the pod. It takes the pod. referenced is the ConfigMap
 * or Secret that the pod's references find, or NULL. Returns true if the pod's phase has been Running.
 */
bool fake_node_run_pod(struct k8s_object *pod, struct k8s_object *referenced);
