/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "join/network.h"

#define FLANNEL "kube-flannel/kube-flannel-ds"
#define PROXY   "kube-system/kube-proxy"
#define PROBED  .probed = true

static const struct {
    struct network_evidence evidence;
    const char *mode, *services, *reason;
} choices[] = {
    { { PROBED, .plugin = FLANNEL, .proxy = PROXY }, "cni", "external", FLANNEL " and " PROXY },
    { { PROBED, .plugin = "kube-system/cilium" }, "cni", "external", "no kube-proxy" },
    { { PROBED, .proxy = PROXY, .cni_config = "/etc/cni/net.d/10-a.conf" }, "cni", "external", "10-a.conf" },
    { { PROBED, .cni_config = "/etc/cni/net.d/10-a.conf" }, "bridge", "builtin", "no CNI plugin" },
    { { PROBED, .proxy = PROXY }, "bridge", "builtin", "no CNI plugin" },
    { { PROBED, .proxy = PROXY, .requested = { NULL, "external" } }, "bridge", "external", "no CNI plugin" },
    { { PROBED, .has_cri_endpoint = true }, "cni", "external", "CRI runtime" },
    { { .embeds_flannel = true }, "bridge", "builtin", "k3s" },
    { { PROBED, .embeds_proxy = true, .plugin = "kube-system/rke2-canal" }, "bridge", "builtin", "rke2-canal" },
    { { PROBED, .embeds_proxy = true, .plugin = "a/canal", .add_on = "a/istio" }, "cni", "external", "a/istio" },
    { { .is_kind = true }, "bridge", "builtin", "kind" },
    { { .is_kind = true, .requested = { "cni", NULL } }, "cni", "external", "you requested" },
    { { .requested = { "bridge", NULL } }, "bridge", "builtin", "you requested" },
    { { .earlier = { "bridge", "external" } }, "bridge", "external", "before" },
    { { .earlier = { "bridge", "builtin" }, .requested = { "cni", NULL } }, "cni", "external", "you requested" },
};

FACT(the_mode_follows_the_strongest_evidence)
{
    struct network_choice choice;

    assert_false(join_network_choose(&(struct network_evidence){ .probed = false }, &choice));
    for (size_t i = 0; i < ARRAY_LEN(choices); i++) {
        AUTO(buf_done) struct buf text = BUF_TEXT;
        assert_true(join_network_choose(&choices[i].evidence, &choice));
        assert_string_equal(choice.settings.mode, choices[i].mode);
        assert_string_equal(choice.settings.services, choices[i].services);
        join_network_describe(&choice, (struct network_permissions){ .services = false }, &text);
        assert_non_null(strstr(buf_str(&text), choices[i].reason));
        assert_int_equal(strstr(buf_str(&text), "NetworkPolicy") != NULL, str_eq(choices[i].mode, "bridge"));
    }
}

FACT(only_missing_permissions_are_named)
{
    const struct network_choice choice = { .settings = { "bridge", "builtin" } };

    for (int granted = 0; granted < 4; granted++) {
        const struct network_permissions permissions = { .services = granted & 1, .policies = granted & 2 };
        AUTO(buf_done) struct buf text = BUF_TEXT;

        join_network_describe(&choice, permissions, &text);
        assert_int_equal(!strstr(buf_str(&text), "oarsman:services"), permissions.services);
        assert_int_equal(!strstr(buf_str(&text), "oarsman:policies"), permissions.policies);
    }
}

FACT(a_host_name_alone_does_not_make_a_kind_cluster)
{
    assert_true(join_is_kind("https://kind-control-plane:6443", "cgroupDriver: systemd\ncgroupRoot: /kubelet\n"));
    assert_true(join_is_kind("https://ha-external-load-balancer:6443", "cgroupRoot: /kubelet\n"));
    assert_false(join_is_kind("https://production-control-plane:6443", "cgroupDriver: systemd\n"));
    assert_false(join_is_kind("https://192.0.2.1:6443", "cgroupRoot: /kubelet\n"));
    assert_false(join_is_kind(NULL, NULL));
}

static struct network_settings settings_of(char *const *argv)
{
    struct network_settings settings = { .mode = NULL };

    assert_int_equal(join_network_settings(argv, &settings, NULL), 0);
    return settings;
}

FACT(only_explicit_settings_count_as_a_request)
{
    const char *path = fact_file("config.yaml", "apiVersion: oarsman.dev/v1alpha1\nkind: OarsmanConfiguration\n"
                                                "network: {mode: bridge, services: builtin}\n");
    AUTO(strv_free) char **argv = strv_split("agent --max-pods 9", ' ');

    assert_null(settings_of(argv).mode);
    assert_null(settings_of(argv).services);
    strv_pushf(&argv, "--config=%s", path);
    assert_string_equal(settings_of(argv).mode, "bridge");
    strv_push(&argv, "--network_services=external");
    assert_string_equal(settings_of(argv).services, "external");
}

FACT(the_example_pod_tolerates_every_taint)
{
    static const struct k8s_taint taints[] = { { .key = "oarsman.dev/node", .effect = "NoSchedule" },
                                               { .key = "team", .value = "a", .effect = "NoExecute" } };
    struct k8s_node node = { .metadata = { .name = "n1" }, .spec = { .taints = { taints, ARRAY_LEN(taints) } } };
    AUTO(buf_done) struct buf text = BUF_TEXT;

    join_describe_taints(&node, &text);
    assert_non_null(strstr(buf_str(&text), "taints oarsman.dev/node:NoSchedule, team=a:NoExecute, so"));
    assert_non_null(strstr(buf_str(&text), fact_json("{'spec':{'tolerations':[{'key':'oarsman.dev/node','operator':"
                                                     "'Exists'},{'key':'team','operator':'Exists'}],"
                                                     "'nodeSelector':{'kubernetes.io/hostname':'n1'}}}")));
    join_describe_daemonsets(&node, &text);
    assert_non_null(strstr(buf_str(&text), "DaemonSets skip this node"));
    buf_clear(&text);
    node.spec.taints.len = 0;
    join_describe_daemonsets(&node, &text);
    assert_int_equal(text.len, 0);
    join_describe_taints(&node, &text);
    assert_non_null(strstr(buf_str(&text), "no taint"));
    assert_null(strstr(buf_str(&text), "tolerations"));
}

FACT(a_private_node_of_a_public_server_is_behind_nat)
{
    const struct ip_address public = ip_address_parse("192.0.2.1"), vpn = ip_address_parse("100.100.0.1");

    assert_true(join_is_behind_nat("192.168.1.2", &public));
    assert_false(join_is_behind_nat("192.168.1.2", &vpn));
    assert_false(join_is_behind_nat("192.0.2.2", &public));
}
