/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sources_examples.c - manifests/: each document is sound, and no pod of it asks for what this agent does not do.
 */
#include <glob.h>

#include "decide/unsupported.h"
#include "fact.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "manifest/manifest.h"
#include "manifest/workload.h"

static void check_pod(const char *path, const struct k8s_object *object)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 << 20);
    const char *unsupported = unsupported_message(K8S_OBJECT_AS(object, k8s_pod), NULL, NULL, arena);
    if (unsupported)
        fail_msg("%s: %s", path, unsupported);
}

static void check_objects(const char *path, const struct manifest *m)
{
    struct workload workload;
    for (size_t i = 0; i < m->len; i++) {
        AUTO(k8s_object_unref) struct k8s_object *pod = NULL;
        if (workload_of_object(m->objects[i], &workload)) {
            assert_int_equal(workload_pod(&workload, "p", 0, &pod, NULL), 0);
            check_pod(path, pod);
        } else if (K8S_OBJECT_AS(m->objects[i], k8s_pod)) {
            check_pod(path, m->objects[i]);
        }
    }
}

static size_t check_files(const char *pattern)
{
    glob_t files;
    assert_int_equal(glob(pattern, 0, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        const char *path = files.gl_pathv[i];
        AUTO(manifest_done) struct manifest m = { 0 };
        struct err err = ERR_INIT;
        if (manifest_load(&m, path, &err) < 0 || m.faults)
            fail_msg("%s", err.code ? err.msg : m.faults[0]);
        check_objects(path, &m);
    }
    size_t len = files.gl_pathc;
    globfree(&files);
    return len;
}

FACT(every_manifest_is_sound)
{
    assert_true(check_files("../manifests/examples/*.yaml") >= 5);
    assert_true(check_files("../manifests/cluster/*.yaml") >= 1);
    assert_true(check_files("integration/play/*/*.yaml") >= 14); /* charts */
}
