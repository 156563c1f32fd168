/* SPDX-License-Identifier: Apache-2.0 */
#include "network/host_cni.h"

#include "fact.h"

FACT(only_plugins_without_a_daemon_in_the_network_of_our_own_pod_are_used)
{
    static const struct {
        const char *network, *plugins, *reason;
    } cases[] = {
        { NULL, NULL, "the host has no valid CNI configuration in /etc/cni" },
        { "kindnet", "{'type':'ptp','ipam':{'type':'host-local','dataDir':'/run/ipam'}},{'type':'portmap'}", "" },
        { "cbr0", "{'type':'flannel'}", "" },
        { "cbr0", "{'type':'calico'}",
          "the host's CNI plugin \"calico\" is not known to work for another node's pods" },
        { "cbr0", "{'type':'flannel'},{'type':'cilium-cni'}",
          "the host's CNI plugin \"cilium-cni\" is not known to work for another node's pods" },
        { "cbr0", "{'type':'bridge'}", "the host's CNI plugin \"bridge\" is not in --cni-bin-dir" },
        { "podman", "{'type':'ptp'}",
          "this pod's address 10.1.0.2 is not from host-local in the host's CNI network \"podman\"" },
    };
    static const char *const bin_dirs[] = { "/absent", "/plugins", NULL };
    const struct rt_host_cni host = {
        .host_process = fact_folder(), .conf_dir = "/etc/cni", .bin_dirs = bin_dirs, .own_address = "10.1.0.2"
    };

    (void)fact_file("root/plugins/ptp", "");
    (void)fact_file("root/plugins/portmap", "");
    assert_int_equal(symlink("/plugins/ptp", fact_path("root/plugins/flannel")), 0); /* valid only on the host */
    (void)fact_file("root/run/ipam/kindnet/10.1.0.2", "id");
    (void)fact_file("root/var/lib/cni/networks/cbr0/10.1.0.2", "id");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;

        if (cases[i].network) {
            AUTO(free)
            char *list =
                xasprintf("{'cniVersion':'0.3.1','name':'%s','plugins':[%s]}", cases[i].network, cases[i].plugins);
            (void)fact_file("root/etc/cni/10.conflist", fact_json(list));
        }
        assert_int_equal(rt_host_cni_check(&host, &err), *cases[i].reason ? -ENOTSUP : 0);
        assert_string_equal(err.msg, cases[i].reason);
    }
}
