/* SPDX-License-Identifier: Apache-2.0 */
/* server_pods.h - implements the kubelet API server's queries about pods (server/server.h). */
#pragma once

#include "kubelet_api/server.h"
#include "pod_wiring/runner.h"

struct server_pods runner_server_pods(struct runner *r); /* borrowed */
