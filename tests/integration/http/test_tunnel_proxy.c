/* SPDX-License-Identifier: Apache-2.0 */
/* test_tunnel_proxy.c - the tunnel of k3s, through a proxy whose TLS records each hold many of the server's. */
#include <signal.h>
#include <sys/stat.h>

#include "base/http.h"
#include "base/loop.h"
#include "fact.h"
#include "k3s_tunnel/tunnel.h"
#include "k8s/kubeconfig.h"

static struct loop *loop;
static struct k8s_access cluster;
static struct tunnel *tunnel;

struct loop *fake_client_loop(const struct k8s_client *c) __asm__("__wrap_k8s_client_loop");
const struct k8s_access *fake_client_access(struct k8s_client *c) __asm__("__wrap_k8s_client_access");

struct loop *fake_client_loop(const struct k8s_client *c)
{
    (void)c;
    return loop;
}

const struct k8s_access *fake_client_access(struct k8s_client *c)
{
    (void)c;
    return &cluster;
}

static void on_changed(void *user)
{
    if (tunnel_is_connected(tunnel))
        *(bool *)user = true;
    else
        loop_stop(loop);
}

/* Returns the port of a new server with TLS, whose certificates are in this directory. */
static int start_server(const char *dir)
{
    int port;

    assert_int_equal(mkdir(fact_path("%s", dir), 0700), 0);
    fact_server((const char *const[3]){ SERVER, fact_path("%s", dir) }, &port, 1);
    return port;
}

/* The server closes the connection once each of its pings is answered. */
FACT(the_tunnel_reads_all_that_the_session_with_the_proxy_has_buffered)
{
    const struct host_port server = { .host = "127.0.0.1", .port = (uint16_t)start_server("server") };
    AUTO(free) char *proxy = xasprintf("https://127.0.0.1:%d", start_server("proxy"));
    bool has_connected = false;

    signal(SIGPIPE, SIG_IGN);
    assert_int_equal(setenv("SSL_CERT_FILE", fact_path("proxy/ca.crt"), 1), 0);
    assert_int_equal(http_tls_new(&(struct http_tls_opts){ .insecure = true }, &cluster.tls, NULL), 0);
    cluster.proxy = proxy;
    assert_int_equal(loop_new(&loop, NULL), 0);
    tunnel = tunnel_new(
        &(struct tunnel_opts){ .server = server, .path = "/pings/40", .changed = on_changed, .user = &has_connected });
    loop_run(loop);
    assert_string_equal(tunnel_error(tunnel), "the connection was lost");
    assert_true(has_connected);
    tunnel_free(tunnel);
    loop_free(loop);
    http_tls_unref(cluster.tls);
}
