/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/bridge/forward_rules.h"

#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

#define FROM    " -i br -m comment --comment \"oarsman:br\" -j ACCEPT\n"
#define TO      " -o br -m comment --comment \"oarsman:br\" -j ACCEPT\n"
#define OPEN    "-P FORWARD ACCEPT\n"
#define CLOSED  "-P FORWARD DROP\n"
#define PRESENT "-A FORWARD" FROM "-A FORWARD" TO
#define DELETE  "-D FORWARD" FROM "-D FORWARD" TO

#define TRANSIT       " -m conntrack --ctstate DNAT -m connmark --mark 0x2000/0x2000 -m comment --comment "
#define TO_DOCKER     " -i br -o d0 -m comment --comment \"oarsman:br\" -j ACCEPT\n"
#define DOCKER_CLOSES "-A DOCKER ! -i d0 -o d0 -j DROP\n"

#define UFW_END "-N track\n-A FORWARD -j log\n-A FORWARD -j track\n-A log -m limit --limit 3/min -j LOG\n"

#define INSERT(where) "-I " where TO "-I " where FROM

static void assert_plan(enum rt_forward_rules mode, const char *listing, const char *expected)
{
    AUTO(buf_done) struct buf commands = BUF_TEXT;

    forward_rules_plan(&(struct forward_rules){ .bridge = "br", .mode = mode }, listing, &commands);
    if (!str_eq(buf_str(&commands), expected))
        fail_msg("%s\nleads to\n%s", listing, buf_str(&commands));
}

FACT(the_rules_come_last_before_whatever_drops_the_rest)
{
    static const struct {
        const char *listing, *commands;
    } cases[] = {
        { OPEN "-A FORWARD -s 192.0.2.0/24 -j DROP\n", "" },
        { CLOSED, INSERT("FORWARD 1") },
        { CLOSED "-A FORWARD -d 192.0.2.1/32 -j DROP\n", INSERT("FORWARD 2") },
        { OPEN "-A FORWARD -i lo -j ACCEPT\n-A FORWARD -j REJECT --reject-with icmp-host-prohibited\n",
          INSERT("FORWARD 2") },
        { OPEN "-A FORWARD -m comment --comment \"all \\\" else\" -j DROP\n", INSERT("FORWARD 1") },
        { CLOSED "-N user\n-N last\n-A FORWARD -j user\n-A FORWARD -j last\n-A FORWARD -j LOG\n-A last -j REJECT\n",
          INSERT("FORWARD 2") },
        { OPEN "-N some\n-A FORWARD -j some\n-A some -i br -j RETURN\n-A some -j DROP\n", "" },
        { OPEN "-A FORWARD -j last\n-A last -i lo -j ACCEPT\n-A last -p tcp -j REJECT\n-A last -j DROP\n",
          INSERT("FORWARD 1") },
        { OPEN "-A FORWARD -j mine\n-A mine -d 192.0.2.1/32 -j DROP\n-A mine -j DROP\n", "" },
        { CLOSED PRESENT "-A FORWARD -j zone\n-A zone -j deny\n-A zone -j REJECT\n-A deny -s 192.0.2.1/32 -j DROP\n",
          DELETE INSERT("FORWARD 2") },
        { OPEN "-N loop\n-A FORWARD -j loop\n-A loop -j loop\n", "" },
        { CLOSED PRESENT, "" },
        { OPEN PRESENT, "" },
        { CLOSED PRESENT "-A FORWARD -i br2 -m comment --comment \"oarsman:br2\" -j ACCEPT\n", "" },
        { CLOSED PRESENT "-A FORWARD -j DROP\n", "" },
        { CLOSED PRESENT "-A FORWARD -j ufw-before-forward\n", DELETE INSERT("FORWARD 2") },
        { OPEN "-A FORWARD -j DROP\n" PRESENT, DELETE INSERT("FORWARD 1") },
        { CLOSED PRESENT PRESENT, DELETE DELETE INSERT("FORWARD 1") },
        { CLOSED "-A FORWARD" FROM, "-D FORWARD" FROM INSERT("FORWARD 1") },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_plan(RT_FORWARD_RULES_AUTO, cases[i].listing, cases[i].commands);
}

FACT(the_rules_precede_the_log_of_dropped_packets)
{
    static const struct {
        const char *listing, *commands;
    } cases[] = {
        { OPEN "-A FORWARD -j LOG --log-prefix \"rejecting: \"\n-A FORWARD -j REJECT\n", INSERT("FORWARD 1") },
        { CLOSED "-A FORWARD -j user\n" UFW_END, INSERT("FORWARD 2") },
        { CLOSED "-A FORWARD -j user\n" PRESENT UFW_END, "" },
        { CLOSED "-A FORWARD -j user\n" UFW_END PRESENT, DELETE INSERT("FORWARD 2") },
        { CLOSED PRESENT UFW_END "-A track -d 192.0.2.1/32 -j DROP\n", DELETE INSERT("FORWARD 3") },
        { CLOSED PRESENT UFW_END "-A log -d 192.0.2.1/32 -j DROP\n", DELETE INSERT("FORWARD 3") },
        { CLOSED "-A FORWARD -j NFLOG\n-A FORWARD -d 192.0.2.1/32 -j DROP\n", INSERT("FORWARD 3") },
        { CLOSED "-A FORWARD -d 192.0.2.1/32 -j LOG\n", INSERT("FORWARD 2") },
        { OPEN PRESENT "-A FORWARD -j LOG\n", DELETE INSERT("FORWARD 2") },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_plan(RT_FORWARD_RULES_AUTO, cases[i].listing, cases[i].commands);
}

FACT(the_mode_docker_puts_the_rules_first_into_dockers_chain)
{
    assert_plan(RT_FORWARD_RULES_DOCKER, CLOSED "-N DOCKER-USER\n-A DOCKER-USER -j RETURN\n", INSERT("DOCKER-USER 1"));
    assert_plan(RT_FORWARD_RULES_DOCKER, CLOSED "-A DOCKER-USER" FROM "-A DOCKER-USER" TO, "");
}

FACT(otherwise_dockers_chain_gets_only_rules_for_the_bridges_that_docker_has_closed)
{
    assert_plan(RT_FORWARD_RULES_AUTO, OPEN "-N DOCKER-USER\n-A DOCKER -i d0 -j RETURN\n", "");
    assert_plan(RT_FORWARD_RULES_AUTO, OPEN "-N DOCKER-USER\n" DOCKER_CLOSES, "-I DOCKER-USER 1" TO_DOCKER);
    assert_plan(RT_FORWARD_RULES_AUTO, OPEN "-A DOCKER-USER" TO_DOCKER DOCKER_CLOSES DOCKER_CLOSES, "");
    assert_plan(RT_FORWARD_RULES_AUTO, OPEN "-A DOCKER-USER" TO_DOCKER, "-D DOCKER-USER" TO_DOCKER);
    assert_plan(RT_FORWARD_RULES_AUTO, OPEN "-A DOCKER-USER" FROM DOCKER_CLOSES,
                "-D DOCKER-USER" FROM "-I DOCKER-USER 1" TO_DOCKER);
}

FACT(rules_for_services_stay_until_the_proxy_starts)
{
    assert_plan(RT_FORWARD_RULES_AUTO, CLOSED PRESENT "-A FORWARD" TRANSIT "\"oarsman:br\" -j ACCEPT\n", "");
}

FACT(unmarked_rules_stay_in_dockers_chain)
{
    assert_plan(RT_FORWARD_RULES_NEVER, CLOSED "-A DOCKER-USER -i br -j ACCEPT\n-A DOCKER-USER -o br -j ACCEPT\n", "");
}

FACT(only_marked_rules_are_removed)
{
    assert_plan(RT_FORWARD_RULES_NEVER,
                CLOSED "-A FORWARD -i br -j ACCEPT\n" PRESENT "-A DOCKER-USER" TO
                       "-A FORWARD -i br2 -m comment --comment \"oarsman:br2\" -j ACCEPT\n",
                DELETE "-D DOCKER-USER" TO);
}

FACT(pods_pass_the_raw_rules_for_the_subnets_of_docker)
{
#define TO_SUBNET " -d 172.18.0.0/16" FROM
#define RAW       "-P PREROUTING ACCEPT\n-A PREROUTING -d 172.18.0.2/32 ! -i d0 -j DROP\n"
    static const struct {
        const char *subnets, *listing, *commands;
    } cases[] = {
        { "172.18.0.0/16", RAW, "-I PREROUTING 1" TO_SUBNET },
        { "172.18.0.0/16", "-A PREROUTING" TO_SUBNET RAW, "" },
        { NULL, "-A PREROUTING" TO_SUBNET RAW, "-D PREROUTING" TO_SUBNET },
        { NULL, RAW, "" },
    };
    AUTO(strv_free) char **links = forward_rules_closed_bridges(CLOSED DOCKER_CLOSES);

    assert_int_equal(strv_len(links), 1);
    assert_string_equal(links[0], "d0");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **subnets = strv_new();
        AUTO(buf_done) struct buf commands = BUF_TEXT;

        if (cases[i].subnets)
            strv_push(&subnets, cases[i].subnets);
        forward_rules_plan_raw("br", subnets, cases[i].listing, &commands);
        assert_string_equal(buf_str(&commands), cases[i].commands);
    }
}
