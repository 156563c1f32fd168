/* SPDX-License-Identifier: Apache-2.0 */
/* test_server_list.c - the settings for API servers, and the list that grows from them. */
#include "fact.h"

#include "config/config.h"
#include "server_list.h"

static struct server_list list;

static void forget_servers(void)
{
    free(list.items);
    list = (struct server_list){ 0 };
}
EACH_FACT(NULL, forget_servers);

static void discover(int64_t now_ms, const char *first, const char *second)
{
    const struct k8s_endpoints_address addresses[] = { { first }, { second } };
    const struct k8s_endpoints_port ports[] = { { "other", 1 }, { "https", 6443 } };
    const struct k8s_endpoints_subset subset = { { addresses, 2 }, { ports, 2 } };

    server_list_update(&list, &(struct k8s_endpoints){ { &subset, 1 } }, now_ms);
}

static void expect_servers(const char *expected)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (size_t i = 0; i < list.len; i++)
        buf_printf(&text, "%s:%u=%u ", list.items[i].at.host, list.items[i].at.port, list.items[i].sources);
    assert_string_equal(buf_str(&text), expected);
}

FACT(a_server_that_leaves_the_endpoints_is_retained_and_then_a_former_one)
{
    server_list_add(&list, &(struct host_port){ "10.0.0.1", 6443 }, SERVER_FROM_KUBECONFIG);
    discover(0, "10.0.0.1", "fd00:0::2");
    discover(0, "invalid", NULL);
    expect_servers("10.0.0.1:6443=5 [fd00::2]:6443=4 ");
    discover(1, "10.0.0.3", NULL);
    discover(SERVER_RETENTION_MS, "10.0.0.3", NULL);
    expect_servers("10.0.0.1:6443=9 [fd00::2]:6443=8 10.0.0.3:6443=4 ");
    discover(SERVER_RETENTION_MS + 1, "10.0.0.3", NULL);
    expect_servers("10.0.0.1:6443=17 [fd00::2]:6443=16 10.0.0.3:6443=4 ");
}

FACT(nodes_spread_over_the_servers_but_do_not_bypass_a_load_balancer)
{
    server_list_add(&list, &(struct host_port){ "10.0.0.1", 6443 }, SERVER_FROM_KUBECONFIG);
    discover(0, "10.0.0.2", "10.0.0.3");
    assert_string_equal(server_list_pick(&list, 1)->host, "10.0.0.1");
    discover(0, "10.0.0.1", "10.0.0.3");
    assert_string_equal(server_list_pick(&list, 1)->host, "10.0.0.3");
    assert_string_equal(server_list_pick(&list, 2)->host, "10.0.0.1");
}

FACT(changing_endpoints_do_not_grow_the_list_without_limit)
{
    for (int i = 1; i < 200; i++) {
        AUTO(free) char *ip = xasprintf("10.0.0.%d", i);
        discover(0, ip, NULL);
    }
    assert_int_equal(list.len, LIMIT_DISCOVERED_SERVERS + 1);
}

FACT(stored_servers_count_only_for_the_same_kubeconfig)
{
    server_list_add(&list, &(struct host_port){ "configured", 1 }, SERVER_FROM_SETTINGS);
    discover(0, "10.0.0.1", "fd00::2");
    discover(0, NULL, "fd00::2");
    AUTO(free) char *text = server_list_encode(&list, "https://a");
    struct err err = ERR_INIT;

    forget_servers();
    assert_true(server_list_decode(&list, "https://a", text, strlen(text) - 1, &err) < 0);
    assert_int_equal(server_list_decode(&list, "https://b", text, strlen(text), &err), 0);
    expect_servers("");
    assert_int_equal(server_list_decode(&list, "https://a", text, strlen(text), &err), 0);
    expect_servers("10.0.0.1:6443=16 [fd00::2]:6443=4 ");
}

FACT(the_tunnel_shares_the_port_of_the_api_only_in_k3s)
{
    const struct host_port server = { "10.0.0.2", 6443 };
    struct host_port balancer;

    assert_string_equal(host_port_from_url("https://K3s.example/x", &balancer), "/x");
    assert_string_equal(balancer.host, "k3s.example");
    assert_int_equal(server_sibling_port(&balancer, 443, &server).port, 6443);
    assert_int_equal(server_sibling_port(&balancer, 9345, &server).port, 9345);
}

FACT(invalid_settings_are_refused)
{
    static const char *const cases[][2] = {
        { "addresses=a.example:1,[fd00::1]:6443,10.0.0.1:65535", NULL },
        { "addresses=10.0.0.1", "expected HOST:PORT" },
        { "addresses=fd00::1:6443", "expected HOST:PORT" },
        { "addresses=[fd00::1]x:6443", "expected HOST:PORT" },
        { "addresses=https://a:1", "expected HOST:PORT" },
        { "addresses=a:65536", "expected HOST:PORT" },
        { "local-ports=7443,7132:8132", NULL },
        { "local-ports=1:2:3", "expected PORT or" },
        { "local-ports=7132:", "expected PORT or" },
        { "local-ports=7443,7443:1", "port 7443 is used twice" },
        { "tunnel-url=https://[fd00::1]/v1-k3s/connect", NULL },
        { "tunnel-url=https://a:6443", "expected a URL" },
        { "tunnel-url=http://a/connect", "expected a URL" },
        { "tunnel-url=https://a/b c", "expected a URL" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *flag = xasprintf("--api-server-%s", cases[i][0]);
        AUTO(config_done) struct config c = { 0 };
        struct err err = ERR_INIT;

        config_init(&c);
        (void)config_parse(&c, 2, (char *[]){ flag, flag, NULL }, &(struct config_warn){ 0 }, &err);
        if (cases[i][1] ? !strstr(err.msg, cases[i][1]) : err.code)
            fail_msg("%s: %s", flag, err.msg);
    }
}
