/* SPDX-License-Identifier: Apache-2.0 */
/*
 * selector.h - label selectors in a form that is cheap to match many times. Pure.
 *
 * A tenant chooses both the selector and the labels. A match takes time in proportion to the shorter of the two, apart
 * from a logarithm.
 */
#pragma once

#include "k8s/meta.h"

struct policy_selector;

/* Copies what it needs. */
struct policy_selector *policy_selector_new(const struct k8s_label_selector *spec);
struct policy_selector *policy_selector_free(struct policy_selector *s); /* NULL */
/* The labels are sorted by key. A selector with an unknown operator matches nothing. */
bool policy_selector_matches(const struct policy_selector *s, const struct json_map *labels);
/* Returns about how many keys that match compares. */
size_t policy_selector_match_cost(const struct policy_selector *s, const struct json_map *labels);
