/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/resources.h"

#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

FACT(only_the_requests_of_burstable_pods_count)
{
    static const struct {
        const char *name, *spec;
        int64_t milli;
    } cases[] = {
        { "best effort", "'overhead':{'cpu':'1'},'containers':[{'name':'a'}]", 0 },
        { "guaranteed", "'containers':[{'name':'a','resources':{'limits':{'cpu':'1','memory':'1Gi'}}}]", 0 },
        { "burstable", "'containers':[{'name':'a','resources':{'requests':{'cpu':'250m'}}}]", 250 },
        { "burstable for its memory", "'containers':[{'name':'a','resources':{'requests':{'memory':'1Gi'}}}]", 0 },
        { "a limit alone", "'containers':[{'name':'a','resources':{'limits':{'cpu':'2'}}}]", 2000 },
        { "the pod as a whole", "'resources':{'requests':{'cpu':'3'}},'containers':[{'name':'a'}]", 3000 },
        { "with overhead", "'overhead':{'cpu':'1'},'containers':[{'name':'a','resources':{'requests':{'cpu':'250m'}}}]",
          1250 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s}}", cases[i].spec);
        if (qos_group_request(scene.pod) != cases[i].milli)
            fail_msg("%s: %lld", cases[i].name, (long long)qos_group_request(scene.pod));
    }
}

FACT(qos_cgroups_have_the_same_cpu_shares_as_with_the_kubelet)
{
    static const struct {
        int64_t burstable_milli;
        uint64_t burstable;
    } cases[] = {
        { 0, 2 }, { 1, 2 }, { 1500, 1536 }, { 1000000, 262144 }, { 100, 102 },
    };
    const struct rt_resources all = { .cpu_shares = 2048, .memory_bytes = 1 << 20 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct qos_groups g = qos_groups(cases[i].burstable_milli, &all);
        assert_int_equal(g.of[QOS_GUARANTEED].cpu_shares, 2048);
        assert_int_equal(g.of[QOS_GUARANTEED].memory_bytes, 1 << 20);
        assert_int_equal(g.of[QOS_BURSTABLE].cpu_shares, cases[i].burstable);
        assert_int_equal(g.of[QOS_BEST_EFFORT].cpu_shares, 2);
    }
}
