/* SPDX-License-Identifier: Apache-2.0 */
#include "translate/translate.h"

#include "fixture.h"

static const char *const dns_servers[] = { "10.96.0.10", NULL };
static struct pod_settings settings;
static struct arena *arena;

static void setup(void)
{
    arena = arena_new(1 << 22);
    settings = (struct pod_settings){
        .cluster_domain = "cluster.local",
        .cluster_dns = dns_servers,
        .resolv_conf_path = "/etc/resolv.conf",
        .resolv_conf = "# of the host\nnameserver 192.0.2.1\nsearch example.org corp.\noptions timeout:2 ndots:1\n",
    };
}

static void teardown(void)
{
    scene_done();
    arena = arena_unref(arena);
}
EACH_FACT(setup, teardown);

static const struct k8s_pod *use(const char *json)
{
    scene_use("%s", json);
    return scene.pod;
}

static const char *join(const struct rt_strings *s)
{
    const char *text = "";
    for (size_t i = 0; i < s->len; i++)
        text = arena_printf(arena, "%s%s%s", text, i ? " " : "", s->items[i]);
    return text;
}

FACT(resolv_conf_by_policy)
{
    static const struct {
        const char *spec, *servers, *searches, *options;
    } cases[] = {
        { "'containers':[]", "10.96.0.10", "ns.svc.cluster.local svc.cluster.local cluster.local example.org corp",
          "ndots:5" },
        { "'dnsPolicy':'Default','containers':[]", "192.0.2.1", "example.org corp", "timeout:2 ndots:1" },
        { "'hostNetwork':true,'dnsPolicy':'ClusterFirst','containers':[]", "192.0.2.1", "example.org corp",
          "timeout:2 ndots:1" },
        { "'hostNetwork':true,'dnsPolicy':'ClusterFirstWithHostNet','containers':[]", "10.96.0.10",
          "ns.svc.cluster.local svc.cluster.local cluster.local example.org corp", "ndots:5" },
        { "'dnsPolicy':'None','dnsConfig':{'nameservers':['9.9.9.9'],'searches':['x.y'],'options':[{'name':'ndots','value':'2'},"
          "{'name':'edns0'}]},'containers':[]",
          "9.9.9.9", "x.y", "ndots:2 edns0" },
        { "'dnsConfig':{'nameservers':['10.96.0.10','9.9.9.9'],'searches':['cluster.local','x.y'],'options':[{'name':'ndots','value':'2'}]},"
          "'containers':[]",
          "10.96.0.10 9.9.9.9", "ns.svc.cluster.local svc.cluster.local cluster.local example.org corp x.y",
          "ndots:2" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *json = xasprintf("{'spec':{%s}}", cases[i].spec);
        struct dns_config dns;
        assert_int_equal(translate_dns(&settings, use(json), arena, &dns), 0);
        if (!str_eq(join(&dns.servers), cases[i].servers) || !str_eq(join(&dns.searches), cases[i].searches) ||
            !str_eq(join(&dns.options), cases[i].options))
            fail_msg("%s: %s | %s | %s", cases[i].spec, join(&dns.servers), join(&dns.searches), join(&dns.options));
        assert_string_equal(dns.warnings, "");
        assert_false(dns.no_cluster);
    }
}

FACT(without_the_clusters_servers_pods_have_the_nodes)
{
    static const char *const host_ips[] = { "192.0.2.10", "2001:db8::10" };
    static const struct {
        const char *spec;
        bool no_file, no_cluster;
        const char *servers, *searches;
    } cases[] = {
        { "'containers':[]", false, true, "192.0.2.1", "example.org corp" },
        { "'hostNetwork':true,'containers':[]", false, false, "192.0.2.1", "example.org corp" },
        { "'dnsPolicy':'Default','containers':[]", true, false, "127.0.0.1 ::1", "." },
    };
    settings.cluster_dns = NULL;
    settings.policy = (struct pod_policy){ .host_ips = host_ips, .host_ips_len = 2 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *json = xasprintf("{'spec':{%s}}", cases[i].spec);
        struct dns_config dns;
        if (cases[i].no_file)
            settings.resolv_conf_path = settings.resolv_conf = NULL;
        assert_int_equal(translate_dns(&settings, use(json), arena, &dns), 0);
        if (dns.no_cluster != cases[i].no_cluster || !str_eq(join(&dns.servers), cases[i].servers) ||
            !str_eq(join(&dns.searches), cases[i].searches))
            fail_msg("%s: %s | %s", cases[i].spec, join(&dns.servers), join(&dns.searches));
    }
}

FACT(a_pod_never_gets_the_machines_loopback_as_its_server)
{
    static const char *const host_ips[] = { "192.0.2.10" };
    static const struct {
        const char *path, *text, *spec, *servers;
    } cases[] = {
        { "/etc/resolv.conf", "nameserver 127.0.0.1\nnameserver ::1\n", "", "192.0.2.10" },
        { "/etc/resolv.conf", "nameserver 127.0.1.1\nnameserver 192.0.2.1\n", "", "192.0.2.1" },
        { "/etc/resolv.conf", "nameserver 127.0.0.1\n", "'hostNetwork':true,", "127.0.0.1" },
        { "/etc/resolv.conf", "", "", "" },
        { "/etc/for-pods.conf", "nameserver 127.0.0.1\n", "", "127.0.0.1" },
    };
    settings.policy = (struct pod_policy){ .host_ips = host_ips, .host_ips_len = 1 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *json = xasprintf("{'spec':{%s'dnsPolicy':'Default','containers':[]}}", cases[i].spec);
        struct dns_config dns;

        settings.resolv_conf_path = cases[i].path;
        settings.resolv_conf = cases[i].text;
        assert_int_equal(translate_dns(&settings, use(json), arena, &dns), 0);
        assert_string_equal(join(&dns.servers), cases[i].servers);
    }
}

FACT(a_pod_inherits_no_server_with_a_zone_and_no_invalid_one)
{
    static const struct {
        const char *text, *spec, *servers;
    } cases[] = {
        { "nameserver fe80::1%eth0\nnameserver router\nnameserver 192.0.2.1\nnameserver 2001:db8::1\n", "",
          "192.0.2.1 2001:db8::1" },
        { "nameserver fe80::1%eth0\n", "", "127.0.0.1" },
        { "nameserver fe80::1%eth0\n", "'hostNetwork':true,", "fe80::1%eth0" },
        { "nameserver 192.0.2.1\n", "'dnsConfig':{'nameservers':['fe80::2%eth0']},", "192.0.2.1 fe80::2%eth0" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *json = xasprintf("{'spec':{%s'dnsPolicy':'Default','containers':[]}}", cases[i].spec);
        struct dns_config dns;

        settings.resolv_conf = cases[i].text;
        assert_int_equal(translate_dns(&settings, use(json), arena, &dns), 0);
        assert_string_equal(join(&dns.servers), cases[i].servers);
        assert_string_equal(dns.warnings, "");
    }
}

FACT(too_much_dns_is_cut_and_said)
{
    struct dns_config dns;
    const struct k8s_pod *pod =
        use("{'spec':{'dnsPolicy':'None','dnsConfig':{'nameservers':['1.1.1.1','2.2.2.2','3.3.3.3','4.4.4.4']},"
            "'containers':[]}}");
    assert_int_equal(translate_dns(&settings, pod, arena, &dns), 0);
    assert_string_equal(join(&dns.servers), "1.1.1.1 2.2.2.2 3.3.3.3");
    assert_string_equal(dns.warnings,
                        "Nameserver limits were exceeded, some nameservers have been omitted, the applied nameserver "
                        "line is: 1.1.1.1 2.2.2.2 3.3.3.3\n");
    const char *names = "";
    for (int i = 0; i < 40; i++)
        names = arena_printf(arena, "%s%s'd%d.example'", names, i ? "," : "", i);
    pod = use(
        arena_printf(arena,
                     "{'spec':{'dnsPolicy':'None','dnsConfig':{'nameservers':['1.1.1.1','2.2.2.2','3.3.3.3','4.4.4.4'],"
                     "'searches':[%s]},'containers':[]}}",
                     names));
    assert_int_equal(translate_dns(&settings, pod, arena, &dns), 0);
    assert_int_equal(dns.searches.len, 32);
    assert_true(str_has_prefix(dns.warnings, "Nameserver limits were exceeded"));
    assert_non_null(strstr(dns.warnings, "3.3.3.3\nSearch Line limits were exceeded, some search paths have been "
                                         "omitted, the applied search line is: d0.example d1.example "));
    char longest[254];
    memset(longest, 'x', sizeof(longest) - 1);
    longest[sizeof(longest) - 1] = '\0';
    pod = use(arena_printf(
        arena,
        "{'spec':{'dnsPolicy':'None','dnsConfig':{'nameservers':['1.1.1.1'],'searches':['%s1','%s2','%s3','%s4','%s5',"
        "'%s6','%s7','%s8','%s9']},'containers':[]}}",
        longest + 1, longest + 1, longest + 1, longest + 1, longest + 1, longest + 1, longest + 1, longest + 1,
        longest + 1));
    assert_int_equal(translate_dns(&settings, pod, arena, &dns), 0);
    assert_int_equal(dns.searches.len, 8); /* 8 * 253 + 7 characters */
}

FACT(a_node_whose_only_server_has_a_zone_does_not_make_coredns_loop)
{
    static const char *const host_ips[] = { "192.0.2.10" };
    struct dns_config dns;

    settings.policy = (struct pod_policy){ .host_ips = host_ips, .host_ips_len = 1 };
    settings.resolv_conf_path = "/etc/resolv.conf";
    settings.resolv_conf = "nameserver fe80::1%eth0\n";
    assert_int_equal(translate_dns(&settings, use("{'spec':{'dnsPolicy':'Default','containers':[]}}"), arena, &dns), 0);
    assert_string_equal(join(&dns.servers), "192.0.2.10");
}
