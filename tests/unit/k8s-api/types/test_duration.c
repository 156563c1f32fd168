/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "k8s/duration.h"

FACT(durations_look_like_those_of_the_kubelet)
{
    static const struct {
        int64_t ms;
        const char *text;
    } cases[] = { { 0, "0ms" },     { 12, "12ms" },    { 1000, "1s" },      { 1500, "1.5s" },   { 1234, "1.234s" },
                  { 10000, "10s" }, { 60000, "1m0s" }, { 160000, "2m40s" }, { 300000, "5m0s" }, { 3600000, "1h0m0s" } };
    char out[32];
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(k8s_duration_print(cases[i].ms * 1000000, out), cases[i].text);
}
