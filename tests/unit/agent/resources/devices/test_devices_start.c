/* SPDX-License-Identifier: Apache-2.0 */
/* test_devices_start.c - a start with real files and sockets. */
#include "base/file.h"
#include "devices_private.h"
#include "fact.h"
#include "k8s/object.h"

static struct loop *loop;
static struct arena *arena;
static struct devices *d;
static struct k8s_object *object;
static const char *standard_dir;

static void ignore_change(void *user)
{
    (void)user;
}

static void ignore_wake(void *user, const char *uid)
{
    (void)user, (void)uid;
}

static enum pod_liveness always_active(void *user, const char *uid)
{
    (void)user, (void)uid;
    return POD_ACTIVE;
}

static struct devices *open_devices(const char *root)
{
    const struct devices_opts opts = { .root_dir = arena_strdup(arena, fact_path("%s", root)),
                                       .checkpoint_path = fact_path("devices.json"),
                                       .plugin_dir = arena_strdup(arena, fact_path("%s", standard_dir)),
                                       .changed = ignore_change };
    struct devices *ret = NULL;

    assert_int_equal(devices_new(loop, &opts, &ret, NULL), 0);
    pod_devices_listen(ret, &(struct pod_devices_listener){ always_active, ignore_wake, NULL });
    return ret;
}

static void begin(void)
{
    const char *pod = fact_json("{'metadata':{'name':'p','namespace':'n','uid':'u'},'spec':{'resourceClaims':[{'name':"
                                "'mine','resourceClaimName':'claim'}],'containers':[{'name':'c','resources':{'limits':"
                                "{'a.b/c':'1'},'claims':[{'name':'mine'}]},'volumeMounts':[{'mountPath':'/own'}]}]}}");

    arena = arena_new(MIB);
    standard_dir = "standard/device-plugins";
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(k8s_decode(&k8s_pod_type, pod, strlen(pod), &object, NULL), 0);
}

static void end(void)
{
    d = devices_free(d);
    k8s_object_unref(object);
    arena_unref(arena);
    loop_free(loop);
}
EACH_FACT(begin, end);

/* The checkpoint has the format of the first release with devices. */
static enum devices_result request_after_start(const char *boot_id, const char *allocated)
{
    const char *why = NULL;

    fact_file("devices.json",
              fact_json(arena_printf(
                  arena,
                  "{'version':1,'bootID':'%s','resources':['a.b/c'],'grants':[{'podUID':'u','container':'c','resource':"
                  "'a.b/c','devices':['1'],%s}],'claims':[{'namespace':'n','name':'unfetched'},{'namespace':'n','name':"
                  "'claim','uid':'1','pods':['u'],'drivers':['d'],'asked':1,'prepared':true,'devices':[{'driver':'d',"
                  "'pool':'p','device':'a','requests':['one'],'cdi':['d/claimed=a']}]}]}",
                  boot_id, allocated)));
    d = open_devices("root");
    for (int pass = 0; pass < 3; pass++) {
        (void)pod_devices_request(d, K8S_OBJECT_AS(object, k8s_pod), arena, &why);
        (void)loop_once(loop, 0);
    }
    return pod_devices_request(d, K8S_OBJECT_AS(object, k8s_pod), arena, &why);
}

FACT(a_released_checkpoint_gives_a_container_its_mounts_and_cdi_devices_once)
{
    const struct json_pair env = { "MODE", "" }, annotation = { "cdi.k8s.io/gpus_0", "a.b/c=0,a.b/c=1" };
    const struct cdi_name name = { "a.b/c=1" };
    const struct plugin_mount mounts[] = { { "/own", "/a", false }, { "/lib", "/b", true }, { "/lib", "/c", false } };
    const struct container_response response = {
        { &env, 1 }, { mounts, 3 }, .annotations = { &annotation, 1 }, { &name, 1 }
    };
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    AUTO(buf_done) struct buf encoded = BUF_TEXT;
    struct pod_device_parts parts;

    protobuf_encode(&container_response_message, &response, &encoded);
    AUTO(free) char *base64 = str_base64_encode(encoded.data, encoded.len);
    assert_int_equal(request_after_start(clock_boot_id(), arena_printf(arena, "'made':true,'answer':'%s'", base64)),
                     DEVICES_GRANTED);
    assert_int_equal(pod_devices_of(d, pod, pod->spec.containers.items, arena, &parts, NULL), 0);
    assert_string_equal(json_map_get(&parts.envs, "MODE"), "");
    assert_int_equal(parts.mounts_len, 1);
    assert_string_equal(parts.mounts[0].host_path, "/b");
    assert_int_equal(parts.cdi.len, 3);
    assert_string_equal(parts.cdi.items[0], "a.b/c=1");
    assert_string_equal(parts.cdi.items[1], "a.b/c=0");
    assert_string_equal(parts.cdi.items[2], "d/claimed=a");
}

FACT(an_unfinished_allocation_is_repeated)
{
    assert_int_equal(request_after_start(clock_boot_id(), "'made':false"), DEVICES_AWAITED);
}

FACT(an_allocation_of_another_boot_is_repeated)
{
    assert_int_equal(request_after_start("another", "'made':true"), DEVICES_AWAITED);
}

FACT(damaged_checkpoints_do_not_stop_the_start)
{
    fact_file("devices.json", "");
    fact_file("root/dra_manager_state", "{\"Data\":\"{\",\"Checksum\":1}");
    d = open_devices("root");
    assert_true(path_exists(fact_path("devices.json.damaged")));
    assert_true(path_exists(fact_path("root/dra_manager_state")));
}

FACT(the_standard_directory_is_served_unless_another_agent_does)
{
    d = open_devices("root");
    assert_true(path_exists(fact_path("root/device-plugins/kubelet.sock")));
    devices_free(open_devices("second"));
    assert_true(path_exists(fact_path("standard/device-plugins/kubelet.sock")));
    d = devices_free(d);
    assert_false(path_exists(fact_path("standard/device-plugins/kubelet.sock")));
}

FACT(another_agent_keeps_a_standard_directory_with_a_long_path)
{
    standard_dir = arena_printf(arena, "%0120d/device-plugins", 0);
    d = open_devices("root");
    devices_free(open_devices("second"));
    assert_true(path_exists(fact_path("%s/kubelet.sock", standard_dir)));
}
