/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/containers.h"

#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

FACT(the_list_is_ordered_as_containers_are_started)
{
    scene_use(
        "{'spec':{'initContainers':[{'name':'i'},{'name':'s','restartPolicy':'Always'}],"
        "'containers':[{'name':'a'},{'name':'b'}],'ephemeralContainers':[{'name':'e','targetContainerName':'a'}]}}");
    static const struct {
        const char *name;
        enum container_kind kind;
        size_t index;
    } expected[] = { { "i", CONTAINER_INIT, 0 },
                     { "s", CONTAINER_SIDECAR, 1 },
                     { "a", CONTAINER_MAIN, 0 },
                     { "b", CONTAINER_MAIN, 1 },
                     { "e", CONTAINER_EPHEMERAL, 0 } };
    assert_int_equal(containers_len(scene.pod), ARRAY_LEN(expected));
    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        struct container_ref c = containers_at(scene.pod, i);
        assert_string_equal(c.spec->name, expected[i].name);
        assert_int_equal(c.kind, expected[i].kind);
        assert_int_equal(c.index, expected[i].index);
    }
    struct container_ref e;
    assert_true(containers_find(scene.pod, "e", &e));
    assert_string_equal(e.target, "a");
    assert_false(containers_find(scene.pod, "x", &e));
}

FACT(restart_policies)
{
    static const struct {
        const char *name, *policy, *container;
        size_t at;
        int exit_code;
        bool restarts;
    } cases[] = {
        { "always, 0", "Always", "{'name':'c'}", 0, 0, true },
        { "always, 1", "Always", "{'name':'c'}", 0, 1, true },
        { "on failure, 0", "OnFailure", "{'name':'c'}", 0, 0, false },
        { "on failure, 1", "OnFailure", "{'name':'c'}", 0, 1, true },
        { "never, 1", "Never", "{'name':'c'}", 0, 1, false },
        { "its own policy wins", "Never", "{'name':'c','restartPolicy':'OnFailure'}", 0, 1, true },
        { "a rule that matches wins", "Never",
          "{'name':'c','restartPolicy':'Never','restartPolicyRules':[{'action':'Restart','exitCodes':{'operator':'In',"
          "'values':[42]}}]}",
          0, 42, true },
        { "a rule that does not", "Never",
          "{'name':'c','restartPolicy':'Never','restartPolicyRules':[{'action':'Restart','exitCodes':{'operator':'In',"
          "'values':[42]}}]}",
          0, 41, false },
        { "a rule with NotIn", "Never",
          "{'name':'c','restartPolicyRules':[{'action':'Restart','exitCodes':{'operator':'NotIn','values':[1]}}]}", 0,
          7, true },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{'restartPolicy':'%s','containers':[%s]}}", cases[i].policy, cases[i].container);
        struct container_ref c = containers_at(scene.pod, cases[i].at);
        if (container_restarts(scene.pod, &c, cases[i].exit_code) != cases[i].restarts)
            fail_msg("%s", cases[i].name);
    }
}

FACT(init_containers_run_until_they_succeed)
{
    scene_use("{'spec':{'restartPolicy':'Always','initContainers':[{'name':'i'},{'name':'s','restartPolicy':'Always'}],"
              "'containers':[{'name':'a'}],'ephemeralContainers':[{'name':'e'}]}}");
    struct container_ref init = containers_at(scene.pod, 0), sidecar = containers_at(scene.pod, 1),
                         ephemeral = containers_at(scene.pod, 3);
    assert_true(container_restarts(scene.pod, &init, 1));
    assert_false(container_restarts(scene.pod, &init, 0));
    assert_true(container_restarts(scene.pod, &sidecar, 0));
    assert_false(container_restarts(scene.pod, &ephemeral, 1));
}

FACT(a_pod_is_sound_when_its_names_are)
{
    static const struct {
        const char *json;
        bool sound;
    } cases[] = {
        { "{'spec':{'containers':[{'name':'a'},{'name':'b'}]}}", true },
        { "{'spec':{'containers':[{'name':'a'},{'name':'a'}]}}", false },
        { "{'spec':{'initContainers':[{'name':'a'}],'containers':[{'name':'a'}]}}", false },
        { "{'spec':{'containers':[{}]}}", false },
        { "{'spec':{'containers':[{'name':'../a'}]}}", false },
        { "{'spec':{'containers':[{'name':'..'}]}}", false },
        { "{'metadata':{'name':'a/b'},'spec':{'containers':[{'name':'a'}]}}", false },
        { "{'metadata':{'uid':'../../etc'},'spec':{'containers':[{'name':'a'}]}}", false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("%s", cases[i].json);
        if (pod_is_sound(scene.pod) != cases[i].sound)
            fail_msg("%s", cases[i].json);
    }
}

FACT(only_volumes_that_a_container_mounts_are_wanted)
{
    scene_use("{'spec':{'volumes':[{'name':'v'},{'name':'w'}],'initContainers':[{'name':'a',"
              "'volumeMounts':[{'name':'v','mountPath':'/v'}]}],'containers':[{'name':'b'}]}}");
    assert_true(pod_mounts_volume(scene.pod, "v"));
    assert_false(pod_mounts_volume(scene.pod, "w"));
}

FACT(a_volume_is_external_unless_only_the_agent_can_mount_there)
{
    scene_use("{'spec':{'volumes':[{'name':'host','hostPath':{'path':'/'}},{'name':'claim','persistentVolumeClaim':{}},"
              "{'name':'csi','csi':{}},{'name':'map','configMap':{}},{'name':'follows','emptyDir':{}},"
              "{'name':'shared','emptyDir':{}}],'initContainers':[{'name':'a','volumeMounts':["
              "{'name':'follows','mountPath':'/f','mountPropagation':'HostToContainer'},"
              "{'name':'shared','mountPath':'/s','mountPropagation':'Bidirectional'}]}],'containers':[{'name':'b'}]}}");
    assert_true(pod_volume_is_external(scene.pod, "host"));
    assert_true(pod_volume_is_external(scene.pod, "claim"));
    assert_true(pod_volume_is_external(scene.pod, "csi"));
    assert_true(pod_volume_is_external(scene.pod, "shared"));
    assert_false(pod_volume_is_external(scene.pod, "map"));
    assert_false(pod_volume_is_external(scene.pod, "follows"));
}
