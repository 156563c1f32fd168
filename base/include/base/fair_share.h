/* SPDX-License-Identifier: Apache-2.0 */
/* fair_share.h - divides a capacity among tenants, so that the large ones lose first. Pure. */
#pragma once

#include <stddef.h>

struct fair_share_item {
    const char *tenant;
    size_t size;   /* An estimate. It only decides the order, and 0 comes first. */
    void *subject; /* the caller's */
    /* private */
    size_t tenant_size, position;
};

/* Consumes at most available for the item, and returns how much that was. */
typedef size_t (*fair_share_fn)(void *user, const struct fair_share_item *item, size_t available);

struct fair_share {
    size_t capacity, tenant_max;
    fair_share_fn consume;
    void *user;
};

/*
 * Sorts the items and passes each to consume(): the smallest tenant first, and each tenant's smallest item first. A
 * tenant gets an equal part of what the earlier ones have left, and at most tenant_max.
 */
void fair_share_divide(const struct fair_share *share, struct fair_share_item *items, size_t len);
