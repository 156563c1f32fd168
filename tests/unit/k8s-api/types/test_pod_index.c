/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "base/arena.h"
#include "base/buf.h"
#include "fact.h"
#include "k8s/object.h"
#include "k8s/pod_index.h"

/* The names descend, so that the order of the spec is not that of the index. */
static struct k8s_object *pod_with(size_t count)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;
    struct k8s_object *object = NULL;

    buf_puts(&json, "{\"spec\":{\"volumes\":[");
    for (size_t i = count; i > 0; i--)
        buf_printf(&json, "{\"name\":\"v%zu\"},", i);
    buf_puts(&json, "{\"name\":\"unused\"},{\"name\":\"device\"}],\"containers\":[");
    for (size_t i = count; i > 0; i--)
        buf_printf(&json, "{\"name\":\"c%zu\",\"volumeMounts\":[{\"name\":\"v%zu\"}]},", i, i);
    buf_puts(&json, "{\"name\":\"last\"}],"
                    "\"initContainers\":[{\"name\":\"init\",\"volumeMounts\":[{\"name\":\"v1\",\"subPath\":\"a\"}]}],"
                    "\"ephemeralContainers\":[{\"name\":\"debug\",\"volumeDevices\":[{\"name\":\"device\"}]}]}}");
    assert_int_equal(k8s_decode(&k8s_pod_type, json.data, json.len, &object, NULL), 0);
    return object;
}

static void check_names(const struct k8s_pod *pod, size_t count)
{
    const unsigned mounted = K8S_VOLUME_MOUNTED | K8S_VOLUME_NOT_ONLY_EPHEMERAL;
    size_t position = 0;
    char name[32];

    for (size_t i = 1; i <= count; i++) {
        (void)snprintf(name, sizeof(name), "c%zu", i);
        assert_true(k8s_pod_find_container(pod, name, &position));
        assert_int_equal(position, 1 + count - i);
        name[0] = 'v';
        assert_ptr_equal(k8s_pod_find_volume(pod, name), &pod->spec.volumes.items[count - i]);
        assert_int_equal(k8s_pod_volume_uses(pod, name), i == 1 ? mounted | K8S_VOLUME_SUB_PATH : mounted);
    }
    assert_true(k8s_pod_find_container(pod, "debug", &position));
    assert_int_equal(position, count + 2);
    assert_false(k8s_pod_find_container(pod, "c", &position));
    assert_null(k8s_pod_find_volume(pod, "v"));
    assert_null(k8s_pod_find_volume(pod, NULL));
    assert_int_equal(k8s_pod_volume_uses(pod, "unused"), 0);
    assert_int_equal(k8s_pod_volume_uses(pod, "device"), K8S_VOLUME_DEVICE);
}

FACT(small_and_large_pods_give_the_same_answers)
{
    for (size_t count = 2; count <= 200; count *= 10) {
        AUTO(k8s_object_unref) struct k8s_object *object = pod_with(count);

        check_names(K8S_OBJECT_AS(object, k8s_pod), count);
    }
}

FACT(a_shallow_copy_with_another_list_is_not_misled_by_the_index)
{
    AUTO(k8s_object_unref) struct k8s_object *object = pod_with(200);
    struct k8s_pod copy = *K8S_OBJECT_AS(object, k8s_pod);

    copy.spec.volumes.items += 100;
    copy.spec.volumes.len -= 100;
    assert_null(k8s_pod_find_volume(&copy, "v101"));
    assert_ptr_equal(k8s_pod_find_volume(&copy, "v100"), &copy.spec.volumes.items[0]);
}

FACT(a_deep_copy_outlives_the_original)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct k8s_object *object = pod_with(200);
    void *copy = NULL;

    assert_int_equal(json_copy(&k8s_pod_type, k8s_object_get(object), 0, arena, &copy), 0);
    k8s_object_unref(object);
    check_names(copy, 200);
}
