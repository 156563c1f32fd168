/* SPDX-License-Identifier: Apache-2.0 */
/* cluster.c - sets up agent/cluster: the API client, failover and events. See also certificates.c and k3s.c. */
#include <errno.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/version.h"
#include "daemon_private.h"
#include "k8s/failover.h"

static const char mod[] = "agent";

/* The URL is needed before the node has an identity, so it may also come from the bootstrap kubeconfig. */
int daemon_read_server_url(struct daemon *d, struct err *err)
{
    const char *paths[] = { d->config->kubeconfig, d->config->bootstrap_kubeconfig };

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        AUTO(k8s_access_free) struct k8s_access *access = NULL;
        struct err cause = ERR_INIT;

        if (str_empty(paths[i]))
            continue;
        if (k8s_kubeconfig_load(paths[i], NULL, &access, &cause) == 0) {
            d->cluster.server_url = xstrdup(access->server);
            break;
        }
        if (err_if_transient(err, &cause) < 0) /* Without the URL the node could choose another address. */
            return cause.code;
    }
    return 0;
}

static void on_identity(void *user, const struct err *err)
{
    const struct daemon *d = user;

    if (err && errno_is_transient(err->code)) { /* Each request retries, so the log is rate-limited. */
        if (!log_is_news(clock_boot_ms(), "reload identity %d", err->code))
            return;
    }
    if (err)
        log_warn(mod, "cannot reload a changed file; the previous one stays in use", "what=kubeconfig error=" LOG_Q,
                 LOG_QUOTE(err->msg));
    else
        log_info(mod, "reloaded a changed file", "what=kubeconfig path=" LOG_Q, LOG_QUOTE(d->config->kubeconfig));
}

void daemon_enable_snapshots(const struct daemon *d, struct k8s_client *client)
{
    AUTO(free) char *snapshots = xasprintf("%s/" INSTANCE_SNAPSHOTS_DIR, d->config->state_dir);
    AUTO(free) char *snapshot_markers = xasprintf("%s/" INSTANCE_SNAPSHOTS_DIR, d->config->run_dir);

    k8s_watch_enable_snapshots(client, snapshots, snapshot_markers);
}

static int open_api_servers(struct daemon *d, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" INSTANCE_SNAPSHOTS_DIR "/api-servers.json", d->config->state_dir);
    const struct k8s_access *access = k8s_client_access(d->cluster.client);
    const struct api_servers_opts opts = { .config = d->config,
                                           .client = d->cluster.client,
                                           .url = access ? access->server : str_or(d->cluster.server_url, ""),
                                           .state_path = path };

    return api_servers_new(&opts, &d->cluster.api_servers, err);
}

int daemon_open_cluster(struct daemon *d, struct err *err)
{
    const struct k8s_client_opts opts = {
        .user_agent = "oarsman/" OARSMAN_VERSION,
        .rates = { [K8S_FOR_ANYTHING] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_STATUS] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_DELETION] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_TOKEN_REVIEWS] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_ACCESS_REVIEWS] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_EVENTS] = { d->config->event_qps, d->config->event_burst } },
        .on_identity = on_identity,
        .user = d,
    };

    if (str_empty(d->config->kubeconfig))
        return err_set(err, -EINVAL, "--kubeconfig: expected a file (without a cluster: oarsman play)");
    if (daemon_open_client(d, &opts, err) < 0)
        return err->code;
    if (open_api_servers(d, err) < 0)
        return err->code;
    daemon_enable_snapshots(d, d->cluster.client);
    if (daemon_open_k3s(d, &opts, err) < 0)
        return err->code;

    const struct events_opts events = { .client = d->cluster.client,
                                        .component = "kubelet",
                                        .host = d->machine.facts.name };
    d->cluster.events = events_new(&events);
    return 0;
}
