/* SPDX-License-Identifier: Apache-2.0 */
/* The health check ports of many load balancers. */
#include <sys/socket.h>

#include "fact.h"
#include "health.h"
#include "node.h"

enum { FIRST_PORT = 30000, PORTS = 200, ROUNDS_MAX = 100 };

ALL_FACTS(node_enter, NULL);

static size_t count_open_ports(void)
{
    size_t count = 0;

    for (int i = 1; i < PORTS; i++) {
        AUTO(close) int fd = node_connect(NULL, SOCK_STREAM, "127.0.0.1", (uint16_t)(FIRST_PORT + i));

        count += fd >= 0;
    }
    return count;
}

FACT(ports_are_opened_over_several_callbacks_and_a_taken_one_delays_no_other)
{
    static struct proxy_health health; /* It lasts as long as its process. */
    AUTO(close) int taken = node_listen(NULL, SOCK_STREAM, FIRST_PORT);
    struct loop *loop = NULL;
    size_t open_ports = 0, largest_step = 0;

    assert_true(taken >= 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
    proxy_health_init(&health, loop);
    for (int i = 0; i < PORTS; i++) {
        AUTO(free) char *service = xasprintf("a/s%d", i);
        const struct proxy_plan plan = { .load_balancer = true, .health_port = (uint16_t)(FIRST_PORT + i) };

        proxy_health_update(&health, service, &plan);
    }
    assert_true(proxy_health_set_in_sync(&health, true));
    for (int round = 0; round < ROUNDS_MAX && open_ports < PORTS - 1; round++) {
        const size_t before = open_ports;

        (void)loop_once(loop, 20);
        open_ports = count_open_ports();
        if (open_ports - before > largest_step)
            largest_step = open_ports - before;
    }
    assert_int_equal(open_ports, PORTS - 1);
    assert_true(largest_step <= PORTS / 2);
}
