/* SPDX-License-Identifier: Apache-2.0 */
/* discovery.c - polls the endpoints of the Service "kubernetes", which a node may not watch, and stores them. */
#include "api_servers_private.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/stored_file.h"
#include "base/str.h"
#include "k8s/backoff.h"
#include "k8s/rest.h"

enum {
    POLL_MS = 60000,
    POLL_FOR_TUNNELS_MS = 15000, /* A new server cannot get logs from this node until it has been discovered. */
    LIMIT_STATE_BYTES = 16384,
};

struct discovery {
    struct api_servers *servers;
    struct loop_timer timer;
    struct backoff interval;
    struct k8s_call call;
    char *error;
    char *loaded; /* the content of the file at the start, or NULL */
    struct stored_file *file;
};

static void discovery_on_response(struct k8s_call *call, const struct k8s_result *result)
{
    struct discovery *d = container_of(call, struct discovery, call);
    struct api_servers *s = d->servers;
    AUTO(free) char *previous = TAKE_PTR(d->error);

    if (result->outcome == K8S_OK) {
        server_list_update(&s->list, K8S_OBJECT_AS(result->object, k8s_endpoints), clock_boot_ms());
        AUTO(free) char *text = server_list_encode(&s->list, s->url);
        stored_file_set(d->file, text);
        tunnels_update_soon(s->tunnels);
        d->interval.first_ms = d->interval.max_ms;
    } else if (result->outcome != K8S_UNREACHABLE &&
               result->outcome != K8S_UNAUTHORIZED) { /* The client reports those. */
        d->error = xstrdup(result->err.msg);
        if (!previous)
            log_warn(MOD, "cannot discover the API servers, retrying", "error=" LOG_Q, LOG_QUOTE(d->error));
    }
    loop_timer_start(&d->timer, backoff_next_ms(&d->interval, backoff_chance(MOD)));
}

static void discovery_on_timer(struct loop_timer *timer)
{
    struct discovery *d = container_of(timer, struct discovery, timer);
    struct k8s_result failure = { .outcome = K8S_INVALID };

    if (k8s_call_for_api_servers(&d->call, d->servers->clients[0], &failure.err) < 0)
        discovery_on_response(&d->call, &failure);
}

static int discovery_parse_state(void *user, const char *text, size_t len, struct err *err)
{
    struct discovery *d = user;

    if (server_list_decode(&d->servers->list, d->servers->url, text, len, err) < 0)
        return err->code;
    d->loaded = xstrdup(text);
    return 0;
}

struct discovery *discovery_new(struct api_servers *s, const char *state_path)
{
    struct discovery *d = NEW(struct discovery);
    const struct state_file file = { .path = state_path,
                                     .max_bytes = LIMIT_STATE_BYTES,
                                     .version = SERVER_LIST_VERSION,
                                     .flags = STATE_FILE_CACHE,
                                     .parse = discovery_parse_state,
                                     .user = d };
    struct err err = ERR_INIT;

    d->servers = s;
    d->interval =
        (struct backoff){ .first_ms = 2000,
                          .max_ms = str_empty(s->config->api_server_tunnel_url) ? POLL_MS : POLL_FOR_TUNNELS_MS,
                          .jitter_percent = 25 };
    k8s_call_init(&d->call, discovery_on_response);
    loop_timer_init(&d->timer, s->loop, "API server discovery", discovery_on_timer);
    loop_timer_start(&d->timer, 0);
    if (state_file_load(&file, &err) < 0)
        log_warn(MOD, "cannot read the stored API servers, ignoring", "error=" LOG_Q, LOG_QUOTE(err.msg));
    d->file = stored_file_new(
        s->loop, &(struct stored_file_opts){
                     .path = state_path, .mode = 0600, .subject = "list of API servers", .content = d->loaded });
    return d;
}

void discovery_free(struct discovery *d)
{
    if (!d)
        return;
    stored_file_free(d->file);
    k8s_call_cancel(&d->call);
    loop_timer_stop(&d->timer);
    free(d->error);
    free(d->loaded);
    free(d);
}

void discovery_trouble(const struct discovery *d, struct buf *out)
{
    if (d && d->error)
        buf_printf(out, "API server discovery: %s\n", d->error);
}
