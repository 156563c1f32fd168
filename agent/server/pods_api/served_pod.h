/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "pod/pods.h"

/* Returns false if the pod is not served. *ret borrows from the view and from the arena, which has no limit. Pure. */
bool served_pod_of_view(const struct pod_view *view, struct arena *arena, struct k8s_pod *ret);
