/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "golden.h"
#include "k8s/kinds.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "k8s/workload.h"

/* Three pods as a real API server returned them, managed fields and all. */
static const char *const pods[] = { "pods/small.json", "pods/medium.json", "pods/large.json" };

/* One object of each kind in which every field of the API's own Go types has a value, as Go encodes
 * it. */
static const struct {
    const char *file;
    enum k8s_kind_id kind;
} full[] = {
    { "objects/pod.json", K8S_KIND_POD },
    { "objects/node.json", K8S_KIND_NODE },
    { "objects/lease.json", K8S_KIND_LEASE },
    { "objects/event.json", K8S_KIND_EVENT },
    { "objects/secret.json", K8S_KIND_SECRET },
    { "objects/service_account.json", K8S_KIND_SERVICE_ACCOUNT },
    { "objects/config_map.json", K8S_KIND_CONFIG_MAP },
    { "objects/service.json", K8S_KIND_SERVICE },
    { "objects/endpoint_slice.json", K8S_KIND_ENDPOINT_SLICE },
    { "objects/runtime_class.json", K8S_KIND_RUNTIME_CLASS },
    { "objects/csi_driver.json", K8S_KIND_CSI_DRIVER },
    { "objects/csi_node.json", K8S_KIND_CSI_NODE },
    { "objects/certificate_signing_request.json", K8S_KIND_CERTIFICATE_SIGNING_REQUEST },
    { "objects/cluster_trust_bundle.json", K8S_KIND_CLUSTER_TRUST_BUNDLE },
    { "objects/pod_certificate_request.json", K8S_KIND_POD_CERTIFICATE_REQUEST },
    { "objects/token_request.json", K8S_KIND_TOKEN_REQUEST },
    { "objects/token_review.json", K8S_KIND_TOKEN_REVIEW },
    { "objects/subject_access_review.json", K8S_KIND_SUBJECT_ACCESS_REVIEW },
    { "objects/status.json", K8S_KIND_STATUS },
};

/* Likewise, of kinds that are read from files of people and never written. */
static const struct {
    const char *file;
    const struct json_type *type;
} only_read[] = {
    { "objects/persistent_volume_claim.json", &k8s_persistent_volume_claim_type },
    { "objects/replication_controller.json", &k8s_replication_controller_type },
    { "objects/deployment.json", &k8s_deployment_type },
    { "objects/replica_set.json", &k8s_replica_set_type },
    { "objects/stateful_set.json", &k8s_stateful_set_type },
    { "objects/daemon_set.json", &k8s_daemon_set_type },
    { "objects/job.json", &k8s_job_type },
    { "objects/cron_job.json", &k8s_cron_job_type },
};

/* decode, encode, compare with the original; decode and encode once more, compare the texts. */
static void check_round(const struct json_type *type, const char *text, size_t len)
{
    AUTO(buf_done) struct buf once = BUF_INIT(MIB);
    AUTO(buf_done) struct buf twice = BUF_INIT(MIB);
    AUTO(k8s_object_unref) struct k8s_object *o = golden_decode(type, text, len);
    AUTO(k8s_object_unref) struct k8s_object *again = NULL;
    assert_int_equal(json_encode(type, k8s_object_get(o), &once), 0);
    golden_assert_same(text, once.data);
    again = golden_decode(type, once.data, once.len);
    assert_int_equal(json_encode(type, k8s_object_get(again), &twice), 0);
    assert_string_equal(once.data, twice.data);
}

FACT(pods_of_a_real_api_server_come_back_the_same)
{
    for (size_t i = 0; i < sizeof(pods) / sizeof(pods[0]); i++) {
        size_t len;
        AUTO(free) char *text = golden_read(pods[i], &len);
        check_round(&k8s_pod_type, text, len);
    }
}

FACT(every_field_of_every_kind_comes_back_the_same)
{
    for (size_t i = 0; i < sizeof(full) / sizeof(full[0]); i++) {
        size_t len;
        AUTO(free) char *text = golden_read(full[i].file, &len);
        check_round(k8s_kinds[full[i].kind].type, text, len);
    }
}

static void check_known(const char *file, const struct json_type *type, const char *below)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct json_paths unknown;
    struct json_decode_opts opts = { .unknown_below = below, .ret_unknown = &unknown };
    struct err err = ERR_INIT;
    size_t len;
    AUTO(free) char *text = golden_read(file, &len);
    if (json_decode(type, text, len, &opts, arena, arena_alloc(arena, type->size), &err) < 0)
        fail_msg("%s: %s", file, err.msg);
    if (unknown.len)
        fail_msg("%s: %s is not known", file, unknown.items[0]);
}

FACT(no_field_of_the_api_is_unknown)
{
    for (size_t i = 0; i < sizeof(full) / sizeof(full[0]); i++)
        check_known(full[i].file, k8s_kinds[full[i].kind].type, "");
    for (size_t i = 0; i < sizeof(only_read) / sizeof(only_read[0]); i++)
        check_known(only_read[i].file, only_read[i].type, "spec");
}

struct look {
    const char *file;
    void *tree;
};

static void look(void *user, const char *path, const struct json_field *f)
{
    const struct look *l = (const struct look *)user;
    if (f->storage != JSON_IGNORED && !golden_has(l->tree, path))
        fail_msg("%s: the API has no %s", l->file, path);
}

FACT(no_field_is_ours_alone)
{
    for (size_t i = 0; i < sizeof(full) / sizeof(full[0]); i++) {
        size_t len;
        AUTO(free) char *text = golden_read(full[i].file, &len);
        struct look l = { full[i].file, golden_tree(text) };
        json_type_walk(k8s_kinds[full[i].kind].type, look, &l);
        golden_tree_free(l.tree);
    }
}

FACT(values_are_where_they_belong)
{
    size_t len;
    AUTO(free) char *text = golden_read("pods/large.json", &len);
    AUTO(k8s_object_unref) struct k8s_object *o = golden_decode(&k8s_pod_type, text, len);
    const struct k8s_pod *pod = K8S_OBJECT_AS(o, k8s_pod);
    const struct k8s_container *api = &pod->spec.containers.items[0];
    assert_string_equal(pod->metadata.name, "platform");
    assert_ptr_equal(k8s_object_metadata(o), &pod->metadata);
    assert_int_equal(pod->spec.containers.len, 3);
    assert_int_equal(pod->spec.init_containers.items[0].ports.items[0].container_port, 15001);
    assert_string_equal(api->liveness_probe->http_get->port.s, "http");
    assert_true(api->readiness_probe->http_get->port.is_int && api->readiness_probe->http_get->port.i == 8080);
    assert_int_equal(k8s_quantity_milli(k8s_resource_list_get(&api->resources.requests, "cpu")), 250);
    assert_true(api->security_context->run_as_user.has && api->security_context->run_as_user.value == 10001);
    assert_true(pod->spec.share_process_namespace.has && pod->spec.share_process_namespace.value);
    assert_int_equal(pod->spec.volumes.items[4].persistent_volume_claim->read_only, false);
    assert_null(pod->spec.volumes.items[4].legacy);
    assert_string_equal(pod->status.container_statuses.items[0].state.running->started_at.has ? "set" : "", "set");
    assert_non_null(strstr(json_map_get(&pod->metadata.annotations, "example.com/note"), "\t\"quoted\" \\ back"));
    assert_null(K8S_OBJECT_AS(o, k8s_object_meta));
    assert_int_equal(k8s_object_unknown(o)->len, 0);
}

/* ---- memory ---- */

struct items {
    const char *items;
    size_t len;
};

static size_t string_bytes(const struct json_type *type, const char *value);

static size_t items_bytes(const struct items *list, const struct json_type *elem, size_t item_bytes, size_t at)
{
    size_t n = 0;
    for (size_t i = 0; i < list->len; i++) {
        const char *item = list->items + i * item_bytes;

        n += (at ? string_bytes(&json_string_type, item) : 0) + string_bytes(elem, item + at);
    }
    return n;
}

static size_t field_bytes(const struct json_field *f, const char *member)
{
    const char *const *pointer = (const char *const *)(const void *)member;
    switch ((enum json_storage)f->storage) {
    case JSON_IN_PLACE:
    case JSON_INLINE:
        return string_bytes(f->type, member);
    case JSON_POINTER:
    case JSON_RARE:
        return *pointer ? string_bytes(f->type, *pointer) : 0;
    case JSON_LIST:
        return items_bytes((const struct items *)(const void *)member, f->type, f->type->size, 0);
    default:
        return 0;
    }
}

/* Of the strings that a value keeps. */
static size_t string_bytes(const struct json_type *type, const char *value)
{
    const char *s;
    size_t bytes = 0, n;
    if (type->shape == JSON_STRING || (type->shape == JSON_SCALAR && type->scalar->has_string)) {
        value += type->shape == JSON_SCALAR ? type->scalar->string_offset : 0;
        s = *(const char *const *)(const void *)value;
        bytes = s ? strlen(s) + 1 : 0;
    } else if (type->shape == JSON_MAPPING) {
        bytes = items_bytes((const struct items *)(const void *)value, type->elem, type->elem_size, type->value_offset);
    } else if (type->shape == JSON_RECORD) {
        const struct json_field *fields = type->fields(&n);

        for (size_t i = 0; i < n; i++)
            bytes += field_bytes(&fields[i], value + fields[i].offset);
    }
    return bytes;
}

FACT(a_pod_takes_little_more_than_its_strings)
{
    for (size_t i = 0; i < sizeof(pods) / sizeof(pods[0]); i++) {
        size_t len, strings, containers, limit;
        AUTO(free) char *text = golden_read(pods[i], &len);
        AUTO(k8s_object_unref) struct k8s_object *o = golden_decode(&k8s_pod_type, text, len);
        const struct k8s_pod *pod = K8S_OBJECT_AS(o, k8s_pod);
        strings = string_bytes(&k8s_pod_type, (const char *)pod);
        containers = pod->spec.containers.len + pod->spec.init_containers.len;
        limit = strings + strings / 2 + containers * 2048;
        if (k8s_object_bytes(o) > limit)
            fail_msg("%s: %zu bytes, limit %zu", pods[i], k8s_object_bytes(o), limit);
    }
}

/* ---- the rest ---- */

FACT(unknown_fields_of_the_spec_are_noted)
{
    static const char text[] =
        "{\"metadata\":{\"new\":1},\"spec\":{\"containers\":[{\"name\":\"a\",\"new\":{\"x\":1}}],"
        "\"newer\":[]},\"status\":{\"new\":1}}";
    AUTO(k8s_object_unref) struct k8s_object *o = golden_decode(&k8s_pod_type, text, strlen(text));
    assert_int_equal(k8s_object_unknown(o)->len, 2);
    assert_string_equal(k8s_object_unknown(o)->items[0], "spec.containers[0].new");
    assert_string_equal(k8s_object_unknown(o)->items[1], "spec.newer");
}

FACT(an_object_lives_until_its_last_reference)
{
    struct k8s_object *o = golden_decode(&k8s_pod_type, "{\"metadata\":{\"name\":\"x\"}}", 25);
    struct k8s_object *second = k8s_object_ref(o);
    assert_null(k8s_object_unref(o));
    assert_string_equal(K8S_OBJECT_AS(second, k8s_pod)->metadata.name, "x");
    assert_null(k8s_object_unref(second));
    assert_null(k8s_object_unref(NULL));
}

static const struct {
    const char *text, *message;
} bad[] = {
    { "{\"spec\":{\"containers\":[{},{},{\"ports\":[{\"containerPort\":\"80\"}]}]}}",
      "spec.containers[2].ports[0].containerPort: expected integer, got string" },
    { "{\"spec\":{\"containers\":[{\"resources\":{\"limits\":{\"memory\":\"1 GB\"}}}]}}",
      "spec.containers[0].resources.limits[memory]: \"1 GB\" is not a quantity" },
    { "{\"spec\":{\"overhead\":{\"cpu\":true}}}", "spec.overhead[cpu]: expected quantity, got boolean" },
    { "{\"spec\":{\"containers\":[{\"livenessProbe\":{\"httpGet\":{\"port\":80.5}}}]}}",
      "spec.containers[0].livenessProbe.httpGet.port: expected integer or string, got 80.5" },
    { "{\"spec\":{\"containers\":[{\"livenessProbe\":{\"httpGet\":{\"port\":{}}}}]}}",
      "spec.containers[0].livenessProbe.httpGet.port: expected integer or string, got object" },
    { "{\"metadata\":{\"creationTimestamp\":\"2026-02-30T00:00:00Z\"}}",
      "metadata.creationTimestamp: \"2026-02-30T00:00:00Z\" is not an RFC 3339 time" },
    { "{\"metadata\":{\"deletionTimestamp\":12}}", "metadata.deletionTimestamp: expected time, got number" },
    { "{\"metadata\":{\"annotations\":{\"a\":1}}}", "metadata.annotations[a]: expected string, got number" },
    { "{\"spec\":{\"volumes\":[{\"nfs\":{\"readOnly\":3}}]}}",
      "spec.volumes[0].nfs.readOnly: expected boolean, got number" },
    { "{\"spec\":{\"ephemeralContainers\":[{\"image\":[]}]}}",
      "spec.ephemeralContainers[0].image: expected string, got list" },
};

FACT(errors_name_field_and_reason)
{
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct err err = ERR_INIT;
        struct k8s_object *o = NULL;
        assert_int_equal(k8s_decode(&k8s_pod_type, bad[i].text, strlen(bad[i].text), &o, &err), -EINVAL);
        assert_string_equal(err.msg, bad[i].message);
        assert_null(o);
    }
}
