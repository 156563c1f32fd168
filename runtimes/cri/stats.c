/* SPDX-License-Identifier: Apache-2.0 */
/* stats.c - the statistics that only the runtime has: writable layers, images, and containers in virtual machines. */
#include <errno.h>

#include "backend.h"
#include "base/clock.h"
#include "base/str.h"

enum { POLL_MS = 10000 };

static void on_all_container_stats(struct grpc_client_call *call, const struct grpc_status *status,
                                   const void *response)
{
    struct cri_client *client = CLIENT_OF(call, stats.call);
    const struct cri_list_container_stats_response *list = response;

    (void)status;
    if (list) {
        for (size_t i = 0; i < list->stats.len; i++) {
            const struct cri_container_stats *stats = &list->stats.items[i];
            struct cri_entry *entry = cri_cache_find(client, CRI_CONTAINER, stats->attributes.id);

            if (!entry)
                continue;
            entry->usage.reported = cri_view_stats(stats);
            entry->usage.reported_wall_ns = stats->cpu && stats->cpu->timestamp > 0 ? stats->cpu->timestamp
                                                                                    : clock_wall_ns();
        }
    }
    loop_timer_start(&client->stats.timer, POLL_MS);
}

static void update_image_filesystem(struct cri_client *client, const struct cri_filesystem_usage *usage)
{
    const char *directory = usage->fs_id ? usage->fs_id->mountpoint : "";

    client->runtime.images_bytes = cri_view_number(usage->used_bytes);
    client->runtime.images_inodes = cri_view_number(usage->inodes_used);
    if (directory[0] != '/' || str_eq(directory, client->stats.images_dir))
        return;
    free(client->stats.images_dir);
    client->runtime.images_dir = client->stats.images_dir = xstrdup(directory);
    cri_client_emit(client, &(struct rt_event){ .kind = RT_EVENT_HEALTH_CHANGED });
}

static void on_image_filesystems(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct cri_client *client = CLIENT_OF(call, stats.call);
    const struct cri_image_fs_info_response *info = response;
    const struct json_pair owner = { CRI_LABEL_OWNER, client->config.owner };
    const struct cri_container_stats_filter filter = { .label_selector = { &owner, 1 } };

    if (info && info->image_filesystems.len)
        update_image_filesystem(client, info->image_filesystems.items);
    if (status->error || !map_len(&client->cache.entries[CRI_CONTAINER]))
        loop_timer_start(&client->stats.timer, POLL_MS);
    else
        grpc_client_start_unix(call, client->pool, client->socket,
                               RUNTIME_RPC("ListContainerStats", cri_list_container_stats_request,
                                           cri_list_container_stats_response, CRI_OPERATION_MS),
                               &(struct cri_list_container_stats_request){ &filter }, on_all_container_stats);
}

void cri_stats_poll_now(struct cri_client *client)
{
    loop_timer_stop(&client->stats.timer);
    grpc_client_cancel(&client->stats.call);
    grpc_client_start_unix(&client->stats.call, client->pool, client->socket,
                           IMAGE_RPC("ImageFsInfo", protobuf_nothing, cri_image_fs_info_response, CRI_OPERATION_MS),
                           NULL, on_image_filesystems);
}

static void cri_stats_on_timer(struct loop_timer *timer)
{
    cri_stats_poll_now(CLIENT_OF(timer, stats.timer));
}

void cri_stats_init(struct cri_client *client)
{
    loop_timer_init(&client->stats.timer, client->loop, "CRI statistics", cri_stats_on_timer);
}

void cri_stats_stop(struct cri_client *client)
{
    loop_timer_stop(&client->stats.timer);
    grpc_client_cancel(&client->stats.call);
    client->runtime.images_dir = NULL;
    free(client->stats.images_dir);
}

struct rt_container_usage cri_op_usage(struct rt_containers *s, const char *id)
{
    struct cri_entry *entry = cri_cache_find(CLIENT_OF(s, containers), CRI_CONTAINER, id);

    if (!entry)
        return (struct rt_container_usage){ .cgroup = NULL };
    const struct cri_entry *pod = cri_cache_find(entry->client, CRI_SANDBOX, entry->view.container.sandbox_id);
    if (!entry->usage.cgroup && entry->view.cgroup_name && pod && pod->view.sandbox.cgroup)
        entry->usage.cgroup = arena_printf(entry->arena, "%s/%s", pod->view.sandbox.cgroup, entry->view.cgroup_name);
    return entry->usage;
}

static int request_container_stats(struct cri_task *t, struct err *err)
{
    const struct cri_container_stats_response *response = NULL;

    int r = cri_check_running(t, err);
    if (r < 0)
        return r;

    r = cri_call(t, RUNTIME_RPC("ContainerStats", cri_id, cri_container_stats_response, CRI_QUERY_MS),
                 &(struct cri_id){ t->id }, &response, err);
    if (r < 0)
        return r;
    if (!response->stats)
        return err_set(err, -ENODATA, "container %s has no statistics", t->id);

    const struct rt_container_stats stats = cri_view_stats(response->stats);
    return rt_task_succeed(&t->task, &stats);
}

struct rt_op *cri_op_stats(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    static const struct cri_task_kind kind = { .run = request_container_stats };

    return cri_task_start(cri_task_new(CLIENT_OF(s, containers), &kind, id, call), NULL);
}
