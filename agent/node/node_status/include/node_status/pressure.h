/* SPDX-License-Identifier: Apache-2.0 */
/* pressure.h - the pressure conditions of a Node. Eviction sets them, and the Node's status reports them. */
#pragma once

enum node_pressure { NODE_MEMORY_PRESSURE, NODE_DISK_PRESSURE, NODE_PID_PRESSURE, NODE_PRESSURE_NR };
