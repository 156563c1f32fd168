/* SPDX-License-Identifier: Apache-2.0 */
/* test_grpc_server.c - tests the server with libcurl as an independent HTTP/2 client. */
#include "base/grpc_server.h"

#include <curl/curl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/loop.h"
#include "fact.h"
#include "shop_message.h"

#define ECHO "/shop.v1.Shop/Echo"

static struct loop *loop;
static struct grpc_server *server;
static const char *path;
static CURLM *client;
static struct grpc_call *waiting; /* the pending call of the customer "later" */
static unsigned cancelled, idle;
static char *large;

static void on_cancel(void *user)
{
    (void)user;
    cancelled++;
}

static void echo(void *user, struct grpc_call *c, const void *request)
{
    const struct shop_order *order = request;

    (void)user;
    if (str_eq(order->customer, "later")) {
        grpc_call_on_cancel(c, on_cancel, NULL);
        waiting = c;
    } else if (str_eq(order->customer, "greedy")) {
        assert_null(arena_alloc(grpc_call_arena(c), LIMIT_GRPC_ARENA_BYTES));
        grpc_respond(c, order);
    } else if (str_eq(order->customer, "nobody")) {
        grpc_fail(c, GRPC_NOT_FOUND, "there is no %s", order->customer);
    } else {
        grpc_respond(c, str_eq(order->customer, "large") ? &(struct shop_order){ .customer = large } : order);
    }
}

static void on_idle(void *user)
{
    (void)user;
    idle++;
}

static void server_begin(void)
{
    static const struct grpc_method methods[] = { { ECHO, &shop_order_message, &shop_order_message, echo } };
    const struct grpc_server_opts opts = { methods, 1, "the shop only echoes", NULL, on_idle };

    waiting = NULL;
    cancelled = idle = 0;
    path = fact_path("socket");
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(grpc_server_new(loop, &opts, -1, path, &server, NULL), 0);
    client = curl_multi_init();
}

static void server_end(void)
{
    (void)curl_multi_cleanup(client);
    server = grpc_server_free(server);
    while (loop_once(loop, 0))
        ;
    loop = loop_free(loop);
}
EACH_FACT(server_begin, server_end);

/* ---- the client ---- */

struct exchange {
    CURL *curl;
    struct curl_slist *headers;
    struct buf request, body, trailers;
};

static size_t on_body(char *data, size_t size, size_t len, void *user)
{
    buf_add(user, data, size * len);
    return size * len;
}

static void exchange_start(struct exchange *a, const char *method, const char *timeout)
{
    AUTO(free) char *url = xasprintf("http://localhost%s", method);

    a->curl = curl_easy_init();
    a->headers = curl_slist_append(curl_slist_append(NULL, "Content-Type: application/grpc"), "TE: trailers");
    if (timeout)
        a->headers = curl_slist_append(a->headers, timeout);
    (void)curl_easy_setopt(a->curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(a->curl, CURLOPT_UNIX_SOCKET_PATH, path);
    (void)curl_easy_setopt(a->curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE);
    (void)curl_easy_setopt(a->curl, CURLOPT_FRESH_CONNECT, 1L); /* libcurl 7.88 cannot use such a connection again */
    (void)curl_easy_setopt(a->curl, CURLOPT_HTTPHEADER, a->headers);
    (void)curl_easy_setopt(a->curl, CURLOPT_POSTFIELDSIZE, (long)a->request.len);
    (void)curl_easy_setopt(a->curl, CURLOPT_POSTFIELDS, buf_str(&a->request));
    (void)curl_easy_setopt(a->curl, CURLOPT_WRITEFUNCTION, on_body);
    (void)curl_easy_setopt(a->curl, CURLOPT_WRITEDATA, &a->body);
    (void)curl_easy_setopt(a->curl, CURLOPT_HEADERFUNCTION, on_body);
    (void)curl_easy_setopt(a->curl, CURLOPT_HEADERDATA, &a->trailers);
    (void)curl_multi_add_handle(client, a->curl);
}

/* Runs the loop until the client has its response, or the pointer at condition is set. */
static void run_loop_until(const void *condition)
{
    int running = 1;

    while (running && !(condition && *(void *const *)condition)) {
        (void)curl_multi_perform(client, &running);
        (void)loop_once(loop, 1);
    }
}

static void exchange_done(struct exchange *a)
{
    (void)curl_multi_remove_handle(client, a->curl);
    curl_easy_cleanup(a->curl);
    curl_slist_free_all(a->headers);
    buf_done(&a->request);
    buf_done(&a->body);
    buf_done(&a->trailers);
}

static void put_frame(struct buf *out, const void *message, size_t len)
{
    const char head[] = { 0, (char)(len >> 24), (char)(len >> 16), (char)(len >> 8), (char)len };

    buf_add(out, head, sizeof(head));
    buf_add(out, message, len);
}

static struct exchange exchange_for(const char *customer)
{
    struct exchange a = { .request = BUF_TEXT, .body = BUF_TEXT, .trailers = BUF_TEXT };
    AUTO(buf_done) struct buf message = BUF_TEXT;

    protobuf_encode(&shop_order_message, &(struct shop_order){ .customer = customer }, &message);
    put_frame(&a.request, buf_str(&message), message.len);
    return a;
}

static void check_exchange(struct exchange a, const char *method, const char *status, const char *message)
{
    AUTO(free)
    char *expected = xasprintf("grpc-status: %s\r\n%s%s", status, message ? "grpc-message: " : "", str_or(message, ""));

    exchange_start(&a, method, NULL);
    run_loop_until(NULL);
    if (!strstr(buf_str(&a.trailers), expected))
        fail_msg("expected %s, got %s", expected, buf_str(&a.trailers));
    exchange_done(&a);
}

/* ---- the facts ---- */

FACT(the_status_of_a_call_is_in_the_trailers)
{
    struct exchange a = exchange_for("me");

    exchange_start(&a, ECHO, NULL);
    run_loop_until(NULL);
    assert_non_null(strstr(buf_str(&a.trailers), "HTTP/2 200"));
    assert_non_null(strstr(buf_str(&a.trailers), "grpc-status: 0"));
    assert_int_equal(a.body.len, a.request.len);
    assert_memory_equal(a.body.data, a.request.data, a.body.len);
    exchange_done(&a);
    check_exchange(exchange_for("nobody"), ECHO, "5", "there is no nobody");
}

FACT(the_authority_may_be_the_path_of_the_socket)
{
    struct exchange a = exchange_for("me");

    exchange_start(&a, ECHO, "Host: /var/lib/kubelet/device-plugins/kubelet.sock");
    run_loop_until(NULL);
    assert_non_null(strstr(buf_str(&a.trailers), "grpc-status: 0"));
    exchange_done(&a);
}

FACT(an_unknown_method_is_rejected_with_a_reason)
{
    check_exchange(exchange_for("me"), "/shop.v1.Shop/Buy", "12",
                   "unknown method /shop.v1.Shop/Buy: the shop only echoes");
}

FACT(a_bad_request_is_rejected_with_a_reason)
{
    struct exchange malformed = { .request = BUF_TEXT }, compressed = exchange_for("me"),
                    empty = { .request = BUF_TEXT }, huge = { .request = BUF_TEXT };
    AUTO(free) char *text = xcalloc(1, LIMIT_GRPC_REQUEST_BYTES);

    put_frame(&malformed.request, "\x0a\x05", 2);
    compressed.request.data[0] = 1;
    put_frame(&huge.request, text, LIMIT_GRPC_REQUEST_BYTES);
    malformed.body = malformed.trailers = empty.body = empty.trailers = huge.body = huge.trailers =
        (struct buf)BUF_TEXT;
    check_exchange(malformed, ECHO, "13", "shop_order: malformed");
    check_exchange(compressed, ECHO, "12", "the message is compressed");
    check_exchange(empty, ECHO, "13", "there is no message");
    check_exchange(huge, ECHO, "8", "the request is too large");
}

FACT(a_response_may_be_larger_than_the_window)
{
    struct exchange a = exchange_for("large");

    large = xmalloc(3 * MIB);
    memset(large, 'x', 3 * MIB - 1);
    large[3 * MIB - 1] = '\0';
    exchange_start(&a, ECHO, NULL);
    run_loop_until(NULL);
    assert_int_equal(a.body.len, 5 + 1 + 4 + 3 * MIB - 1 + 2); /* An empty embedded message follows the string. */
    assert_non_null(strstr(buf_str(&a.trailers), "grpc-status: 0"));
    free(large);
    exchange_done(&a);
}

FACT(a_response_that_did_not_fit_into_its_arena_is_an_error)
{
    check_exchange(exchange_for("greedy"), ECHO, "8", "the response is too large");
}

FACT(a_response_may_be_deferred)
{
    struct exchange a = exchange_for("later");

    exchange_start(&a, ECHO, NULL);
    run_loop_until(&waiting);
    grpc_respond(waiting, &(struct shop_order){ .paid = true });
    run_loop_until(NULL);
    assert_int_equal(a.body.len, 5 + 2 + 2);
    assert_int_equal(cancelled, 0);
    exchange_done(&a);
}

FACT(an_expired_deadline_fails_the_call_and_cancels_the_handler)
{
    struct exchange a = exchange_for("later");

    exchange_start(&a, ECHO, "grpc-timeout: 20m");
    run_loop_until(NULL);
    assert_non_null(strstr(buf_str(&a.trailers), "grpc-status: 4"));
    assert_int_equal(cancelled, 1);
    grpc_respond(waiting, &(struct shop_order){ .paid = true }); /* A late response is harmless. */
    exchange_done(&a);
}

FACT(a_client_that_disconnects_cancels_its_call)
{
    struct exchange a = exchange_for("later");

    exchange_start(&a, ECHO, NULL);
    run_loop_until(&waiting);
    exchange_done(&a);
    (void)curl_multi_cleanup(client);
    client = curl_multi_init();
    while (!cancelled || !idle)
        (void)loop_once(loop, -1);
    grpc_fail(waiting, GRPC_CANCELLED, "nobody hears it");
}

FACT(a_call_may_outlive_its_server)
{
    struct exchange a = exchange_for("later");

    exchange_start(&a, ECHO, NULL);
    run_loop_until(&waiting);
    server = grpc_server_free(server);
    assert_int_equal(cancelled, 1);
    assert_int_equal(access(path, F_OK), -1);
    grpc_respond(waiting, &(struct shop_order){ .paid = true });
    exchange_done(&a);
}

static int connect_raw(void)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    memcpy(address.sun_path, path, strlen(path) + 1);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

static void run_loop_until_closed(int fd)
{
    struct pollfd poll_fd = { .fd = fd, .events = POLLRDHUP };

    while (poll(&poll_fd, 1, 0) == 0)
        (void)loop_once(loop, 1);
    (void)close(fd);
}

FACT(another_protocol_ends_the_connection)
{
    int fd = connect_raw();

    assert_int_equal(send(fd, "GET / HTTP/1.1\r\nHost: shop\r\n\r\n", 30, MSG_NOSIGNAL), 30);
    run_loop_until_closed(fd);
}

FACT(an_idle_connection_is_closed_at_the_connection_limit)
{
    int fds[LIMIT_GRPC_CONNECTIONS];

    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        fds[i] = connect_raw();
    check_exchange(exchange_for("me"), ECHO, "0", NULL);
    run_loop_until_closed(fds[0]);
    for (size_t i = 1; i < ARRAY_LEN(fds); i++)
        (void)close(fds[i]);
}
