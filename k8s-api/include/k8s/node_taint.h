/* SPDX-License-Identifier: Apache-2.0 */
/* node_taint.h - the key of the taint that keeps ordinary pods off an oarsman node. */
#pragma once

#define NODE_TAINT "oarsman.dev/node"
