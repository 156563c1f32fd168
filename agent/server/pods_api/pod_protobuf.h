/* SPDX-License-Identifier: Apache-2.0 */
/* pod_protobuf.h - encodes a Pod as the protobuf message k8s.io.api.core.v1.Pod. Pure. */
#pragma once

#include "k8s/pod.h"

int pod_protobuf_encode(const struct k8s_pod *pod, struct buf *out, struct err *err);
