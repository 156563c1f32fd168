/* SPDX-License-Identifier: Apache-2.0 */
#include "fixture.h"
#include "pod/selinux.h"

#define LEVEL(level) "'seLinuxOptions':{'level':'" level "'}"

EACH_FACT(scene_setup, scene_done);

/* Both containers mount the volume "both", and the first one also mounts "first". */
static void use_security_contexts(const char *pod, const char *first, const char *second)
{
    scene_use("{'spec':{'securityContext':{%s},'containers':[{'name':'a','securityContext':{%s},'volumeMounts':"
              "[{'name':'both','mountPath':'/b'},{'name':'first','mountPath':'/f'}]},"
              "{'name':'b','securityContext':{%s},'volumeMounts':[{'name':'both','mountPath':'/b'}]}]}}",
              pod, first, second);
}

FACT(the_options_of_a_container_replace_all_of_the_pods_unless_they_are_empty)
{
    use_security_contexts("'seLinuxOptions':{'type':'spc_t'}", LEVEL("s0"), LEVEL(""));
    const struct k8s_container *containers = scene.pod->spec.containers.items;
    assert_null(pod_selinux_options(scene.pod, &containers[0]).type);
    assert_string_equal(pod_selinux_options(scene.pod, &containers[0]).level, "s0");
    assert_string_equal(pod_selinux_options(scene.pod, &containers[1]).type, "spc_t");
    assert_true(pod_has_selinux_options(scene.pod));
    use_security_contexts("'seLinuxOptions':{}", "", LEVEL(""));
    assert_false(pod_has_selinux_options(scene.pod));
}

FACT(a_mount_option_needs_one_level_for_all_users_of_the_volume)
{
    static const struct {
        const char *pod, *first, *second, *volume, *level;
    } cases[] = {
        { "", "", "", "both", "none" },
        { "'seLinuxOptions':{'type':'spc_t'}", "", "", "both", "none" },
        { LEVEL("s1"), "", "", "both", "s1" },
        { LEVEL("s1"), "", "", "unused", "none" },
        { LEVEL("s1") ",'seLinuxChangePolicy':'MountOption'", "", "", "both", "s1" },
        { LEVEL("s1") ",'seLinuxChangePolicy':'Recursive'", "", "", "both", "none" },
        { LEVEL("s1"), LEVEL("s2"), LEVEL("s2"), "both", "s2" },
        { LEVEL("s1"), LEVEL("s2"), "", "both", "none" },
        { LEVEL("s1"), LEVEL("s2"), "", "first", "s2" },
    };
    struct rt_selinux_options options;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        use_security_contexts(cases[i].pod, cases[i].first, cases[i].second);
        const bool found = pod_volume_selinux_options(scene.pod, cases[i].volume, &options);
        assert_string_equal(found ? options.level : "none", cases[i].level);
    }
}

FACT(the_files_of_the_node_and_read_only_claims_are_never_relabelled)
{
    static const struct k8s_csi_persistent_volume_source csi_source;
    static const struct k8s_host_path_volume_source host_source;
    static const struct k8s_persistent_volume csi = { .spec.csi = &csi_source },
                                              host = { .spec.host_path = &host_source };
    static const struct {
        const char *source;
        const struct k8s_persistent_volume *pv;
        bool relabelled;
    } cases[] = {
        { "'emptyDir':{}", NULL, true },
        { "'secret':{'secretName':'s'}", NULL, true },
        { "'csi':{'driver':'d'}", NULL, true },
        { "'persistentVolumeClaim':{'claimName':'c'}", &csi, true },
        { "'persistentVolumeClaim':{'claimName':'c','readOnly':true}", &csi, false },
        { "'persistentVolumeClaim':{'claimName':'c'}", &host, false },
        { "'csi':{'driver':'d','readOnly':true}", NULL, false },
        { "'hostPath':{'path':'/'}", NULL, false },
        { "'nfs':{'server':'s','path':'/'}", NULL, false },
        { "'image':{'reference':'i'}", NULL, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{'containers':[{'name':'a'}],'volumes':[{'name':'v',%s}]}}", cases[i].source);
        assert_int_equal(volume_needs_relabel(scene.pod->spec.volumes.items, cases[i].pv), cases[i].relabelled);
    }
}
