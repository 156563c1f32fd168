/* SPDX-License-Identifier: Apache-2.0 */
/* manual.h - the manual page oarsman(8), generated from the tables of commands, options and settings. */
#pragma once

struct buf;

void manual_print(struct buf *out);
