/* SPDX-License-Identifier: Apache-2.0 */
/*
 * port_forward.c - connections to a pod's ports. Each is a pair of channels: data, and error, on which the client reads
 * why there is no connection.
 *
 * Spec: the kubelet's port forwarding. Over SPDY the client opens pairs as it needs them, with the headers port,
 * requestID and streamType; many share one link. Over WebSocket there is one pair for each port of the request,
 * channels 2n and 2n + 1, and the first message of each is its port (little endian).
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/spdy.h"
#include "base/str.h"
#include "link.h"

enum { PORT_BYTES = 16 * 1024 };

struct forward {
    struct session session;
    struct loop *loop;
    struct link *link;
    struct rt_containers *containers;
    char *sandbox_id, *pod, *uid;
    struct list pairs;
    bool fixed; /* WebSocket: when the last pair has ended, all has */
};

struct pair {
    struct forward *forward; /* NULL: it has gone, and the runtime will still call back */
    struct list node;
    char *request_id;
    uint16_t port;
    struct link_channel *data, *error; /* NULL: not open yet */
    struct loop_timer patience;        /* for the other one */
    struct rt_op *op;
    int fd;
    int error_fd; /* It has the runtime's message if the connection fails late. It may be -1. */
    struct loop_fd source;
};

static void pair_free(struct pair *p)
{
    struct forward *f = p->forward;

    loop_fd_stop(&p->source);
    loop_timer_stop(&p->patience);
    cleanup_close(&p->fd);
    cleanup_close(&p->error_fd);
    list_remove(&p->node);
    p->forward = NULL;
    if (f && p->data)
        link_drop(f->link, TAKE_PTR(p->data));
    if (f && p->error)
        link_drop(f->link, TAKE_PTR(p->error));
    if (p->op) {
        rt_op_cancel(p->op);
        return;
    }
    free(p->request_id);
    free(p);
}

static void forward_free(struct session *s)
{
    struct forward *f = container_of(s, struct forward, session);
    struct pair *p;

    while ((p = list_first(&f->pairs, struct pair, node)) != NULL)
        pair_free(p);
    link_free(f->link);
    session_unregister(s);
    free(f->sandbox_id);
    free(f->pod);
    free(f->uid);
    free(f);
}

/* The connection is over. The client reads that, and ends its part. */
static void end_pair(struct pair *p)
{
    struct forward *f = p->forward;

    loop_fd_stop(&p->source);
    cleanup_close(&p->fd);
    cleanup_close(&p->error_fd);
    link_end(f->link, p->data);
    link_end(f->link, p->error);
    link_take(f->link, p->data, p->data->in.len);
    if (f->fixed || p->data->in_ended)
        pair_free(p);
    if (f->fixed && list_empty(&f->pairs))
        link_finish(f->link);
}

static void pair_report_error(struct pair *p, const char *why)
{
    struct forward *f = p->forward;
    AUTO(free)
    char *text = xasprintf("error forwarding port %u to pod %s, uid %s: %s", p->port, f->pod, f->uid, why);

    link_write(f->link, p->error, text, strlen(text));
}

static void pair_report_late_error(struct pair *p)
{
    char message[ERR_MSG_MAX] = "";

    if (p->error_fd >= 0 && read(p->error_fd, message, sizeof(message) - 1) > 0)
        pair_report_error(p, message);
}

static void fail_pair(struct pair *p, const char *why)
{
    pair_report_error(p, why);
    end_pair(p);
}

/* ---- the connection ---- */

static void pair_watch(struct pair *p)
{
    const struct link_channel *c = p->data;

    if (p->fd >= 0)
        (void)loop_fd_start(&p->source, p->fd,
                            (!c->out_ended && link_room(p->forward->link) ? LOOP_READ : 0) |
                                (c->in.len ? LOOP_WRITE : 0));
}

static void pass_to_pod(struct pair *p)
{
    struct link_channel *c = p->data;

    while (c->in.len) {
        ssize_t n = send(p->fd, buf_str(&c->in), c->in.len, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        /* < 0: the pod reads no more. Its answer may follow. */
        link_take(p->forward->link, c, n < 0 ? c->in.len : (size_t)n);
    }
    if (c->in_ended)
        (void)shutdown(p->fd, SHUT_WR);
}

/* false: the connection is broken. */
static bool pass_to_client(struct pair *p)
{
    struct link *l = p->forward->link;
    char data[PORT_BYTES];
    size_t room = p->data->out_ended ? 0 : link_room(l);
    ssize_t n = room ? recv(p->fd, data, room < sizeof(data) ? room : sizeof(data), MSG_DONTWAIT) : -1;
    const bool broken = n < 0 && room && errno != EAGAIN && errno != EINTR;

    if (n > 0)
        link_write(l, p->data, data, (size_t)n);
    if (n == 0 || broken)
        pair_report_late_error(p);
    if (n == 0) { /* and the pod may listen still */
        link_end(l, p->data);
        link_end(l, p->error);
    }
    return !broken;
}

static void pair_advance(struct pair *p)
{
    const struct link_channel *c = p->data;

    if (p->fd < 0)
        return;
    pass_to_pod(p);
    /* WebSocket cannot close one direction alone: there the end of the output ends both. */
    if (pass_to_client(p) && !(c->out_ended && !c->in.len && (c->in_ended || p->forward->fixed)))
        pair_watch(p);
    else
        end_pair(p);
}

static void pair_on_socket(struct loop_fd *s, int events)
{
    (void)events;
    pair_advance(container_of(s, struct pair, source));
}

static void pair_on_connected(void *user, const struct err *err, const void *result)
{
    struct pair *p = user;
    const struct rt_streams *s = result;

    p->op = NULL;
    if (s) {
        p->fd = s->stdin_fd;
        p->error_fd = s->stderr_fd;
    }
    if (!p->forward)
        pair_free(p);
    else if (err)
        fail_pair(p, err->msg);
    else
        pair_advance(p);
}

static void pair_connect(struct pair *p)
{
    const struct rt_call call = { .done = pair_on_connected, .user = p };
    struct forward *f = p->forward;

    loop_timer_stop(&p->patience);
    p->op = f->containers->ops->port_forward(f->containers, f->sandbox_id, p->port, &call);
}

/* ---- channels ---- */

static void pair_on_patience(struct loop_timer *t)
{
    pair_free(container_of(t, struct pair, patience));
}

static struct pair *pair_new(struct forward *f, const char *request_id, uint16_t port)
{
    struct pair *p = NEW(struct pair);

    *p = (struct pair){ .forward = f, .request_id = xstrdup(request_id), .port = port, .fd = -1, .error_fd = -1 };
    loop_fd_init(&p->source, f->loop, "port", pair_on_socket);
    loop_timer_init(&p->patience, f->loop, "port", pair_on_patience);
    loop_timer_start(&p->patience, LIMIT_STREAM_CREATION_S * 1000);
    list_push_back(&f->pairs, &p->node);
    return p;
}

static bool forward_on_open(void *user, struct link_channel *c)
{
    const char *type = spdy_header(c->headers, "streamType"), *request_id = spdy_header(c->headers, "requestID");
    bool is_data = str_eq(type, "data");
    uint64_t port;

    if ((!is_data && !str_eq(type, "error")) ||
        str_to_u64(str_or(spdy_header(c->headers, "port"), ""), UINT16_MAX, &port) < 0 || !port)
        return false;
    /* Clients older than the header open the two streams of a pair one after the other: error, then data. */
    AUTO(free) char *id = request_id ? xstrdup(request_id) : xasprintf("stream %u", is_data ? c->id - 2 : c->id);
    struct forward *f = user;
    struct pair *p = NULL, *other;
    list_each(other, &f->pairs, struct pair, node)
        if (str_eq(other->request_id, id))
            p = other;
    if (!p)
        p = pair_new(f, id, (uint16_t)port);
    struct link_channel **place = is_data ? &p->data : &p->error;
    if (*place)
        return false;
    *place = c;
    c->user = p;
    if (p->data && p->error)
        pair_connect(p);
    return true;
}

static void forward_on_readable(void *user, struct link_channel *c)
{
    struct forward *f = user;
    struct pair *p = c->user;

    if (!p || c == p->error || (p->fd < 0 && !p->op && c->out_ended))
        link_take(f->link, c, c->in.len); /* there is no reader */
    if (!p || c != p->data)
        return;
    if (p->fd < 0 && c->out_ended && c->in_ended)
        pair_free(p);
    else
        pair_advance(p);
}

static void forward_on_writable(void *user)
{
    struct forward *f = user;
    struct pair *p;

    list_each(p, &f->pairs, struct pair, node)
        pair_watch(p);
}

static void forward_on_gone(void *user)
{
    struct forward *f = user;
    forward_free(&f->session);
}

void port_forward_start(struct streams *s, const struct port_forward *o, const struct stream_connection *connection)
{
    static const struct link_events events = {
        .open = forward_on_open,
        .readable = forward_on_readable,
        .writable = forward_on_writable,
        .gone = forward_on_gone,
    };
    struct forward *f = NEW(struct forward);

    *f = (struct forward){ .session.free = forward_free,
                           .loop = s->loop,
                           .containers = o->containers,
                           .sandbox_id = xstrdup(o->sandbox_id),
                           .pod = xstrdup(o->pod),
                           .uid = xstrdup(o->uid),
                           .fixed = o->ports_len > 0 };
    list_init(&f->pairs);
    session_register(&f->session, s, connection);
    f->link = link_open(s->loop, connection, &events, f);
    for (size_t i = 0; i < o->ports_len; i++) {
        const unsigned char port[2] = { (unsigned char)o->ports[i], (unsigned char)(o->ports[i] >> 8) };
        struct pair *p = pair_new(f, "", o->ports[i]);
        p->data = link_add_channel(f->link, (uint32_t)(2 * i));
        p->error = link_add_channel(f->link, (uint32_t)(2 * i + 1));
        p->data->user = p->error->user = p;
        link_write(f->link, p->data, port, sizeof(port));
        link_write(f->link, p->error, port, sizeof(port));
        pair_connect(p);
    }
}
