/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_cri_response.c - reads any bytes as each response of a CRI runtime. A view must outlive its response. */
#include "base/file.h"
#include "base/limits.h"
#include "fuzz.h"
#include "translate.h"

static void fuzz_sandbox_status(const uint8_t *data, size_t size)
{
    AUTO(arena_unref) struct arena *decoded = arena_new(MIB), *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf encoded = BUF_TEXT;
    const struct rt_mount mount = { .container_path = "/data", .host_path = "/srv" };
    const struct rt_container_config config = { .name = "app", .mounts = &mount, .mounts_len = 1 };
    struct cri_pod_sandbox_status_response response;
    struct cri_create_container_request request;
    struct cri_view view;

    if (protobuf_decode(&cri_pod_sandbox_status_response_message, data, size, decoded, &response, NULL) < 0 ||
        !response.status)
        return;
    cri_view_sandbox(response.status, arena, &view);
    (void)arena_unref(TAKE_PTR(decoded));
    if (cri_id_is_valid(view.sandbox.id) && !path_is_name(view.sandbox.id))
        abort();
    if (cri_translate_container(&config, &view.sandbox_config, &(struct cri_target){ .owner = "node" }, arena, &request,
                                NULL) < 0)
        abort();
    protobuf_encode(&cri_create_container_request_message, &request, &encoded);
}

static void fuzz_container_status(const uint8_t *data, size_t size)
{
    AUTO(arena_unref) struct arena *decoded = arena_new(MIB), *arena = arena_new(SIZE_MAX);
    struct cri_container_status_response response;
    struct cri_view view;

    if (protobuf_decode(&cri_container_status_response_message, data, size, decoded, &response, NULL) < 0 ||
        !response.status)
        return;
    cri_view_container(response.status, &response.info, arena, &view);
    (void)arena_unref(TAKE_PTR(decoded));
    rt_container_unref(rt_container_keep(&view.container));
    if (!view.container.name || !view.pod_uid || (view.cgroup_name && !path_is_name(view.cgroup_name)))
        abort();
    if (view.container.state == RT_CONTAINER_EXITED && view.state != CRI_CONTAINER_EXITED)
        abort();
}

static void fuzz_image_and_stats(const uint8_t *data, size_t size)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct cri_container_security security = { .privileged = false };
    struct cri_container_stats stats;
    struct cri_image image;

    if (protobuf_decode(&cri_container_stats_message, data, size, arena, &stats, NULL) == 0)
        (void)cri_view_stats(&stats);
    if (protobuf_decode(&cri_image_message, data, size, arena, &image, NULL) == 0 &&
        cri_resolve_user(&security, &image, true, NULL) == 0 && (uint32_t)cri_view_image(&image).uid == 0)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_sandbox_status(data, size);
    fuzz_container_status(data, size);
    fuzz_image_and_stats(data, size);
    return 0;
}
