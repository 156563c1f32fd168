/* SPDX-License-Identifier: Apache-2.0 */
/*
 * system_logs.c - /logs/: the machine's own logs, as files and folders below /var/log.
 *
 * A container that has that folder mounted can put links there. They lead no further than /var/log: the kernel resolves
 * what is opened beneath it. Everything that touches the disk is a worker's.
 */
#include "server_private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

enum { LOG_PIECE_BYTES = 64 * 1024 };

/* ---- a file, piece by piece ---- */

struct system_log {
    struct httpd_body body; /* first */
    struct loop *loop;
    struct worker_job job;
    int fd;
    int64_t left_bytes; /* of what it had when it was opened: some logs grow faster than a client reads */
    bool busy, gone;    /* gone: the client */
    struct buf piece;
};

static void system_log_free(struct system_log *l)
{
    (void)close(l->fd);
    buf_done(&l->piece);
    free(l);
}

static void system_log_run(struct worker_job *job)
{
    struct system_log *l = container_of(job, struct system_log, job);
    size_t most = l->left_bytes < LOG_PIECE_BYTES ? (size_t)l->left_bytes : LOG_PIECE_BYTES;
    char *to = buf_reserve(&l->piece, most);
    ssize_t len = to ? read(l->fd, to, most) : -1;

    l->left_bytes = len > 0 ? l->left_bytes - len : 0;
    if (len > 0)
        buf_commit(&l->piece, (size_t)len);
}

static void system_log_done(struct worker_job *job)
{
    struct system_log *l = container_of(job, struct system_log, job);

    l->busy = false;
    if (l->gone)
        system_log_free(l);
    else
        httpd_body_wake(&l->body);
}

static int system_log_on_read(struct httpd_body *b, struct buf *out, size_t max_bytes)
{
    struct system_log *l = container_of(b, struct system_log, body);
    size_t len = l->busy ? 0 : l->piece.len < max_bytes ? l->piece.len : max_bytes;

    if (len) {
        buf_add(out, l->piece.data, len);
        buf_consume(&l->piece, len);
        return 0;
    }
    if (!l->busy && !l->left_bytes)
        return HTTPD_BODY_END;
    if (!l->busy) {
        l->busy = true;
        worker_submit(l->loop, WORKER_READ, &l->job, system_log_run, system_log_done);
    }
    return HTTPD_BODY_SOON;
}

static void system_log_on_free(struct httpd_body *b)
{
    struct system_log *l = container_of(b, struct system_log, body);

    l->gone = true;
    if (!l->busy)
        system_log_free(l);
}

/* ---- what a path names ---- */

struct system_log_request {
    struct work work;              /* first */
    struct httpd_request *request; /* NULL: the client has gone */
    struct server *server;
    const char *root, *path; /* path: below root */
    int fd;                  /* of a file; -1: it is none */
    int64_t bytes;
    struct buf list; /* of a folder */
};

static void put_escaped(struct buf *out, const char *s)
{
    for (; *s; s++)
        switch (*s) {
        case '&':
        case '<':
        case '>':
        case '"':
        case '\'':
            buf_printf(out, "&#%d;", *s);
            break;
        default:
            buf_putc(out, *s);
        }
}

static int note_name(int dirfd, const char *name, void *user)
{
    struct stat st;

    strv_pushf(user, "%s%s", name, fstatat(dirfd, name, &st, 0) == 0 && S_ISDIR(st.st_mode) ? "/" : "");
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* As a kubelet lists a folder. */
static void put_folder(const char *dir, struct buf *out)
{
    AUTO(strv_free) char **names = strv_new();

    (void)path_each(dir, note_name, &names, NULL);
    qsort(names, strv_len(names), sizeof(*names), compare_names);
    buf_puts(out, "<!doctype html>\n<meta name=\"viewport\" content=\"width=device-width\">\n<pre>\n");
    for (char **name = names; *name; name++) {
        buf_puts(out, "<a href=\"./");
        for (const char *c = *name; *c; c++)
            buf_printf(out, strchr("%?#\"&<>' ", *c) ? "%%%02X" : "%c", (unsigned char)*c);
        buf_puts(out, "\">");
        put_escaped(out, *name);
        buf_puts(out, "</a>\n");
    }
    buf_puts(out, "</pre>\n");
}

static int open_system_log(void *request, struct err *err)
{
    struct system_log_request *q = request;
    AUTO(free) char *wanted = xasprintf("%s/%s", q->root, q->path);
    AUTO(free) char *real = realpath(wanted, NULL); /* links of containers' logs are absolute */
    AUTO(close) int root_fd = open(q->root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(close) int fd = -1;
    struct stat st;

    if (!real || !path_is_within(real, q->root) || root_fd < 0)
        return err_set(err, -ENOENT, "404 page not found");
    const char *below = real + strlen(q->root);
    if (path_open_beneath(root_fd, *below ? below : "/", O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0, &fd, err) <
            0 ||
        fstat(fd, &st) < 0 || !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)))
        return err_set(err, -ENOENT, "404 page not found");
    if (S_ISREG(st.st_mode)) {
        q->fd = TAKE_FD(fd);
        q->bytes = st.st_size;
        return 0;
    }
    AUTO(free) char *dir = xasprintf("/proc/self/fd/%d", fd);
    put_folder(dir, &q->list);
    return 0;
}

static void answer_system_log(struct system_log_request *q, const struct err *err)
{
    struct httpd_request *r = q->request;

    httpd_request_on_end(r, NULL, NULL);
    if (err) {
        httpd_answer_text(r, 404, "%s\n", err->msg);
    } else if (q->fd < 0) {
        httpd_answer(r, 200, "text/html; charset=utf-8", buf_str(&q->list), q->list.len);
    } else {
        struct system_log *l = NEW(struct system_log);
        *l = (struct system_log){
            .body = { .read = system_log_on_read, .free = system_log_on_free, .request = r },
            .loop = q->server->loop,
            .fd = TAKE_FD(q->fd),
            .left_bytes = q->bytes,
            .piece = BUF_INIT(LOG_PIECE_BYTES),
        };
        httpd_answer_body(r, "text/plain; charset=utf-8", &l->body);
    }
}

static void on_system_log(void *user, const struct err *err)
{
    struct system_log_request *q = user;

    if (q->request)
        answer_system_log(q, err);
    if (q->fd >= 0)
        (void)close(q->fd);
    buf_done(&q->list);
}

static void system_log_on_end(void *user)
{
    struct system_log_request *q = user;

    q->request = NULL;
}

void serve_system_logs(struct server *s, struct httpd_request *r)
{
    const char *path = httpd_request_path(r) + strlen("/logs");

    if (!s->system_logs) {
        httpd_answer_text(r, 405, "logs endpoint is disabled.\n");
        return;
    }
    struct system_log_request *q = work_new(sizeof(*q));
    q->request = r;
    q->server = s;
    q->root = arena_strdup(q->work.arena, s->system_logs);
    q->path = arena_strdup(q->work.arena, path + (*path == '/'));
    q->fd = -1;
    buf_init(&q->list, SIZE_MAX);
    httpd_request_on_end(r, system_log_on_end, q);
    work_start(&q->work, s->loop, WORKER_READ, open_system_log, on_system_log, q);
}
