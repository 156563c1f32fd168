/* SPDX-License-Identifier: Apache-2.0 */

#include "server_private.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "logs/log_stream.h"

struct log_body {
    struct httpd_body body;
    struct list node; /* of the server's */
    bool answered;    /* the first piece is here: there is a log, or an error */
    struct log_stream *stream;
    const struct server_pods *pods;
    char **names; /* "", containerLogs, NAMESPACE, POD, CONTAINER */
    char *id;     /* of the container's run */
};

static struct server_container container_in(char *const *names)
{
    return (struct server_container){ .namespace_ = names[2], .pod = names[3], .container = names[4] };
}

enum { PIECE_BYTES = 64 * 1024 };

static int container_logs_on_read(struct httpd_body *b, struct buf *out, size_t max_bytes)
{
    static const int outcomes[] = {
        [LOG_STREAM_END] = HTTPD_BODY_END, [LOG_STREAM_WAIT] = HTTPD_BODY_WAIT, [LOG_STREAM_SOON] = HTTPD_BODY_SOON
    };
    int r = log_stream_read(container_of(b, struct log_body, body)->stream, out, max_bytes, NULL);

    return r > 0 ? outcomes[r] : r;
}

static void container_logs_on_free(struct httpd_body *b)
{
    struct log_body *l = container_of(b, struct log_body, body);

    list_remove(&l->node);
    log_stream_free(l->stream);
    strv_free(l->names);
    free(l->id);
    free(l);
}

/* The client has gone before there was an answer. */
static void container_logs_on_end(void *user)
{
    struct log_body *l = user;
    container_logs_on_free(&l->body);
}

static void container_logs_on_change(void *user)
{
    struct log_body *l = user;
    struct httpd_request *r = l->body.request;
    struct err err = ERR_INIT;

    if (l->answered) {
        httpd_body_wake(&l->body);
        return;
    }
    l->answered = true;
    httpd_request_on_end(r, NULL, NULL);
    if (log_stream_error(l->stream, &err) == 0) {
        httpd_answer_body(r, "text/plain", &l->body);
        return;
    }
    httpd_answer_text(r, 500, "%s\n", err.msg);
    container_logs_on_free(&l->body);
}

static bool on_is_running(void *user)
{
    const struct log_body *l = user;
    const struct server_container c = container_in(l->names);

    return l->pods->is_running(l->pods->user, &c, l->id);
}

static int parse_options(const struct httpd_request *r, struct log_options *o, struct err *err)
{
    static const char *const names[] = { "follow",       "previous",  "timestamps", "tailLines",
                                         "sinceSeconds", "sinceTime", "limitBytes", "stream" };
    int64_t now_ns = clock_wall_ns();

    log_options_init(o);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *value = httpd_request_query(r, names[i]);
        const char *tail = str_eq(names[i], "tailLines") ? httpd_request_query(r, "tail") : NULL;
        if (!str_empty(tail)) /* the older name of tailLines, which wins */
            value = str_eq(tail, "all") ? NULL : tail;
        if (value && log_options_set(o, names[i], value, now_ns, err) < 0)
            return err->code;
    }
    return log_options_check(o, httpd_request_query(r, "sinceSeconds"), httpd_request_query(r, "sinceTime"), err);
}

/* names, id: taken */
static void answer_stream(struct server *s, struct httpd_request *r, const struct log_options *o, const char *path,
                          char **names, char *id)
{
    struct log_body *l = NEW(struct log_body);
    AUTO(buf_done) struct buf nothing = BUF_INIT(PIECE_BYTES);
    struct err err = ERR_INIT;

    *l = (struct log_body){
        .body = { .read = container_logs_on_read, .free = container_logs_on_free, .request = r },
        .pods = &s->deps.pods,
        .names = names,
        .id = id,
    };
    list_push_back(&s->logs, &l->node);
    const struct log_stream_events events = { .on_change = container_logs_on_change,
                                              .is_running = on_is_running,
                                              .user = l };
    if (log_stream_open(s->loop, path, o, &events, &l->stream, &err) < 0) {
        httpd_answer_text(r, 500, "%s\n", err.msg);
        container_logs_on_free(&l->body);
        return;
    }
    httpd_request_on_end(r, container_logs_on_end, l);
    (void)log_stream_read(l->stream, &nothing, PIECE_BYTES, NULL); /* begins */
}

void serve_container_logs(struct server *s, struct httpd_request *r)
{
    AUTO(strv_free) char **names = route_split_path(r);
    AUTO(free) char *path = NULL;
    struct log_options options;
    char *id = NULL;
    uint64_t subject = 0;
    struct err err = ERR_INIT;

    if (strv_len(names) != 5 || str_empty(names[2]) || str_empty(names[3]) || str_empty(names[4])) {
        httpd_answer_text(r, 404, "expected /containerLogs/NAMESPACE/POD/CONTAINER\n");
        return;
    }
    if (parse_options(r, &options, &err) < 0) { /* answered as the kubelet does */
        AUTO(buf_done) struct buf out = BUF_TEXT;
        struct json_writer w = JSON_WRITER(&out);
        json_write_object(&w);
        json_write_key_string(&w, "message", err.msg);
        json_write_end(&w);
        httpd_answer(r, err.code == -ERANGE ? 422 : 400, "application/json", buf_str(&out), out.len);
        return;
    }
    const struct server_container c = container_in(names);
    int outcome = s->deps.pods.find_log(s->deps.pods.user, &c, options.previous, &path, &id, &subject, &err);
    SUBJECT_SCOPE(subject);
    unsigned status = outcome == SERVER_NOT_FOUND ? 404 : outcome == SERVER_BAD_REQUEST ? 400 : 500;
    if (outcome != 0)
        httpd_answer_text(r, status, "%s\n", err.msg);
    else
        answer_stream(s, r, &options, path, TAKE_PTR(names), id);
}

/* Followers whose container has ended look once more. Waking never frees: the list stays as it is. */
void server_wake_logs(struct server *s, const char *namespace_, const char *pod)
{
    struct log_body *l;

    list_each(l, &s->logs, struct log_body, node)
        if (str_eq(l->names[2], namespace_) && str_eq(l->names[3], pod))
            log_stream_wake(l->stream);
}
