/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroup/cgroup.h"
#include "cgroup/slice.h"
#include "fact.h"

#define BURSTABLE "/kubepods.slice/kubepods-burstable.slice"

FACT(a_slice_as_the_prefix_gives_pods_the_names_of_a_kubelet)
{
    static const struct {
        const char *prefix, *path, *name;
    } cases[] = {
        { NULL, "/kubepods/pod1-2/abc", "/kubepods/pod1-2/abc" },
        { "/a.slice", "/kubepods/pod1-2", "/a.slice/kubepods/pod1-2" },
        { "-.slice", "", "" },
        { "-.slice", "/kubepods", "/kubepods.slice" },
        { "-.slice", "/kubepods/burstable", BURSTABLE },
        { "-.slice", "/kubepods/burstable/pod1-2", BURSTABLE "/kubepods-burstable-pod1_2.slice" },
        { "-.slice", "/kubepods/burstable/pod1-2/abc", BURSTABLE "/kubepods-burstable-pod1_2.slice/crio-abc.scope" },
        { "-.slice", "/kubepods/pod1/abc/pod-x", "/kubepods.slice/kubepods-pod1.slice/crio-abc.scope/pod-x" },
        { "-.slice", "/kubepods2/pod1", "/kubepods2/pod1" },
        { "kubelet.slice", "/kubepods/pod1", "/kubelet.slice/kubelet-kubepods.slice/kubelet-kubepods-pod1.slice" },
        { "a-b.slice", "/oarsman-conmon", "/a.slice/a-b.slice/oarsman-conmon" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *name = rt_cgroup_name_below(cases[i].prefix, cases[i].path);
        assert_string_equal(name, cases[i].name);
    }
}

FACT(a_cgroup_root_names_a_slice)
{
    static const char *const cases[][2] = {
        { "/", "-.slice" },
        { "/kubelet/", "kubelet.slice" },
        { "/a/my-pods", "a-my_pods.slice" },
        { "/a.slice/a-b.slice", "a-b.slice" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *name = rt_slice_name(cases[i][0]);
        assert_string_equal(name, cases[i][1]);
        assert_true(rt_slice_is_name(name));
        assert_false(rt_slice_is_name(cases[i][0]));
    }
}
