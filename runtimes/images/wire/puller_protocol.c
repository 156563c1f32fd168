/* SPDX-License-Identifier: Apache-2.0 */
#include "puller_protocol.h"

#include "wire.h"

static void visit_credential(struct wire *w, struct puller_credential *c)
{
    wire_string(w, &c->username);
    wire_string(w, &c->password);
    wire_string(w, &c->identity_token);
    wire_string(w, &c->registry_token);
}

static void visit_host_lists(struct wire *w, struct puller_host *h)
{
    struct puller_client_certificate *clients = wire_list(w, h->clients, &h->clients_len, sizeof(*clients));
    h->clients = clients;
    for (size_t i = 0; i < h->clients_len; i++) {
        wire_string(w, &clients[i].path);
        wire_string(w, &clients[i].cert);
        wire_string(w, &clients[i].key);
    }

    struct puller_header *headers = wire_list(w, h->headers, &h->headers_len, sizeof(*headers));
    h->headers = headers;
    for (size_t i = 0; i < h->headers_len; i++) {
        wire_string(w, &headers[i].name);
        wire_string(w, &headers[i].value);
    }

    int64_t *credentials = wire_list(w, h->credentials, &h->credentials_len, sizeof(*credentials));
    h->credentials = credentials;
    for (size_t i = 0; i < h->credentials_len; i++)
        wire_number(w, &credentials[i]);
}

static void visit_host(struct wire *w, struct puller_host *h)
{
    wire_string(w, &h->name);
    wire_string(w, &h->host);
    wire_string(w, &h->path);
    wire_string(w, &h->repository);
    wire_bool(w, &h->plain_http);
    wire_bool(w, &h->may_fall_back);
    wire_bool(w, &h->implicit);
    wire_bool(w, &h->is_mirror);
    wire_bool(w, &h->can_pull);
    wire_bool(w, &h->can_resolve);
    wire_bool(w, &h->skip_verify);
    wire_bool(w, &h->ca_exclusive);
    wire_number(w, &h->dial_timeout_ms);
    wire_string(w, &h->ca);
    wire_string(w, &h->ca_name);
    visit_host_lists(w, h);
}

static void visit_config(struct wire *w, struct puller_config *c)
{
    wire_string(w, &c->image);
    wire_string(w, &c->domain);
    wire_string(w, &c->user_agent);
    wire_string(w, &c->content_dir);
    wire_number(w, &c->progress_timeout_ms);

    struct puller_credential *credentials = wire_list(w, c->credentials, &c->credentials_len, sizeof(*credentials));
    c->credentials = credentials;
    for (size_t i = 0; i < c->credentials_len; i++)
        visit_credential(w, &credentials[i]);

    struct puller_host *hosts = wire_list(w, c->hosts, &c->hosts_len, sizeof(*hosts));
    c->hosts = hosts;
    for (size_t i = 0; i < c->hosts_len; i++)
        visit_host(w, &hosts[i]);
}

void puller_config_encode(const struct puller_config *config, struct buf *out)
{
    struct wire w = wire_writer(out);
    struct puller_config copy = *config;

    visit_config(&w, &copy);
}

int puller_config_decode(const void *data, size_t len, struct arena *arena, struct puller_config *ret)
{
    struct wire w = wire_reader(data, len, arena);

    *ret = (struct puller_config){ .image = NULL };
    visit_config(&w, ret);
    return wire_finish(&w);
}
