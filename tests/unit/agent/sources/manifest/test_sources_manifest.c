/* SPDX-License-Identifier: Apache-2.0 */
#include "manifest/manifest.h"
#include "manifest/workload.h"

#include "fact.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "k8s/runtime_class.h"
#include "k8s/secret.h"

#define POD(name) \
    "apiVersion: v1\nkind: Pod\nmetadata: {name: " name "}\nspec:\n  containers:\n  - {name: a, image: i}\n"

static void parse(struct manifest *m, const char *text)
{
    (void)manifest_parse(m, "FILE", text, strlen(text), NULL);
}

static void parse_well(struct manifest *m, const char *text)
{
    parse(m, text);
    if (m->faults)
        fail_msg("%s", m->faults[0]);
}

FACT(objects_in_the_order_of_the_text)
{
    static const char text[] =
        "# a comment\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: cm}\ndata: {a: b}\n---\n---\n" POD(
            "one") "---\napiVersion: v1\nkind: Secret\nmetadata: {name: se, namespace: other}\nstringData: {k: v}\n...\n";
    AUTO(manifest_done) struct manifest m = { 0 };
    parse_well(&m, text);
    assert_int_equal(m.len, 3);
    const struct k8s_config_map *cm = K8S_OBJECT_AS(m.objects[0], k8s_config_map);
    const struct k8s_pod *pod = K8S_OBJECT_AS(m.objects[1], k8s_pod);
    const struct k8s_secret *secret = K8S_OBJECT_AS(m.objects[2], k8s_secret);
    assert_string_equal(cm->metadata.namespace, "default");
    assert_string_equal(json_map_get(&cm->data, "a"), "b");
    assert_string_equal(pod->metadata.name, "one");
    assert_string_equal(pod->metadata.namespace, "default");
    assert_string_equal(pod->spec.restart_policy, "Always");
    assert_string_equal(secret->metadata.namespace, "other");
    assert_string_equal(json_map_get(&secret->string_data, "k"), "v");
}

FACT(lists_are_unfolded)
{
    static const char text[] =
        "{\"apiVersion\":\"v1\",\"kind\":\"List\",\"items\":["
        "{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"a\"},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}},"
        "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"b\"}}]}";
    AUTO(manifest_done) struct manifest m = { 0 };
    parse_well(&m, text);
    assert_int_equal(m.len, 2);
}

FACT(a_runtime_class_has_no_namespace)
{
    static const char text[] =
        "apiVersion: node.k8s.io/v1\nkind: RuntimeClass\nmetadata: {name: quick}\nhandler: crun\n"
        "overhead: {podFixed: {cpu: 10m}}\n";
    AUTO(manifest_done) struct manifest m = { 0 };
    parse_well(&m, text);
    const struct k8s_runtime_class *class = K8S_OBJECT_AS(m.objects[0], k8s_runtime_class);
    assert_null(class->metadata.namespace);
    assert_string_equal(class->handler, "crun");
    assert_int_equal(class->overhead->pod_fixed.len, 1);
}

FACT(several_files_add_up)
{
    AUTO(manifest_done) struct manifest m = { 0 };
    parse_well(&m, POD("one"));
    parse_well(&m, POD("two"));
    assert_int_equal(m.len, 2);
    parse(&m, POD("one"));
    assert_int_equal(m.len, 2);
    assert_null(m.faults);
    assert_string_equal(m.notes[0],
                        "FILE:3: Pod \"one\": metadata.name: an earlier object has this name; the later one is used");
}

/* A text, the stored object or a part of it, and a part of the warning. */
FACT(unusual_manifests_mean_what_they_mean_to_kubernetes)
{
#define MAP(rest) "{apiVersion: v1, kind: ConfigMap, metadata: {name: m}, " rest "}\n"
#define CONTAINER(rest) \
    "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: [{name: a, image: i, " rest "}]}}"
    static const struct {
        const char *text, *stored, *warning;
    } cases[] = {
        { MAP("data: {a: b,\na: c}"), "{\"a\":\"c\"}",
          ":2: ConfigMap \"m\": data[a]: duplicate key; the value in line 1" },
        { MAP("data: {a: b}") "---\n" MAP("data: {c: d}"), "{\"c\":\"d\"}", "the later one is used" },
        { MAP("data: {a: b, <<: {a: c, d: e}, d: f}"), "{\"a\":\"c\",\"d\":\"f\"}", "duplicate key" },
        { "null\n---\n" MAP("data: {a: !!binary aGk=, b: !own 1, c: 12e4567}"),
          "{\"a\":\"hi\",\"b\":\"1\",\"c\":\"12e4567\"}", NULL },
        { MAP("data: {a: , b: c}"), "{\"b\":\"c\"}", "data[a]: the key has no value" },
        { MAP("binaryData: {a: [104, 105]}"), "{\"a\":\"aGk=\"}", NULL },
        { POD("p") "  terminationGracePeriodSeconds: -5", "\"terminationGracePeriodSeconds\":1,", NULL },
        { POD("p") "  serviceAccount: old", "\"serviceAccountName\":\"old\"", NULL },
        { CONTAINER("ports: [{containerPort: 8_00e-1}]"), "\"containerPort\":80,", NULL },
        { CONTAINER("resources: {limits: {cpu: 0.0011}, requests: {cpu: 2m}}"), "\"limits\":{\"cpu\":\"2m\"}", NULL },
        { CONTAINER("resources: {limits: {memory: 1.2Gi}}"), "1288490188800m", NULL },
        { CONTAINER("resources: {limits: {memory: 64m}}"), "64m", "did you mean 64Mi?" },
        { CONTAINER("resources: {limits: {memory: Mi}}"), "\"memory\":\"0\"", "has no number" },
        { CONTAINER("args: [\"a\\0\"]"), "args", "args[0]: the string contains a NUL character" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(manifest_done) struct manifest m = { 0 };
        AUTO(buf_done) struct buf json = BUF_TEXT;
        parse_well(&m, cases[i].text);
        assert_int_equal(m.len, 1);
        assert_int_equal(json_encode(k8s_object_type(m.objects[0]), k8s_object_get(m.objects[0]), &json), 0);
        if (!strstr(buf_str(&json), cases[i].stored))
            fail_msg("%s\n gave %s", cases[i].text, buf_str(&json));
        if (cases[i].warning ? !m.notes || !strstr(m.notes[0], cases[i].warning) : m.notes != NULL)
            fail_msg("%s\n warned: %s", cases[i].text, m.notes ? m.notes[0] : "nothing");
    }
}

FACT(the_pod_of_an_indexed_job_has_its_index)
{
    AUTO(manifest_done) struct manifest m = { 0 };
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    struct workload workload;
    parse_well(&m, "{apiVersion: batch/v1, kind: Job, metadata: {name: work}, spec: {completionMode: Indexed,"
                   " completions: 3, template: {spec: {restartPolicy: Never, initContainers: [{name: a, image: i}],"
                   " containers: [{name: b, image: i, env: [{name: JOB_COMPLETION_INDEX, value: \"own\\0\"}]}]}}}}");
    assert_true(workload_of_object(m.objects[0], &workload));
    assert_int_equal(workload_pod(&workload, "work-x", 2, &object, NULL), 0);
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    assert_string_equal(pod->spec.hostname, "work-2");
    assert_string_equal(pod->spec.init_containers.items[0].env.items[0].value, "2");
    assert_int_equal(pod->spec.containers.items[0].env.len, 1);
    assert_string_equal(json_map_get(&pod->metadata.labels, "batch.kubernetes.io/job-completion-index"), "2");
    assert_int_equal(k8s_object_unknown(object)->len, 1); /* The NUL keeps the pod from starting. */
    assert_true(str_has_prefix(k8s_object_unknown(object)->items[0], "spec.containers[0].env[0].value"));
}

/* What `kubectl get -o yaml` has and `kubectl create` drops. */
FACT(fields_that_a_server_sets_are_dropped)
{
    static const char text[] =
        "apiVersion: v1\nkind: PodList\nmetadata: {resourceVersion: '1'}\nitems:\n- metadata:\n    generateName: job-\n"
        "    uid: x\n    resourceVersion: '5'\n    deletionTimestamp: '2026-11-02T10:11:12Z'\n"
        "    deletionGracePeriodSeconds: 30\n    managedFields: [{manager: kubectl, nonsense: 1}]\n"
        "  spec: {containers: [{name: a, image: i}]}\n  status: {phase: Succeeded, ofTomorrow: 1}\n";
    AUTO(manifest_done) struct manifest m = { 0 };
    parse_well(&m, text);
    const struct k8s_pod *pod = K8S_OBJECT_AS(m.objects[0], k8s_pod);
    assert_true(str_has_prefix(pod->metadata.name, "job-") && strlen(pod->metadata.name) == 9);
    assert_false(pod->metadata.deletion_timestamp.has);
    assert_null(pod->status.phase);
}

FACT(errors_name_file_line_and_field)
{
    static const struct {
        const char *text, *message;
    } cases[] = {
        { "a: b\n", "FILE:1: kind: Required value" },
        { "hello\n", "FILE:1: this is not a Kubernetes object" },
        { "[1]\n", NULL },
        { "kind: Pod\n", "FILE:1: Pod: apiVersion: Required value" },
        { "apiVersion: v1\nkind: Deployment\n",
          "FILE:1: no matches for kind \"Deployment\" in version \"v1\": did you mean kind Deployment, apiVersion apps/v1?" },
        { "apiVersion: v1\nkind: pod\n",
          "FILE:1: no matches for kind \"pod\" in version \"v1\": did you mean kind Pod, apiVersion v1?" },
        { POD("one") "---\napiVersion: v1\nkind: Pod\nmetadata: {name: x}\nspec:\n  containers:\n  - name: a\n",
          "FILE:13: Pod \"x\": spec.containers[0].image: Required value" },
        { "apiVersion: v1\nkind: Pod\nmetadata: {name: x}\nspec: {containers: []}\n",
          "FILE:4: Pod \"x\": spec.containers: Required value" },
        { "apiVersion: v1\nkind: Pod\nspec: {containers: [{name: a, image: i}]}\n",
          "FILE:1: Pod: metadata.name: Required value: name or generateName is required" },
        { "apiVersion: v1\nkind: ConfigMap\ndata: {a: b}\n",
          "FILE:1: ConfigMap: metadata.name: Required value: name or generateName is required" },
        { "apiVersion: node.k8s.io/v1\nkind: RuntimeClass\nmetadata: {name: x}\n",
          "FILE:1: RuntimeClass \"x\": handler: Required value" },
        { "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Pod, metadata: {name: a}}\n",
          "FILE:4: Pod \"a\": spec.containers: Required value" },
        { "apiVersion: v1\nkind: List\nitems: [1]\n", NULL },
        { "a: [\n", NULL },
        { "\tkind: Pod\n", NULL },
        { "a: &x 1\nb: *y\n", NULL },
        { "services:\n  web: {image: nginx}\n",
          "FILE:1: this looks like a docker-compose file: \"kompose convert\" converts it to Kubernetes objects" },
        { "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n",
          "FILE:1: this looks like a kustomization: \"kubectl kustomize DIR\" converts it to Kubernetes objects" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(manifest_done) struct manifest m = { 0 };
        parse(&m, cases[i].text);
        if (!m.faults)
            fail_msg("taken: %s", cases[i].text);
        if (cases[i].message ? !str_eq(m.faults[0], cases[i].message) : !str_has_prefix(m.faults[0], "FILE:"))
            fail_msg("%s\n gave %s", cases[i].text, m.faults[0]);
        assert_null(strchr(m.faults[0], '\n'));
    }
}

/* One field of a pod's only container, or of the pod, and its fault. */
FACT(typing_errors_are_explained)
{
    static const struct {
        const char *line, *message;
    } cases[] = {
        { "    comand: [a]", "unknown field \"spec.containers[0].comand\": did you mean \"command\"?" },
        { "    Command: [a]", "unknown field \"spec.containers[0].Command\": did you mean \"command\"?" },
        { "    volumes: []",
          "unknown field \"spec.containers[0].volumes\": there is a spec.volumes; is the indent right?" },
        { "restartPolicy: Never",
          "unknown field \"restartPolicy\": there is a spec.restartPolicy; is the indent right?" },
        { "  restart: always", "unknown field \"spec.restart\": did you mean \"restartPolicy\"?" },
        { "    environment: {A: b}", "unknown field \"spec.containers[0].environment\": did you mean \"env\"?" },
        { "  zzz: 1", "unknown field \"spec.zzz\"" },
        { "\u00a0\u00a0tty: true",
          "unknown field \"\u00a0\u00a0tty\": there are no-break spaces before or in it, as in text "
          "copied from a web page: use ordinary spaces" },
        { "    env: [{name: PORT, value: 8080}]",
          "spec.containers[0].env[0].value: expected string, got number: write \"8080\" in quotes" },
        { "    env: [{name: A, value: n}]",
          "spec.containers[0].env[0].value: expected string, got boolean: n means false in YAML; write \"n\" in quotes" },
        { "    env: {A: b}", "spec.containers[0].env: expected list, got map: write each as \"- name: …\" and below it "
                             "\"value: …\"" },
        { "    ports: ['80:80']",
          "spec.containers[0].ports[0]: expected map, got string: write each as \"- containerPort: …\", "
          "with \"hostPort: …\" for a port of the host" },
        { "    command: sleep 1",
          "spec.containers[0].command: expected list, got string: write a list, one item per word: [\"sleep\", …]" },
        { "    command: ls", "spec.containers[0].command: expected list, got string: write a list: [\"ls\"]" },
        { "    securityContext: {runAsUser: '1000'}",
          "spec.containers[0].securityContext.runAsUser: expected integer, got string: write a number, without quotes" },
        { "    tty: 'true'",
          "spec.containers[0].tty: expected boolean, got string: write true or false, without quotes" },
        { "    resources: {limits: {memory: 64MB}}",
          "spec.containers[0].resources.limits[memory]: \"64MB\" is not a quantity" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(manifest_done) struct manifest m = { 0 };
        AUTO(free)
        char *text = xasprintf("apiVersion: v1\nkind: Pod\nmetadata: {name: x}\nspec:\n  containers:\n  - name: a\n"
                               "    image: i\n%s\n",
                               cases[i].line);
        AUTO(free) char *want = xasprintf("FILE:8: Pod \"x\": %s", cases[i].message);
        parse(&m, text);
        if (!m.faults || !str_eq(m.faults[0], want))
            fail_msg("%s\n gave %s\n not  %s", cases[i].line, m.faults ? m.faults[0] : "nothing", want);
        if (m.faults[1])
            fail_msg("%s\n gave this, too: %s", cases[i].line, m.faults[1]);
    }
}

FACT(invalid_objects_are_refused)
{
    static const char *const heads[] = { "kind: ConfigMap\napiVersion: v1\nmetadata: {name: x}\ndata:\n  a: ",
                                         "kind: Secret\napiVersion: v1\nmetadata: {name: x}\nstringData:\n  a: " };
    for (size_t i = 0; i < ARRAY_LEN(heads); i++) {
        AUTO(manifest_done) struct manifest m = { 0 };
        AUTO(free) char *text = xasprintf("%s%01048577d\"", heads[i], 0);
        text[strlen(heads[i])] = '"'; /* in place of the first digit: 1 MiB is left */
        parse_well(&m, text);
        text[strlen(heads[i])] = 'x'; /* one more */
        text[strlen(text) - 1] = '\0';
        parse(&m, text);
        assert_true(m.faults && str_has_suffix(m.faults[0], "data: Too long: may not be more than 1048576 bytes"));
    }
}

FACT(all_faults_are_reported_together)
{
    static const char text[] =
        "apiVersion: v1\nkind: Pod\nmetadata: {name: x, lables: {a: b}}\nspec:\n  containers:\n  - name: A\n"
        "    env: [{name: a, value: 1}, {name: b, value: 2}]\n  - image: i\n---\na: b: c\n---\n"
        "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringdata: {a: b}\ndata: {password: geheim!}\n";
    static const char *const want[] = {
        "FILE:3: Pod \"x\": unknown field \"metadata.lables\": did you mean \"labels\"?",
        "FILE:7: Pod \"x\": spec.containers[0].env[0].value: expected string, got number: write \"1\" in quotes",
        "FILE:7: Pod \"x\": spec.containers[0].env[1].value: expected string, got number: write \"2\" in quotes",
        "FILE:6: Pod \"x\": spec.containers[0].name: Invalid value: \"A\": a lowercase RFC 1123 label",
        "FILE:6: Pod \"x\": spec.containers[0].image: Required value",
        "FILE:8: Pod \"x\": spec.containers[1].name: Required value",
        "FILE:10: mapping values are not allowed in this context",
        "FILE:15: Secret \"s\": unknown field \"stringdata\": did you mean \"stringData\"?",
        "FILE:16: Secret \"s\": data[password]: not base64: plain text is written under stringData",
    };
    AUTO(manifest_done) struct manifest m = { 0 };
    parse(&m, text);
    for (size_t i = 0; i < ARRAY_LEN(want); i++)
        if (i >= strv_len(m.faults) || !str_has_prefix(m.faults[i], want[i]))
            fail_msg("%s\n not %s", i < strv_len(m.faults) ? m.faults[i] : "nothing", want[i]);
    assert_int_equal(strv_len(m.faults), ARRAY_LEN(want));
}

FACT(kinds_that_need_a_cluster_are_named_and_left_out)
{
    static const char text[] =
        "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: web}\n---\napiVersion: rbac.authorization.k8s.io/v1\n"
        "kind: ClusterRole\nmetadata: {name: r}\nrules: []\n---\napiVersion: monitoring.coreos.com/v1\n"
        "kind: ServiceMonitor\nmetadata: {name: m}\n---\napiVersion: extensions/v1beta1\nkind: Deployment\n"
        "metadata: {name: d}\nspec: {template: {spec: {containers: [{name: a, image: i}]}}}\n";
    AUTO(manifest_done) struct manifest m = { 0 };
    parse_well(&m, text);
    assert_int_equal(m.len, 1);
    assert_int_equal(strv_len(m.left_out), 3);
    assert_string_equal(m.left_out[0], "ServiceAccount web");
    assert_string_equal(m.left_out[2], "ServiceMonitor m");
    assert_string_equal(m.notes[0], "FILE:14: Deployment of extensions/v1beta1 is read as the current API version");
}

FACT(faults_of_a_template_have_its_path)
{
    static const struct {
        const char *text, *message;
    } cases[] = {
        { "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: d}\nspec:\n  selector: {matchLabels: {app: a}}\n"
          "  template:\n    metadata: {labels: {app: b}}\n    spec: {containers: [{name: a, image: i}]}\n",
          "FILE:7: Deployment \"d\": spec.template.metadata.labels: Invalid value: `selector` does not match template "
          "`labels`" },
        { "apiVersion: apps/v1\nkind: DaemonSet\nmetadata: {name: d}\nspec:\n  template:\n    spec:\n"
          "      restartPolicy: Never\n      containers: [{name: a, image: i}]\n",
          "FILE:7: DaemonSet \"d\": spec.template.spec.restartPolicy: Unsupported value: \"Never\": supported values: "
          "\"Always\"" },
        { "apiVersion: batch/v1\nkind: CronJob\nmetadata: {name: d}\nspec:\n  schedule: '* * * * *'\n  jobTemplate:\n"
          "    spec:\n      template:\n        spec:\n          containers: [{name: a, image: i}]\n",
          "FILE:9: CronJob \"d\": spec.jobTemplate.spec.template.spec.restartPolicy: Required value: supported values: "
          "\"OnFailure\", \"Never\"" },
        { "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: d}\nspec:\n  containers: [{name: a, image: i}]\n",
          "FILE:5: Deployment \"d\": unknown field \"spec.containers\": there is a spec.template.spec.containers; is the "
          "indent right?" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(manifest_done) struct manifest m = { 0 };
        parse(&m, cases[i].text);
        if (!m.faults || !str_eq(m.faults[0], cases[i].message))
            fail_msg("%s\n gave %s", cases[i].text, m.faults ? m.faults[0] : "nothing");
    }
}

/* As every database has it: the template mounts what only the set's claims bring. */
FACT(a_set_brings_a_claim_for_each_pod)
{
    static const char text[] =
        "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec:\n  serviceName: db\n"
        "  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce],\n"
        "    resources: {requests: {storage: 1Gi}}}}]\n  selector: {matchLabels: {a: b}}\n"
        "  template:\n    metadata: {labels: {a: b}}\n    spec:\n"
        "      containers: [{name: a, image: i, volumeMounts: [{name: data, mountPath: /d}]}]\n";
    AUTO(manifest_done) struct manifest m = { 0 };
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    struct workload workload;
    parse_well(&m, text);
    assert_true(workload_of_object(m.objects[0], &workload));
    assert_int_equal(workload_pod(&workload, "db-1", 1, &object, NULL), 0);
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    assert_int_equal(pod->spec.volumes.len, 1);
    assert_string_equal(pod->spec.volumes.items[0].persistent_volume_claim->claim_name, "data-db-1");
    assert_string_equal(pod->spec.hostname, "db-1");
    assert_string_equal(pod->spec.subdomain, "db");
}

FACT(files_and_their_absence)
{
    char path[] = "/tmp/manifest-XXXXXX";
    AUTO(manifest_done) struct manifest m = { 0 };
    struct err err = ERR_INIT;
    int fd = mkstemp(path);
    assert_int_equal(write(fd, POD("one"), sizeof(POD("one")) - 1), sizeof(POD("one")) - 1);
    close(fd);
    assert_int_equal(manifest_load(&m, path, &err), 0);
    assert_int_equal(m.len, 1);
    unlink(path);
    assert_int_equal(manifest_load(&m, "/no/such/file.yaml", &err), -ENOENT);
    assert_string_equal(err.msg, "read /no/such/file.yaml: No such file or directory");
    assert_true(manifest_load(&m, "/proc/self/task", &err) == -ENOENT);
    assert_string_equal(err.msg, "/proc/self/task: there is no *.yaml, *.yml or *.json in this directory");
    assert_true(manifest_load(&m, "/dev/zero", &err) == -E2BIG);
}

FACT(the_name_of_a_static_pod_may_end_with_a_dash)
{
    static const struct {
        const char *text;
        size_t pods;
    } cases[] = { { POD("a-"), 1 }, { POD("a--"), 1 }, { POD("a/-"), 0 }, { POD("a.-"), 0 }, { POD("A-"), 0 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(manifest_done) struct manifest m = { .for_static_pods = true };
        parse(&m, cases[i].text);
        assert_int_equal(m.len, cases[i].pods);
    }
}

FACT(the_maps_of_a_static_pod_may_have_null_values)
{
    AUTO(manifest_done) struct manifest m = { .for_static_pods = true };

    parse_well(&m, "apiVersion: v1\nkind: Pod\nmetadata: {name: p, labels: {a: ~}, annotations: {a: ~}}\n"
                   "spec: {nodeSelector: {a: ~}, containers: [{name: a, image: i, resources: {limits: {cpu: ~}}}]}\n");
    assert_string_equal(json_map_get(&k8s_object_metadata(m.objects[0])->labels, "a"), "");
}
