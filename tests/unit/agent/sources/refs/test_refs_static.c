/* SPDX-License-Identifier: Apache-2.0 */
#include "base/loop.h"
#include "fact_object.h"
#include "k8s/config_map.h"
#include "k8s/pod.h"
#include "k8s/runtime_class.h"
#include "refs/refs.h"

static struct loop *loop;
static struct k8s_object *objects[2];
static struct refs_static *refs;
static char handler[64];

static void setup(void)
{
    struct err err = ERR_INIT;
    assert_int_equal(loop_new(&loop, &err), 0);
    objects[0] = fact_object(&k8s_config_map_type, "{'metadata':{'name':'quick','namespace':'ns'}}");
    objects[1] = fact_object(&k8s_runtime_class_type, "{'metadata':{'name':'quick'},'handler':'crun'}");
    refs = refs_static_new(loop, objects, ARRAY_LEN(objects), NULL);
}

static void teardown(void)
{
    refs = refs_static_free(refs);
    for (size_t i = 0; i < ARRAY_LEN(objects); i++)
        k8s_object_unref(objects[i]);
    loop_free(loop);
}
EACH_FACT(setup, teardown);

/* What a pod of another namespace gets for its class. */
static const char *handler_of(const char *class)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'p','namespace':'other'},'spec':{'runtimeClassName':'%s'}}", class);
    AUTO(k8s_object_unref) struct k8s_object *pod = fact_object(&k8s_pod_type, json);
    AUTO(references_done) struct references want = { 0 };
    AUTO(fetched_done) struct fetched_set set = { 0 };
    struct pod_refs *port = refs_static_port(refs);
    assert_int_equal(port->ops->known(port, pod), REFS_ALL);
    references_of_sandbox(&want, K8S_OBJECT_AS(pod, k8s_pod));
    assert_int_equal(port->ops->get(port, pod, &want, &set, NULL), 0);
    const struct k8s_runtime_class *found =
        K8S_OBJECT_AS(fetched_get(&set, REFERENCE_RUNTIME_CLASS, class), k8s_runtime_class);
    assert_non_null(found);
    assert_true(strlen(found->handler) < sizeof(handler));
    memcpy(handler, found->handler, strlen(found->handler) + 1);
    return handler;
}

FACT(a_runtime_class_in_the_files_has_its_handler)
{
    assert_string_equal(handler_of("quick"), "crun");
    assert_string_equal(refs_static_handler(refs, "quick"), "crun");
}

FACT(an_unknown_runtime_class_is_its_own_handler)
{
    assert_string_equal(handler_of("wasm"), "wasm");
    assert_string_equal(refs_static_handler(refs, "wasm"), "wasm");
}
