/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_items.h - encodes the objects of a snapshot, as far as each namespace's share of the file allows. Pure. */
#pragma once

#include "base/buf.h"
#include "k8s/kinds.h"
#include "k8s/object.h"

enum { SNAPSHOT_NAMESPACE_SHARE_DIVISOR = 4 }; /* One namespace gets at most a quarter of the file. */

struct snapshot_items {
    enum k8s_kind_id kind;
    struct k8s_object *const *objects;
    size_t len;
    size_t max_bytes;
    /* Receives the text in pieces: the elements of a JSON list, with their commas. */
    void (*write)(void *user, const char *text, size_t len);
    void *user;
};

struct snapshot_omissions {
    size_t objects;
    const struct k8s_object *largest; /* one of them, or NULL */
};

/*
 * A namespace loses its largest objects first. A missing NetworkPolicy would open its pods, so a namespace that loses
 * one gets a policy that isolates all its pods.
 */
struct snapshot_omissions snapshot_items_write(const struct snapshot_items *items);
