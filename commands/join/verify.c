/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verify.c - checks what users try after a join.
 *
 * A node may not ask the API server for its own logs, so these checks cover the causes for which that fails, and
 * leave the last step to a kubectl command.
 */
#include <stdio.h>

#include "agent_service.h"
#include "agent_socket.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "diagnose/firewall.h"
#include "join/join.h"
#include "pki/pki.h"
#include "pods.h"

enum { POLL_MS = 250, START_MS = 10000, SETTLE_MS = 45000, LIMIT_PAGE_BYTES = 16 * MIB };

static void join_warn(const char *text)
{
    (void)fflush(stdout);
    if (!str_empty(text))
        (void)fprintf(stderr, "warning: %s\n", text);
}

static void join_verify_firewall(const struct join *j, const struct config *c)
{
    struct firewall_needs needs = { .bridge = c->bridge_name,
                                    .serves = str_eq(c->network_services, "builtin"),
                                    .expects_forward_rules = str_eq(c->bridge_forward_rules, "auto") };

    for (char *const *ip = j->facts.ips; *ip; ip++)
        needs.has_family[strchr(*ip, ':') ? FIREWALL_IPV6 : FIREWALL_IPV4] = true;
    firewall_add_addresses(&needs);
    firewall_add_cluster_dns(&needs, c->cluster_dns);
    if (needs.serves && str_eq(c->network_encryption, "wireguard"))
        firewall_add_wireguard(&needs, c->wireguard_port, c->wireguard_mode, true);
    else if (needs.serves)
        firewall_add_vxlan(&needs, c->overlay_port, !str_eq(c->overlay_mode, "never"));
    AUTO(strv_free) char **warnings = firewall_network_warnings(&needs);

    for (char **warning = warnings; *warning; warning++)
        join_warn(*warning);
}

void join_verify_network(const struct join *j, const struct config *c)
{
    const bool needs_port = c->enable_server && !j->settings.has_tunnel;
    AUTO(free) char *port = c->enable_server ? firewall_port_warning(c->port) : NULL;

    join_warn(port);
    if (port && !needs_port)
        (void)fputs("    With this cluster's tunnel, only the metrics need that port.\n", stderr);
    if (str_eq(c->network_mode, "bridge"))
        join_verify_firewall(j, c);
    if (join_is_behind_nat(j->facts.ips[0], &j->server_ip))
        join_warn(
            arena_printf(j->arena,
                         "the node's address %s is private, and the server's is public. If the cluster has no route "
                         "to it, %s fail\n    → connect the machines with a VPN, and pass its address as --node-ip",
                         j->facts.ips[0],
                         needs_port ? "kubectl logs, exec and connections between nodes"
                                    : "connections between nodes and to cluster DNS"));
    if (j->settings.is_dual_stack && strv_len(j->facts.ips) < 2)
        join_warn("the cluster is dual-stack, but the node has one address, so other nodes may not route to its pods\n"
                  "    → add --node-ip=IPV4,IPV6 to the agent's flags");
}

/* Returns NULL if the agent does not serve the page. */
static char *join_agent_page(const struct config *c, const char *resource)
{
    AUTO(free) char *path = xasprintf("%s/oarsman.sock", c->run_dir);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_PAGE_BYTES);
    struct err err = ERR_INIT;

    return agent_socket_get(path, resource, &text, &err) < 0 ? NULL : buf_take(&text);
}

static bool join_tunnel_is_up(const struct config *c)
{
    AUTO(free) char *metrics = join_agent_page(c, "/metrics");
    AUTO(strv_free) char **lines = strv_split(str_or(metrics, ""), '\n');

    for (char **line = lines; *line; line++)
        if (str_has_prefix(*line, "oarsman_tunnel_connected{") && str_has_suffix(*line, " 1"))
            return true;
    return false;
}

/* Only a node with the built-in network has this metric. */
static bool join_network_is_unchecked(const struct config *c)
{
    AUTO(free) char *metrics = join_agent_page(c, "/metrics");

    return metrics && strstr(metrics, "\noarsman_network_checked 0\n");
}

/* Returns the first step that the running agent has not completed, or NULL. */
static const char *join_missing_step(const struct join *j, const struct config *c)
{
    AUTO(free) char *node = join_agent_page(c, "/node"), *serving = pki_store_path(j->cert_dir, PKI_SERVING);

    if (!node && c->register_node)
        return "the agent has not registered the node\n    → oarsman diagnose node";
    if (c->enable_server && c->server_tls_bootstrap && path_presence(serving, NULL) != PATH_PRESENT)
        return "the cluster has not approved the node's serving certificate, which kubectl logs and exec may need\n"
               "    → kubectl get csr, and kubectl certificate approve NAME";
    if (!str_empty(c->api_server_tunnel_url) && !join_tunnel_is_up(c))
        return "the tunnel to the server is down, so kubectl logs and exec fail\n"
               "    → a load balancer or proxy in between must pass TLS through";
    if (node && join_network_is_unchecked(c))
        return "the node has no pod CIDR yet, or has not tested its paths to other nodes\n    → oarsman diagnose node";
    return NULL;
}

/* The page is read after all steps, because a node that is still starting has problems that pass. */
static void join_warn_about_trouble(const struct config *c)
{
    AUTO(free) char *trouble = join_agent_page(c, "/trouble");
    AUTO(strv_free) char **lines = strv_split(str_or(trouble, ""), '\n');

    for (char **line = lines; *line; line++) {
        AUTO(free) char *warning = **line ? xasprintf("%s\n    → %s", *line, cluster_problem_remedy(*line)) : NULL;
        join_warn(warning);
    }
}

bool join_verify_agent(struct join *j, const struct config *c)
{
    const int64_t start_ms = clock_boot_ms();
    AUTO(free) char *trouble = NULL;
    const char *missing = NULL;

    (void)puts("checking the node");
    do {
        join_pause(j, POLL_MS);
        free(trouble);
        trouble = join_agent_page(c, "/trouble");
        missing = trouble ? join_missing_step(j, c)
                          : arena_printf(j->arena, "the agent does not respond\n    → %s", agent_service_log_command());
    } while (missing && clock_boot_ms() - start_ms < (trouble || j->replaces ? SETTLE_MS : START_MS));
    join_warn(missing);
    join_warn_about_trouble(c);
    if (missing) {
        AUTO(free) char *node = join_agent_page(c, "/node");
        return node || (trouble && !c->register_node);
    }
    const char *certificate = c->server_tls_bootstrap ? ", and has a serving certificate" : "";
    const char *tunnel = str_empty(c->api_server_tunnel_url) ? "" : " and a tunnel for logs and exec";
    (void)printf("the node is registered%s%s\n", certificate, tunnel);
    return true;
}
