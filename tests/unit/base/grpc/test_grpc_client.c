/* SPDX-License-Identifier: Apache-2.0 */
/* test_grpc_client.c - tests the client against our server, and against a fake that sends canned stream frames. */
#include "base/grpc.h"

#include <sys/socket.h>
#include <sys/un.h>

#include "base/grpc_server.h"
#include "base/http.h"
#include "fact.h"
#include "shop_message.h"

#define ECHO "/shop.v1.Shop/Echo"

static struct loop *loop;
static struct grpc_server *server;
static struct http_pool *pool;
static const char *path;
static struct grpc_call *waiting;
static unsigned char large[17 * MIB];

struct outcome {
    struct grpc_client_call call;
    char *status, *customer; /* status is NULL until the call ends; customer is NULL without a response */
    int error;
    unsigned messages, cancel_at;
};

static void echo(void *user, struct grpc_call *c, const void *request)
{
    const struct shop_order *order = request;

    (void)user;
    if (str_eq(order->customer, "later"))
        waiting = c;
    else if (str_eq(order->customer, "nobody"))
        grpc_fail(c, GRPC_NOT_FOUND, "there is no \"é\" (100%%)");
    else if (str_eq(order->customer, "large"))
        grpc_respond(c, &(struct shop_order){ .seal = { large, sizeof(large) } });
    else
        grpc_respond(c, order);
}

static void client_begin(void)
{
    static const struct grpc_method methods[] = { { ECHO, &shop_order_message, &shop_order_message, echo } };
    const struct grpc_server_opts opts = { .methods = methods, .methods_len = 1 };

    path = fact_path("socket");
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(grpc_server_new(loop, &opts, -1, path, &server, NULL), 0);
    pool = grpc_pool_new(loop, "test");
}

static void client_end(void)
{
    pool = http_pool_free(pool);
    server = grpc_server_free(server);
    while (loop_once(loop, 0))
        ;
    loop = loop_free(loop);
}
EACH_FACT(client_begin, client_end);

static void client_on_done(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct outcome *a = container_of(call, struct outcome, call);

    a->status = grpc_status_text(status);
    a->error = status->error;
    if (response)
        a->customer = xstrdup(((const struct shop_order *)response)->customer);
}

static void start_echo_call(struct outcome *a, const char *socket, const char *customer, int64_t timeout_ms)
{
    const struct grpc_request request = { .socket = socket,
                                          .method = ECHO,
                                          .type = &shop_order_message,
                                          .response_type = &shop_order_message,
                                          .message = &(struct shop_order){ .customer = customer },
                                          .timeout_ms = timeout_ms };

    if (!a->call.on_done)
        grpc_client_init(&a->call, NULL, client_on_done);
    assert_int_equal(grpc_client_start(&a->call, pool, &request, NULL), 0);
}

static void expect_status(const char *socket, const char *customer, int64_t timeout_ms, int error, const char *status)
{
    struct outcome a = { 0 };
    AUTO(free) char *expected = xasprintf(status, socket);

    start_echo_call(&a, socket, customer, timeout_ms);
    while (!a.status)
        (void)loop_once(loop, -1);
    assert_string_equal(a.status, expected);
    assert_int_equal(a.error, error);
    assert_null(a.customer);
    free(a.status);
}

FACT(each_call_receives_its_own_response)
{
    struct outcome a[3] = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(a); i++)
        start_echo_call(&a[i], path, i ? "me" : "later", 0);
    while (!a[1].status || !a[2].status || !waiting)
        (void)loop_once(loop, -1);
    assert_null(a[0].status);
    grpc_respond(TAKE_PTR(waiting), &(struct shop_order){ .customer = "late" });
    while (!a[0].status)
        (void)loop_once(loop, -1);
    assert_string_equal(a[0].customer, "late");
    assert_string_equal(a[1].customer, "me");
    for (size_t i = 0; i < ARRAY_LEN(a); i++) {
        assert_string_equal(a[i].status, "rpc error: code = OK desc = ");
        free(a[i].status);
        free(a[i].customer);
    }
}

FACT(errors_have_the_same_text_as_in_grpc_go)
{
    AUTO(free) char *none = xasprintf("%s.none", path);

    expect_status(path, "nobody", 0, 0, "rpc error: code = NotFound desc = there is no \"é\" (100%%)");
    expect_status(path, "large", 0, 0,
                  "rpc error: code = ResourceExhausted desc = grpc: received message larger than max "
                  "(17825799 vs. 16777216)");
    expect_status(none, "me", 0, -ENOENT,
                  "rpc error: code = Unavailable desc = connection error: desc = \"transport: Error while dialing: "
                  "dial unix %s: connect: no such file or directory\"");
}

static void count_streamed(struct grpc_client_call *call, const void *message)
{
    (void)message;
    container_of(call, struct outcome, call)->messages++;
}

static void stream_three_messages(struct outcome *a)
{
    grpc_client_init(&a->call, count_streamed, client_on_done);
    start_echo_call(a, path, "later", 0);
    while (!waiting)
        (void)loop_once(loop, -1);
    for (unsigned i = 0; i < 3; i++) {
        grpc_send(waiting, &(struct shop_order){ .seal = { large, i * MIB } });
        while (a->messages == i)
            (void)loop_once(loop, -1);
        assert_int_equal(grpc_call_backlog_bytes(waiting), 0);
    }
}

static void end_waiting_call(void *user)
{
    (void)user;
    grpc_fail(TAKE_PTR(waiting), GRPC_ABORTED, "enough");
}

FACT(a_server_stream_ends_with_its_status_after_its_backlog)
{
    for (unsigned backlog = 0; backlog < 2; backlog++) {
        struct outcome a = { 0 };

        stream_three_messages(&a);
        if (backlog)
            grpc_send(waiting, &(struct shop_order){ .paid = true });
        end_waiting_call(NULL);
        while (!a.status)
            (void)loop_once(loop, -1);
        assert_int_equal(a.messages, 3 + backlog);
        assert_string_equal(a.status, "rpc error: code = Aborted desc = enough");
        free(a.status);
    }
}

FACT(a_server_stream_can_be_ended_by_its_cancellation)
{
    struct outcome a = { 0 };

    stream_three_messages(&a);
    grpc_call_on_cancel(waiting, end_waiting_call, NULL);
    grpc_client_cancel(&a.call);
    while (waiting)
        (void)loop_once(loop, -1);
}

FACT(a_call_has_a_deadline)
{
    expect_status(path, "later", 20, -ETIMEDOUT, "rpc error: code = DeadlineExceeded desc = context deadline exceeded");
    grpc_respond(TAKE_PTR(waiting), &(struct shop_order){ .paid = true });
}

FACT(a_cancelled_call_does_not_run_its_callback)
{
    struct outcome a = { 0 };

    start_echo_call(&a, path, "later", 0);
    while (!waiting)
        (void)loop_once(loop, -1);
    grpc_client_cancel(&a.call);
    grpc_respond(TAKE_PTR(waiting), &(struct shop_order){ .paid = true });
    expect_status(path, "nobody", 0, 0, "rpc error: code = NotFound desc = there is no \"é\" (100%%)");
    assert_null(a.status);
}

/* ---- streams ---- */

enum { DATA = 0, HEADERS = 1, SETTINGS = 4, END_STREAM = 1, END_HEADERS = 4 };

static void put_http2(struct buf *out, int type, int flags, const void *payload, size_t len)
{
    const char head[] = { 0, (char)(len >> 8), (char)len, (char)type, (char)flags, 0, 0, 0, type != SETTINGS };

    buf_add(out, head, sizeof(head));
    buf_add(out, payload, len);
}

/* Returns a listening Unix socket for the fake server. */
static int stream_listen(const char *socket_path)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    memcpy(address.sun_path, socket_path, strlen(socket_path) + 1);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(fd, 1), 0);
    return fd;
}

static void stream_on_message(struct grpc_client_call *call, const void *message)
{
    struct outcome *a = container_of(call, struct outcome, call);
    const struct shop_order *order = message;

    assert_int_equal(order->small, a->messages + 1);
    if (++a->messages == a->cancel_at)
        grpc_client_cancel(call);
}

/* Writes three messages and the trailers. One message spans two HTTP/2 frames. */
static void put_stream(struct buf *out)
{
    static const char ok[] = "\x88\x00\x0c"
                             "content-type"
                             "\x10"
                             "application/grpc";
    static const char trailers[] = "\x00\x0b"
                                   "grpc-status"
                                   "\x02"
                                   "14"
                                   "\x00\x0c"
                                   "grpc-message"
                                   "\x04"
                                   "gone";
    AUTO(buf_done) struct buf messages = BUF_TEXT;

    for (char i = 1; i <= 3; i++) {
        const char message[] = { 0, 0, 0, 0, 2, 0x18, i };
        buf_add(&messages, message, sizeof(message));
    }
    put_http2(out, SETTINGS, 0, "", 0);
    put_http2(out, HEADERS, END_HEADERS, ok, sizeof(ok) - 1);
    put_http2(out, DATA, 0, messages.data, 10);
    put_http2(out, DATA, 0, messages.data + 10, messages.len - 10);
    put_http2(out, HEADERS, END_HEADERS | END_STREAM, trailers, sizeof(trailers) - 1);
}

static void run_stream_call(struct outcome *a)
{
    AUTO(free) char *socket_path = xasprintf("%s.stream", path);
    AUTO(buf_done) struct buf frames = BUF_TEXT;
    char request[4096];
    int listener = stream_listen(socket_path), fd;

    grpc_client_init(&a->call, stream_on_message, client_on_done);
    start_echo_call(a, socket_path, "me", 0);
    while ((fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK)) < 0)
        (void)loop_once(loop, 10);
    while (read(fd, request, sizeof(request)) < 0)
        (void)loop_once(loop, 10);
    put_stream(&frames);
    assert_int_equal(write(fd, frames.data, frames.len), frames.len);
    while (!a->status && a->call.impl)
        (void)loop_once(loop, 10);
    (void)close(fd);
    (void)close(listener);
    (void)unlink(socket_path);
}

FACT(a_stream_delivers_each_message_and_its_status)
{
    struct outcome a = { 0 };

    run_stream_call(&a);
    assert_int_equal(a.messages, 3);
    assert_string_equal(a.status, "rpc error: code = Unavailable desc = gone");
    free(a.status);
}

FACT(a_stream_can_be_cancelled_from_its_message_callback)
{
    struct outcome a = { .cancel_at = 2 };

    run_stream_call(&a);
    assert_int_equal(a.messages, 2);
    assert_null(a.status);
}
