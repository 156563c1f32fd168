/* SPDX-License-Identifier: Apache-2.0 */
/* subject_pod.c - Pods, and the ConfigMaps and Secrets that they use. */
#include <stdio.h>
#include <stdlib.h>

#include "counter.h"
#include "fake_api.h"
#include "fake_node.h"
#include "k8s/config_map.h"
#include "k8s/pod.h"
#include "k8s/secret.h"
#include "subject.h"

/* Each volume is mounted, and each of many containers mounts a volume of its own. */
static const struct fill_hint pod_hints[] = {
    { "k8s_pod", "metadata", .use = FILL_ALWAYS },
    { "k8s_pod", "spec", .use = FILL_ALWAYS },
    { "k8s_object_meta", "name", "'pod'", .use = FILL_ALWAYS },
    { "k8s_object_meta", "namespace", "'default'", .use = FILL_ALWAYS },
    { "k8s_object_meta", "uid", "'uid'", .use = FILL_ALWAYS },
    { "k8s_pod_spec", "volumes", .use = FILL_ALWAYS,
      .follows = " volumeMounts volumeDevices containers initContainers ephemeralContainers " },
    { "k8s_pod_spec", "readinessGates", .follows = " conditions " },
    { "k8s_pod_status", "conditions", .follows = " readinessGates " },
    { "k8s_container", "name", "'%-#'", .use = FILL_ALWAYS },
    { "k8s_container", "image", "'image-#'", .use = FILL_ALWAYS },
    { "k8s_container", "volumeMounts", .use = FILL_ALWAYS, .follows = " volumes " },
    { "k8s_container", "restartPolicy", .value = "'Always'" },
    { "k8s_container", "terminationMessagePath", .value = "'/n#'" },
    { "k8s_container_status", "name", .value = "'containers-#'" },
    { "k8s_extra_node_allocatable_resource", "containerName", "'containers-#'", .use = FILL_ALWAYS },
    { "k8s_volume", "emptyDir", .use = FILL_FALLBACK },
    { "k8s_host_path_volume_source", "path", .value = "'/host/n#'" },
    { "k8s_host_path_volume_source", "type", "'DirectoryOrCreate'", .use = FILL_ALWAYS },
    { "k8s_image_volume_source", "reference", "'image-#'", .use = FILL_ALWAYS },
    { "k8s_probe", "exec", .use = FILL_FALLBACK },
    { "k8s_lifecycle_handler", "exec", .use = FILL_FALLBACK },
    { "k8s_exec_action", "command", .use = FILL_ALWAYS },
    { "k8s_resource_requirements", "requests", .value = "'example.com/n#'" },
    { "k8s_resource_requirements", "limits", .value = "'example.com/n#'" },
    { "k8s_resource_field_selector", "resource", .value = "'limits.cpu'" },
    { "k8s_resource_field_selector", "containerName", "'containers-1'", .use = FILL_ALWAYS },
    { "k8s_config_map_key_selector", "key", .value = "'key'" },
    { "k8s_secret_key_selector", "key", .value = "'key'" },
    { "k8s_key_to_path", "key", .value = "'key'" },
    { "k8s_file_key_selector", "volumeName", .value = "'n1'" },
    { "k8s_file_key_selector", "optional", .use = FILL_ALWAYS },
    { "k8s_sysctl", "name", .value = "'kernel.n#'" },
    { .key = "name", .use = FILL_ALWAYS },
    { .key = "secretName", .use = FILL_ALWAYS },
    { .key = "mountPath", .value = "'/n#'" },
    { .key = "devicePath", .value = "'/dev/n#'" },
    { .key = "bindMountOptions", .value = "'noexec'" },
    { .key = "recursiveReadOnly", .value = "'Disabled'" },
    { .key = "mountPropagation", .value = "'HostToContainer'" },
    { .key = "fieldPath", .value = "'metadata.labels[\\u0027n#\\u0027]'" },
    { .key = "hostIP", .value = "'@'" },
    { .key = "ip", .value = "'@'" },
    { .key = "operator", .value = "'NotIn'" },
    { .key = NULL },
};

#define POD(annotations, spec, container)                                                           \
    "{'metadata':{'name':'pod','namespace':'default','uid':'uid','annotations':{" annotations "}}," \
    "'spec':{" spec "'containers':[{" container "'name':'c','image':'image'}]}}"
#define ULIMITS(yaml) POD("'ulimits.noderesource.dev/container.c':'" yaml "'", "", "")
#define TIMES_8(text) text text text text text text text text
#define MERGES        "- {<< : [<<<" TIMES_8("*a,") ">>>]}"

static const struct shape pod_shapes[] = {
    { "YAML that merges one long key many times", ULIMITS("- &a {? <<<" TIMES_8("kkkkkkkk") ">>> : 1}\\n" MERGES) },
    { "YAML that merges many keys many times", ULIMITS("- &a {<<<a#,b#,c#,d#,e#,f#,g#,h#,>>>}\\n" MERGES) },
    { "YAML with many anchors", ULIMITS("[<<<&a# 1, >>><<<*a#, >>>]") },
    { "mounts in a ConfigMap",
      POD("", "'volumes':[{'name':'outer','configMap':{'name':'n'}},{'name':'inner','emptyDir':{}}],",
          "'volumeMounts':[<<<{'name':'inner','mountPath':'/outer/n#'},>>>{'name':'outer','mountPath':'/outer'}],") },
    { "mounts in many ConfigMaps",
      POD("", "'volumes':[<<<{'name':'n#','configMap':{'name':'n'}},>>>{'name':'inner','emptyDir':{}}],",
          "'volumeMounts':[<<<{'name':'inner','mountPath':'/n#/in'},{'name':'n#','mountPath':'/n#'},>>>"
          "{'name':'inner','mountPath':'/last'}],") },
    { "one volume with many subpaths",
      POD("", "'volumes':[{'name':'v','emptyDir':{}}],",
          "'volumeMounts':[<<<{'name':'v','mountPath':'/n#','subPath':'n#'},>>>{'name':'v','mountPath':'/v'}],") },
    { "variables that refer to each other",
      POD("", "", "'env':[<<<{'name':'n#','value':'$(n1)'},>>>{'name':'n'}],'args':[<<<'$(n#)',>>>''],") },
    { .name = NULL },
};

struct k8s_object *subject_decode(const struct json_type *type, const char *json, size_t len)
{
    struct k8s_object *object = NULL;
    struct err err = ERR_INIT;

    if (k8s_decode(type, json, len, &object, &err) < 0) {
        (void)fprintf(stderr, "cannot decode the object: %s\n", err.msg);
        abort();
    }
    counter_end_step();
    return object;
}

static bool run_pod(const char *json, size_t len)
{
    return fake_node_run_pod(subject_decode(&k8s_pod_type, json, len), NULL);
}

const struct subject pod_subject = { "Pod", &k8s_pod_type, pod_hints, pod_shapes, run_pod };

/* ---- ConfigMaps and Secrets ---- */

static const char consumer[] =
    POD("",
        "'imagePullSecrets':[{'name':'n'}],"
        "'volumes':[{'name':'a','configMap':{'name':'n'}},{'name':'b','secret':{'secretName':'n'}},"
        "{'name':'c','projected':{'sources':[{'configMap':{'name':'n'}},{'secret':{'name':'n'}}]}}],",
        "'envFrom':[{'configMapRef':{'name':'n'}},{'secretRef':{'name':'n'}}],"
        "'volumeMounts':[{'name':'a','mountPath':'/a'},{'name':'b','mountPath':'/b'},{'name':'c','mountPath':'/c'},"
        "{'name':'c','mountPath':'/d','subPath':'n1'}],");

static const struct fill_hint data_hints[] = {
    { .key = "metadata", .use = FILL_ALWAYS },
    { .key = NULL },
};

static const struct shape secret_shapes[] = {
    { "credentials for many registries",
      "{'type':'kubernetes.io/dockerconfigjson','stringData':{'.dockerconfigjson':"
      "'{\\'auths\\':{<<<\\'registry.example/n#\\':{\\'auth\\':\\'YTpi\\'},>>>\\'last\\':{}}}'}}" },
    { .name = NULL },
};

static bool run_config_map(const char *json, size_t len)
{
    return fake_node_run_pod(fake_api_decode(&k8s_pod_type, consumer), subject_decode(&k8s_config_map_type, json, len));
}

static bool run_secret(const char *json, size_t len)
{
    return fake_node_run_pod(fake_api_decode(&k8s_pod_type, consumer), subject_decode(&k8s_secret_type, json, len));
}

const struct subject config_map_subject = { "ConfigMap", &k8s_config_map_type, data_hints, NULL, run_config_map };
const struct subject secret_subject = { "Secret", &k8s_secret_type, data_hints, secret_shapes, run_secret };
