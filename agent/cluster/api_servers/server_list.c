/* SPDX-License-Identifier: Apache-2.0 */
#include "server_list.h"

#include <errno.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

#define STORED_SERVERS_FIELDS(F)                       \
    F(value, int32_t, version, "version", JSON_ALWAYS) \
    F(value, const char *, url, "url", 0)              \
    F(values, const char *, servers, "servers", 0)     \
    F(values, const char *, former, "former", 0)
JSON_STRUCT(stored_servers, STORED_SERVERS_FIELDS);
JSON_TYPE(stored_servers, STORED_SERVERS_FIELDS);

size_t server_list_index(const struct server_list *l, const struct host_port *at)
{
    size_t i = 0;

    while (i < l->len && !host_port_equal(&l->items[i].at, at))
        i++;
    return i;
}

void server_list_add(struct server_list *l, const struct host_port *at, enum server_source source)
{
    const size_t i = server_list_index(l, at);

    if (i >= l->len) {
        l->items = xgrow(l->items, &l->cap, ++l->len, sizeof(*l->items));
        l->items[i] = (struct known_server){ .at = *at };
    }
    l->items[i].sources = (l->items[i].sources & ~(unsigned)(SERVER_RETAINED | SERVER_FORMER)) | source;
}

static void server_list_add_subset(struct server_list *l, const struct k8s_endpoints_subset *subset)
{
    int32_t port = 0;

    for (size_t i = 0; i < subset->ports.len; i++)
        if (i == 0 || str_eq(subset->ports.items[i].name, "https"))
            port = subset->ports.items[i].port;
    for (size_t i = 0; i < subset->addresses.len && l->len < LIMIT_DISCOVERED_SERVERS; i++) {
        const struct ip_address ip = ip_address_parse(subset->addresses.items[i].ip);

        if (!ip.len || port <= 0 || port > UINT16_MAX)
            continue;
        const struct host_port at = host_port_from_ip(&ip, (uint16_t)port);
        server_list_add(l, &at, SERVER_FROM_ENDPOINTS);
    }
}

/* Turns the servers of the previous endpoints into retained ones, and those into former ones. */
static void server_list_age(struct server_list *l, int64_t now_ms)
{
    size_t len = 0;

    for (size_t i = 0; i < l->len; i++) {
        struct known_server s = l->items[i];

        if (s.sources & SERVER_FROM_ENDPOINTS) {
            s.sources ^= SERVER_FROM_ENDPOINTS | SERVER_RETAINED;
            s.left_ms = now_ms;
        }
        if (s.sources & SERVER_RETAINED && now_ms - s.left_ms >= SERVER_RETENTION_MS)
            s.sources ^= SERVER_RETAINED | SERVER_FORMER;
        if (l->len - i > LIMIT_DISCOVERED_SERVERS)
            s.sources &= SERVER_FROM_KUBECONFIG | SERVER_FROM_SETTINGS;
        if (s.sources)
            l->items[len++] = s;
    }
    l->len = len;
}

void server_list_update(struct server_list *l, const struct k8s_endpoints *endpoints, int64_t now_ms)
{
    struct server_list found = { 0 };

    for (size_t i = 0; i < endpoints->subsets.len; i++)
        server_list_add_subset(&found, &endpoints->subsets.items[i]);
    if (found.len)
        server_list_age(l, now_ms);
    for (size_t i = 0; i < found.len; i++)
        server_list_add(l, &found.items[i].at, SERVER_FROM_ENDPOINTS);
    free(found.items);
}

static char **server_list_format(const struct server_list *l, unsigned sources)
{
    char **servers = strv_new();

    for (size_t i = 0; i < l->len; i++)
        if (l->items[i].sources & sources)
            strv_pushf(&servers, "%s:%u", l->items[i].at.host, l->items[i].at.port);
    return servers;
}

char *server_list_encode(const struct server_list *l, const char *url)
{
    AUTO(strv_free) char **servers = server_list_format(l, SERVER_FROM_ENDPOINTS);
    AUTO(strv_free) char **former = server_list_format(l, SERVER_RETAINED | SERVER_FORMER);
    const struct stored_servers stored = { .version = SERVER_LIST_VERSION,
                                           .url = url,
                                           .servers = { (const char *const *)servers, strv_len(servers) },
                                           .former = { (const char *const *)former, strv_len(former) } };
    struct buf out = BUF_TEXT;

    (void)json_encode(&stored_servers_type, &stored, &out); /* The buffer has no limit. */
    return buf_take(&out);
}

int server_list_decode(struct server_list *l, const char *url, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct stored_servers stored = { 0 };
    struct host_port at;

    if (json_decode(&stored_servers_type, text, len, NULL, arena, &stored, err) < 0)
        return err->code;
    if (stored.version != SERVER_LIST_VERSION)
        return err_set(err, stored.version > SERVER_LIST_VERSION ? -ENOTSUP : -EINVAL, "unknown version %d",
                       stored.version);
    for (size_t i = 0; str_eq(stored.url, url) && i < stored.former.len + stored.servers.len; i++) {
        const bool is_former = i < stored.former.len;

        if (!host_port_parse(is_former ? stored.former.items[i] : stored.servers.items[i - stored.former.len], &at))
            return err_set(err, -EINVAL, "a server is not HOST:PORT");
        server_list_add(l, &at, is_former ? SERVER_FORMER : SERVER_FROM_ENDPOINTS);
    }
    return 0;
}

size_t server_list_count(const struct server_list *l, enum server_source source)
{
    size_t count = 0;

    for (size_t i = 0; i < l->len; i++)
        if (l->items[i].sources & source)
            count++;
    return count;
}

const struct host_port *server_list_pick(const struct server_list *l, uint64_t chance)
{
    const size_t count = server_list_count(l, SERVER_FROM_ENDPOINTS);
    size_t i = 0;

    if (count && l->items[0].sources & (SERVER_FROM_ENDPOINTS | SERVER_FORMER)) {
        uint64_t skip = chance % count;

        for (;; i++) {
            if (!(l->items[i].sources & SERVER_FROM_ENDPOINTS))
                continue;
            if (skip == 0)
                break;
            skip--;
        }
    }
    return &l->items[i].at;
}

struct host_port server_sibling_port(const struct host_port *first, uint16_t port, const struct host_port *server)
{
    struct host_port sibling = *server;

    if (port != first->port)
        sibling.port = port;
    return sibling;
}
