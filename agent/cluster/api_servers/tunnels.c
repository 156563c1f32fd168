/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tunnels.c - keeps one tunnel to each known server, because an API server can use only its own.
 *
 * The host of apiServer.tunnelURL may be a load balancer, a server that is long gone, or the only address that works
 * from behind NAT. Once servers have been discovered, it is therefore dialed only while one of them has no tunnel.
 */
#include "api_servers_private.h"
#include "base/list.h"
#include "base/metric_labels.h"
#include "base/metrics.h"
#include "k3s_tunnel/tunnel.h"

struct server_tunnel {
    struct list node;
    struct host_port at;
    struct tunnel *tunnel;
    bool wanted;
    bool required; /* Its failure is reported. */
};

struct tunnels {
    const struct api_servers *servers;
    struct tunnel_opts opts; /* for the configured URL */
    struct list all;
    struct loop_defer update;
};

static void server_tunnel_free(struct server_tunnel *e)
{
    tunnel_free(e->tunnel);
    list_remove(&e->node);
    free(e);
}

static struct server_tunnel *tunnels_find(const struct tunnels *t, const struct host_port *at)
{
    struct server_tunnel *e;

    list_each(e, &t->all, struct server_tunnel, node)
        if (host_port_equal(&e->at, at))
            return e;
    return NULL;
}

static const struct tunnel *tunnels_want(struct tunnels *t, const struct host_port *at, bool required)
{
    struct server_tunnel *e = tunnels_find(t, at);

    if (!e) {
        struct tunnel_opts opts = t->opts;

        opts.server = *at;
        e = NEW(struct server_tunnel);
        *e = (struct server_tunnel){ .at = *at, .tunnel = tunnel_new(&opts) };
        list_push_back(&t->all, &e->node);
    }
    e->wanted = true;
    if (required)
        e->required = true;
    return e->tunnel;
}

static void tunnels_update(struct loop_defer *d)
{
    struct tunnels *t = container_of(d, struct tunnels, update);
    const struct server_list *list = &t->servers->list;
    struct server_tunnel *e = tunnels_find(t, &t->opts.server);
    const bool url_works = e && tunnel_is_connected(e->tunnel);
    const size_t discovered = server_list_count(list, SERVER_FROM_ENDPOINTS);
    bool has_gap = false;

    list_each(e, &t->all, struct server_tunnel, node)
        e->wanted = e->required = false;
    for (size_t i = 0; i < list->len; i++) {
        const struct host_port at = server_sibling_port(&t->servers->first, t->opts.server.port, &list->items[i].at);
        const unsigned sources = list->items[i].sources;
        const bool is_behind_url = discovered == 1 && url_works;
        const bool required = sources & SERVER_FROM_SETTINGS || (sources & SERVER_FROM_ENDPOINTS && !is_behind_url);

        if (!(sources & (SERVER_FROM_SETTINGS | SERVER_FROM_ENDPOINTS | SERVER_RETAINED)))
            continue;
        if (tunnel_error(tunnels_want(t, &at, required)) && required)
            has_gap = true;
    }
    if (!discovered || has_gap || url_works)
        tunnels_want(t, &t->opts.server, !discovered);
    list_each(e, &t->all, struct server_tunnel, node)
        if (!e->wanted)
            server_tunnel_free(e);
}

void tunnels_update_soon(void *tunnels)
{
    struct tunnels *t = tunnels;

    if (t)
        loop_defer_start(&t->update);
}

/* Both wildcard addresses make the kubelet API listen on IPv4. */
static struct host_port tunnels_target(const struct config *c)
{
    struct ip_address ip = ip_address_parse(c->address);

    if (ip_address_compare(&ip, &(struct ip_address){ .len = ip.len }) == 0)
        ip = ip_address_parse("127.0.0.1");
    return host_port_from_ip(&ip, (uint16_t)c->port);
}

struct tunnels *tunnels_new(const struct api_servers *s)
{
    struct tunnels *t = NEW(struct tunnels);

    t->servers = s;
    t->opts = (struct tunnel_opts){
        .client = s->clients[0], .target = tunnels_target(s->config), .changed = tunnels_update_soon, .user = t
    };
    t->opts.path = host_port_from_url(s->config->api_server_tunnel_url, &t->opts.server);
    list_init(&t->all);
    loop_defer_init(&t->update, s->loop, "tunnels", tunnels_update);
    tunnels_update_soon(t);
    return t;
}

void tunnels_free(struct tunnels *t)
{
    if (!t)
        return;
    list_destroy(&t->all, struct server_tunnel, node, server_tunnel_free);
    loop_defer_stop(&t->update);
    free(t);
}

void tunnels_trouble(const struct tunnels *t, struct buf *out)
{
    const struct server_tunnel *e;

    if (!t)
        return;
    list_each(e, &t->all, struct server_tunnel, node)
        if (e->required && tunnel_error(e->tunnel))
            buf_printf(out, "no tunnel to %s:%u: %s\n", e->at.host, e->at.port, tunnel_error(e->tunnel));
}

void tunnels_write_metrics(const struct tunnels *t, struct buf *out)
{
    static const char name[] = "oarsman_tunnel_connected";
    const struct server_tunnel *e;

    if (!t)
        return;
    metric_head(out, name, "gauge", "Whether this server can reach the node through its tunnel.");
    list_each(e, &t->all, struct server_tunnel, node) {
        if (!e->required && !tunnel_is_connected(e->tunnel))
            continue;
        AUTO(free) char *server = xasprintf("%s:%u", e->at.host, e->at.port);
        metric_series(out, name, "server", server);
        buf_printf(out, " %d\n", tunnel_is_connected(e->tunnel));
    }
}
