/* SPDX-License-Identifier: Apache-2.0 */
#include "base/clock.h"
#include "nri_private.h"

enum { DRAIN_POLL_MS = 10 };

struct nri *nri_new(struct loop *loop, const struct nri_config *config)
{
    struct nri *nri = NEW(struct nri);

    nri->loop = loop;
    nri->config = *config;
    list_init(&nri->plugins);
    list_init(&nri->programs);
    list_init(&nri->batches);
    nri_listener_start(nri);
    if (nri->listener.is_taken && config->plugin_dir_is_default)
        nri->config.plugin_dir = NULL;
    nri_programs_start(nri);
    return nri;
}

struct nri *nri_free(struct nri *nri)
{
    struct nri_batch *batch;

    if (!nri)
        return NULL;
    nri_listener_stop(nri);
    const int64_t deadline_ms = clock_boot_ms() + nri->config.request_timeout_ms;
    while ((map_len(&nri->deliveries) || nri->updates_len) && clock_boot_ms() < deadline_ms)
        (void)loop_once(nri->loop, DRAIN_POLL_MS);
    list_destroy(&nri->plugins, struct nri_plugin, node, nri_plugin_free);
    nri_programs_stop(nri);
    nri_deliveries_abandon(nri);
    list_each(batch, &nri->batches, struct nri_batch, node) {
        batch->nri = NULL;
        list_remove(&batch->node);
    }
    free(nri);
    return NULL;
}

bool nri_wants(const struct nri *nri, enum nri_event_type type)
{
    const struct nri_plugin *p;

    if (!nri)
        return false;
    list_each(p, &nri->plugins, struct nri_plugin, node)
        if (p->joined && nri_plugin_subscribes(p, type))
            return true;
    return false;
}

bool nri_wants_creation(const struct nri *nri, const struct json_map *pod_annotations)
{
    if (!nri)
        return false;
    return nri_wants(nri, NRI_CREATE_CONTAINER) || nri_wants(nri, NRI_VALIDATE) ||
           nri_policy_requires_plugins(&nri->config.policy, pod_annotations);
}
