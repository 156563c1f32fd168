/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <string.h>

#include "cgroup_internal.h"
#include "fact.h"

#define LINEAR RT_CGROUP_WEIGHTS_LINEAR
#define CURVED RT_CGROUP_WEIGHTS_CURVED

FACT(the_weight_formula_is_inferred_from_a_cgroups_weight)
{
    static const struct {
        uint64_t weight, shares;
        enum rt_cgroup_weights usual, shown;
    } cases[] = {
        { 4, 102, CURVED, LINEAR },        { 17, 102, LINEAR, CURVED },
        { 1, 2, LINEAR, LINEAR },          { 1, 2, CURVED, CURVED },    /* Both formulas match. */
        { 10000, 262144, CURVED, CURVED }, { 33, 102, CURVED, CURVED }, /* Another program set the weight. */
        { 33, 102, LINEAR, LINEAR },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(cgroup_weights_shown(cases[i].weight, cases[i].shares, cases[i].usual), cases[i].shown);
}

FACT(device_rules_fail_without_a_devices_controller)
{
    const struct rt_device_rule deny = { .allow = false, .type = 'a', .access = "rwm" };
    const struct rt_device_rule allow = { .allow = true, .type = 'a', .access = "rwm" };
    char prefix[] = "", mount[] = "/nonexistent", name[] = "memory";
    struct cgroup_hierarchy memory = { .mount = mount, .name = name, .controllers = CGROUP_MEMORY };
    const struct rt_cgroups cgroups = { .prefix = prefix, .version = &cgroup_version_1, .items = &memory, .len = 1 };
    struct err err = ERR_INIT;

    assert_int_equal(rt_cgroup_make_rest(&cgroups, "/pod/c", &allow, 1, false, &err), 0);
    assert_int_equal(rt_cgroup_make_rest(&cgroups, "/pod/c", &deny, 1, false, &err), -ENOTSUP);
    assert_non_null(strstr(err.msg, "devices controller is not mounted"));
}

FACT(a_process_limit_fails_without_a_pids_controller)
{
    char prefix[] = "";
    const struct rt_cgroups cgroups = { .prefix = prefix, .version = &cgroup_version_1 };
    struct err err = ERR_INIT;

    assert_int_equal(cgroup_limits_write(&cgroups, "/pod", &(struct rt_resources){ .pids = 9 }, LINEAR, &err),
                     -ENOTSUP);
    assert_non_null(strstr(err.msg, "pids controller is not mounted"));
}
