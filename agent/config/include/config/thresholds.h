/* SPDX-License-Identifier: Apache-2.0 */
/* thresholds.h - interprets the values of evictionHard, evictionSoft and the related settings. Pure. */
#pragma once

#include "config/config.h"
#include "k8s/quantity.h"

/* Returns the value that the map has for a signal, or NULL. */
const char *config_signal_value(const struct config_map *map, const char *signal);
/* Does the same for a map of thresholds, in which "0%" and "100%" disable a signal. */
const char *config_threshold(const struct config_map *thresholds, const char *signal);
/* Converts a quantity, or a percentage of capacity, to an amount. NULL and invalid values give zero. */
struct k8s_quantity config_threshold_amount(const char *value, int64_t capacity);
