/* SPDX-License-Identifier: Apache-2.0 */
/* tunnel.h - a WebSocket to one server of k3s or RKE2, through which its API server reaches the kubelet API. */
#pragma once

#include "base/host_port.h"

struct k8s_client;

struct tunnel_opts {
    struct k8s_client *client; /* Each attempt uses its current certificates and proxy. */
    struct host_port server;
    const char *path;            /* borrowed until tunnel_free() */
    struct host_port target;     /* the IP address and port of the kubelet API */
    void (*changed)(void *user); /* The tunnel has connected, or an attempt has ended. It must not free the tunnel. */
    void *user;
};

struct tunnel *tunnel_new(const struct tunnel_opts *opts); /* It connects, and reconnects, by itself. */
struct tunnel *tunnel_free(struct tunnel *t);              /* NULL */
bool tunnel_is_connected(const struct tunnel *t);
const char *tunnel_error(const struct tunnel *t); /* NULL while it is connected, and during the first attempt */
