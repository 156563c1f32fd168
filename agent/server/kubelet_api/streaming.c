/* SPDX-License-Identifier: Apache-2.0 */
/*
 * streaming.c - checks a request for a stream, agrees on the protocol, and hands the connection to streams/. Refusals
 * are the kubelet's; later errors are written to the stream.
 */

#include "server_private.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "streams/streams.h"

/* Held from the answer to the upgrade. */
struct stream_request {
    struct server *server;
    enum stream_purpose purpose;
    struct stream_agreement agreement;
    struct remote_command command; /* this or the next, by purpose; they point to what follows */
    struct port_forward forward;
    char *id, *pod, *uid;
    char **words;
    uint16_t ports[LIMIT_STREAM_PORTS];
};

static void stream_request_free(void *user)
{
    struct stream_request *q = user;

    stream_agreement_done(&q->agreement);
    strv_free(q->words);
    free(q->id);
    free(q->pod);
    free(q->uid);
    free(q);
}

static void streaming_on_upgrade(void *user, int fd)
{
    const struct stream_request *q = user;
    const struct stream_connection connection = { .transport = q->agreement.transport,
                                                  .version = q->agreement.version,
                                                  .idle_ms = q->server->stream_idle_ms,
                                                  .pod_uid = q->uid,
                                                  .fd = fd };

    if (q->purpose == STREAM_REMOTE_COMMAND)
        remote_command_start(&q->server->streams, &q->command, &connection);
    else
        port_forward_start(&q->server->streams, &q->forward, &connection);
}

/* q: taken. */
static void streaming_upgrade(struct httpd_request *r, struct stream_request *q)
{
    AUTO(strv_free) char **versions = httpd_request_headers(r, "X-Stream-Protocol-Version");
    AUTO(strv_free) char **protocols = httpd_request_headers(r, "Sec-WebSocket-Protocol");
    const struct stream_offer offer = {
        .method = httpd_request_method(r),
        .connection = httpd_request_header(r, "Connection"),
        .upgrade = httpd_request_header(r, "Upgrade"),
        .versions = versions,
        .websocket_key = httpd_request_header(r, "Sec-WebSocket-Key"),
        .websocket_version = httpd_request_header(r, "Sec-WebSocket-Version"),
        .websocket_protocols = protocols,
    };
    struct stream_agreement *a = &q->agreement;
    struct err err = ERR_INIT;
    int refused = stream_agree(&offer, q->purpose, a, &err);

    httpd_request_on_end(r, stream_request_free, q);
    if (refused) {
        AUTO(strv_free) char **accepted = stream_versions(q->purpose);
        for (char **v = accepted; refused == 403 && *v; v++)
            httpd_answer_header(r, "X-Accepted-Stream-Protocol-Versions", *v);
        httpd_answer_text(r, (unsigned)refused, "%s\n", err.msg);
        return;
    }
    if (a->accept)
        httpd_answer_header(r, "Sec-WebSocket-Accept", a->accept);
    if (*a->name)
        httpd_answer_header(r, a->accept ? "Sec-WebSocket-Protocol" : "X-Stream-Protocol-Version", a->name);
    httpd_answer_upgrade(r, a->upgrade, streaming_on_upgrade, q);
}

/* ---- what is asked ---- */

/* /VERB/NAMESPACE/POD[/UID]/CONTAINER; for a pod without the container. false: answered. */
static bool find_target(struct server *s, struct httpd_request *r, bool container, struct server_target *ret)
{
    AUTO(strv_free) char **names = route_split_path(r); /* "", VERB, … */
    size_t len = strv_len(names), shortest = container ? 5 : 4;
    struct err err = ERR_INIT;

    if (len != shortest && len != shortest + 1) {
        httpd_answer_text(r, 404, "404 page not found\n");
        return false;
    }
    const struct server_container c = { .namespace_ = names[2],
                                        .pod = names[3],
                                        .uid = len > shortest ? names[4] : NULL,
                                        .container = container ? names[len - 1] : NULL };
    int outcome = s->deps.pods.find_target(s->deps.pods.user, &c, ret, &err);
    if (outcome != 0)
        httpd_answer_text(r, outcome == SERVER_NOT_FOUND ? 404 : 500, "%s", err.msg);
    return outcome == 0;
}

static bool is_one(const struct httpd_request *r, const char *name)
{
    return str_eq(httpd_request_query(r, name), "1");
}

static struct stream_request *stream_request_new(struct server *s, enum stream_purpose purpose,
                                                 const struct server_target *target)
{
    struct stream_request *q = NEW(struct stream_request);

    q->server = s;
    q->purpose = purpose;
    q->id = xstrdup(target->id);
    q->pod = xstrdup(target->pod);
    q->uid = xstrdup(target->uid);
    return q;
}

static void serve_remote_command(struct server *s, struct httpd_request *r, bool is_exec)
{
    struct server_target target;
    bool tty = is_one(r, "tty"), in = is_one(r, "input"), out = is_one(r, "output"),
         error_out = is_one(r, "error") && !tty;

    if (!in && !out && !error_out) {
        httpd_answer_text(r, 400, "you must specify at least 1 of stdin, stdout, stderr");
        return;
    }
    if (!find_target(s, r, true, &target))
        return;
    if (is_exec ? !target.containers->ops->exec : !target.containers->ops->attach) {
        httpd_answer_text(r, 500, "the runtime of this container does not support %s", is_exec ? "exec" : "attach");
        return;
    }
    struct stream_request *q = stream_request_new(s, STREAM_REMOTE_COMMAND, &target);
    q->words = is_exec ? httpd_request_queries(r, "command") : strv_new();
    tty = is_exec ? tty : target.tty; /* as the container was made */
    q->command = (struct remote_command){ .containers = target.containers,
                                          .container_id = q->id,
                                          .command = { (const char *const *)q->words, strv_len(q->words) },
                                          .in = in,
                                          .out = out,
                                          .error_out = error_out && !tty,
                                          .tty = tty };
    if (is_exec && !*q->words) {
        httpd_answer_text(r, 400, "you must specify a command");
        stream_request_free(q);
        return;
    }
    streaming_upgrade(r, q);
}

void serve_exec(struct server *s, struct httpd_request *r)
{
    serve_remote_command(s, r, true);
}

void serve_attach(struct server *s, struct httpd_request *r)
{
    serve_remote_command(s, r, false);
}

static int parse_ports(const struct httpd_request *r, struct stream_request *q, struct err *err)
{
    AUTO(strv_free) char **lists = httpd_request_queries(r, "port");

    for (char **list = lists; *list; list++) {
        AUTO(strv_free) char **ports = strv_split(*list, ',');
        if (!*ports)
            return err_set(err, -EINVAL, "query parameter \"port\" cannot be empty");
        for (char **port = ports; *port; port++) {
            uint64_t number;
            if (str_to_u64(*port, UINT16_MAX, &number) < 0)
                return err_set(err, -EINVAL, "unable to parse \"%s\" as a port", *list);
            if (number < 1)
                return err_set(err, -EINVAL, "port \"%s\" must be > 0", *list);
            if (q->forward.ports_len == LIMIT_STREAM_PORTS)
                return err_set(err, -EINVAL, "at most %d ports can be forwarded at a time", LIMIT_STREAM_PORTS);
            q->ports[q->forward.ports_len++] = (uint16_t)number;
        }
    }
    return q->forward.ports_len ? 0 : err_set(err, -EINVAL, "query parameter \"port\" is required");
}

void serve_port_forward(struct server *s, struct httpd_request *r)
{
    struct server_target target;
    struct err err = ERR_INIT;
    const char *upgrade = httpd_request_header(r, "Upgrade"),
               *protocol = httpd_request_header(r, "Sec-WebSocket-Protocol");
    /* WebSocket without SPDY names its ports in the request. */
    bool names_ports = upgrade && !strcasecmp(upgrade, "websocket") && !(protocol && strstr(protocol, "SPDY/3.1+"));

    if (!find_target(s, r, false, &target))
        return;
    struct stream_request *q = stream_request_new(s, STREAM_PORT_FORWARD, &target);
    q->forward = (struct port_forward){
        .containers = target.containers, .sandbox_id = q->id, .pod = q->pod, .uid = q->uid, .ports = q->ports
    };
    if (names_ports && parse_ports(r, q, &err) < 0) {
        httpd_answer_text(r, 400, "%s", err.msg);
        stream_request_free(q);
        return;
    }
    streaming_upgrade(r, q);
}

/* ---- /run: a command to its end, without a stream ---- */

struct run_request {
    struct httpd_request *request; /* NULL: its client has gone */
    struct rt_op *op;
    char *command;
};

static void run_on_end(void *user)
{
    struct run_request *q = user;

    q->request = NULL;
    rt_op_cancel(q->op);
}

static void run_on_done(void *user, const struct err *err, const void *result)
{
    struct run_request *q = user;
    const struct rt_exec_result *x = result;
    struct httpd_request *r = q->request;

    if (r)
        httpd_request_on_end(r, NULL, NULL);
    if (r && err)
        httpd_answer_text(r, 500, "%s", err->msg);
    else if (r && x->exit_code)
        httpd_answer_text(r, 500, "command '%s' exited with %d: %.*s", q->command, x->exit_code, (int)x->output_len,
                          x->output);
    else if (r)
        httpd_answer(r, 200, "application/json", x->output, x->output_len); /* of any type, as the kubelet does */
    free(q->command);
    free(q);
}

void serve_run(struct server *s, struct httpd_request *r)
{
    const char *words = httpd_request_query(r, "cmd");
    AUTO(strv_free) char **command = strv_split(str_or(words, ""), ' ');
    struct server_target target;

    if (!find_target(s, r, true, &target))
        return;
    if (!*command || !target.containers->ops->exec_sync) {
        httpd_answer_text(r, *command ? 500 : 400, "%s",
                          *command ? "the runtime of this container does not support exec"
                                   : "query parameter \"cmd\" is required");
        return;
    }
    struct run_request *q = NEW(struct run_request);
    const struct rt_strings strings = { (const char *const *)command, strv_len(command) };
    const struct rt_call call = { .done = run_on_done, .user = q };
    q->request = r;
    q->command = xstrdup(words);
    httpd_request_on_end(r, run_on_end, q);
    q->op = target.containers->ops->exec_sync(target.containers, target.id, &strings, &call);
}
