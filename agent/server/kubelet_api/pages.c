/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pages.c - builds the statistics pages, including /metrics, on a worker thread.
 *
 * The loop lists the objects to measure. A worker measures them, and writes and compresses the page. The loop sends it.
 */
#include "server_private.h"

#include <errno.h>
#include <isa-l/igzip_lib.h>
#include <string.h>

#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/metrics.h"
#include "base/str.h"
#include "volume/stats.h"
#include "volume/volume.h"

/* A page for a hundred pods is about a megabyte, and gzip reduces it to a twentieth. */
static void page_zip(struct page *p)
{
    enum { GZIP_OVERHEAD_BYTES = 1024 };

    if (!p->zip)
        return;
    AUTO(buf_done) struct buf zipped = BUF_TEXT;
    AUTO(free) struct isal_zstream *z = NEW(struct isal_zstream);

    isal_deflate_stateless_init(z);
    z->level = 1; /* This level can work without a level_buf. */
    z->gzip_flag = IGZIP_GZIP;
    z->end_of_stream = 1;
    z->next_in = (uint8_t *)p->out.data;
    z->avail_in = (uint32_t)p->out.len;
    z->avail_out = z->avail_in + GZIP_OVERHEAD_BYTES;
    z->next_out = (uint8_t *)buf_reserve(&zipped, z->avail_out);
    p->zip = false;
    if (!z->next_out)
        return;
    p->zip = isal_deflate_stateless(z) == COMP_OK;
    if (!p->zip)
        return;
    buf_commit(&zipped, z->total_out);
    buf_done(&p->out);
    p->out = zipped;
    zipped = (struct buf)BUF_TEXT;
}

static int page_render(void *request, struct err *err)
{
    struct page *p = request;

    (void)err;
    p->write(p);
    page_zip(p);
    return 0;
}

static void page_send(struct page *p)
{
    httpd_request_on_end(p->request, NULL, NULL);
    if (p->zip)
        httpd_answer_header(p->request, "Content-Encoding", "gzip");
    httpd_answer_take(p->request, 200, p->type, &p->out);
}

static void page_on_end(void *user)
{
    struct page *p = user;

    p->request = NULL;
}

struct page *page_new(struct server *s, struct httpd_request *r, const char *type, void (*write)(struct page *p))
{
    const char *accepted = httpd_request_header(r, "Accept-Encoding");
    struct arena *arena = arena_new(SIZE_MAX);
    struct page *p = ARENA_NEW(arena, struct page);

    p->arena = arena;
    p->request = r;
    p->server = s;
    p->server_started_wall_ns = s->started_wall_ns;
    p->zip = accepted && strstr(accepted, "gzip");
    p->type = type;
    p->write = write;
    buf_init(&p->out, SIZE_MAX);
    httpd_request_on_end(r, page_on_end, p);
    return p;
}

struct page *page_of_usage(struct server *s, struct httpd_request *r, const char *type, void (*write)(struct page *p))
{
    if (!s->deps.usage) {
        httpd_answer_text(r, 404, "404 page not found\n");
        return NULL;
    }
    struct page *p = page_new(s, r, type, write);
    s->deps.usage(s->deps.user, p->arena, &p->usage);
    return p;
}

static bool needs_child(const struct server_volume *v)
{
    return v->external && !v->room;
}

static void page_on_volumes_measured(void *event)
{
    fiber_event_set(event);
}

static void page_refresh_volume_stats(struct page *p)
{
    const char **paths = arena_alloc(p->arena, (p->usage.volumes_len + 1) * sizeof(*paths));
    struct fiber_event measured = { 0 };
    size_t len = 0;
    FIBER_UNCANCELLABLE; /* The callback comes in any case. */

    for (size_t i = 0; i < p->usage.volumes_len; i++)
        if (needs_child(&p->usage.volumes[i]))
            paths[len++] = p->usage.volumes[i].path;
    volume_stats_refresh(p->server->volume_stats, paths, len, page_on_volumes_measured, &measured);
    (void)fiber_event_wait(&measured);
}

static void page_copy_volume_stats(struct page *p)
{
    struct server_volume *volumes = arena_alloc(p->arena, (p->usage.volumes_len + 1) * sizeof(*volumes));

    for (size_t i = 0; i < p->usage.volumes_len; i++) {
        volumes[i] = p->usage.volumes[i];
        const struct volume_room *room = volume_stats_get(p->server->volume_stats, volumes[i].path);
        if (room && needs_child(&volumes[i]))
            volumes[i].room = arena_copy(p->arena, room, sizeof(*room));
    }
    p->usage.volumes = volumes;
}

static struct page *page_free(struct page *p)
{
    buf_done(&p->out);
    arena_unref(p->arena);
    return NULL;
}
DEFINE_CLEANUP(struct page *, page_free)

static void page_serve(void *user)
{
    AUTO(page_free) struct page *p = user;

    page_refresh_volume_stats(p);
    if (fiber_is_cancelled())
        return;
    page_copy_volume_stats(p);
    (void)fiber_run_on_worker(WORKER_READ, page_render, p, NULL);
    if (p->request)
        page_send(p);
}

void page_start(struct server *s, struct page *p)
{
    fiber_spawn(&s->pages, s->loop, "page", page_serve, p);
}

int page_measure_volume(const struct server_volume *v, struct volume_room *ret)
{
    if (v->room) {
        *ret = *v->room;
        return 0;
    }
    if (v->external)
        return -ENODATA;
    /* The directory above such a volume is on the same disk, and nothing is ever mounted on it. */
    const char *slash = v->on_node_disk ? strrchr(v->path, '/') : NULL;
    AUTO(free) char *parent = slash ? xstrndup(v->path, (size_t)(slash + 1 - v->path)) : NULL;
    return volume_measure(str_or(parent, v->path), ret);
}

void page_list_volumes(struct server *s, struct page *p)
{
    if (s->deps.pods.volumes)
        p->usage.volumes_len = s->deps.pods.volumes(s->deps.pods.user, p->arena, &p->usage.volumes);
}

/* ---- /metrics: the agent's own series, and the volume statistics of claims ---- */

static void write_claims(struct page *p)
{
    static const struct {
        const char *name, *help;
        size_t value;
    } gauges[] = {
        { "kubelet_volume_stats_capacity_bytes", "Size of a claim's file system.",
          offsetof(struct volume_room, bytes) },
        { "kubelet_volume_stats_available_bytes", "Bytes available to unprivileged users.",
          offsetof(struct volume_room, available_bytes) },
        { "kubelet_volume_stats_used_bytes", "Bytes in use.", offsetof(struct volume_room, used_bytes) },
        { "kubelet_volume_stats_inodes", "Total number of inodes.", offsetof(struct volume_room, inodes) },
        { "kubelet_volume_stats_inodes_free", "Number of free inodes.", offsetof(struct volume_room, inodes_free) },
        { "kubelet_volume_stats_inodes_used", "Number of used inodes.", offsetof(struct volume_room, inodes_used) },
    };
    const size_t len = p->usage.volumes_len;
    struct volume_room *found = arena_alloc(p->arena, (len + 1) * sizeof(*found));
    bool *listed = arena_alloc(p->arena, len + 1);
    AUTO(map_done) struct map claims = MAP_INIT;

    /* Pods can share a claim, and a scraper rejects duplicate series. */
    for (size_t i = 0; i < len; i++) {
        const struct server_volume *v = &p->usage.volumes[i];
        AUTO(free) char *key = v->claim ? xasprintf("%s/%s", v->namespace_, v->claim) : NULL;

        listed[i] = false;
        if (!key || map_get(&claims, key))
            continue;
        listed[i] = page_measure_volume(v, &found[i]) == 0;
        if (listed[i])
            (void)map_put(&claims, key, &found[i]);
    }
    for (size_t n = 0; n < ARRAY_LEN(gauges); n++) {
        metric_head(&p->out, gauges[n].name, "gauge", gauges[n].help);
        for (size_t i = 0; i < len; i++) {
            const int64_t value = *(const int64_t *)(const void *)((const char *)&found[i] + gauges[n].value);

            if (!listed[i] || value < 0) /* A driver need not report all figures. */
                continue;
            metric_series(&p->out, gauges[n].name, "namespace", p->usage.volumes[i].namespace_, "persistentvolumeclaim",
                          p->usage.volumes[i].claim);
            buf_printf(&p->out, " %lld\n", (long long)value);
        }
    }
}

void serve_metrics(struct server *s, struct httpd_request *r)
{
    struct page *p = page_new(s, r, METRICS_TYPE, write_claims);

    put_process_start(s, &p->out);
    if (s->deps.metrics)
        s->deps.metrics(s->deps.user, &p->out);
    page_list_volumes(s, p);
    page_start(s, p);
}
