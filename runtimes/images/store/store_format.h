/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store_format.h - chooses the format of new layers by mounting a trial layer.
 *
 * The kernel's version says too little. The result also depends on its modules and options, on the file system of the
 * store, and on the devices that a node in a container can use.
 */
#pragma once

#include "images/image.h"
#include "unpacker.h"

struct store;

struct store_format {
    enum layer_format chosen;
    bool known;   /* A trial has given a final result, or none is needed. */
    bool probing; /* A worker is running the trial. Layers must not start before its result. */
};

/* Selects the format. An explicit one is tried now, and it is an error if it does not work. Blocking. */
int store_format_set(struct store *s, enum rt_layer_format wanted, struct err *err);
/* Starts the trial unless its result is known. store_notify() follows at its end. */
void store_format_probe(struct store *s);
