/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "sandbox_internal.h"

FACT(a_record_says_what_the_pod_shares)
{
    struct arena *a = arena_new(1 << 16);
    const struct json_pair labels[] = { { "app", "web" } };
    struct rt_sandbox_config config = {
        .uid = "u1",
        .name = "web",
        .namespace_ = "default",
        .attempt = 2,
        .hostname = "web",
        .log_directory = "/var/log/pods/x",
        .cgroup_parent = "/kubepods/u1",
        .labels = { labels, 1 },
        .runtime_handler = "wasm",
        .network = RT_NS_POD,
        .pid = RT_NS_POD,
        .ipc = RT_NS_NODE,
    };
    struct sandbox_record r = { .version = 1 };
    sandbox_describe(NULL, &config, a, &r);
    assert_string_equal(r.uid, "u1");
    assert_ptr_not_equal(r.uid, config.uid);
    assert_int_equal(r.attempt, 2);
    assert_string_equal(r.runtime_handler, "wasm");
    assert_ptr_not_equal(r.runtime_handler, config.runtime_handler);
    assert_true(r.own_network);
    assert_false(r.own_ipc);
    assert_true(r.shared_pid);
    assert_false(r.host_pid);
    assert_string_equal(json_map_get(&r.labels, "app"), "web");
    arena_unref(a);
}

FACT(the_configuration_is_copied)
{
    struct arena *a = arena_new(1 << 16);
    const struct rt_port_mapping ports[] = { { RT_UDP, 53, 5353, "10.0.0.1" } };
    const struct rt_sysctl sysctls[] = { { "net.core.somaxconn", "1" } };
    struct rt_sandbox_config config = {
        .uid = "u1",
        .ports = ports,
        .ports_len = 1,
        .sysctls = sysctls,
        .sysctls_len = 1,
        .dns_servers = { (const char *const[]){ "10.0.0.10" }, 1 },
    };
    const struct rt_sandbox_config *copy = sandbox_copy_config(a, &config);
    assert_false(arena_failed(a));
    assert_ptr_not_equal(copy->ports, ports);
    assert_string_equal(copy->ports[0].host_ip, "10.0.0.1");
    assert_string_equal(copy->sysctls[0].name, "net.core.somaxconn");
    assert_string_equal(copy->dns_servers.items[0], "10.0.0.10");
    arena_unref(a);
}

FACT(too_much_is_refused)
{
    struct arena *a = arena_new(2048);
    char big[4096];
    struct rt_sandbox_config config = { .uid = big, .dns_servers = { (const char *const[]){ big }, 1 } };
    struct sandbox_record r = { .version = 1 };
    memset(big, 'x', sizeof(big) - 1);
    big[sizeof(big) - 1] = '\0';
    (void)sandbox_copy_config(a, &config);
    assert_true(arena_failed(a));
    arena_unref(a);
    a = arena_new(2048);
    sandbox_describe(NULL, &config, a, &r);
    assert_true(arena_failed(a));
    arena_unref(a);
}

FACT(every_part_of_resolv_conf_has_its_line)
{
    const struct rt_strings servers = { (const char *const[]){ "10.0.0.1", "10.0.0.2" }, 2 };
    const struct rt_strings searches = { (const char *const[]){ "a.b", "c" }, 2 };
    const struct rt_strings options = { (const char *const[]){ "ndots:5", "edns0" }, 2 };
    struct buf out = BUF_INIT(LIMIT_POD_FILE_BYTES);
    sandbox_resolv_conf(&servers, &searches, &options, &out);
    assert_string_equal(buf_str(&out),
                        "search a.b c\nnameserver 10.0.0.1\nnameserver 10.0.0.2\noptions ndots:5 edns0\n");
    buf_done(&out);
}

FACT(empty_parts_of_resolv_conf_have_none)
{
    const struct rt_strings none = { NULL, 0 };
    const struct rt_strings servers = { (const char *const[]){ "10.0.0.1" }, 1 };
    struct buf out = BUF_INIT(LIMIT_POD_FILE_BYTES);
    sandbox_resolv_conf(&servers, &none, &none, &out);
    assert_string_equal(buf_str(&out), "nameserver 10.0.0.1\n");
    buf_done(&out);
}
