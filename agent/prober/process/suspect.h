/* SPDX-License-Identifier: Apache-2.0 */
/* suspect.h - tells the agent whose input the prober read last, in a way that survives a crash or a hang. */
#pragma once

struct err;

int suspect_map(int fd, struct err *err);
void suspect_mark(void); /* Records the current subject. Call it before reading a pod's input. */
