/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "pods/cni/cni.h"

static const struct {
    const char *name, *text;
    int result;
    const char *ips;
} cases[] = {
    { "0.3.1", "{'cniVersion':'0.3.1','ips':[{'version':'4','address':'10.1.2.3/24','gateway':'10.1.2.1'}]}", 0,
      "10.1.2.3 " },
    { "0.2.0", "{'cniVersion':'0.2.0','ip4':{'ip':'10.1.2.3/24'},'ip6':{'ip':'fd00::3/64'}}", 0, "10.1.2.3 fd00::3 " },
    { "keys in another case", "{'IPs':[{'Address':'10.1.2.3/24'}]}", 0, "10.1.2.3 " },
    { "0.2.0 with IPv6 only", "{'cniVersion':'0.2.0','ip6':{'ip':'fd00::3/64'}}", 0, "fd00::3 " },
    { "0.2.0 without an address", "{'cniVersion':'0.2.0','ip4':{}}", -EINVAL, NULL },
    { "two families, and the bridge's own address",
      "{'cniVersion':'1.0.0','interfaces':[{'name':'br'},{'name':'eth0',"
      "'sandbox':'/x'}],'ips':[{'interface':0,'address':'10.1.2.1/24'},{'interface':1,'address':'10.1.2.3/24'},"
      "{'interface':1,'address':'fd00::3/64'}],'dns':{}}",
      0, "10.1.2.3 fd00::3 " },
    { "a second network, which the cluster does not look at",
      "{'interfaces':[{'name':'net1','sandbox':'/x'},{'name':'eth0','sandbox':'/x'}],"
      "'ips':[{'interface':0,'address':'10.9.2.3/24'},{'interface':1,'address':'10.1.2.3/24'}]}",
      0, "10.1.2.3 " },
    { "eth0 without the optional field sandbox",
      "{'interfaces':[{'name':'br'},{'name':'eth0'}],"
      "'ips':[{'interface':0,'address':'10.1.2.1/24'},{'interface':1,'address':'10.1.2.3/24'}]}",
      0, "10.1.2.3 " },
    { "the node's eth0 beside the pod's",
      "{'interfaces':[{'name':'eth0'},{'name':'eth0','sandbox':'/x'}],"
      "'ips':[{'interface':0,'address':'10.1.2.1/24'},{'interface':1,'address':'10.1.2.3/24'}]}",
      0, "10.1.2.3 " },
    { "an interface that is not there", "{'ips':[{'interface':7,'address':'10.1.2.1/24'}]}", -EINVAL, NULL },
    { "a negative one", "{'ips':[{'interface':-1,'address':'10.1.2.1/24'}]}", -EINVAL, NULL },
    { "no addresses", "{'cniVersion':'1.0.0'}", -EINVAL, NULL },
    { "not an address", "{'ips':[{'address':'10.1.2.x/24'}]}", -EINVAL, NULL },
    { "not JSON", "hello", -EINVAL, NULL },
    { "nothing", "", -EINVAL, NULL },
};

FACT(the_pods_addresses_are_found)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(1 << 20);
        struct rt_strings ips;
        struct err err = ERR_INIT;
        AUTO(buf_done) struct buf text = BUF_INIT(1024);
        int r = cni_result_addresses(fact_json(cases[i].text), strlen(cases[i].text), arena, &ips, &err);
        print_message("    %s: %s\n", cases[i].name, err.msg);
        assert_int_equal(r, cases[i].result);
        for (size_t k = 0; r == 0 && k < ips.len; k++)
            buf_printf(&text, "%s ", ips.items[k]);
        if (r == 0)
            assert_string_equal(buf_str(&text), cases[i].ips);
    }
}

/* The arena grows by one byte in each round, so that each allocation in turn is the one that fails. */
FACT(a_full_arena_is_not_reported_as_an_invalid_result)
{
    static const char text[] = "{\"ips\":[{\"address\":\"10.1.2.3/24\"},{\"address\":\"fd00::3/64\"}]}";
    size_t failures = 0;
    int r = -E2BIG;

    for (size_t max_bytes = 0; r == -E2BIG && max_bytes < 4096; max_bytes++) {
        AUTO(arena_unref) struct arena *arena = arena_new(max_bytes);
        struct rt_strings ips;
        struct err err = ERR_INIT;

        r = cni_result_addresses(text, strlen(text), arena, &ips, &err);
        if (r < 0) {
            assert_true(arena_failed(arena));
            failures++;
        }
    }
    assert_int_equal(r, 0);
    assert_true(failures > 0);
}

static const struct {
    const char *out, *error_out;
    int exit_code;
    const char *message;
} errors[] = {
    { "{'cniVersion':'1.0.0','code':7,'msg':'failed','details':'why'}", "", 1, "failed; why" },
    { "{'code':100,'msg':'failed'}", "noise", 1, "failed" },
    { "{'Code':100,'Msg':'failed'}", "", 1, "failed" },
    { "panic", "panic: runtime error\ngoroutine 1", 2, "exit code 2: panic: runtime error" },
    { "", "", 137, "exit code 137 without a message" },
    { "{}", "", 1, "exit code 1 without a message" },
};

FACT(a_failure_has_the_plugins_message)
{
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        struct err err = ERR_INIT;
        cni_result_error(fact_json(errors[i].out), strlen(errors[i].out), errors[i].error_out, errors[i].exit_code,
                         &err);
        assert_int_equal(err.code, -EIO);
        assert_string_equal(err.msg, errors[i].message);
    }
}

FACT(a_long_error_keeps_its_start_and_its_cause)
{
    AUTO(buf_done) struct buf filler = BUF_TEXT;

    for (int i = 0; i < 1000; i++)
        buf_puts(&filler, "€");
    AUTO(free) char *text = xasprintf("CmdAdd: %s: link not found", buf_str(&filler));
    const char *const texts[][2] = { { text, "" }, { "CmdAdd", text }, { text, text }, { "", "" } };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        AUTO(free) char *out = xasprintf("{\"msg\":\"%s\",\"details\":\"%s\"}", texts[i][0], texts[i][1]);
        struct err err = ERR_INIT;

        cni_result_error(out, strlen(out), text, 1, &err);
        (void)err_wrap(&err, "network of sandbox %064d: plugin type=\"multus-shim\" failed (add)", 0);
        assert_non_null(strstr(err.msg, "CmdAdd: €"));
        assert_non_null(strstr(err.msg, "€ [...] €"));
        assert_true(str_has_suffix(err.msg, "€: link not found"));
    }
}

FACT(some_errors_of_del_mean_that_nothing_is_left)
{
    static const struct {
        const char *message, *netns;
        int code;
        bool is_deleted;
    } dels[] = {
        { "WorkloadEndpoint web not found", "/ns", -EIO, true },
        { "stat netns path: no such file or directory", "", -EIO, true },
        { "open /var/lib/state: no such file or directory", "/ns", -EIO, false },
        { "dial unix /run/daemon.sock: connect: no such file or directory", "", -EIO, false },
        { "connection refused", "", -EIO, false },
        { "not found", "", -ENOENT, false },
    };
    for (size_t i = 0; i < ARRAY_LEN(dels); i++) {
        struct err err = ERR_INIT;
        (void)err_set(&err, dels[i].code, "%s", dels[i].message);
        assert_int_equal(cni_error_means_deleted(&err, dels[i].netns), dels[i].is_deleted);
    }
}
