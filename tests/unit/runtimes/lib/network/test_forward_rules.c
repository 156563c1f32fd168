/* SPDX-License-Identifier: Apache-2.0 */
#include "bridge/forward_rules.h"

#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

#define FROM    " -i br -m comment --comment \"oarsman:br\" -j ACCEPT\n"
#define TO      " -o br -m comment --comment \"oarsman:br\" -j ACCEPT\n"
#define OPEN    "-P FORWARD ACCEPT\n"
#define CLOSED  "-P FORWARD DROP\n"
#define PRESENT "-A FORWARD" FROM "-A FORWARD" TO
#define DELETE  "-D FORWARD" FROM "-D FORWARD" TO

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

FACT(dockers_chain_gets_the_rules_first_and_loses_those_of_earlier_releases)
{
    assert_plan(RT_FORWARD_RULES_DOCKER, CLOSED "-N DOCKER-USER\n-A DOCKER-USER -j RETURN\n", INSERT("DOCKER-USER 1"));
    assert_plan(RT_FORWARD_RULES_DOCKER, CLOSED "-A DOCKER-USER -i br -j ACCEPT\n-A DOCKER-USER -i br2 -j ACCEPT\n",
                "-D DOCKER-USER -i br -j ACCEPT\n" INSERT("DOCKER-USER 1"));
}

FACT(only_marked_rules_are_removed)
{
    assert_plan(RT_FORWARD_RULES_NEVER,
                CLOSED "-A FORWARD -i br -j ACCEPT\n" PRESENT "-A DOCKER-USER" TO
                       "-A FORWARD -i br2 -m comment --comment \"oarsman:br2\" -j ACCEPT\n",
                DELETE "-D DOCKER-USER" TO);
}
