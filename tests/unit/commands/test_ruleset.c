/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/ruleset.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

#define TABLE(name, chains) "table " name " {\n" chains "}\n"
#define HOOK(hook, policy, rules) \
    "\tchain c {\n\t\ttype filter hook " hook " priority filter; policy " policy ";\n" rules "\t}\n"
#define CHAIN(name, rules) "\tchain " name " {\n" rules "\t}\n"
#define BRIDGE_RULES       "\t\tiifname \"pods\" accept\n\t\toifname { \"lo\", \"pods\" } accept\n"
#define TRANSIT_RULE       "\t\tct status dnat accept\n"
#define TO_ZONE            "\t\tiifname \"eth0\" goto k\n"
#define ZONE_MAP(trusted)  "\t\tiifname vmap { \"" trusted "\" : accept, \"eth0\" : jump k }\n"
#define CLOSED_ZONE        CHAIN("k", "\t\ttcp dport 22 accept\n\t\treject\n")
#define UFW                "-P INPUT DROP\n-A INPUT -j ufw-before-input\n-A ufw-before-input -i lo -j ACCEPT\n"

struct ruleset_case {
    const char *rules;
    const char *commands; /* each followed by a semicolon */
};

static struct firewall_needs needs_of_node(void)
{
    struct firewall_needs needs = { .bridge = "pods",
                                    .has_family = { true, false },
                                    .services = { { { 10, 96, 0, 10 }, 4, 32 } },
                                    .addresses = { { { 10, 0, 0, 5 }, 4, 32 } },
                                    .addresses_len = 1,
                                    .serves = true,
                                    .tunnels = { { "flannel.1", FIREWALL_IPV4, 8472 } },
                                    .tunnels_len = 1 };

    assert_int_equal(cidr_parse("10.244.1.0/24", &needs.pods[FIREWALL_IPV4]), 0);
    return needs;
}

static void assert_commands(char *const *findings, const struct ruleset_case *c)
{
    AUTO(buf_done) struct buf commands = BUF_TEXT;

    for (; *findings; findings++)
        for (const char *at = strstr(*findings, "→ "); at; at = strstr(at, "→ ")) {
            at += strlen("→ ");
            buf_printf(&commands, "%.*s;", (int)strcspn(at, "\n"), at);
        }
    if (!str_eq(buf_str(&commands), c->commands))
        fail_msg("%s\nleads to\n%s", c->rules, buf_str(&commands));
}

#define INSERT         "nft insert rule inet f c "
#define INSERT_TRANSIT INSERT "ct status dnat ct mark and 0x2000 == 0x2000 accept;"
#define INSERT_ALL     INSERT "iifname pods accept;" INSERT "oifname pods accept;" INSERT_TRANSIT
#define INSERT_TUNNEL  INSERT "ip saddr NODE_SUBNET udp dport 8472 accept;"

FACT(each_missing_nftables_rule_is_named)
{
    static const struct ruleset_case cases[] = {
        { TABLE("inet f", HOOK("forward", "accept", "") CHAIN("unused", "\t\tdrop\n")), "" },
        { TABLE("inet f", HOOK("forward", "drop", "")), INSERT_ALL },
        { TABLE("ip6 f", HOOK("forward", "drop", "")), "" },
        { TABLE("inet pods-policies", HOOK("forward", "drop", "")), "" },
        { TABLE("inet f", HOOK("forward", "drop", BRIDGE_RULES)), INSERT_TRANSIT },
        { TABLE("inet f", HOOK("forward", "drop", BRIDGE_RULES TRANSIT_RULE)), "" },
        { TABLE("inet f", HOOK("forward", "drop", "") CHAIN("unused", BRIDGE_RULES TRANSIT_RULE)), INSERT_ALL },
        { TABLE("inet f", HOOK("forward", "drop", "\t\tjump k\n") CHAIN("k", BRIDGE_RULES TRANSIT_RULE)), "" },
        { TABLE("inet f", HOOK("forward", "accept", "\t\tcounter packets 1 bytes 2 reject\n" BRIDGE_RULES)),
          INSERT_ALL },
        { TABLE("inet f", HOOK("forward", "accept", "\t\tjump k\n") CHAIN("k", "\t\tlog prefix \"a b\" drop\n")),
          INSERT_ALL },
        { TABLE("inet f", HOOK("forward", "drop", "\t\tiifname \"pods\" drop\n\t\toifname != \"pods\" accept\n")),
          INSERT_ALL },
        { TABLE("inet f", HOOK("forward", "drop",
                               "\t\tip saddr 10.244.0.0/16 accept\n\t\toifname \"po*\" accept\n" TRANSIT_RULE)),
          "" },
        { TABLE("inet f", HOOK("input", "drop", "\t\tiif \"lo\" accept\n\t\ttcp dport 8472 accept\n")),
          INSERT "iifname pods accept;" INSERT_TUNNEL },
        { TABLE("inet f", HOOK("input", "drop", "\t\tip saddr 10.244.0.0/16 accept\n\t\tudp dport 84 accept\n")),
          INSERT_TUNNEL },
        { TABLE("inet f", HOOK("input", "drop", BRIDGE_RULES "\t\tudp dport { 53, 8000-9000 } accept\n")), "" },
        { TABLE("inet f", HOOK("input", "drop", BRIDGE_RULES "\t\tip saddr 192.0.2.0/24 accept\n")), "" },
        { TABLE("inet f", HOOK("input", "drop", BRIDGE_RULES "\t\tip saddr 10.96.0.0/16 accept\n")), INSERT_TUNNEL },
        { TABLE("inet f", HOOK("input", "drop", "\t\tip saddr 10.0.0.0/8 accept\n")), "" },
        /* zones */
        { TABLE("inet f", HOOK("input", "accept", BRIDGE_RULES TO_ZONE "\t\tgoto k\n") CLOSED_ZONE), INSERT_TUNNEL },
        { TABLE("inet f", HOOK("input", "drop", BRIDGE_RULES TO_ZONE) CHAIN("k", "\t\tudp dport 8472 accept\n")), "" },
        { TABLE("inet f",
                HOOK("input", "drop", BRIDGE_RULES TO_ZONE) CHAIN("k", "\t\tjump l\n") CHAIN("l", "\t\taccept\n")),
          "" },
        { TABLE("inet f", HOOK("input", "drop", BRIDGE_RULES ZONE_MAP("lo")) CLOSED_ZONE), INSERT_TUNNEL },
        { TABLE("inet f", HOOK("input", "drop", BRIDGE_RULES ZONE_MAP("eth1")) CLOSED_ZONE), "" },
    };
    const struct firewall_needs needs = needs_of_node();

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **findings = strv_new();

        ruleset_check_nftables(cases[i].rules, NULL, &needs, &findings);
        assert_commands(findings, &cases[i]);
    }
}

FACT(each_missing_iptables_rule_is_named_in_the_terms_of_its_frontend)
{
    static const struct ruleset_case cases[] = {
        { "-P INPUT ACCEPT\n-P FORWARD ACCEPT\n", "" },
        { "-P FORWARD DROP\n-A FORWARD -i pods -j ACCEPT\n-A FORWARD -o pods -j ACCEPT\n",
          "iptables -I FORWARD -m conntrack --ctstate DNAT -m connmark --mark 0x2000/0x2000 -j ACCEPT;" },
        { "-P INPUT ACCEPT\n-A INPUT -i pods -j ACCEPT\n-A INPUT -m comment --comment \"the rest\" -j REJECT\n",
          "iptables -I INPUT -s NODE_SUBNET -p udp --dport 8472 -j ACCEPT;" },
        { UFW, "ufw allow in on pods;ufw allow proto udp from NODE_SUBNET to any port 8472;" },
        { UFW "-A INPUT -j local\n-A local -m addrtype --dst-type LOCAL -j RETURN\n-A local -j DROP\n"
              "-A INPUT -i pods -j ACCEPT\n-A INPUT -p udp -m multiport --dports 53,8472 -j ACCEPT\n",
          "" },
    };
    const struct firewall_needs needs = needs_of_node();

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **findings = strv_new();

        ruleset_check_iptables(cases[i].rules, "iptables", FIREWALL_IPV4, &needs, &findings);
        assert_commands(findings, &cases[i]);
    }
}

FACT(the_join_does_not_advise_rules_that_the_agent_will_add)
{
    struct firewall_needs needs = needs_of_node();
    AUTO(strv_free) char **findings = strv_new();

    needs.expects_forward_rules = true;
    ruleset_check_iptables("-P FORWARD DROP\n", "iptables", FIREWALL_IPV4, &needs, &findings);
    assert_int_equal(strv_len(findings), 0);
    ruleset_check_nftables(TABLE("inet f", HOOK("forward", "drop", "")), NULL, &needs, &findings);
    assert_int_equal(strv_len(findings), 1);
}
