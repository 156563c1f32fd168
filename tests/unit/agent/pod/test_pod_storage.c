/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/storage.h"

#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define LIMIT(text)   "{'name':'c" text "','resources':{'limits':{'ephemeral-storage':'" text "'}}"
#define ONE(text)     LIMIT(text) "}"
#define SIDECAR(text) LIMIT(text) ",'restartPolicy':'Always'}"
#define UNLIMITED     "{'name':'u'}"
#define OVERHEAD      ",'overhead':{'ephemeral-storage':'5Mi'}"

FACT(the_limit_of_a_pod_is_the_peak_of_its_containers_plus_the_overhead)
{
    static const struct {
        const char *init, *main, *more, *limit;
    } cases[] = {
        { "", UNLIMITED, "", NULL },
        { "", UNLIMITED, OVERHEAD, NULL },
        { "", ONE("10Mi") "," UNLIMITED "," ONE("20Mi"), "", "30Mi" },
        { "", ONE("10Mi"), OVERHEAD, "15Mi" },
        { "", ONE("0"), OVERHEAD, "0" },
        { ONE("200Mi"), ONE("10Mi"), "", "200Mi" },
        { ONE("200Mi"), UNLIMITED, OVERHEAD, "205Mi" },
        { ONE("7Mi") "," ONE("8Mi"), ONE("10Mi"), "", "10Mi" },
        { SIDECAR("30Mi"), ONE("10Mi"), "", "40Mi" },
        { SIDECAR("30Mi") "," ONE("200Mi"), ONE("10Mi"), "", "230Mi" },
        { ONE("200Mi") "," SIDECAR("30Mi"), ONE("10Mi"), "", "200Mi" },
        { ONE("2G"), ONE("10Mi"), "", "2G" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char text[K8S_QUANTITY_TEXT_BYTES];

        scene_use("{'spec':{'initContainers':[%s],'containers':[%s]%s}}", cases[i].init, cases[i].main, cases[i].more);
        const struct k8s_quantity limit = storage_pod_limit(scene.pod);
        if (!str_eq(limit.has ? k8s_quantity_print(&limit, text) : NULL, cases[i].limit))
            fail_msg("row %zu: %s", i, limit.has ? text : "no limit");
        assert_int_equal(storage_is_limited(scene.pod), limit.has);
    }
}

FACT(only_volumes_on_the_nodes_disk_are_ephemeral_storage)
{
    static const struct {
        const char *source;
        bool ephemeral, limited;
    } cases[] = {
        { "'emptyDir':{}", true, false },
        { "'emptyDir':{'sizeLimit':'0'}", true, false },
        { "'emptyDir':{'sizeLimit':'1'}", true, true },
        { "'emptyDir':{'medium':'Memory','sizeLimit':'1'}", false, false },
        { "'configMap':{'name':'m'}", true, false },
        { "'secret':{'secretName':'s'}", false, false },
        { "'hostPath':{'path':'/'}", false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{'volumes':[{'name':'v',%s}],'containers':[" UNLIMITED "]}}", cases[i].source);
        assert_int_equal(storage_is_ephemeral(&scene.pod->spec.volumes.items[0]), cases[i].ephemeral);
        assert_int_equal(storage_is_limited(scene.pod), cases[i].limited);
    }
}

FACT(a_driver_is_recognized_by_the_directory_in_which_it_registers)
{
    static const struct {
        const char *path;
        bool may_be_driver;
    } cases[] = {
        { "/data/kubelet/plugins_registry", true },
        { "/var/lib/kubelet/plugins_registry/", true },
        { "/data/kubelet/", true },
        { "/data/kubelet/pod-resources", false },
        { "/", false },
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        scene_use("{'spec':{'containers':[" UNLIMITED "],'volumes':[{'name':'e','emptyDir':{}},"
                  "{'name':'h','hostPath':{'path':'%s'}}]}}",
                  cases[i].path);
        assert_int_equal(pod_may_be_driver(scene.pod, "/data/kubelet"), cases[i].may_be_driver);
    }
}
