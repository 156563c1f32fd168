/* SPDX-License-Identifier: Apache-2.0 */
/* failover.h - moves a client between the API servers of one cluster. The caller decides when, and to which. */
#pragma once

#include "k8s/client.h"

/* Sends all later requests to url ("https://host:port[/prefix]"), without waiting for a back-off. Watches move, too.
 * It must not be called from a callback of the client. */
void k8s_client_set_server(struct k8s_client *c, const char *url);
/* fn is called after each transport failure or 5xx status, and must not use the client. NULL removes it. */
void k8s_client_on_server_failure(struct k8s_client *c, void (*fn)(void *user), void *user);
/* Returns the current credentials, borrowed until the next request, or NULL while the client is suspended. */
const struct k8s_access *k8s_client_access(struct k8s_client *c);
