/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server.c - one poll() loop. A UDP query for the zone is answered at once, so it works even if all sessions are taken.
 *
 * A session is a TCP connection or a forwarded UDP query, and waits for one descriptor at a time:
 *
 *   READ_QUERY ─▶ WRITE_UPSTREAM ─▶ READ_UPSTREAM ─▶ WRITE_RESPONSE ─▶ READ_QUERY
 *
 * An upstream query uses the client's transport. It has its own socket and a random ID, against forged responses.
 */
#include "server.h"

#include <errno.h>
#include <poll.h>
#include <sys/random.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/mem.h"
#include "protocol.h"
#include "resolve.h"

#define LIMIT_DNS_CLIENT_SESSIONS 32   /* of one address, so that one pod cannot take all */
#define LIMIT_DNS_FORWARDS        192  /* over UDP, so that a silent uplink leaves sessions for TCP */
#define LIMIT_DNS_QUERY_BYTES     1232 /* one name with EDNS options */

/* All upstream servers are tried within a client's usual timeout of five seconds. */
enum { UPSTREAMS_MS = 4500, CLIENT_MS = 10000, PREFER_MS = 30000, PREFIX_BYTES = 2, DATAGRAMS_PER_ROUND = 64 };
enum session_state { READ_QUERY, WRITE_UPSTREAM, READ_UPSTREAM, WRITE_RESPONSE };

struct client {
    int fd; /* -1: UDP */
    union dns_address address;
    /* UDP: the packet information, because the response must come from the address that received the query */
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
    socklen_t control_len;
    uint8_t query[LIMIT_DNS_QUERY_BYTES];
    size_t query_len;
};

struct session {
    struct client client;
    enum session_state state;
    int64_t deadline_ms;
    int upstream_fd;
    uint16_t upstream_id;
    size_t upstream, attempts;
    uint8_t *frame; /* The message in transfer, behind its length as TCP sends it. NULL: the session is unused. */
    size_t transferred;
};

struct server {
    const struct dns_zone *zone;
    const struct dns_upstreams *upstreams;
    size_t preferred; /* the upstream server that responded after another had failed */
    int64_t preferred_until_ms;
    struct session sessions[LIMIT_DNS_SESSIONS];
    uint8_t out[DNS_MESSAGE_BYTES];
    size_t out_len;
};

static enum dns_action resolve_for(struct server *server, const struct client *client, struct dns_request request)
{
    request.query = client->query;
    request.query_len = client->query_len;
    request.tcp = client->fd >= 0;
    return dns_resolve(server->zone, &request, server->out, &server->out_len);
}

static struct msghdr datagram_of(struct client *client, struct iovec *data)
{
    return (struct msghdr){ .msg_name = &client->address,
                            .msg_namelen = sizeof(client->address),
                            .msg_iov = data,
                            .msg_iovlen = 1,
                            .msg_control = client->control,
                            .msg_controllen = client->control_len };
}

static void send_datagram(struct server *server, struct client *client)
{
    struct iovec data = { server->out, server->out_len };
    const struct msghdr message = datagram_of(client, &data);
    struct cmsghdr *info = CMSG_FIRSTHDR(&message);

    /* The routing table chooses the interface. A query of the node itself reports the one of its original route. */
    if (info)
        memset(CMSG_DATA(info) + (info->cmsg_level == IPPROTO_IP ? offsetof(struct in_pktinfo, ipi_ifindex)
                                                                 : offsetof(struct in6_pktinfo, ipi6_ifindex)),
               0, sizeof(int));
    (void)sendmsg(DNS_UDP_FD, &message, 0); /* The client retries. */
}

/* ---- sessions ---- */

static bool is_same_host(const union dns_address *a, const union dns_address *b)
{
    return a->any.sa_family == AF_INET ? a->v4.sin_addr.s_addr == b->v4.sin_addr.s_addr
                                       : memcmp(a->v6.sin6_addr.s6_addr, b->v6.sin6_addr.s6_addr, 16) == 0;
}

/* Returns NULL at a limit. */
static struct session *session_open(struct server *server, const struct client *client)
{
    struct session *unused = NULL;
    size_t own = 0, forwards = 0;

    for (struct session *s = server->sessions; s < server->sessions + LIMIT_DNS_SESSIONS; s++) {
        if (!s->frame) {
            unused = s;
            continue;
        }
        if (s->client.fd < 0)
            forwards++;
        if (is_same_host(&s->client.address, &client->address))
            own++;
    }
    if (!unused || own >= LIMIT_DNS_CLIENT_SESSIONS)
        return NULL;
    if (client->fd < 0 && forwards >= LIMIT_DNS_FORWARDS)
        return NULL;
    *unused =
        (struct session){ .client = *client, .upstream_fd = -1, .frame = xmalloc(PREFIX_BYTES + DNS_MESSAGE_BYTES) };
    return unused;
}

static void session_close(struct session *s)
{
    cleanup_close(&s->client.fd);
    cleanup_close(&s->upstream_fd);
    free(TAKE_PTR(s->frame));
}

static bool session_is_writing(const struct session *s)
{
    return s->state == WRITE_UPSTREAM || s->state == WRITE_RESPONSE;
}

static int session_fd(const struct session *s)
{
    return s->upstream_fd >= 0 ? s->upstream_fd : s->client.fd;
}

static size_t frame_len(const struct session *s)
{
    return (size_t)s->frame[0] << 8 | s->frame[1];
}

/* A writing state takes its message from server->out. */
static void session_enter(struct server *server, struct session *s, enum session_state state)
{
    struct dns_writer frame = { .data = s->frame, .max = PREFIX_BYTES + DNS_MESSAGE_BYTES };

    s->state = state;
    s->transferred = 0;
    if (state != READ_UPSTREAM)
        s->deadline_ms =
            clock_boot_ms() + (state == WRITE_UPSTREAM ? UPSTREAMS_MS / (int64_t)server->upstreams->len : CLIENT_MS);
    dns_write_u16(&frame, session_is_writing(s) ? server->out_len : 0);
    dns_write(&frame, server->out, frame_len(s));
}

/* Returns 0 when the message is complete, -EAGAIN before that, or another error. */
static int transfer_stream(struct session *s)
{
    for (;;) {
        const bool knows_len = session_is_writing(s) || s->transferred >= PREFIX_BYTES;
        const size_t left = PREFIX_BYTES + (knows_len ? frame_len(s) : 0) - s->transferred;
        uint8_t *at = s->frame + s->transferred;

        if (left == 0)
            return 0;
        const ssize_t n = session_is_writing(s) ? write(session_fd(s), at, left) : read(session_fd(s), at, left);
        if (n <= 0)
            return n < 0 ? -errno : -ECONNRESET;
        s->transferred += (size_t)n;
    }
}

static int transfer_datagram(struct session *s)
{
    const ssize_t n = session_is_writing(s) ? write(s->upstream_fd, s->frame + PREFIX_BYTES, frame_len(s))
                                            : read(s->upstream_fd, s->frame + PREFIX_BYTES, DNS_MESSAGE_BYTES);

    if (n < 0)
        return -errno;
    dns_write_u16(&(struct dns_writer){ .data = s->frame, .max = PREFIX_BYTES }, (size_t)n);
    return 0;
}

static void session_respond(struct server *server, struct session *s)
{
    cleanup_close(&s->upstream_fd);
    s->attempts = 0;
    if (s->client.fd >= 0) {
        session_enter(server, s, WRITE_RESPONSE);
        return;
    }
    send_datagram(server, &s->client);
    session_close(s);
}

/* Tries the next upstream server, and responds with SERVFAIL after the last. */
static void session_forward(struct server *server, struct session *s)
{
    const int type = (s->client.fd >= 0 ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK | SOCK_CLOEXEC;

    if (clock_boot_ms() > server->preferred_until_ms)
        server->preferred = 0;
    while (s->attempts < server->upstreams->len) {
        s->upstream = s->attempts == 0 ? server->preferred : (s->upstream + 1) % server->upstreams->len;
        s->attempts++;
        const union dns_address *to = &server->upstreams->items[s->upstream];

        cleanup_close(&s->upstream_fd);
        s->upstream_fd = socket(to->any.sa_family, type, 0);
        if (s->upstream_fd < 0)
            continue;
        if (connect(s->upstream_fd, &to->any, sizeof(*to)) < 0 && errno != EINPROGRESS)
            continue;
        if (getrandom(&s->upstream_id, sizeof(s->upstream_id), GRND_NONBLOCK) < 0)
            continue;
        (void)resolve_for(server, &s->client, (struct dns_request){ .upstream_id = s->upstream_id });
        session_enter(server, s, WRITE_UPSTREAM);
        return;
    }
    (void)resolve_for(server, &s->client, (struct dns_request){ .upstream_failed = true });
    session_respond(server, s);
}

static void session_on_query(struct server *server, struct session *s)
{
    enum dns_action action = DNS_IGNORE;

    if (frame_len(s) <= sizeof(s->client.query)) {
        s->client.query_len = frame_len(s);
        memcpy(s->client.query, s->frame + PREFIX_BYTES, s->client.query_len);
        action = resolve_for(server, &s->client, (struct dns_request){ 0 });
    }
    if (action == DNS_RESPOND)
        session_respond(server, s);
    else if (action == DNS_FORWARD)
        session_forward(server, s);
    else
        session_close(s);
}

static void session_on_upstream_response(struct server *server, struct session *s)
{
    const struct dns_request request = { .upstream_id = s->upstream_id,
                                         .upstream_response = s->frame + PREFIX_BYTES,
                                         .upstream_len = frame_len(s) };

    if (resolve_for(server, &s->client, request) != DNS_RESPOND) {
        session_enter(server, s, READ_UPSTREAM);
        return;
    }
    if (s->attempts > 1) {
        server->preferred = s->upstream;
        server->preferred_until_ms = clock_boot_ms() + PREFER_MS;
    }
    session_respond(server, s);
}

static void session_fail(struct server *server, struct session *s)
{
    if (s->upstream_fd >= 0)
        session_forward(server, s);
    else
        session_close(s);
}

static void session_on_ready(struct server *server, struct session *s)
{
    const int r = s->client.fd >= 0 ? transfer_stream(s) : transfer_datagram(s);

    if (r == -EAGAIN)
        return;
    if (r < 0)
        session_fail(server, s);
    else if (s->state == READ_QUERY)
        session_on_query(server, s);
    else if (s->state == READ_UPSTREAM)
        session_on_upstream_response(server, s);
    else
        session_enter(server, s, s->state == WRITE_UPSTREAM ? READ_UPSTREAM : READ_QUERY);
}

/* ---- the listening sockets ---- */

/* Returns false if no datagram is waiting. */
static bool receive_datagram(struct server *server)
{
    struct client client = { .fd = -1, .control_len = sizeof(client.control) };
    struct iovec data = { client.query, sizeof(client.query) };
    struct msghdr message = datagram_of(&client, &data);
    const ssize_t n = recvmsg(DNS_UDP_FD, &message, 0);

    if (n < 0)
        return false;
    client.query_len = (size_t)n;
    client.control_len = (socklen_t)message.msg_controllen;
    enum dns_action action = resolve_for(server, &client, (struct dns_request){ 0 });
    struct session *s = action == DNS_FORWARD ? session_open(server, &client) : NULL;
    if (s)
        session_forward(server, s);
    else if (action == DNS_FORWARD)
        action = resolve_for(server, &client, (struct dns_request){ .upstream_failed = true });
    if (action == DNS_RESPOND)
        send_datagram(server, &client);
    return true;
}

/* A shortage ends the process, because poll() would report it again at once. The agent starts another. */
static int accept_connection(struct server *server, struct err *err)
{
    struct client client = { .fd = -1 };
    socklen_t len = sizeof(client.address);

    client.fd = accept4(DNS_TCP_FD, &client.address.any, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (client.fd < 0) {
        if (errno == EMFILE || errno == ENFILE || errno == ENOMEM)
            return err_errno(err, errno, "accept");
        return 0;
    }
    struct session *s = session_open(server, &client);
    if (s)
        session_enter(server, s, READ_QUERY);
    else
        (void)close(client.fd);
    return 0;
}

/* Ends the waits that are overdue, and fills fds. Returns the timeout for poll(). */
static int prepare_poll(struct server *server, struct pollfd fds[LIMIT_DNS_SESSIONS])
{
    const int64_t now_ms = clock_boot_ms();
    int timeout_ms = -1;

    for (size_t i = 0; i < LIMIT_DNS_SESSIONS; i++) {
        struct session *s = &server->sessions[i];

        if (s->frame && s->deadline_ms <= now_ms)
            session_fail(server, s);
        fds[i] = (struct pollfd){ .fd = s->frame ? session_fd(s) : -1 };
        fds[i].events = session_is_writing(s) ? POLLOUT : POLLIN;
        if (s->frame && (timeout_ms < 0 || s->deadline_ms - now_ms < timeout_ms))
            timeout_ms = (int)(s->deadline_ms - now_ms);
    }
    return timeout_ms;
}

int dns_serve(const struct dns_zone *zone, const struct dns_upstreams *upstreams, struct err *err)
{
    enum { UDP = LIMIT_DNS_SESSIONS, TCP };
    static struct server server;
    struct pollfd fds[] = {
        [UDP] = { .fd = DNS_UDP_FD, .events = POLLIN }, [TCP] = { .fd = DNS_TCP_FD, .events = POLLIN }
    };

    server.zone = zone;
    server.upstreams = upstreams;
    for (;;) {
        if (poll(fds, ARRAY_LEN(fds), prepare_poll(&server, fds)) < 0 && errno != EINTR)
            return err_errno(err, errno, "poll");
        if ((fds[UDP].revents | fds[TCP].revents) & POLLNVAL)
            return err_set(err, -EBADF, "the sockets are missing");
        for (size_t i = 0; i < LIMIT_DNS_SESSIONS; i++)
            if (fds[i].revents)
                session_on_ready(&server, &server.sessions[i]);
        if (fds[UDP].revents) {
            for (size_t i = 0; i < DATAGRAMS_PER_ROUND; i++)
                if (!receive_datagram(&server))
                    break;
        }
        if (fds[TCP].revents) {
            if (accept_connection(&server, err) < 0)
                return err->code;
        }
    }
}
