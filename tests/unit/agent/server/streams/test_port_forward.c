/* SPDX-License-Identifier: Apache-2.0 */
/* test_port_forward.c - the test acts as the pod's socket, and as a client with a data and an error channel. */
#include "client.h"

#include <sys/socket.h>

#include "operation/task.h"

enum { DATA, ERROR, LARGE = 3 << 20, SOME = 300000, PORT_NUMBER_BYTES = 2 };

static struct loop *loop;
static struct streams streams;
static struct client client;
static struct rt_task task;
static int pod = -1, errors[2];

static void ignore(struct rt_task *t)
{
    (void)t;
}

static void give_connection(struct rt_task *t)
{
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, errors), 0);
    pod = pair[1];
    const struct rt_streams s = {
        .stdin_fd = pair[0], .stdout_fd = pair[0], .stderr_fd = errors[0], .terminal_fd = -1
    };
    rt_task_end(t, NULL, &s);
}

static struct rt_op *fake_port_forward(struct rt_containers *cs, const char *sandbox_id, uint16_t port,
                                       const struct rt_call *call)
{
    (void)cs;
    (void)sandbox_id;
    assert_int_equal(port, 80);
    struct rt_op *op = rt_task_init(&task, loop, call, 0, ignore);
    rt_task_start(&task, NULL, give_connection);
    return op;
}

static const struct rt_containers_ops ops = { .name = "test", .port_forward = fake_port_forward };
static struct rt_containers containers = { .ops = &ops };

static void setup(void)
{
    static const uint16_t ports[] = { 80 };
    assert_int_equal(loop_new(&loop, NULL), 0);
    streams_init(&streams, loop);
    const struct port_forward forward = {
        .containers = &containers, .sandbox_id = "s1", .pod = "web", .uid = "1", .ports = ports, .ports_len = 1
    };
    const struct stream_connection connection = { .transport = STREAM_WEBSOCKET,
                                                  .version = 4,
                                                  .fd = client_open(&client, loop) };
    port_forward_start(&streams, &forward, &connection);
    DRIVE(loop, pod >= 0);
}
static void teardown(void)
{
    streams_done(&streams);
    client_done(&client);
    cleanup_close(&errors[1]);
    if (pod >= 0)
        (void)close(TAKE_FD(pod));
    while (loop_once(loop, 0))
        ;
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

/* Reads at the pod's socket until EOF, the given number of bytes, or a timeout. Returns the number of bytes read. */
static size_t read_at_pod(size_t max_bytes)
{
    static char piece[65536];
    size_t total = 0;
    ssize_t n = -1;
    for (int64_t end_ms = clock_boot_ms() + 10000; n != 0 && total < max_bytes && clock_boot_ms() < end_ms;) {
        n = recv(pod, piece, sizeof(piece), 0);
        total += n > 0 ? (size_t)n : 0;
        (void)loop_once(loop, 0);
    }
    return total;
}

FACT(a_request_arrives_intact_and_the_response_follows_its_eof)
{
    AUTO(free) char *large = xcalloc(1, LARGE);
    client_send(&client, DATA, large, LARGE);
    client_end(&client, DATA);
    assert_int_equal(read_at_pod(SIZE_MAX), LARGE);
    assert_int_equal(send(pod, "heard", 5, 0), 5);
    (void)close(TAKE_FD(pod));
    DRIVE(loop, client.closed);
    assert_string_equal(buf_str(&client.got[DATA]) + PORT_NUMBER_BYTES, "heard");
    assert_int_equal(client.got[ERROR].len, PORT_NUMBER_BYTES);
}

FACT(the_response_of_a_pod_that_stops_reading_arrives)
{
    AUTO(free) char *large = xcalloc(1, LARGE);
    client_send(&client, DATA, large, LARGE);
    assert_true(read_at_pod(1000) >= 1000);
    (void)shutdown(pod, SHUT_RD);
    for (int i = 0; i < 10; i++)
        (void)loop_once(loop, 0);
    assert_int_equal(send(pod, "too large", 9, 0), 9);
    (void)close(TAKE_FD(pod));
    DRIVE(loop, client.closed);
    assert_string_equal(buf_str(&client.got[DATA]) + PORT_NUMBER_BYTES, "too large");
}

FACT(a_late_failure_reaches_the_error_channel)
{
    assert_int_equal(send(errors[1], "refused", 7, 0), 7);
    cleanup_close(&pod);
    DRIVE(loop, client.closed);
    assert_string_equal(buf_str(&client.got[ERROR]) + PORT_NUMBER_BYTES,
                        "error forwarding port 80 to pod web, uid 1: refused");
}

FACT(data_sent_before_a_client_disconnects_arrives)
{
    AUTO(free) char *some = xcalloc(1, SOME);
    client_send(&client, DATA, some, SOME);
    DRIVE(loop, !client.out.len);
    loop_fd_stop(&client.source);
    (void)close(TAKE_FD(client.fd));
    assert_int_equal(read_at_pod(SIZE_MAX), SOME);
}
