/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/network_pods.h"
#include "decide/unsupported.h"

#include "decide/unknown_fields.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

FACT(each_field_is_named)
{
    static const struct {
        const char *spec, *message; /* NULL: supported */
    } cases[] = {
        { "'containers':[{'name':'a'}]", NULL },
        { "'hostNetwork':true,'shareProcessNamespace':true,'containers':[{'name':'a','securityContext':{'privileged':true}}]",
          NULL },
        { "'hostUsers':true,'containers':[{'name':'a'}]", NULL },
        { "'runtimeClassName':'wasm','overhead':{'cpu':'1'},'containers':[{'name':'a'}]", NULL },
        { "'hostUsers':false,'containers':[{'name':'a','securityContext':{'procMount':'Unmasked'}}]", NULL },
        { "'hostUsers':false,'hostNetwork':true,'containers':[{'name':'a'}]",
          "spec.hostUsers=false with hostNetwork is not supported by oarsman" },
        { "'podNetwork':'Default','containers':[{'name':'a'}]", NULL },
        { "'podNetwork':'Isolated','containers':[{'name':'a'}]", "spec.podNetwork is not supported by oarsman" },
        { "'resources':{'limits':{'pids':'200'}},'containers':[{'name':'a'}]",
          "spec.resources.limits.pids is not supported by oarsman" },
        { "'resourceClaims':[{'name':'r'}],'containers':[{'name':'a','resources':{'claims':[{'name':'r'}]}}]", NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s}}", cases[i].spec);
        const char *message = unsupported_message(scene.pod, k8s_object_unknown(scene.object), NULL, scene.arena);
        if (!str_eq(message, cases[i].message))
            fail_msg("%s: %s", cases[i].spec, str_or(message, "supported"));
    }
}

FACT(a_pod_with_too_many_containers_is_told_so)
{
    AUTO(buf_done) struct buf containers = BUF_TEXT;

    for (size_t i = 1; i < 1000; i++)
        buf_printf(&containers, "{'name':'c%zu'},", i);
    scene_use("{'spec':{'containers':[%s{'name':'last'}]}}", buf_str(&containers));
    assert_null(unsupported_message(scene.pod, NULL, NULL, scene.arena));
    scene_use("{'spec':{'initContainers':[{'name':'first'}],'containers':[%s{'name':'last'}]}}", buf_str(&containers));
    assert_true(pod_is_sound(scene.pod));
    assert_string_equal(unsupported_message(scene.pod, NULL, NULL, scene.arena),
                        "a pod with more than 1000 containers is not supported by oarsman");
}

FACT(unknown_fields_are_listed_and_do_not_stop_a_pod)
{
    scene_use(
        "{'spec':{'a':1,'containers':[{'name':'a','resources':{'b':{}}}],'volumes':[{'name':'v','emptyDir':{'c':1}}]}}");
    assert_null(unsupported_message(scene.pod, k8s_object_unknown(scene.object), NULL, scene.arena));
    assert_string_equal(unknown_fields_list(k8s_object_unknown(scene.object), scene.arena),
                        "spec.a, spec.containers[0].resources.b, spec.volumes[0].emptyDir.c");
    scene_use("{'spec':{'a':1,'b':1,'c':1,'d':1,'e':1,'f':1,'g':1,'h':1,'i':1,'j':1,'containers':[{'name':'a'}]}}");
    assert_true(
        str_has_suffix(unknown_fields_list(k8s_object_unknown(scene.object), scene.arena), "spec.h and 2 more"));
}

FACT(a_nul_in_a_known_string_stops_a_pod)
{
    static const struct {
        const char *spec, *message;
    } cases[] = {
        { "'new':1,'containers':[{'name':'a','args':['x','a\\u0000']}]",
          "spec.containers[0].args[1] contains a NUL character" },
        { "'containers':[{'name':'a'}],'nodeSelector':{'a.b/c':'\\u0000'}",
          "spec.nodeSelector[a.b/c] contains a NUL character" },
        { "'containers':[{'name':'a'}],'ephemeralContainers':[{'name':'e','env':[{'name':'A','value':'\\u0000'}]}]",
          "spec.ephemeralContainers[0].env[0].value contains a NUL character" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{%s}}", cases[i].spec);
        assert_string_equal(unsupported_message(scene.pod, k8s_object_unknown(scene.object), NULL, scene.arena),
                            cases[i].message);
        assert_true(str_eq(unknown_fields_list(k8s_object_unknown(scene.object), scene.arena), i ? NULL : "spec.new"));
    }
}

FACT(a_volume_that_cannot_be_had_is_named)
{
    scene_use("{'spec':{'containers':[{'name':'a'}]}}");
    assert_string_equal(unsupported_message(scene.pod, NULL, "spec.volumes[2]", scene.arena),
                        "spec.volumes[2] is not supported by oarsman");
}

FACT(who_makes_networks_is_not_run_where_one_is_made)
{
    static const struct {
        const char *kind, *label;
        bool waits;
    } cases[] = { { "DaemonSet", "'k8s-app':'kube-proxy'", true },
                  { "DaemonSet", "'app':'kindnet'", true },
                  { "DaemonSet", "'app':'node-exporter'", false },
                  { "ReplicaSet", "'app':'kindnet'", false } };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'metadata':{'labels':{%s},'ownerReferences':[{'apiVersion':'apps/v1','kind':'%s',"
                  "'name':'x','uid':'u'}]},'spec':{'hostNetwork':true,'containers':[{'name':'a'}]}}",
                  cases[i].label, cases[i].kind);
        assert_int_equal(replaced_message(scene.pod, scene.arena) != NULL, cases[i].waits);
    }
}

FACT(a_daemon_set_that_writes_the_cni_configuration_is_a_plugin_or_an_add_on)
{
    static const struct {
        const char *path, *read_only, *host_network, *name, *image;
        enum network_role role;
    } cases[] = { { "/etc/cni/net.d", "false", "true", "x", "i", NETWORK_ROLE_PLUGIN },
                  { "/etc/cni/", "false", "true", "x", "i", NETWORK_ROLE_PLUGIN },
                  { "/etc/cni/net.d", "true", "true", "x", "i", NETWORK_ROLE_NONE },
                  { "/etc", "false", "true", "istio-cni-node", "i", NETWORK_ROLE_NONE },
                  { "/etc/cni/net.d", "false", "false", "x", "i", NETWORK_ROLE_ADD_ON },
                  { "/etc/cni/net.d", "false", "true", "x", "consulting.example/cni", NETWORK_ROLE_PLUGIN },
                  { "/etc/cni/net.d", "false", "true", "kube-multus-ds", "i", NETWORK_ROLE_ADD_ON },
                  { "/var/lib/rancher/k3s/agent/etc/cni/net.d", "false", "true", "x", "istio/install-cni",
                    NETWORK_ROLE_ADD_ON } };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'metadata':{'ownerReferences':[{'apiVersion':'apps/v1','kind':'DaemonSet','name':'%s','uid':'u'}]},"
                  "'spec':{'hostNetwork':%s,'volumes':[{'name':'v','hostPath':{'path':'%s'}}],"
                  "'containers':[{'name':'a','image':'%s'}],"
                  "'initContainers':[{'name':'i','volumeMounts':[{'name':'v','mountPath':'/v','readOnly':%s}]}]}}",
                  cases[i].name, cases[i].host_network, cases[i].path, cases[i].image, cases[i].read_only);
        assert_int_equal(network_pod_role(scene.pod), cases[i].role);
    }
}
