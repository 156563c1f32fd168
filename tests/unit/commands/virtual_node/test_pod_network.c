/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_network.h"

#include "fact.h"

#define K3S "root/var/lib/rancher/k3s"

static struct config config;
static struct pod_network_choice choice;
static struct err err;

static void begin(void)
{
    config_init(&config);
    free(TAKE_PTR(config.network_mode));
    choice = (struct pod_network_choice){ .reason = NULL };
    err_clear(&err);
    (void)fact_file("root/var/lib/cni/networks/cbr0/10.1.0.2", "id");
}

static void end(void)
{
    config_done(&config);
    free(choice.reason);
}
EACH_FACT(begin, end);

static void write_cni_config(const char *path, const char *plugin)
{
    AUTO(free) char *list = xasprintf("{'cniVersion':'1.0.0','name':'cbr0','plugins':[{'type':'%s'}]}", plugin);

    (void)fact_file(path, fact_json(list));
}

static int choose(enum placeholder_use placeholders)
{
    return pod_network_choose(&config, fact_folder(), "10.1.0.2", placeholders, &choice, &err);
}

FACT(the_hosts_plugins_come_before_placeholders_and_the_bridge_is_last)
{
    static const struct {
        const char *plugin, *mode;
        enum placeholder_use placeholders;
        enum virtual_network network;
    } cases[] = {
        { "flannel", NULL, PLACEHOLDERS_NEVER, VIRTUAL_NETWORK_HOST_CNI },
        { "flannel", NULL, PLACEHOLDERS_AUTO, VIRTUAL_NETWORK_HOST_CNI },
        { "flannel", NULL, PLACEHOLDERS_ALWAYS, VIRTUAL_NETWORK_PLACEHOLDERS },
        { "flannel", "bridge", PLACEHOLDERS_AUTO, VIRTUAL_NETWORK_BRIDGE },
        { "calico", NULL, PLACEHOLDERS_NEVER, VIRTUAL_NETWORK_BRIDGE },
        { "calico", NULL, PLACEHOLDERS_AUTO, VIRTUAL_NETWORK_PLACEHOLDERS },
        { "calico", "cni", PLACEHOLDERS_AUTO, VIRTUAL_NETWORK_HOST_CNI },
    };

    (void)fact_file("root/opt/cni/bin/flannel", "");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        write_cni_config("root/etc/cni/net.d/10.conflist", cases[i].plugin);
        config.network_mode = xstrdup(cases[i].mode);
        assert_int_equal(choose(cases[i].placeholders), 0);
        if (choice.network != cases[i].network)
            fail_msg("case %zu: network %d", i, choice.network);
        assert_int_equal(choice.reason == NULL, choice.network == VIRTUAL_NETWORK_HOST_CNI);
        assert_string_equal(config.network_mode, choice.network == VIRTUAL_NETWORK_BRIDGE ? "bridge" : "cni");
        end();
        begin();
    }
}

FACT(conflicting_flags_are_refused)
{
    config.network_mode = xstrdup("bridge");
    assert_int_equal(choose(PLACEHOLDERS_ALWAYS), -EINVAL);
    assert_string_equal(err.msg, "--placeholders=always conflicts with --network-mode=bridge");
}

FACT(the_directories_of_k3s_are_found_without_flags)
{
    write_cni_config(K3S "/agent/etc/cni/net.d/10-flannel.conflist", "flannel");
    (void)fact_file(K3S "/data/0123/bin/cni", "");
    (void)fact_file(K3S "/data/cni/other", "");
    assert_int_equal(symlink("/var/lib/rancher/k3s/data/0123/bin/cni", fact_path(K3S "/data/cni/flannel")), 0);
    assert_int_equal(choose(PLACEHOLDERS_AUTO), 0);
    assert_int_equal(choice.network, VIRTUAL_NETWORK_HOST_CNI);
    assert_string_equal(config.cni_conf_dir, "/var/lib/rancher/k3s/agent/etc/cni/net.d");
    assert_string_equal(config.cni_bin_dirs[0], "/var/lib/rancher/k3s/data/cni");
}

FACT(the_users_directory_is_never_replaced)
{
    write_cni_config(K3S "/agent/etc/cni/net.d/10-flannel.conflist", "flannel");
    (void)fact_file(K3S "/data/cni/flannel", "");
    free(TAKE(config.cni_conf_dir, xstrdup("/etc/other")));
    assert_int_equal(choose(PLACEHOLDERS_NEVER), 0);
    assert_string_equal(choice.reason, "the host has no valid CNI configuration in /etc/other");
}
