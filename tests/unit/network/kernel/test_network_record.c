/* SPDX-License-Identifier: Apache-2.0 */
/* What is planned for a pod stands in its sandbox's record, and is taken as long as it stands there. */
#include "base/loop.h"
#include "fact.h"
#include "pods/network_record.h"

static struct loop *loop;
static struct rt_network *network;
static struct arena *arena;

static void start(void)
{
    const struct rt_network_config config = { .cidr = "10.0.0.0/29" };
    assert_int_equal(rt_network_new(loop, &config, &network, NULL), 0);
}

static void setup(void)
{
    assert_int_equal(loop_new(&loop, NULL), 0);
    arena = arena_new(1 << 20);
    start();
}

static void teardown(void)
{
    network = rt_network_free(network);
    arena = arena_unref(arena);
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

static int plan(const char *id, uint16_t host_port, struct json_raw *text, struct err *err)
{
    const struct rt_port_mapping port = { RT_TCP, 80, host_port, NULL };
    const struct rt_network_pod pod = {
        .sandbox_id = id, .name = id, .namespace_ = "default", .ports = &port, .ports_len = 1
    };
    return rt_network_plan(network, &pod, arena, text, err);
}

static const char *address_of(const char *id, const struct json_raw *text)
{
    struct network_record r;
    assert_int_equal(network_record_parse(id, text, arena, &r, NULL), 0);
    assert_int_equal(r.addresses.len, 1);
    return r.addresses.items[0];
}

FACT(recorded_addresses_and_ports_are_taken_after_a_restart)
{
    struct json_raw a, b, c;
    struct err err = ERR_INIT;
    assert_int_equal(plan("a", 8080, &a, NULL), 0);
    assert_int_equal(plan("b", 0, &b, NULL), 0);
    assert_string_equal(address_of("a", &a), "10.0.0.2");
    assert_string_equal(address_of("b", &b), "10.0.0.3");
    network = rt_network_free(network);
    start();
    assert_int_equal(rt_network_adopt(network, "b", &b, NULL), 0);
    assert_int_equal(rt_network_adopt(network, "a", &a, NULL), 0);
    assert_int_equal(plan("c", 8080, &c, &err), -EADDRINUSE);
    assert_string_equal(err.msg, "host port 8080 is taken by pod default/a");
    rt_network_forget(network, "a");
    assert_int_equal(plan("c", 8080, &c, NULL), 0);
    assert_string_equal(address_of("c", &c), "10.0.0.4"); /* that of a rests */
}

FACT(a_full_range_is_reported)
{
    static const char *const ids[] = { "a", "b", "c", "d", "e" };
    struct json_raw text;
    struct err err = ERR_INIT;
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        assert_int_equal(plan(ids[i], 0, &text, NULL), 0);
    assert_int_equal(plan("f", 0, &text, &err), -ENOSPC);
    assert_non_null(strstr(err.msg, "5 in use"));
    rt_network_forget(network, "c");
    assert_int_equal(plan("f", 0, &text, NULL), 0);
    assert_string_equal(address_of("f", &text), "10.0.0.4");
}

FACT(newer_and_damaged_records_are_named)
{
    static const struct {
        const char *text;
        int code;
    } cases[] = {
        { "{\"version\":99,\"mode\":\"bridge\",\"sandbox\":\"a\"}", -ENOTSUP },
        { "{\"version\":1,\"mode\":\"pigeon\",\"sandbox\":\"a\"}", -ENOTSUP },
        { "{\"version\":1,\"mode\":\"bridge\",\"sandbox\":\"b\"}", -EINVAL },
        { "{\"version\":1,", -EINVAL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct json_raw text = { cases[i].text, strlen(cases[i].text) };
        struct err err = ERR_INIT;
        if (rt_network_adopt(network, "a", &text, &err) != cases[i].code || !strstr(err.msg, "sandbox a"))
            fail_msg("%s: %d %s", cases[i].text, err.code, err.msg);
    }
}
