/* SPDX-License-Identifier: Apache-2.0 */
/*
 * streams.h - `kubectl exec`, `attach` and `port-forward`, once a connection was switched to SPDY/3.1 or WebSocket:
 * data goes between the client's channels and the descriptors of a container.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/list.h"
#include "rt/runtime.h"

struct err;
struct loop;

/* Those that are open: their owner ends them. */
struct streams {
    struct loop *loop;
    struct list sessions;
    void (*count)(void *user, const char *pod_uid, int change); /* a session begins (1) or ends (-1); may be NULL */
    void *count_user;
};
void streams_init(struct streams *s, struct loop *loop);
void streams_done(struct streams *s); /* cuts all of them */

/* The protocol that was agreed on, see stream_agree(). */
enum stream_transport { STREAM_SPDY, STREAM_SPDY_IN_WEBSOCKET, STREAM_WEBSOCKET, STREAM_WEBSOCKET_BASE64 };
struct stream_connection {
    enum stream_transport transport;
    unsigned version;    /* of the remote command protocol, 1 to 5 */
    int64_t idle_ms;     /* closed when nothing has gone either way for this long; 0: LIMIT_STREAM_SILENCE_S */
    const char *pod_uid; /* may be NULL; borrowed during the call */
    int fd;              /* taken: a non-blocking stream socket */
};

struct remote_command {
    struct rt_containers *containers; /* borrowed until streams_done() */
    const char *container_id;
    struct rt_strings command; /* none: attach */
    bool in, out, error_out, tty;
};
/* All strings are borrowed during the call. */
void remote_command_start(struct streams *s, const struct remote_command *c,
                          const struct stream_connection *connection);

struct port_forward {
    struct rt_containers *containers; /* borrowed until streams_done() */
    const char *sandbox_id;
    const char *pod, *uid; /* for messages */
    const uint16_t *ports; /* WebSocket without SPDY: a pair of channels each */
    size_t ports_len;
};
void port_forward_start(struct streams *s, const struct port_forward *p, const struct stream_connection *connection);

/* ---- Agreement on a protocol: what the client offers, compared with what there is. Pure. ---- */

enum stream_purpose { STREAM_REMOTE_COMMAND, STREAM_PORT_FORWARD };

/* The headers of a request. */
struct stream_offer {
    const char *method, *connection, *upgrade; /* Connection, Upgrade; NULL: absent */
    char *const *versions;                     /* X-Stream-Protocol-Version, each */
    const char *websocket_key, *websocket_version;
    char *const *websocket_protocols; /* Sec-WebSocket-Protocol, each */
};

struct stream_agreement {
    enum stream_transport transport;
    unsigned version;
    const char *upgrade; /* value of the answer's Upgrade header */
    const char *name;    /* of the protocol, for the answer's header; "": the client named none */
    char *accept;        /* Sec-WebSocket-Accept; NULL: not a WebSocket. Owned */
};
void stream_agreement_done(struct stream_agreement *a);
DEFINE_CLEANUP_DONE(struct stream_agreement, stream_agreement_done)

/* 0, or the HTTP status of the refusal, whose words are in err. */
int stream_agree(const struct stream_offer *o, enum stream_purpose purpose, struct stream_agreement *ret,
                 struct err *err);
/* For the header X-Accepted-Stream-Protocol-Versions of a refusal. NULL-terminated; caller owns. */
char **stream_versions(enum stream_purpose purpose);
