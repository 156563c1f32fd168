/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "io/sockets.h"

FACT(accepted_connections_are_counted)
{
    struct socket_sample sample = { .connections = 0 };

    socket_sample_add_snmp(&sample, "Tcp: RtoAlgorithm RtoMin RtoMax MaxConn ActiveOpens PassiveOpens AttemptFails\n");
    socket_sample_add_snmp(&sample, "Tcp: 1 200 120000 -1 12 345 6\n");
    socket_sample_add_snmp(&sample, "Udp: 1 2 3 4 5 6 7\n");
    assert_int_equal(sample.connections, 345);
}

FACT(sent_packets_are_counted_without_loopback)
{
    struct socket_sample sample = { .connections = 0 };

    socket_sample_add_link(&sample, " face |bytes packets errs drop fifo frame compressed multicast|bytes packets\n");
    socket_sample_add_link(&sample, "    lo:     100   2  0  0  0  0  0  0      100   2  0  0  0  0  0  0\n");
    socket_sample_add_link(&sample, "  eth0:12345678  90  0  0  0  0  0  0 87654321  77  0  0  0  0  0  0\n");
    assert_int_equal(sample.link_packets, 77);
}

FACT(unsent_bytes_and_fins_are_counted)
{
    static const char *const lines[] = {
        "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n",
        "   0: 00000000:0050 00000000:0000 0A 00000080:00000000 00:00000000 00000000 0 0 11\n", /* listening */
        "   1: 0200550A:9C40 010200C0:2328 02 00000001:00000000 01:00000064 00000000 0 0 12\n", /* connecting */
        "   2: 0200550A:9C41 010200C0:2328 04 00000101:00000000 04:00000014 00000000 0 0 0\n",  /* closed, with data */
        "   3: 0200550A:9C42 010200C0:2328 09 00000001:00000000 01:00000014 00000000 0 0 0\n",  /* only its FIN */
        "1004: 0200550A:9C43 010200C0:2328 01 00000010:00000000 01:00000014 00000000 0 0 13\n", /* open */
        "1005: 0200550A:9C44 010200C0:2328 05 00000000:00000000 03:00001700 00000000 0 0 0\n",  /* acknowledged */
        "",
    };
    struct socket_sample sample = { .connections = 0 };

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        socket_sample_add_socket(&sample, lines[i]);
    assert_int_equal(sample.unsent_bytes, 0x110);
    assert_int_equal(sample.unsent_fins, 2);
    assert_int_equal(sample.closed_windows, 1);
}
