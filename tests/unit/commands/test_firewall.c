/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/firewall.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

#define ZONE(name, target, interfaces, sources, more) \
    name "\n  target: " target "\n  interfaces: " interfaces "\n  sources: " sources "\n" more "\n"
#define PUBLIC(more) ZONE("public (default, active)", "default", "eth0", "", more)
#define UFW_ACTIVE   "Status: active\nDefault: deny (incoming), allow (outgoing)\n\nTo  Action  From\n--  ------  ----\n"

FACT(firewalld_blocks_the_port_unless_a_zone_in_use_accepts_it)
{
    static const struct {
        const char *zones, *blocking_zone;
    } cases[] = {
        { PUBLIC("  services: ssh kubelet-readonly\n  ports: 10250/udp 1025/tcp 10251-10259/tcp\n"), "public" },
        { PUBLIC("  ports: 80/tcp 10250/tcp\n"), NULL },
        { PUBLIC("  ports: 1025-65535/tcp\n"), NULL },
        { PUBLIC("  services: ssh kube-worker\n"), NULL },
        { PUBLIC("  rich rules: \n\trule family=\"ipv4\" port port=\"10250\" protocol=\"tcp\" accept\n"), NULL },
        { PUBLIC("  rich rules: \n\trule family=\"ipv4\" source address=\"192.0.2.0/24\" accept\n"), NULL },
        { PUBLIC(
              "  rich rules: \n\trule service name=\"ssh\" accept\n\trule port port=\"22\" protocol=\"tcp\" accept\n"),
          "public" },
        { ZONE("docker (active)", "ACCEPT", "docker0", "", "") PUBLIC("") ZONE("trusted", "ACCEPT", "", "", ""),
          "public" },
        { PUBLIC("") ZONE("trusted (active)", "ACCEPT", "", "192.0.2.0/24", ""), NULL },
        { ZONE("public", "default", "", "", "  ports: 10250/tcp\n"), NULL },
        { ZONE("public", "default", "", "", "  ports: 10250/tcp\n") ZONE("work (active)", "default", "eth0", "", ""),
          "work" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *command = firewalld_command_to_open(cases[i].zones, "public", 10250);
        AUTO(free) char *expected = xasprintf("--zone=%s --add-port=10250/tcp", str_or(cases[i].blocking_zone, ""));

        if (cases[i].blocking_zone ? !command || !strstr(command, expected) : command != NULL)
            fail_msg("%s: %s", cases[i].zones, str_or(command, "open"));
    }
}

FACT(ufw_blocks_the_port_unless_a_rule_accepts_it)
{
    static const struct {
        const char *status;
        bool blocks;
    } cases[] = {
        { "Status: inactive\n", false },
        { "Status: active\nDefault: allow (incoming), allow (outgoing)\n", false },
        { UFW_ACTIVE "22/tcp (OpenSSH)  ALLOW IN  Anywhere\n22/tcp (v6)  LIMIT IN  Anywhere (v6)\n", true },
        { UFW_ACTIVE "10250/udp  ALLOW IN  Anywhere\n10250  ALLOW OUT  Anywhere\n192.0.2.1 80  ALLOW IN  Anywhere\n",
          true },
        { UFW_ACTIVE "Anywhere on cni0  ALLOW IN  Anywhere\n1:9,20:29/tcp  ALLOW IN  Anywhere\n", true },
        { UFW_ACTIVE "10250  ALLOW IN  Anywhere\n", false },
        { UFW_ACTIVE "80,10000:11000/tcp on eth0  ALLOW IN  Anywhere\n", false },
        { UFW_ACTIVE "2001:db8::1 10250/tcp  ALLOW IN  Anywhere (v6)\n", false },
        { UFW_ACTIVE "Anywhere  ALLOW IN  192.0.2.0/24\n", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *command = ufw_command_to_open(cases[i].status, 10250);

        if (!str_eq(command, cases[i].blocks ? "ufw allow 10250/tcp" : NULL))
            fail_msg("%s: %s", cases[i].status, str_or(command, "open"));
    }
}

FACT(a_firewall_that_is_not_running_is_passed_over)
{
    assert_int_equal(setenv("PATH", fact_folder(), 1), 0);
    assert_null(firewall_port_warning(10250));
    assert_int_equal(chmod(fact_file("firewall-cmd", "#!/bin/sh\nexit 252\n"), 0755), 0);
    assert_int_equal(chmod(fact_file("ufw", "#!/bin/sh\necho 'Status: active'\n"), 0755), 0);
    AUTO(free) char *warning = firewall_port_warning(4711);
    assert_string_equal(warning,
                        "ufw blocks port 4711, so kubectl logs, exec and metrics fail\n    → ufw allow 4711/tcp");
}

FACT(only_the_missing_firewalld_rules_for_the_network_are_suggested)
{
    struct firewall_needs needs = { .bridge = "pods0",
                                    .pods = { { { 10, 42, 1 }, 4, 24 } },
                                    .tunnels = { { "flannel-v6.1", FIREWALL_IPV6, 8472 } },
                                    .tunnels_len = 1 };
    AUTO(free) char *all = firewalld_commands_for_network(PUBLIC("  ports: 18472/udp\n"), "", &needs);
    AUTO(free)
    char *port = firewalld_commands_for_network(ZONE("oarsman", "ACCEPT", "pods0 flannel-v6.1", "", ""),
                                                "allow-host-ipv6 to-oarsman\n", &needs);

    assert_non_null(strstr(all, "--change-interface=pods0"));
    assert_non_null(strstr(all, "--new-policy=to-oarsman"));
    assert_non_null(strstr(all, "--add-ingress-zone=ANY\n")); /* firewall-cmd takes one such option at a time. */
    assert_non_null(strstr(all, "--add-interface=flannel-v6.1"));
    assert_non_null(strstr(all, "family=ipv6 source address=NODE_IPV6_SUBNET port port=8472"));
    assert_true(strstr(port, "port=8472") && !strstr(port, "interface"));
    assert_null(firewalld_commands_for_network(
        PUBLIC("  ports: 8472/udp\n") ZONE("trusted", "ACCEPT", "", "10.42.0.0/16", ""), "", &needs));
}

FACT(a_kernel_without_bridge_tables_is_reported)
{
    assert_int_equal(setenv("PATH", fact_folder(), 1), 0);
    assert_int_equal(chmod(fact_file("nft", "#!/bin/sh\necho 'table inet pods {'; echo '}'\n"), 0755), 0);
    AUTO(strv_free) char **warnings = firewall_network_warnings(&(struct firewall_needs){ .bridge = "pods" });

    assert_int_equal(strv_len(warnings), 1);
    assert_true(str_has_prefix(warnings[0], "pods can use each other's addresses"));
}

FACT(the_wireguard_mode_decides_the_links_families_and_ports)
{
    static const struct {
        const char *mode;
        bool has_ipv6;
        const char *tunnels;
    } cases[] = {
        { "separate", false, "flannel-wg ipv4 4000;" },
        { "separate", true, "flannel-wg ipv4 4000;flannel-wg-v6 ipv6 4001;" },
        { "auto", true, "flannel-wg ipv4 4000;flannel-wg ipv6 4000;" },
        { "ipv4", true, "flannel-wg ipv4 4000;" },
        { "ipv6", false, "flannel-wg ipv6 4000;" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct firewall_needs needs = { .bridge = "pods0", .has_family = { true, cases[i].has_ipv6 } };
        AUTO(buf_done) struct buf text = BUF_TEXT;

        firewall_add_wireguard(&needs, 4000, cases[i].mode, true);
        for (const struct firewall_tunnel *t = needs.tunnels; t < needs.tunnels + needs.tunnels_len; t++)
            buf_printf(&text, "%s %s %d;", t->link, t->family == FIREWALL_IPV6 ? "ipv6" : "ipv4", (int)t->port);
        assert_string_equal(buf_str(&text), cases[i].tunnels);
    }
}
