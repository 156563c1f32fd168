/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/status.h"

#include "fixture.h"

/* The cases are those of the kubelet's TestSortPodIPs, plus other results that a network plugin may return. */
FACT(a_pod_has_one_address_per_family_with_the_nodes_family_first)
{
    static const struct {
        const char *node, *given, *wanted;
    } cases[] = {
        { NULL, "10.0.0.1", "10.0.0.1" },
        { NULL, "10.0.0.1 fd01::1234", "10.0.0.1 fd01::1234" },
        { "192.168.1.1", "10.0.0.1 fd01::1234", "10.0.0.1 fd01::1234" },
        { NULL, "fd01::1234 10.0.0.1", "10.0.0.1 fd01::1234" },
        { "192.168.1.1", "fd01::1234 10.0.0.1", "10.0.0.1 fd01::1234" },
        { "fd00::5678", "10.0.0.1 fd01::1234", "fd01::1234 10.0.0.1" },
        { "fd00::5678", "fd01::1234 10.0.0.1", "fd01::1234 10.0.0.1" },
        { "fd00::5678", "10.0.0.1", "10.0.0.1" },
        { NULL, "fd01::1234", "fd01::1234" },
        { NULL, "10.0.0.1 10.0.0.2 10.0.0.3", "10.0.0.1" },
        { NULL, "10.0.0.1 10.0.0.2 fd01::1234 10.0.0.3 fd01::5678", "10.0.0.1 fd01::1234" },
        { NULL, "10.0.0.1 fd01:0:0:0:0:0:0:1234", "10.0.0.1 fd01::1234" },
        { NULL, "nonsense 10.0.0.1", "10.0.0.1" },
        { NULL, "", "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **given = strv_split(cases[i].given, ' ');
        AUTO(arena_unref) struct arena *arena = arena_new(4096);
        const char *const *found;
        size_t len = pod_addresses((const char *const *)given, strv_len(given), cases[i].node, arena, &found);
        const char *text = len == 2 ? arena_printf(arena, "%s %s", found[0], found[1]) : len ? found[0] : "";
        if (!str_eq(text, cases[i].wanted))
            fail_msg("node %s, \"%s\": %s", str_or(cases[i].node, "-"), cases[i].given, text);
    }
}
