/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the containers of a former node agent are recognized. */
#include "leftovers/former.h"

#include "fact.h"

#define UID     "0a1b2c3d-0000-4000-8000-000000000001"
#define ESCAPED "0a1b2c3d_0000_4000_8000_000000000001"
#define HASH    "0123456789abcdef0123456789abcdef"

FACT(the_cgroup_names_the_pod_and_the_container)
{
    static const struct {
        const char *text, *uid, *cgroup;
    } cases[] = {
        { "3:cpuset:/\n2:memory:/kubepods/burstable/pod" UID "/c1\n", UID, "pod" UID "/c1" },
        { "0::/kubepods/pod" HASH "/c1/nested\n", HASH, "pod" HASH "/c1" },
        { "0::/kubepods.slice/kubepods-pod" ESCAPED ".slice/cri-containerd-c1.scope\n", UID,
          "kubepods-pod" ESCAPED ".slice/cri-containerd-c1.scope" },
        { "0::/system.slice/kubepods-besteffort-pod" ESCAPED ".slice:cri-containerd:c1\n", UID,
          "kubepods-besteffort-pod" ESCAPED ".slice:cri-containerd:c1/" },
        { "0::/kubepods/pod" UID "/c1/kubepods/pod" HASH "/c2\n", UID, "pod" UID "/c1" },
        { "0::/system.slice/docker-" HASH ".scope\n", NULL, NULL },
        { "0::/machine.slice/machine-libpod_pod_" HASH ".slice/libpod-c1.scope\n", NULL, NULL },
        { "0::/podruntime/kubelet\n", NULL, NULL },
        { "", NULL, NULL },
    };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct former_process p = { .pid = 0 };

        assert_int_equal(former_parse_cgroup(cases[i].text, arena, &p), cases[i].uid != NULL);
        assert_string_equal(str_or(p.pod_uid, ""), str_or(cases[i].uid, ""));
        assert_string_equal(str_or(p.cgroup, ""), str_or(cases[i].cgroup, ""));
    }
}

FACT(a_zombie_does_not_run)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct former_process p;

    assert_true(former_parse_stat("9 (a) Z (b) S 7 9 9 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 4711 0\n", arena, &p));
    assert_string_equal(p.name, "a) Z (b");
    assert_int_equal(p.parent_pid, 7);
    assert_int_equal(p.start_ticks, 4711);
    assert_false(former_parse_stat("9 (a) Z 7 9 9 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 4711 0\n", arena, &p));
    assert_false(former_parse_stat("", arena, &p));
}

FACT(only_the_containers_of_another_agent_are_foreign)
{
    static const struct {
        const char *parent;
        struct former_evidence evidence;
        bool is_foreign;
    } cases[] = {
        { "containerd-shim", { .has_kubelet_dir = true }, true },
        { "containerd-shim", { .has_kubelet_dir = false }, true },
        { "containerd-shim", { .has_kubelet_dir = true, .has_record = true }, true },
        { "containerd-shim", { .has_kubelet_dir = true, .uses_cri = true }, true },
        { "containerd-shim", { .has_kubelet_dir = true, .has_record = true, .uses_cri = true }, false },
        { "conmon", { .has_kubelet_dir = true }, true },
        { "systemd", { .has_kubelet_dir = true }, true },
        { "conmon", { .has_kubelet_dir = true, .has_record = true }, false },
        { "conmon", { .has_kubelet_dir = false }, false },
        { "oarsman-run", { .has_kubelet_dir = true }, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct former_evidence e = cases[i].evidence;

        e.supervisor = former_supervisor_of(cases[i].parent);
        if (former_is_foreign(&e) != cases[i].is_foreign)
            fail_msg("case %zu", i);
    }
}
