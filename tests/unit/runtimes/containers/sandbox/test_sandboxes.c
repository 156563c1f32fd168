/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/loop.h"
#include "fact.h"
#include "sandbox_internal.h"

static void record(const char *id, const char *handler, const char *ip)
{
    const char *dir = fact_path("sandboxes/%s", id);
    struct err err = ERR_INIT;
    const struct sandbox_record r = { .version = sandbox_kind.record_version,
                                      .id = id,
                                      .uid = id,
                                      .boot_id = clock_boot_id(),
                                      .made = true,
                                      .ips = { .items = &ip, .len = ip != NULL },
                                      .runtime_handler = handler };
    if (path_mkdirs(dir, 0700, &err) < 0 || rt_record_write(&sandbox_kind, dir, &r, &err) < 0)
        fail_msg("%s", err.msg);
}

FACT(a_sandbox_keeps_its_handler_beyond_the_agent)
{
    const struct rt_sandboxes_config config = { .name = "test", .run_dir = fact_folder() };
    struct rt_sandboxes *sandboxes = NULL;
    struct loop *loop = NULL;
    struct err err = ERR_INIT;
    record("a1", "wasm", NULL);
    record("b2", NULL, NULL); /* of an agent that did not write handlers down */
    assert_int_equal(loop_new(&loop, &err), 0);
    if (rt_sandboxes_new(loop, &config, &sandboxes, &err) < 0)
        fail_msg("%s", err.msg);
    assert_string_equal(rt_sandboxes_place(sandboxes, "a1")->runtime_handler, "wasm");
    assert_string_equal(rt_sandboxes_place(sandboxes, "b2")->runtime_handler, "");
    assert_int_equal(rt_sandboxes_place(sandboxes, "b2")->state, RT_SANDBOX_READY);
    rt_sandboxes_free(sandboxes);
    loop_free(loop);
    assert_int_equal(path_remove_tree(fact_folder(), &err), 0);
}

FACT(a_sandbox_whose_namespace_or_files_are_no_longer_mounted_is_not_ready)
{
    const struct rt_sandboxes_config config = { .name = "test", .run_dir = fact_folder() };
    struct sandbox_record r = {
        .version = sandbox_kind.record_version, .boot_id = clock_boot_id(), .made = true, .own_network = true
    };
    struct rt_sandboxes *sandboxes = NULL;
    struct loop *loop = NULL;
    (void)fact_file("sandboxes/lost/ns/net", "");
    r.id = r.uid = "lost";
    assert_int_equal(rt_record_write(&sandbox_kind, fact_path("sandboxes/lost"), &r, NULL), 0);
    assert_int_equal(path_mkdirs(fact_path("sandboxes/intact/ns"), 0700, NULL), 0);
    assert_int_equal(symlink("/proc/self/ns/net", fact_path("sandboxes/intact/ns/net")), 0);
    r.id = r.uid = "intact";
    assert_int_equal(rt_record_write(&sandbox_kind, fact_path("sandboxes/intact"), &r, NULL), 0);
    assert_int_equal(path_mkdirs(fact_path("sandboxes/host/files"), 0700, NULL), 0);
    r.id = r.uid = "host";
    r.own_network = false;
    assert_int_equal(rt_record_write(&sandbox_kind, fact_path("sandboxes/host"), &r, NULL), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(rt_sandboxes_new(loop, &config, &sandboxes, NULL), 0);
    assert_int_equal(rt_sandboxes_place(sandboxes, "lost")->state, RT_SANDBOX_NOTREADY);
    assert_int_equal(rt_sandboxes_place(sandboxes, "host")->state, RT_SANDBOX_NOTREADY);
    assert_int_equal(rt_sandboxes_place(sandboxes, "intact")->state, RT_SANDBOX_READY);
    rt_sandboxes_free(sandboxes);
    loop_free(loop);
}

static void count_change(void *user, const struct rt_event *event)
{
    assert_int_equal(event->kind, RT_EVENT_SANDBOX_CHANGED);
    assert_string_equal(event->sandbox_id, "old");
    ++*(int *)user;
}

/* As when the node's object was deleted and made again: the cluster may give it other addresses. */
FACT(a_sandbox_whose_address_the_node_has_lost_is_not_ready)
{
    static const struct {
        const char *cidr;
        enum rt_sandbox_state state;
        int told;
    } ranges[] = { { "10.85.1.0/24", RT_SANDBOX_READY, 0 },
                   { "10.85.2.0/24", RT_SANDBOX_NOTREADY, 1 },
                   { "10.85.1.0/24", RT_SANDBOX_READY, 1 } };
    const struct rt_network_config network = { .cidr = "10.99.0.0/24" };
    struct rt_sandboxes_config config = { .name = "test", .run_dir = fact_folder() };
    struct rt_sandboxes *sandboxes = NULL;
    struct loop *loop = NULL;
    int told = 0;
    record("old", NULL, "10.85.1.7");
    record("host", NULL, NULL);
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(rt_network_new(loop, &network, &config.network, NULL), 0);
    assert_int_equal(rt_sandboxes_new(loop, &config, &sandboxes, NULL), 0);
    rt_sandboxes_set_events(sandboxes, count_change, &told);
    assert_int_equal(rt_sandboxes_place(sandboxes, "old")->state, RT_SANDBOX_READY); /* nobody has told a range yet */
    for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
        assert_int_equal(rt_sandboxes_set_cidr(sandboxes, ranges[i].cidr, NULL), 0);
        assert_int_equal(rt_sandboxes_place(sandboxes, "old")->state, ranges[i].state);
        assert_int_equal(rt_sandboxes_place(sandboxes, "host")->state, RT_SANDBOX_READY);
        assert_int_equal(told, ranges[i].told);
    }
    (void)loop_once(loop, 0);
    rt_sandboxes_free(sandboxes);
    rt_network_free(config.network);
    loop_free(loop);
}

/* As the first releases write them: a file for the sandbox, its attachment, its address and its group each. */
#define OLD_ID "f3997d5ddf7956a2e088dd070385fd5e68fd013838024ab6627ded2b9d2a1503"
static const struct {
    const char *path, *text; /* the boot's id stands for %s */
} old_files[] = {
    { "sandboxes/" OLD_ID "/record.json",
      "{\"version\":1,\"id\":\"" OLD_ID "\",\"uid\":\"web\",\"name\":\"web\",\"namespace\":\"default\",\"hostname\":"
      "\"web\",\"logDirectory\":\"/var/log/pods/web\",\"cgroupParent\":\"/pods/web\",\"ownNetwork\":true,\"ownIPC\":"
      "true,\"createdWallNs\":1797994226810435707,\"bootID\":\"%s\",\"made\":true,\"ips\":[\"10.97.0.2\"]}" },
    { "sandboxes/" OLD_ID "/resolv.conf", "nameserver 10.96.0.10\n" },
    { "network/attachments/" OLD_ID,
      "{\"version\":1,\"mode\":\"bridge\",\"sandbox\":\"" OLD_ID
      "\",\"attached\":true,\"uid\":\"web\",\"name\":\"web\","
      "\"namespace\":\"default\",\"netns\":\"/run/oarsman/sandboxes/" OLD_ID "/ns/net\",\"link\":\"oar476a37168d7c\","
      "\"addresses\":[\"10.97.0.2\"],\"ports\":[{\"protocol\":0,\"containerPort\":80,\"hostPort\":8080}]}" },
    { "network/addresses/10.97.0.2", OLD_ID },
    { "network/addresses/last", "10.97.0.2" },
};

static void write_old_files(void)
{
    for (size_t i = 0; i < ARRAY_LEN(old_files); i++) {
        AUTO(free) char *path = xstrdup(fact_path("%s", old_files[i].path));
        AUTO(free) char *dir = xstrndup(path, (size_t)(strrchr(path, '/') - path));
        AUTO(free) char *text = xasprintf(old_files[i].text, clock_boot_id());
        assert_int_equal(path_mkdirs(dir, 0700, NULL), 0);
        assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, 0, NULL), 0);
    }
}

FACT(an_observer_leaves_the_records_of_the_first_releases_alone)
{
    const struct rt_sandboxes_config config = { .name = "test", .run_dir = fact_folder(), .observes = true };
    struct rt_sandboxes *sandboxes = NULL;
    struct loop *loop = NULL;
    write_old_files();
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(rt_sandboxes_new(loop, &config, &sandboxes, NULL), 0);
    assert_int_equal(sandboxes->ops->list(sandboxes, "web").len, 1);
    for (size_t i = 0; i < ARRAY_LEN(old_files); i++)
        assert_true(path_exists(fact_path("%s", old_files[i].path)));
    rt_sandboxes_free(sandboxes);
    loop_free(loop);
}

FACT(an_observer_rereads_only_the_records_that_have_changed)
{
    const struct rt_sandboxes_config config = { .name = "test", .run_dir = fact_folder(), .observes = true };
    struct rt_sandboxes *sandboxes = NULL;
    struct loop *loop = NULL;
    record("same", "old", NULL);
    record("changed", "old", NULL);
    record("removed", "old", NULL);
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(rt_sandboxes_new(loop, &config, &sandboxes, NULL), 0);
    const struct map *objects = &container_of(sandboxes, struct sandboxes, handle)->objects.by_id;
    AUTO(arena_unref) struct arena *strings = arena_ref(((struct rt_object *)map_get(objects, "same"))->arena);
    record("changed", "new", NULL);
    record("added", "new", NULL);
    assert_int_equal(path_remove_tree(fact_path("sandboxes/removed"), NULL), 0);
    assert_int_equal(rt_sandboxes_look(sandboxes, NULL), 0);
    assert_ptr_equal(((struct rt_object *)map_get(objects, "same"))->arena, strings);
    assert_string_equal(rt_sandboxes_place(sandboxes, "changed")->runtime_handler, "new");
    assert_string_equal(rt_sandboxes_place(sandboxes, "added")->runtime_handler, "new");
    assert_int_equal(sandboxes->ops->list(sandboxes, NULL).len, 3);
    rt_sandboxes_free(sandboxes);
    loop_free(loop);
}

FACT(pods_of_the_first_release_keep_their_addresses_and_ports_until_they_are_replaced)
{
    const struct rt_network_config network = { .cidr = NULL }; /* without a range it leaves this machine alone */
    struct rt_sandboxes_config config = { .name = "test", .run_dir = fact_folder() };
    const struct rt_port_mapping port = { RT_TCP, 80, 8080, NULL };
    struct rt_network_pod pod = { .sandbox_id = "new", .ports = &port, .ports_len = 1 };
    struct loop *loop = NULL;
    write_old_files();
    assert_int_equal(loop_new(&loop, NULL), 0);
    for (int start = 0; start < 2; start++) { /* the second reads what the first has made of them */
        AUTO(arena_unref) struct arena *arena = arena_new(1 << 16);
        struct rt_sandboxes *sandboxes = NULL;
        struct err err = ERR_INIT;
        struct json_raw record;
        assert_int_equal(rt_network_new(loop, &network, &config.network, NULL), 0);
        if (rt_sandboxes_new(loop, &config, &sandboxes, &err) < 0)
            fail_msg("%s", err.msg);
        (void)loop_once(loop, 0);
        assert_int_equal(rt_network_set_cidr(config.network, "10.97.0.0/24", NULL), 0);
        const struct rt_sandbox_list list = sandboxes->ops->list(sandboxes, "web");
        assert_int_equal(list.len, 1);
        assert_int_equal(list.items[0].state, RT_SANDBOX_NOTREADY); /* The agent replaces it. */
        assert_string_equal(list.items[0].ips.items[0], "10.97.0.2");
        assert_string_equal(rt_sandboxes_place(sandboxes, OLD_ID)->cgroup_parent, "/pods/web");
        assert_int_equal(rt_network_plan(config.network, &pod, arena, &record, &err), -EADDRINUSE);
        assert_string_equal(err.msg, "host port 8080 is taken by pod default/web");
        pod.ports_len = 0;
        assert_int_equal(rt_network_plan(config.network, &pod, arena, &record, NULL), 0);
        assert_non_null(strstr(record.text, "\"10.97.0.3\""));
        pod.ports_len = 1;
        assert_false(path_exists(fact_path("network")));
        rt_sandboxes_free(sandboxes);
        rt_network_free(config.network);
    }
    loop_free(loop);
}
