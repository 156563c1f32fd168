/* SPDX-License-Identifier: Apache-2.0 */
/* streams.c - open streams, and the agreement on a protocol. Names and refusals are the kubelet's. */
#include "streams/streams.h"

#include <errno.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/websocket.h"
#include "link.h"

void streams_init(struct streams *s, struct loop *loop)
{
    *s = (struct streams){ .loop = loop };
    list_init(&s->sessions);
}

void streams_done(struct streams *s)
{
    struct session *one;

    while ((one = list_first(&s->sessions, struct session, node)) != NULL)
        one->free(one);
}

void session_register(struct session *s, struct streams *streams, const struct stream_connection *connection)
{
    list_push_back(&streams->sessions, &s->node);
    s->streams = streams;
    s->pod_uid = streams->count ? xstrdup(connection->pod_uid) : NULL;
    if (s->pod_uid)
        streams->count(streams->count_user, s->pod_uid, 1);
}

void session_unregister(struct session *s)
{
    list_remove(&s->node);
    if (s->pod_uid)
        s->streams->count(s->streams->count_user, s->pod_uid, -1);
    free(TAKE_PTR(s->pod_uid));
}

struct dialect {
    const char *name;
    enum stream_transport transport;
    unsigned version;
};

/* By purpose and kind of upgrade. WebSocket's oldest have a channel for sizes, as version 3, and the error in words. */
static const struct dialect remote_spdy[] = {
    { "v4.channel.k8s.io", STREAM_SPDY, 4 },
    { "v3.channel.k8s.io", STREAM_SPDY, 3 },
    { "v2.channel.k8s.io", STREAM_SPDY, 2 },
    { "channel.k8s.io", STREAM_SPDY, 1 },
    { .name = NULL },
};
static const struct dialect remote_websocket[] = {
    { "v5.channel.k8s.io", STREAM_WEBSOCKET, 5 },
    { "v4.channel.k8s.io", STREAM_WEBSOCKET, 4 },
    { "v4.base64.channel.k8s.io", STREAM_WEBSOCKET_BASE64, 4 },
    { "channel.k8s.io", STREAM_WEBSOCKET, 3 },
    { "base64.channel.k8s.io", STREAM_WEBSOCKET_BASE64, 3 },
    { "", STREAM_WEBSOCKET, 3 },
    { .name = NULL },
};
static const struct dialect forward_spdy[] = { { "portforward.k8s.io", STREAM_SPDY, 1 }, { .name = NULL } };
static const struct dialect forward_websocket[] = {
    { "SPDY/3.1+portforward.k8s.io", STREAM_SPDY_IN_WEBSOCKET, 1 },
    { "v4.channel.k8s.io", STREAM_WEBSOCKET, 4 },
    { "v4.base64.channel.k8s.io", STREAM_WEBSOCKET_BASE64, 4 },
    { "", STREAM_WEBSOCKET, 4 },
    { .name = NULL },
};
static const struct {
    const struct dialect *spdy, *websocket;
} purposes[] = {
    [STREAM_REMOTE_COMMAND] = { remote_spdy, remote_websocket },
    [STREAM_PORT_FORWARD] = { forward_spdy, forward_websocket },
};

char **stream_versions(enum stream_purpose purpose)
{
    char **names = strv_new();

    for (const struct dialect *d = purposes[purpose].spdy; d->name; d++)
        strv_push(&names, d->name);
    return names;
}

void stream_agreement_done(struct stream_agreement *a)
{
    free(a->accept);
    a->accept = NULL;
}

/* Headers may come many times, with lists in them. */
static char **names_in(char *const *headers)
{
    char **names = strv_new();

    for (; headers && *headers; headers++) {
        AUTO(strv_free) char **parts = strv_split(*headers, ',');
        for (char **part = parts; *part; part++) {
            const char *name = *part + strspn(*part, " ");
            AUTO(free) char *trimmed = xstrndup(name, strcspn(name, " "));
            if (*trimmed)
                strv_push(&names, trimmed);
        }
    }
    return names;
}

/* The first that the client names and we know. */
static const struct dialect *match(char *const *names, const struct dialect *ours)
{
    for (; *names; names++)
        for (const struct dialect *d = ours; d->name; d++)
            if (str_eq(*names, d->name))
                return d;
    return NULL;
}

/* As Go prints a list. */
static char *list_of(char *const *names)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    for (size_t i = 0; names[i]; i++)
        buf_printf(&out, "%s%s", i ? " " : "", names[i]);
    return xasprintf("[%s]", buf_str(&out));
}

static int agree_on_spdy(const struct stream_offer *o, enum stream_purpose purpose, struct stream_agreement *ret,
                         struct err *err)
{
    AUTO(strv_free) char **names = names_in(o->versions);

    if (!*names) {
        err_set(err, -EINVAL, "unable to upgrade: header X-Stream-Protocol-Version does not exist in request");
        return 400;
    }
    const struct dialect *d = match(names, purposes[purpose].spdy);
    if (!d) {
        AUTO(free) char *theirs = list_of(names);
        AUTO(strv_free) char **versions = stream_versions(purpose);
        AUTO(free) char *ours = list_of(versions);
        err_set(err, -EINVAL, "unable to upgrade: unable to negotiate protocol: client supports %s, server accepts %s",
                theirs, ours);
        return 403;
    }
    *ret = (struct stream_agreement){
        .transport = d->transport, .version = d->version, .upgrade = "SPDY/3.1", .name = d->name
    };
    return 0;
}

static int agree_on_websocket(const struct stream_offer *o, enum stream_purpose purpose, struct stream_agreement *ret,
                              struct err *err)
{
    AUTO(strv_free) char **names = names_in(o->websocket_protocols);

    if (!str_eq(o->method, "GET") || str_empty(o->websocket_key) || !str_eq(o->websocket_version, "13")) {
        err_set(err, -EINVAL, "unable to upgrade: expected a WebSocket request of version 13");
        return 400;
    }
    if (!*names)
        strv_push(&names, "");
    const struct dialect *d = match(names, purposes[purpose].websocket);
    if (!d) {
        AUTO(free) char *theirs = list_of(names);
        err_set(err, -EINVAL, "requested protocol(s) are not supported: %s", theirs);
        return 403;
    }
    *ret = (struct stream_agreement){ .transport = d->transport,
                                      .version = d->version,
                                      .upgrade = "websocket",
                                      .name = d->name,
                                      .accept = websocket_accept(o->websocket_key) };
    return 0;
}

int stream_agree(const struct stream_offer *o, enum stream_purpose purpose, struct stream_agreement *ret,
                 struct err *err)
{
    bool upgrades = o->connection && strcasestr(o->connection, "upgrade");

    if (upgrades && o->upgrade && !strcasecmp(o->upgrade, "websocket"))
        return agree_on_websocket(o, purpose, ret, err);
    if (upgrades && o->upgrade && strcasestr(o->upgrade, "SPDY/3.1"))
        return agree_on_spdy(o, purpose, ret, err);
    err_set(err, -EINVAL, "Upgrade request required");
    return 400;
}
