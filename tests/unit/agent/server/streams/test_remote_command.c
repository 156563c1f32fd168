/* SPDX-License-Identifier: Apache-2.0 */
/* test_remote_command.c - a command whose descriptors the test holds, and a client that speaks version 5. */
#include "client.h"

#include <fcntl.h>
#include <sys/socket.h>

#include "fact.h"
#include "operation/task.h"

enum { STDIN, STDOUT, STDERR, ERROR, RESIZE };

static struct loop *loop;
static struct streams streams;
static struct client client;

/* The runtime, and the command's own ends. */
static struct {
    struct rt_task task;
    struct err err; /* of the start */
    int fds[3];
    struct rt_exec_request request;
    void *user;
    unsigned starts;
    bool running; /* its end is not reported yet */
    bool tty, ends_with_input, container_runs;
} runtime;

static void ignore(struct rt_task *t)
{
    (void)t;
}

static void give_streams(struct rt_task *t)
{
    struct rt_streams s = { -1, -1, -1, -1, false };
    int *const ours[3] = { &s.stdin_fd, &s.stdout_fd, &s.stderr_fd };
    for (int i = 0; !runtime.err.code && i < 3; i++) {
        int ends[2];
        assert_int_equal(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
        *ours[i] = ends[i == 0];
        runtime.fds[i] = ends[i != 0];
    }
    if (runtime.tty)
        (void)close(TAKE_FD(s.stderr_fd));
    runtime.starts++;
    runtime.running = !runtime.err.code;
    rt_task_end(t, &runtime.err, runtime.err.code ? NULL : &s);
}

static struct rt_op *fake_exec(struct rt_containers *cs, const struct rt_exec_request *req, const struct rt_call *call)
{
    (void)cs;
    assert_string_equal(req->container_id, "c1");
    runtime.request = *req;
    runtime.user = call->user;
    struct rt_op *op = rt_task_init(&runtime.task, loop, call, 0, ignore);
    rt_task_start(&runtime.task, NULL, give_streams);
    return op;
}

/* As conmon does: a packet that its reader has no room for is cut. */
static void give_socket(struct rt_task *t)
{
    struct rt_streams s = { -1, -1, -1, -1, true };
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair), 0);
    s.stdin_fd = pair[0];
    s.stdout_fd = fcntl(pair[0], F_DUPFD_CLOEXEC, 3);
    runtime.fds[STDIN] = pair[1];
    runtime.starts++;
    rt_task_end(t, NULL, &(struct rt_attach_result){ s, runtime.ends_with_input, -1 });
}

static struct rt_op *fake_attach(struct rt_containers *cs, const char *id, bool with_input, const struct rt_call *call)
{
    (void)cs;
    assert_true(with_input);
    assert_string_equal(id, "c1");
    struct rt_op *op = rt_task_init(&runtime.task, loop, call, 0, ignore);
    rt_task_start(&runtime.task, NULL, give_socket);
    return op;
}

static bool fake_is_running(struct rt_containers *cs, const char *id)
{
    (void)cs, (void)id;
    return runtime.container_runs;
}

static const struct rt_containers_ops ops = {
    .name = "test", .exec = fake_exec, .attach = fake_attach, .is_running = fake_is_running
};
static struct rt_containers containers = { .ops = &ops };

static void begin(size_t words)
{
    static const char *const command[] = { "cat", "-" };
    const struct remote_command c = { .containers = &containers,
                                      .container_id = "c1",
                                      .command = { command, words },
                                      .in = true,
                                      .out = true,
                                      .error_out = true,
                                      .tty = runtime.tty };
    const struct stream_connection connection = { .transport = STREAM_WEBSOCKET,
                                                  .version = 5,
                                                  .fd = client_open(&client, loop) };
    remote_command_start(&streams, &c, &connection);
    DRIVE(loop, runtime.starts == 1);
}

static void start(void)
{
    begin(2);
}

static void tell_exit(int exit_code)
{
    runtime.running = false;
    runtime.request.exited(runtime.user, exit_code, NULL);
}

static void setup(void)
{
    memset(&runtime, 0, sizeof(runtime));
    runtime.fds[0] = runtime.fds[1] = runtime.fds[2] = -1;
    assert_int_equal(loop_new(&loop, NULL), 0);
    streams_init(&streams, loop);
}

static void teardown(void)
{
    streams_done(&streams);
    if (runtime.running) /* each command ends some time, and its end is reported */
        tell_exit(0);
    client_done(&client);
    for (int i = 0; i < 3; i++)
        if (runtime.fds[i] >= 0)
            (void)close(runtime.fds[i]);
    while (loop_once(loop, 0))
        ;
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

static void say(int stream, const char *text)
{
    assert_int_equal(write(runtime.fds[stream], text, strlen(text)), (ssize_t)strlen(text));
}

static void end_command(int exit_code)
{
    for (int i = 0; i < 3; i++)
        (void)close(TAKE_FD(runtime.fds[i]));
    tell_exit(exit_code);
}

static bool heard(int channel, const char *text)
{
    return str_eq(buf_str(&client.got[channel]), text);
}

FACT(outputs_and_exit_code_arrive_and_the_client_closes)
{
    start();
    say(STDOUT, "out");
    say(STDERR, "err");
    DRIVE(loop, heard(STDOUT, "out") && heard(STDERR, "err"));
    end_command(3);
    DRIVE(loop, client.closed);
    assert_string_equal(
        buf_str(&client.got[ERROR]),
        "{\"status\":\"Failure\",\"message\":\"command terminated with non-zero exit code: 3\","
        "\"reason\":\"NonZeroExitCode\",\"details\":{\"causes\":[{\"reason\":\"ExitCode\",\"message\":\"3\"}]}}");
    assert_true(list_empty(&streams.sessions));
}

FACT(success_is_reported_too)
{
    start();
    end_command(0);
    DRIVE(loop, client.closed);
    assert_string_equal(buf_str(&client.got[ERROR]), "{\"status\":\"Success\"}");
}

FACT(output_written_before_the_end_arrives)
{
    start();
    say(STDOUT, "last words");
    tell_exit(0); /* known before its output is read */
    for (int i = 0; i < 3; i++)
        (void)close(TAKE_FD(runtime.fds[i]));
    DRIVE(loop, client.closed);
    assert_true(heard(STDOUT, "last words"));
}

FACT(input_comes_in_order_and_ends)
{
    char text[64] = "";
    size_t len = 0;
    ssize_t n = -1;
    start();
    client_send(&client, STDIN, "one ", 4);
    client_send(&client, STDIN, "two", 3);
    client_end(&client, STDIN);
    for (int64_t end_ms = clock_boot_ms() + 10000; n != 0 && clock_boot_ms() < end_ms;) {
        (void)loop_once(loop, 5);
        n = read(runtime.fds[STDIN], text + len, sizeof(text) - 1 - len);
        len += n > 0 ? (size_t)n : 0;
    }
    assert_int_equal(n, 0);
    assert_string_equal(text, "one two");
}

FACT(a_command_that_does_not_read_delays_only_its_client)
{
    enum { LARGE = 4 << 20 };
    AUTO(free) char *large = xcalloc(1, LARGE);
    start();
    client_send(&client, STDIN, large, LARGE);
    for (int i = 0; i < 200; i++)
        (void)loop_once(loop, 1);
    assert_true(client.out.len > LARGE / 2); /* most of it is still the client's */
    say(STDOUT, "alive");
    DRIVE(loop, heard(STDOUT, "alive"));
    size_t total = 0;
    for (int64_t end_ms = clock_boot_ms() + 10000; total < LARGE && clock_boot_ms() < end_ms;) {
        static char piece[65536];
        ssize_t n = read(runtime.fds[STDIN], piece, sizeof(piece));
        total += n > 0 ? (size_t)n : 0;
        (void)loop_once(loop, 1);
    }
    assert_int_equal(total, LARGE);
}

FACT(a_container_that_is_attached_to_gets_its_input_in_packets_that_fit)
{
    enum { LARGE = 1 << 20 };
    AUTO(free) char *large = xcalloc(1, LARGE);
    size_t total = 0;
    begin(0);
    client_send(&client, STDIN, large, LARGE);
    client_end(&client, STDIN);
    ssize_t n = -1;
    for (int64_t end_ms = clock_boot_ms() + 10000; n != 0 && clock_boot_ms() < end_ms;) {
        char packet[RT_PACKET_BYTES];
        n = recv(runtime.fds[STDIN], packet, sizeof(packet), 0);
        total += n > 0 ? (size_t)n : 0;
        (void)loop_once(loop, 0);
    }
    assert_int_equal(total, LARGE);
}

FACT(a_slow_reader_holds_up_the_command_and_loses_nothing)
{
    enum { MANY = 8 << 20 };
    static char piece[65536];
    size_t written = 0, before;
    start();
    client_read(&client, false);
    do {
        before = written;
        for (int i = 0; i < 50; i++) {
            ssize_t n = written < MANY ? write(runtime.fds[STDOUT], piece, sizeof(piece)) : 0;
            written += n > 0 ? (size_t)n : 0;
            (void)loop_once(loop, 1);
        }
    } while (written > before);
    assert_true(written < 1 << 20); /* buffers are bounded: the rest is the command's own */
    client_read(&client, true);
    for (int64_t end_ms = clock_boot_ms() + 20000; written < MANY && clock_boot_ms() < end_ms;) {
        ssize_t n = write(runtime.fds[STDOUT], piece, sizeof(piece));
        written += n > 0 ? (size_t)n : 0;
        (void)loop_once(loop, 1);
    }
    end_command(0);
    DRIVE(loop, client.closed);
    assert_int_equal(client.got[STDOUT].len, written);
}

FACT(the_output_of_a_command_whose_client_has_left_is_discarded)
{
    static const char piece[4096];
    size_t written = 0;
    char byte;
    start();
    (void)close(TAKE_FD(client.fd));
    loop_fd_stop(&client.source);
    DRIVE(loop, list_empty(&streams.sessions));
    assert_int_equal(read(runtime.fds[STDIN], &byte, 1), 0);
    DRIVE(loop, (written += write(runtime.fds[STDOUT], piece, sizeof(piece)) > 0 ? sizeof(piece) : 0) > 1 << 20);
    end_command(0); /* long after the client has gone */
}

FACT(a_failed_start_is_reported)
{
    (void)err_set(&runtime.err, -ENOTSUP, "a module has no other programs");
    start();
    DRIVE(loop, client.closed);
    assert_string_equal(buf_str(&client.got[ERROR]),
                        "{\"status\":\"Failure\",\"message\":\"Internal error occurred: error executing command in "
                        "container: a module has no other programs\",\"reason\":\"InternalError\",\"code\":500}");
}

static bool status_has(const char *text)
{
    return strstr(buf_str(&client.got[ERROR]), text);
}

/* Sends output until the agent reads no more, and returns its length. */
static size_t fill_attach_socket(void)
{
    static const char packet[1 + RT_PACKET_BYTES] = { RT_PACKET_STDOUT };
    size_t total = 0;

    client_read(&client, false);
    for (int failures = 0; failures < 50; (void)loop_once(loop, 0))
        if (send(runtime.fds[STDIN], packet, sizeof(packet), 0) > 0)
            total += RT_PACKET_BYTES;
        else
            failures++;
    return total;
}

FACT(a_terminal_session_ends_with_its_command_although_a_job_keeps_the_terminal)
{
    runtime.tty = true;
    start();
    say(STDOUT, "bye");
    tell_exit(3);
    DRIVE(loop, client.closed);
    assert_true(heard(STDOUT, "bye"));
    assert_true(status_has("exit code: 3"));
}

FACT(a_client_that_an_old_supervisor_drops_gets_an_error_although_the_container_exits_later)
{
    runtime.container_runs = true;
    begin(0);
    size_t total = fill_attach_socket();
    (void)close(TAKE_FD(runtime.fds[STDIN]));
    (void)loop_once(loop, 0);
    runtime.container_runs = false;
    client_read(&client, true);
    DRIVE(loop, client.closed);
    assert_int_equal(client.got[STDOUT].len, total);
    assert_true(status_has("closed the connection while the container was running"));
}

FACT(an_end_packet_is_a_success_although_the_container_runs)
{
    runtime.container_runs = true;
    begin(0);
    say(STDIN, (const char[]){ RT_PACKET_END, '\0' });
    (void)close(TAKE_FD(runtime.fds[STDIN]));
    DRIVE(loop, client.closed);
    assert_true(status_has("Success"));
}

FACT(an_error_packet_becomes_the_status)
{
    begin(0);
    say(STDIN, "Etoo slow");
    (void)close(TAKE_FD(runtime.fds[STDIN]));
    DRIVE(loop, client.closed);
    assert_true(status_has("error attaching to container: too slow"));
}

FACT(output_arrives_when_the_container_exits_without_reading_its_input)
{
    char byte;

    begin(0);
    client_send(&client, STDIN, "unread", 6);
    DRIVE(loop, recv(runtime.fds[STDIN], &byte, 1, MSG_PEEK) == 1);
    size_t total = fill_attach_socket();
    (void)close(TAKE_FD(runtime.fds[STDIN]));
    client_read(&client, true);
    DRIVE(loop, client.closed);
    assert_int_equal(client.got[STDOUT].len, total);
    assert_true(status_has("Success"));
}

FACT(an_attach_session_ends_once_the_supervisor_has_read_its_input)
{
    char packet[8];

    runtime.ends_with_input = runtime.container_runs = true;
    begin(0);
    client_send(&client, STDIN, "one", 3);
    client_end(&client, STDIN);
    for (int i = 0; i < 30; i++)
        (void)loop_once(loop, 5);
    assert_false(client.closed);
    assert_int_equal(recv(runtime.fds[STDIN], packet, sizeof(packet), 0), 3);
    DRIVE(loop, client.closed);
    assert_true(status_has("Success"));
}

FACT(a_session_that_the_agent_cuts_reports_an_error)
{
    start();
    say(STDOUT, "out");
    DRIVE(loop, heard(STDOUT, "out"));
    streams_done(&streams);
    DRIVE(loop, client.closed);
    assert_true(status_has("the node's agent is stopping"));
}
