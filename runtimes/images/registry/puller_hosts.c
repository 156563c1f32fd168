/* SPDX-License-Identifier: Apache-2.0 */
#include "puller_hosts.h"

#include "base/mem.h"
#include "base/str.h"
#include "images/keyring.h"
#include "images/rewrite.h"

/* The credentials of the image's registry come first. One for another registry follows only if a mirror gets it. */
struct credential_list {
    const struct rt_auths *all;
    struct rt_auth *items;
    size_t len;
    int64_t *numbers_of_others; /* 0 if it is not listed */
};

static const char *rewrite_repository(const struct hosts_entry *e, const char *repository, struct arena *arena)
{
    for (size_t i = 0; i < e->rewrites_len; i++) {
        AUTO(free) char *rewritten = rt_image_rewrite(e->rewrites[i].pattern, e->rewrites[i].replacement, repository);

        if (rewritten)
            return arena_strdup(arena, rewritten);
    }
    return repository;
}

/* Returns the repository's name on a mirror, whose URL may add a prefix to it. The caller frees it. */
static char *name_on_mirror(const struct puller_host *h)
{
    const char *prefix = h->path;
    size_t len = strlen(prefix);

    if (str_has_suffix(prefix, "/v2")) {
        len -= strlen("/v2");
    } else if (str_has_prefix(prefix, "/v2/")) {
        prefix += strlen("/v2");
        len -= strlen("/v2");
    }
    return xasprintf("%s%.*s/%s", h->host, (int)len, prefix, h->repository);
}

static int64_t credential_list_add_other(struct credential_list *list, size_t other)
{
    if (list->numbers_of_others[other] == 0) {
        list->items[list->len++] = list->all->others[other];
        list->numbers_of_others[other] = (int64_t)list->len;
    }
    return list->numbers_of_others[other];
}

/* A mirror gets its own credentials first, then those of the image's registry, as in containerd. It may reject foreign
 * credentials and still serve anonymous clients, so the last attempt is anonymous. */
static void choose_credentials(struct puller_host *h, struct credential_list *list, struct arena *arena)
{
    const struct rt_auths *all = list->all;
    int64_t *numbers = arena_alloc(arena, (all->others_len + all->len + 1) * sizeof(*numbers));
    AUTO(free) char *name = name_on_mirror(h);
    /* In an image's name, any other first component would be read as a repository on Docker Hub. */
    const bool has_own_name = h->is_mirror && (strpbrk(h->host, ".:") || str_eq(h->host, "localhost"));
    size_t len = 0;

    for (size_t i = 0; has_own_name && i < all->others_len; i++) {
        if (all->others[i].key && rt_keyring_matches(all->others[i].key, name))
            numbers[len++] = credential_list_add_other(list, i);
    }
    for (size_t i = 0; i < all->len; i++)
        numbers[len++] = (int64_t)i + 1;
    if (h->is_mirror || len == 0)
        numbers[len++] = 0;

    h->credentials = numbers;
    h->credentials_len = len;
}

static struct puller_host describe_host(const struct hosts_entry *e, const char *repository, bool plain_http,
                                        struct arena *arena)
{
    struct puller_client_certificate *clients = arena_alloc(arena, (e->clients_len + 1) * sizeof(*clients));
    struct puller_header *headers = arena_alloc(arena, (e->headers_len + 1) * sizeof(*headers));
    const char *ca_name = e->ca_paths_len > 0 ? e->ca_paths[0] : NULL;

    for (size_t i = 0; i < e->clients_len; i++)
        clients[i] =
            (struct puller_client_certificate){ e->clients[i].cert_path, e->clients[i].cert, e->clients[i].key };
    for (size_t i = 0; i < e->headers_len; i++)
        headers[i] = (struct puller_header){ e->headers[i].name, e->headers[i].value };
    if (e->ca_paths_len > 1)
        ca_name = arena_printf(arena, "%s or a later CA file", ca_name);

    return (struct puller_host){
        .name = arena_printf(arena, "%s%s", e->host, str_eq(e->path, "/v2") ? "" : e->path),
        .host = e->host,
        .path = e->path,
        .repository = rewrite_repository(e, repository, arena),
        .plain_http = e->implicit ? plain_http : e->scheme == HOSTS_HTTP,
        .may_fall_back = e->implicit ? rt_image_host_is_loopback(e->host) : e->scheme == HOSTS_HTTPS_OR_HTTP,
        .implicit = e->implicit,
        .is_mirror = e->is_mirror,
        .can_pull = e->can_pull,
        .can_resolve = e->can_resolve,
        .skip_verify = e->skip_verify,
        .ca_exclusive = e->ca_exclusive,
        .dial_timeout_ms = e->dial_timeout_ms,
        .ca = e->ca,
        .ca_name = ca_name,
        .clients = clients,
        .clients_len = e->clients_len,
        .headers = headers,
        .headers_len = e->headers_len,
    };
}

const struct rt_auth *puller_config_add_hosts(struct puller_config *config, const struct hosts *hosts,
                                              const struct rt_image_ref *ref, const struct rt_auths *auths,
                                              bool plain_http, struct arena *arena)
{
    struct puller_host *described = arena_alloc(arena, (hosts->len + 1) * sizeof(*described));
    struct credential_list list = {
        .all = auths,
        .items = arena_alloc(arena, (auths->len + auths->others_len + 1) * sizeof(*list.items)),
        .numbers_of_others = arena_alloc(arena, (auths->others_len + 1) * sizeof(*list.numbers_of_others)),
    };

    for (; list.len < auths->len; list.len++)
        list.items[list.len] = auths->items[list.len];
    for (size_t i = 0; i < hosts->len; i++) {
        described[i] = describe_host(hosts->items[i], ref->path, plain_http, arena);
        choose_credentials(&described[i], &list, arena);
    }

    struct puller_credential *credentials = arena_alloc(arena, (list.len + 1) * sizeof(*credentials));
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_auth *a = &list.items[i];

        credentials[i] = (struct puller_credential){ a->username, a->password, a->identity_token, a->registry_token };
    }

    config->hosts = described;
    config->hosts_len = hosts->len;
    config->credentials = credentials;
    config->credentials_len = list.len;
    return list.items;
}
