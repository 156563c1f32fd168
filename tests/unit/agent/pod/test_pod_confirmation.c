/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/confirmation.h"

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"
#include "fixture.h"
#include "k8s/persistent_volume.h"

EACH_FACT(scene_setup, scene_done);

#define SHARED   "it can write to the shared volume \"v\""
#define IDENTITY "it belongs to a StatefulSet"

#define OWNER(kind) "'ownerReferences':[{'kind':'" kind "'}]"
#define SET         OWNER("StatefulSet")
#define MOUNT(how)  "[{'name':'a','image':'i','volumeMounts':[{'name':'v','mountPath':'/v'" how "}]}]"
#define WRITES      "'containers':" MOUNT("")
#define READS       "'containers':" MOUNT(",'readOnly':true")
#define NFS         "'nfs':{'server':'s','path':'/'}"
#define CLAIM       "'persistentVolumeClaim':{'claimName':'c'}"
#define HOST_PATH   "'hostPath':{'path':'/d'}"
#define LOCAL       "'local':{'path':'/d'}"
#define ON(key, values)                                                                                           \
    ",'nodeAffinity':{'required':{'nodeSelectorTerms':[{'matchExpressions':[{'key':'" key "','operator':'In','va" \
    "lues':[" values "]}]}]}}"
#define HERE ON("kubernetes.io/hostname", "'host'")

static struct k8s_object *volume_of(const char *spec)
{
    AUTO(free) char *json = xasprintf("{\"spec\":{%s}}", spec);
    struct k8s_object *object = NULL;

    for (char *c = json; *c; c++)
        if (*c == '\'')
            *c = '"';
    assert_int_equal(k8s_decode(&k8s_persistent_volume_type, json, strlen(json), &object, NULL), 0);
    return object;
}

FACT(a_pod_needs_confirmation_if_a_replacement_can_exist_and_would_conflict_with_it)
{
    static const struct {
        const char *metadata, *containers, *source, *claimed;
        bool has_remote_path;
        const char *reason;
    } cases[] = {
        { "", WRITES, "'emptyDir':{}", NULL, false, NULL },
        { "", WRITES, NFS, NULL, false, SHARED },
        { "", READS, NFS, NULL, false, NULL },
        { "", READS ",'initContainers':" MOUNT(""), NFS, NULL, false, SHARED },
        { "", READS ",'ephemeralContainers':" MOUNT(""), NFS, NULL, false, NULL },
        { "", "'containers':[{'name':'a','image':'i'}]", NFS, NULL, false, NULL },
        { "", WRITES, "'nfs':{'server':'s','path':'/','readOnly':true}", NULL, false, NULL },
        { "", WRITES, "'csi':{'driver':'d'}", NULL, false, SHARED },
        { "", WRITES, "'csi':{'driver':'d','readOnly':true}", NULL, false, NULL },
        { "", WRITES, HOST_PATH, NULL, false, NULL },
        { "", WRITES, HOST_PATH, NULL, true, SHARED },
        { OWNER("DaemonSet"), WRITES, NFS, NULL, false, NULL },

        { "", WRITES, CLAIM, NULL, false, SHARED },
        { "", WRITES, CLAIM, NFS, false, SHARED },
        { "", WRITES, CLAIM, NFS ",'mountOptions':['hard','ro']", false, NULL },
        { "", WRITES, "'persistentVolumeClaim':{'claimName':'c','readOnly':true}", NFS, false, NULL },
        { "", WRITES, CLAIM, "'csi':{'driver':'d','volumeHandle':'h'}", false, SHARED },
        { "", WRITES, CLAIM, HOST_PATH, false, NULL },
        { "", WRITES, CLAIM, HOST_PATH, true, SHARED },
        { "", WRITES, CLAIM, HOST_PATH ",'accessModes':['ReadWriteMany']", false, SHARED },
        { "", WRITES, CLAIM, LOCAL HERE, false, NULL },
        { "", "'containers':[{'name':'a','image':'i','volumeDevices':[{'name':'v','devicePath':'/v'}]}]", CLAIM,
          LOCAL ON("kubernetes.io/hostname", "'host','other'"), false, SHARED },
        { "", WRITES, CLAIM, LOCAL ON("zone", "'east'"), false, SHARED },
        { "", WRITES, "'ephemeral':{}", NFS, false, NULL },

        { SET, READS, "'emptyDir':{}", NULL, false, IDENTITY },
        { "'labels':{'statefulset.kubernetes.io/pod-name':'p'}", READS, NFS, NULL, false, IDENTITY },
        { SET, WRITES, CLAIM, LOCAL HERE, false, NULL },
        { SET, WRITES, CLAIM, HOST_PATH HERE, false, NULL },
        { SET, WRITES, CLAIM, LOCAL ON("example.com/node", "'n1'"), false, NULL },
        { SET, WRITES, CLAIM, HOST_PATH, false, IDENTITY },
        { SET, WRITES, HOST_PATH, NULL, false, IDENTITY },
        { SET, WRITES, "'ephemeral':{}", LOCAL HERE, false, IDENTITY },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref) struct k8s_object *claimed = cases[i].claimed ? volume_of(cases[i].claimed) : NULL;
        const struct volume_origin origin = { K8S_OBJECT_AS(claimed, k8s_persistent_volume), cases[i].has_remote_path };

        scene_use("{'metadata':{%s},'spec':{'nodeName':'n1',%s,'volumes':[{'name':'v',%s}]}}", cases[i].metadata,
                  cases[i].containers, cases[i].source);
        const char *reason = pod_confirmation_reason(scene.pod, &origin, scene.arena);

        if (!str_eq(str_or(reason, ""), str_or(cases[i].reason, "")))
            fail_msg("case %zu: %s", i, str_or(reason, "no reason"));
    }
}

FACT(only_a_pod_that_has_lost_its_sandbox_and_is_not_listed_is_unconfirmed)
{
    scene_see("-sources -source s0 a=run b=run", 0);
    assert_false(pod_start_is_unconfirmed(scene.pod, &scene.seen));
    scene_see("-sources -source s0!", 0);
    assert_true(pod_start_is_unconfirmed(scene.pod, &scene.seen));
    scene_see("-sources -source", 0);
    assert_true(pod_start_is_unconfirmed(scene.pod, &scene.seen));
    scene_see("", 0);
    assert_false(pod_start_is_unconfirmed(scene.pod, &scene.seen));
}

FACT(nothing_is_mounted_or_created_before_the_confirmation)
{
    scene_see("-sources -source -volumes", 0);
    assert_string_not_equal(scene_plan(0), "");
    scene.seen.dependencies.awaits_confirmation = true;
    assert_string_equal(scene_plan(0), "");
}
