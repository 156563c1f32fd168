/* SPDX-License-Identifier: Apache-2.0 */
#include "instance/users.h"

#include "base/err.h"
#include "fact.h"
#include "instance/layout.h"

static const struct {
    const char *uids, *gids; /* gids is NULL if it equals uids */
    int64_t ids_per_pod, max_pods;
    const char *expected; /* "first length", or the error */
} cases[] = {
    { "", NULL, 65536, 110, "65536 4294901760" },
    { "", NULL, 131072, 110, "131072 4294836224" },
    { "0: kubelet 65536 7208960\n", NULL, 65536, 110, "65536 7208960" },
    { "kubelet:2147483648:7208960\n", NULL, 65536, 110, "2147483648 7208960" },
    { "0: kubelet 65536 7208960\n", "0: kubelet 65536 65536\n", 65536, 110,
      "mismatched subuids and subgids for user \"kubelet\"" },
    { "kubelet:65536:65536\nkubelet:196608:65536\n", NULL, 65536, 110,
      "error parsing line \"kubelet:65536:65536\nkubelet:196608:65536\n\": it must contain only one line" },
    { "kubelet:x:1\n", NULL, 65536, 110, "invalid line \"kubelet:x:1\n\"" },
    { "kubelet", NULL, 65536, 110, "invalid line \"kubelet\"" },
    { "kubelet:100000:7208960\n", NULL, 65536, 110, "kubelet user assigned ID 100000 is not a multiple of 65536" },
    { "kubelet:0:7208960\n", NULL, 65536, 110, "kubelet user assigned ID 0 must be greater or equal to 65536" },
    { "kubelet:65536:70000\n", NULL, 65536, 1, "kubelet user assigned IDs length 70000 is not a multiple of 65536" },
    { "kubelet:65536:7208960\n", NULL, 65536, 111, "kubelet user assigned IDs are not enough to support 111 pods" },
};

FACT(subordinate_ids_are_validated_as_by_the_kubelet)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct config c = { .ids_per_pod = cases[i].ids_per_pod, .max_pods = cases[i].max_pods };
        struct err err = ERR_INIT;
        struct rt_ids ids;
        int r = instance_users_parse(cases[i].uids, str_or(cases[i].gids, cases[i].uids), &c, &ids, &err);
        AUTO(free) char *text = r < 0 ? xstrdup(err.msg) : xasprintf("%u %u", ids.first, ids.len);
        assert_string_equal(text, cases[i].expected);
    }
}

FACT(a_guest_leaves_the_first_ids_to_the_nodes_agent)
{
    struct rt_ids ids[2];
    for (int i = 0; i < 2; i++) {
        const struct config c = {
            .ids_per_pod = 65536, .max_pods = 110, .guest = true, .run_dir = (char *)(i ? "/run/a" : "/run/b")
        };
        assert_int_equal(instance_users_parse("", "", &c, &ids[i], NULL), 0);
        assert_true(ids[i].first >= 65536 * 110 && ids[i].len >= 65536 * 110);
        assert_int_equal(ids[i].first % 65536, 0);
    }
    assert_int_not_equal(ids[0].first, ids[1].first);
}
