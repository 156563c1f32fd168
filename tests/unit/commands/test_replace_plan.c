/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the decisions of "oarsman join --replace". */
#include "convert/replace_plan.h"

#include <signal.h>

#include "fact.h"

FACT(a_container_gets_its_grace_period_and_its_sandbox_ends_last)
{
    static const struct {
        struct replace_process process;
        struct replace_round round;
        int signal;
    } cases[] = {
        { { .is_leader = true, .grace_ms = 0 }, { .is_first = true }, SIGTERM },
        { { .is_leader = false, .grace_ms = 0 }, { .is_first = true }, 0 },
        { { .is_leader = true, .grace_ms = 0 }, { .elapsed_ms = 1999 }, 0 },
        { { .is_leader = true, .grace_ms = 60000 }, { .elapsed_ms = 59999 }, 0 },
        { { .is_leader = false, .grace_ms = 60000 }, { .elapsed_ms = 60000 }, SIGKILL },
        { { .is_sandbox = true, .is_leader = true }, { .is_first = true }, 0 },
        { { .is_sandbox = true, .is_leader = true }, { .elapsed_ms = 90000 }, 0 },
        { { .is_sandbox = true, .is_leader = true }, { .only_sandboxes_run = true }, SIGKILL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (replace_signal_for(&cases[i].process, &cases[i].round) != cases[i].signal)
            fail_msg("case %zu", i);
}

FACT(only_the_rules_of_kubernetes_are_deleted)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    replace_delete_rules(
        "# Generated\n*filter\n:FORWARD DROP [0:0]\n:DOCKER - [0:0]\n-A FORWARD -j DOCKER\nCOMMIT\n"
        "*nat\n:CNI-DN-1 - [0:0]\n:CNI-DN-2 - [0:0]\n:CNI-HOSTPORT-DNAT - [0:0]\n:KUBE-SERVICES - [0:0]\n"
        "-A PREROUTING -m comment --comment \"a -j b\" -j KUBE-SERVICES\n"
        "-A PREROUTING -m comment --comment \"not -j KUBE-SERVICES \" -j ACCEPT\n"
        "-A POSTROUTING -m comment --comment \"flanneld masq\" -j MASQUERADE\n"
        "-A CNI-HOSTPORT-DNAT -m comment --comment \"dnat name: \\\"cbr0\\\"\" -j CNI-DN-1\n"
        "-A CNI-HOSTPORT-DNAT -m comment --comment \"dnat name: \\\"podman\\\"\" -j CNI-DN-2\n"
        "-A KUBE-SERVICES -j RETURN\nCOMMIT\n"
        "*raw\n:KUBE-CUT-OFF - [0:0]\n",
        &out);
    assert_string_equal(buf_str(&out),
                        "*nat\n"
                        "-D PREROUTING -m comment --comment \"a -j b\" -j KUBE-SERVICES\n"
                        "-D POSTROUTING -m comment --comment \"flanneld masq\" -j MASQUERADE\n"
                        "-D CNI-HOSTPORT-DNAT -m comment --comment \"dnat name: \\\"cbr0\\\"\" -j CNI-DN-1\n"
                        "-F KUBE-SERVICES\n-F CNI-DN-1\n-X KUBE-SERVICES\n-X CNI-DN-1\nCOMMIT\n");
}
