/* SPDX-License-Identifier: Apache-2.0 */
/* api_servers.c - creates the parts that the settings ask for, and points the API clients at the server in use. */
#include <errno.h>
#include <inttypes.h>

#include "api_servers_private.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/metrics.h"
#include "base/str.h"
#include "k8s/backoff.h"
#include "k8s/client.h"
#include "k8s/failover.h"

char *api_servers_url_of(const struct api_servers *s, const struct host_port *server)
{
    return host_port_equal(server, &s->first) ? xstrdup(s->url) : host_port_url(server, "");
}

void api_servers_switch(struct api_servers *s, const struct host_port *server)
{
    AUTO(free) char *url = api_servers_url_of(s, server);

    log_warn(MOD, "switching to another API server", "from=%s:%u to=%s:%u", s->current.host, s->current.port,
             server->host, server->port);
    local_ports_disconnect(s->local_ports, &s->current);
    s->current = *server;
    s->switches++;
    for (size_t i = 0; i < s->clients_len; i++)
        k8s_client_set_server(s->clients[i], url);
}

void api_servers_attach(struct api_servers *s, struct k8s_client *client)
{
    if (!s)
        return;
    AUTO(free) char *url = api_servers_url_of(s, &s->current);
    s->clients = xgrow(s->clients, &s->clients_cap, s->clients_len + 1, sizeof(struct k8s_client *));
    s->clients[s->clients_len++] = client;
    k8s_client_on_server_failure(client, failover_check_soon, s->failover);
    if (!str_eq(url, s->url))
        k8s_client_set_server(client, url);
}

char *api_servers_url_in_use(const struct api_servers *s, const char *url)
{
    struct host_port at;
    const char *path = host_port_from_url(url, &at);

    if (!s || !path || host_port_equal(&s->current, &s->first))
        return xstrdup(url);
    at = server_sibling_port(&s->first, at.port, &s->current);
    return host_port_url(&at, path);
}

/* The kubeconfig may name one of the loopback ports, as on Talos. That port must not forward to itself. */
static int api_servers_add_configured(struct api_servers *s, struct err *err)
{
    struct host_port at;

    if (!host_port_from_url(s->url, &s->first))
        return err_set(err, -EINVAL, "apiServer: the kubeconfig's server \"%s\" is not https://HOST[:PORT]", s->url);
    if (!local_ports_serve(s->local_ports, &s->first))
        server_list_add(&s->list, &s->first, SERVER_FROM_KUBECONFIG);
    for (char **text = s->config->api_server_addresses; text && *text; text++) {
        if (!host_port_parse(*text, &at))
            break;
        if (local_ports_serve(s->local_ports, &at))
            return err_set(err, -EINVAL, "apiServer.addresses: %s is one of apiServer.localPorts", *text);
        server_list_add(&s->list, &at, SERVER_FROM_SETTINGS);
    }
    if (!s->list.len)
        return err_set(
            err, -EINVAL,
            "apiServer.addresses: must be set, because the kubeconfig's server %s is one of apiServer.localPorts",
            s->url);
    return 0;
}

int api_servers_new(const struct api_servers_opts *opts, struct api_servers **ret, struct err *err)
{
    const struct config *c = opts->config;
    const bool has_ports = strv_len(c->api_server_local_ports), has_tunnel = !str_empty(c->api_server_tunnel_url);

    *ret = NULL;
    if (!has_ports && !has_tunnel && !c->api_server_discovery && !strv_len(c->api_server_addresses))
        return 0;
    struct api_servers *s = NEW(struct api_servers);
    *s = (struct api_servers){ .loop = k8s_client_loop(opts->client), .config = c, .url = xstrdup(opts->url) };
    if (has_ports)
        s->local_ports = local_ports_new(s->loop, c->api_server_local_ports, &s->list, &s->current);
    if (api_servers_add_configured(s, err) < 0) {
        api_servers_free(s);
        return err->code;
    }
    if (c->api_server_discovery)
        s->discovery = discovery_new(s, opts->state_path);
    s->current = *server_list_pick(&s->list, backoff_chance(MOD));
    s->failover = failover_new(s);
    api_servers_attach(s, opts->client);
    if (has_tunnel)
        s->tunnels = tunnels_new(s);
    *ret = s;
    return 0;
}

struct api_servers *api_servers_free(struct api_servers *s)
{
    if (!s)
        return NULL;
    for (size_t i = 0; i < s->clients_len; i++)
        k8s_client_on_server_failure(s->clients[i], NULL, NULL);
    tunnels_free(s->tunnels);
    failover_free(s->failover);
    discovery_free(s->discovery);
    local_ports_free(s->local_ports);
    free(s->list.items);
    free(s->clients);
    free(s->url);
    free(s);
    return NULL;
}

void api_servers_trouble(const struct api_servers *s, struct buf *out)
{
    if (!s)
        return;
    discovery_trouble(s->discovery, out);
    local_ports_trouble(s->local_ports, out);
    tunnels_trouble(s->tunnels, out);
}

void api_servers_write_metrics(const struct api_servers *s, struct buf *out)
{
    static const char in_use[] = "oarsman_api_server_in_use", switches[] = "oarsman_api_server_switches_total";

    if (!s)
        return;
    metric_head(out, in_use, "gauge", "Whether the agent sends its requests to this known API server.");
    for (size_t i = 0; i < s->list.len; i++) {
        const struct host_port *at = &s->list.items[i].at;
        AUTO(free) char *server = xasprintf("%s:%u", at->host, at->port);

        metric_series(out, in_use, "server", server);
        buf_printf(out, " %d\n", host_port_equal(at, &s->current));
    }
    metric_head(out, switches, "counter", "Failovers to another API server.");
    buf_printf(out, "%s %" PRIu64 "\n", switches, s->switches);
    tunnels_write_metrics(s->tunnels, out);
}
