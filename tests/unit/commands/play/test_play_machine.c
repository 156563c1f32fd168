/* SPDX-License-Identifier: Apache-2.0 */
#include "play.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "fact.h"
#include "k8s/pod.h"

/* A socket on a port of the loopback that was free; ret_port: which one. */
static int server_of(int type, int *ret_port)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t len = sizeof(address);
    int yes = 1, fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    if (type == SOCK_STREAM)
        assert_int_equal(listen(fd, 1), 0);
    *ret_port = ntohs(address.sin_port);
    return fd;
}

static char *lacks(struct machine *m, const char *protocol, int port)
{
    struct k8s_container_port item = { .container_port = 80, .host_port = port, .protocol = protocol };
    struct k8s_container c = { .name = "web" };
    struct k8s_pod pod = { .metadata.name = "site", .spec.containers = { &c, 1 } };
    c.ports.items = &item;
    c.ports.len = 1;
    return machine_lacks(m, &pod, NULL);
}

static void check_taken(int type, const char *protocol)
{
    AUTO(machine_done) struct machine first = { .ports = NULL }, second = { .ports = NULL };
    int port, fd = server_of(type, &port);
    AUTO(free)
    char *expected =
        xasprintf("site/web: hostPort %d: address already in use: another program on this machine uses it", port);
    AUTO(free) char *beside_a_server = lacks(&first, protocol, port);
    (void)close(fd);
    AUTO(free) char *alone = lacks(&first, protocol, port);
    AUTO(free) char *beside_another_play = lacks(&second, protocol, port);
    assert_non_null(beside_a_server);
    assert_string_equal(beside_a_server, expected);
    assert_null(alone);
    assert_non_null(beside_another_play);
    assert_string_equal(beside_another_play, expected);
}

FACT(a_host_port_in_use_by_a_server_or_another_play_is_refused)
{
    check_taken(SOCK_STREAM, "TCP");
    check_taken(SOCK_DGRAM, "UDP");
}
