/* SPDX-License-Identifier: Apache-2.0 */
/* taken_over.h - what an attacker would try first in a helper program of the image store. */
#pragma once

struct err;

/* Tries to open the test's file at this path, to start a program, to signal the test's process, and more. Fills *err
 * with one word for each attempt that has succeeded, between "escaped[" and "]". Returns its code. */
int try_to_escape(const char *secret_path, struct err *err);
