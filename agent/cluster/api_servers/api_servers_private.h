/* SPDX-License-Identifier: Apache-2.0 */
/* api_servers_private.h - the state that the parts share. Each part's destructor and reports accept NULL. */
#pragma once

#include "api_servers/api_servers.h"
#include "base/loop.h"
#include "config/config.h"
#include "server_list.h"

#define MOD "api-servers"

struct api_servers {
    struct loop *loop;
    const struct config *config;
    struct k8s_client **clients; /* The first has the node's identity. */
    size_t clients_len, clients_cap;
    char *url;              /* of the kubeconfig */
    struct host_port first; /* the server in that URL */
    struct server_list list;
    struct host_port current;
    uint64_t switches;
    struct discovery *discovery;
    struct failover *failover;
    struct local_ports *local_ports;
    struct tunnels *tunnels;
};

char *api_servers_url_of(const struct api_servers *s, const struct host_port *server); /* The caller frees it. */
void api_servers_switch(struct api_servers *s, const struct host_port *server);

struct discovery *discovery_new(struct api_servers *s, const char *state_path);
void discovery_free(struct discovery *d);
void discovery_trouble(const struct discovery *d, struct buf *out);

struct failover *failover_new(struct api_servers *s);
void failover_free(struct failover *f);
void failover_check_soon(void *failover);

struct local_ports *local_ports_new(struct loop *loop, char *const *ports, const struct server_list *list,
                                    const struct host_port *current);
void local_ports_free(struct local_ports *p);
bool local_ports_serve(const struct local_ports *p, const struct host_port *at);
void local_ports_disconnect(struct local_ports *p, const struct host_port *server);
void local_ports_trouble(const struct local_ports *p, struct buf *out);

struct tunnels *tunnels_new(const struct api_servers *s);
void tunnels_free(struct tunnels *t);
void tunnels_update_soon(void *tunnels);
void tunnels_trouble(const struct tunnels *t, struct buf *out);
void tunnels_write_metrics(const struct tunnels *t, struct buf *out);
