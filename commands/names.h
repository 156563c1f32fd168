/* SPDX-License-Identifier: Apache-2.0 */
/* names.h - the annotations, labels and other names in the domain of oarsman. */
#pragma once

struct buf;

/* Prints the names that users meet, with their meanings. */
void names_print(struct buf *out);
