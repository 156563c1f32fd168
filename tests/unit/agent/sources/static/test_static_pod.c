/* SPDX-License-Identifier: Apache-2.0 */
#include "static/static_pods.h"

#include "decide/containers.h"
#include "fact.h"
#include "manifest/manifest.h"

static int make(const char *place, const char *spec, struct k8s_object **ret, struct err *err)
{
    AUTO(manifest_done) struct manifest m = { .for_static_pods = true };
    char text[1024];
    (void)snprintf(text, sizeof(text),
                   "kind: Pod\napiVersion: v1\nmetadata: {name: api, annotations: {a: b}}\nspec: {%s}\n", spec);
    assert_int_equal(manifest_parse(&m, "m", text, strlen(text), err), 0);
    const struct static_origin origin = { .source = "file",
                                          .place = place,
                                          .text_hash = m.hashes[0],
                                          .node_name = "Node-1",
                                          .seen_wall_ns = INT64_C(1700000000123456789) };
    return static_pod_make(m.objects[0], &origin, ret, err);
}

#define PLAIN "containers: [{name: a, image: i}]"

FACT(it_is_marked_as_the_kubelet_marks_it)
{
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    const struct k8s_pod *pod;
    assert_int_equal(make("/m/a.yaml", PLAIN, &object, NULL), 0);
    pod = K8S_OBJECT_AS(object, k8s_pod);
    assert_string_equal(pod->metadata.name, "api-node-1");
    assert_string_equal(pod->metadata.namespace, "default");
    assert_string_equal(pod->spec.node_name, "Node-1");
    assert_int_equal(strlen(pod->metadata.uid), 32);
    assert_string_equal(json_map_get(&pod->metadata.annotations, "kubernetes.io/config.hash"), pod->metadata.uid);
    assert_string_equal(json_map_get(&pod->metadata.annotations, "kubernetes.io/config.source"), "file");
    assert_string_equal(json_map_get(&pod->metadata.annotations, "kubernetes.io/config.seen"),
                        "2023-11-14T22:13:20.123456789Z");
    assert_string_equal(json_map_get(&pod->metadata.annotations, "a"), "b");
    assert_string_equal(pod->spec.tolerations.items[0].effect, "NoExecute");
    assert_true(pod_is_static(pod));
    assert_false(pod_is_mirror(pod));
}

FACT(another_text_or_place_is_another_pod)
{
    static const struct {
        const char *place, *spec;
        bool same;
    } cases[] = {
        { "/m/a.yaml", PLAIN, true },
        { "/m/a.yaml", " containers:  [{name: a, image: i}] # why\n", true },
        { "/m/b.yaml", PLAIN, false },
        { "/m/a.yaml", "containers: [{name: a, image: j}]", false },
    };
    AUTO(k8s_object_unref) struct k8s_object *first = NULL;
    assert_int_equal(make("/m/a.yaml", PLAIN, &first, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref) struct k8s_object *other = NULL;

        assert_int_equal(make(cases[i].place, cases[i].spec, &other, NULL), 0);
        assert_int_equal(str_eq(k8s_object_metadata(first)->uid, k8s_object_metadata(other)->uid), cases[i].same);
    }
}

/* An upgrade must not replace a static pod. */
FACT(the_uid_is_that_of_earlier_releases)
{
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;

    assert_int_equal(make("/m/a.yaml", PLAIN, &object, NULL), 0);
    assert_string_equal(k8s_object_metadata(object)->uid, "06fb0c783b7e46ef28034bda5c724900");
}

FACT(unknown_fields_are_kept_for_the_warning_event)
{
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;

    assert_int_equal(make("/m", "newPolicy: {a: 1}, containers: [{name: a, image: i, newLimit: 2}]", &object, NULL), 0);
    const struct json_paths *unknown = k8s_object_unknown(object);
    assert_int_equal(unknown->len, 2);
    assert_string_equal(unknown->items[0], "spec.newPolicy");
    assert_string_equal(unknown->items[1], "spec.containers[0].newLimit");
}

FACT(only_unknown_fields_become_warnings)
{
    static const char text[] = "kind: Pod\napiVersion: v1\nmetadata: {name: a, newMeta: 1}\n"
                               "spec: {hostNetwork: 1, containers: [{name: a, image: i}]}\n";
    AUTO(manifest_done) struct manifest m = { .for_static_pods = true };

    assert_int_equal(manifest_parse(&m, "m", text, strlen(text), NULL), -EINVAL);
    assert_int_equal(strv_len(m.faults), 1);
    assert_non_null(strstr(m.faults[0], "spec.hostNetwork: expected boolean"));
    assert_int_equal(strv_len(m.notes), 1);
    assert_non_null(strstr(m.notes[0], "m:3: Pod \"a\": unknown field \"metadata.newMeta\""));
}

FACT(references_to_api_objects_are_refused)
{
    static const char *const cases[][2] = {
        { PLAIN ", serviceAccountName: x", "serviceaccounts" },
        { PLAIN ", imagePullSecrets: [{name: x}]", "secrets" },
        { "containers: [{name: a, image: i, envFrom: [{configMapRef: {name: x}}]}]", "configmaps" },
        { PLAIN ", volumes: [{name: v, secret: {secretName: x}}]", "secrets" },
        { PLAIN ", volumes: [{name: v, persistentVolumeClaim: {claimName: x}}]", "persistentvolumeclaims" },
        { PLAIN ", volumes: [{name: v, csi: {driver: x}}]", "csidrivers (via CSI volumes)" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *message = xasprintf("static pods may not reference %s", cases[i][1]);
        struct k8s_object *object = NULL;
        struct err err = ERR_INIT;

        assert_true(make("/m", cases[i][0], &object, &err) < 0);
        assert_string_equal(err.msg, message);
    }
}

FACT(its_mirror_belongs_to_the_node_and_names_the_text)
{
    AUTO(k8s_object_unref) struct k8s_object *object = NULL, *other = NULL;
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    const struct k8s_pod *mirror;
    assert_int_equal(make("/m", PLAIN, &object, NULL), 0);
    assert_int_equal(make("/n", PLAIN, &other, NULL), 0);
    mirror = pod_mirror(K8S_OBJECT_AS(object, k8s_pod), "node-uid", arena);
    assert_true(pod_is_mirror(mirror));
    assert_true(pod_is_mirror_of(mirror, K8S_OBJECT_AS(object, k8s_pod)));
    assert_false(pod_is_mirror_of(mirror, K8S_OBJECT_AS(other, k8s_pod)));
    assert_null(mirror->metadata.uid);
    assert_string_equal(mirror->metadata.owner_references.items[0].kind, "Node");
    assert_string_equal(mirror->metadata.owner_references.items[0].uid, "node-uid");
}

FACT(objects_of_the_api_cannot_claim_to_be_static)
{
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    assert_int_equal(make("/m/a.yaml", PLAIN, &object, NULL), 0);
    AUTO(k8s_object_unref) struct k8s_object *denied = static_pod_deny(object);
    AUTO(k8s_object_unref) struct k8s_object *again = static_pod_deny(denied);
    assert_false(pod_is_static(K8S_OBJECT_AS(denied, k8s_pod)));
    assert_string_equal(k8s_object_metadata(denied)->uid, k8s_object_metadata(object)->uid);
    assert_ptr_equal(again, denied);
}
