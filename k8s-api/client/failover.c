/* SPDX-License-Identifier: Apache-2.0 */
/* failover.c - the server that a client uses. access->server does not change, because snapshots are tied to it. */
#include "k8s/failover.h"

#include "base/str.h"
#include "client_private.h"

const char *client_server_url(const struct k8s_client *c)
{
    return str_or(c->server, c->access->server);
}

void k8s_client_set_server(struct k8s_client *c, const char *url)
{
    char *copy = xstrdup(url);

    free(TAKE(c->server, copy));
    for (size_t i = 0; i < POOL_NR; i++)
        http_pool_retire(c->pools[i]);
    outage_end(&c->outage);
    client_reconnect_watches(c);
}

void k8s_client_on_server_failure(struct k8s_client *c, void (*fn)(void *user), void *user)
{
    c->on_server_failure = fn;
    c->server_failure_user = user;
}

const struct k8s_access *k8s_client_access(struct k8s_client *c)
{
    return c->suspended ? NULL : client_access(c);
}
