/* SPDX-License-Identifier: Apache-2.0 */
/*
 * api_servers.h - implements the settings below apiServer: the list of servers, and failover, loopback ports and
 * tunnels on top of it. Every function accepts NULL, which stands for a node without these settings.
 */
#pragma once

struct api_servers;
struct buf;
struct config;
struct err;
struct k8s_client;

struct api_servers_opts { /* Only the strings are copied. */
    const struct config *config;
    struct k8s_client *client;
    const char *url;        /* of the kubeconfig */
    const char *state_path; /* the file for the discovered servers */
};

int api_servers_new(const struct api_servers_opts *opts, struct api_servers **ret, struct err *err);
struct api_servers *api_servers_free(struct api_servers *s);

/* Makes another client of the same cluster fail over together with the first. */
void api_servers_attach(struct api_servers *s, struct k8s_client *client);
/* Translates a URL on the kubeconfig's server to the server that is in use. The caller frees the result. */
char *api_servers_url_in_use(const struct api_servers *s, const char *url);

void api_servers_trouble(const struct api_servers *s, struct buf *out); /* Appends one line for each problem. */
void api_servers_write_metrics(const struct api_servers *s, struct buf *out);
