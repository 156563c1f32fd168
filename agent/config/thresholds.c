/* SPDX-License-Identifier: Apache-2.0 */
#include "config/thresholds.h"

#include <string.h>

#include "base/str.h"

const char *config_signal_value(const struct config_map *map, const char *signal)
{
    for (size_t i = 0; i < map->len; i++)
        if (str_eq(map->items[i].key, signal))
            return map->items[i].value;
    return NULL;
}

const char *config_threshold(const struct config_map *thresholds, const char *signal)
{
    const char *value = config_signal_value(thresholds, signal);

    if (value && str_has_suffix(value, "%")) {
        const struct k8s_quantity share = config_threshold_amount(value, 100 * 1000);
        if (share.whole == 0 || share.whole == 100 * 1000)
            return NULL;
    }
    return value;
}

struct k8s_quantity config_threshold_amount(const char *value, int64_t capacity)
{
    const struct k8s_quantity zero = k8s_quantity_from_value(0, K8S_BINARY_SI);
    const bool is_percent = value && str_has_suffix(value, "%");
    struct k8s_quantity q;

    if (!value)
        return zero;
    const size_t number_len = is_percent ? strlen(value) - 1 : strlen(value);
    if (k8s_quantity_parse(value, number_len, &q) < 0)
        return zero;
    if (!is_percent)
        return q;
    /* The kubelet holds the fraction in single precision. The same rounding gives the same allocatable resources. */
    const float fraction = (float)((double)k8s_quantity_milli(&q) / 1000) / 100;
    if (fraction < 0 || fraction > 1)
        return zero;
    return k8s_quantity_from_value(fraction < 1 ? (int64_t)((double)capacity * fraction) : capacity, K8S_BINARY_SI);
}
