/* SPDX-License-Identifier: Apache-2.0 */
/*
 * system_logs.c - serves /logs/: the files and directories below /var/log.
 *
 * A container that mounts that directory can create links in it. The kernel resolves each path beneath the directory,
 * so no link leads out of it. Any file system can be mounted there, so only child processes access it. Each child opens
 * the path again and reads one chunk.
 */
#include "server_private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cached_stat.h"
#include "base/err.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"

enum { LOG_CHUNK_BYTES = 1024 * 1024 };

/* The output of a child is this header, followed by a chunk of the file or by the listing of the directory. */
struct system_log_header {
    dev_t device;
    ino_t inode;
    int64_t bytes;
    bool is_directory;
};

struct system_log {
    struct httpd_body body;
    struct isolated child;
    struct loop *loop;
    char *root, *path;
    struct system_log_header file; /* The size is that at the request, because a log can grow faster than it is sent. */
    int64_t offset;                /* the file offset of the next chunk; 0: the response has not begun */
    struct buf chunk;
    size_t sent; /* the number of bytes sent from the chunk */
    int error;
};

/* ---- in the child ---- */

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

/* A cached stat lets a directory be listed while a file system that is mounted in it hangs. */
static int system_log_add_name(int dirfd, const char *name, void *user)
{
    struct stat st;

    strv_pushf(user, "%s%s", name, cached_stat(dirfd, name, 0, &st) == 0 && S_ISDIR(st.st_mode) ? "/" : "");
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* The listing has the kubelet's format. */
static int system_log_list(int fd, struct buf *out, struct err *err)
{
    AUTO(free) char *dir = xasprintf("/proc/self/fd/%d", fd);
    AUTO(strv_free) char **names = strv_new();

    if (path_each(dir, system_log_add_name, &names, err) < 0)
        return err->code;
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
    return 0;
}

static int system_log_open(const struct system_log *l, int *ret_fd, struct err *err)
{
    if (isolated_enter(l->path, err) < 0)
        return err->code;
    AUTO(close) int root_fd = open(l->root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(free) char *real = root_fd < 0 ? NULL : realpath(l->path, NULL); /* Links to container logs are absolute. */

    if (!real)
        return err_errno(err, errno, "open %s", l->path);
    if (!path_is_within(real, l->root))
        return err_set(err, -ENOENT, "%s leads out of %s", l->path, l->root);
    return path_open_beneath(root_fd, str_or(real + strlen(l->root), "/"), O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC,
                             0, ret_fd, err);
}

static int system_log_read(int fd, int64_t offset, int64_t bytes, struct buf *out, struct err *err)
{
    const size_t wanted = bytes - offset < LOG_CHUNK_BYTES ? (size_t)(bytes - offset) : LOG_CHUNK_BYTES;
    const ssize_t len = wanted ? pread(fd, buf_reserve(out, wanted), wanted, offset) : 0;

    if (len < 0)
        return err_errno(err, errno, "read");
    if (len > 0)
        buf_commit(out, (size_t)len);
    return 0;
}

static int system_log_run(struct isolated *child, struct err *err)
{
    const struct system_log *l = container_of(child, struct system_log, child);
    AUTO(buf_done) struct buf content = BUF_INIT(SIZE_MAX);
    AUTO(close) int fd = -1;
    struct stat st;

    if (system_log_open(l, &fd, err) < 0)
        return err->code;
    if (fstat(fd, &st) < 0)
        return err_errno(err, errno, "stat %s", l->path);
    if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
        return err_set(err, -ENOENT, "%s is neither a file nor a directory", l->path);
    if (l->offset && (st.st_dev != l->file.device || st.st_ino != l->file.inode))
        return err_set(err, -ESTALE, "%s was replaced", l->path);

    const struct system_log_header header = { st.st_dev, st.st_ino, l->offset ? l->file.bytes : st.st_size,
                                              S_ISDIR(st.st_mode) };
    if ((header.is_directory ? system_log_list(fd, &content, err)
                             : system_log_read(fd, l->offset, header.bytes, &content, err)) < 0)
        return err->code;
    isolated_write(&header, sizeof(header));
    isolated_write(buf_str(&content), content.len);
    return 0;
}

/* ---- on the loop ---- */

static void system_log_free(void *user)
{
    struct system_log *l = user;

    isolated_cancel(&l->child);
    buf_done(&l->chunk);
    free(l->root);
    free(l->path);
    free(l);
}

static void system_log_on_free(struct httpd_body *b)
{
    system_log_free(container_of(b, struct system_log, body));
}

/* An empty chunk means that the file was truncated, which ends it. */
static void system_log_store_chunk(struct system_log *l, const struct isolated_result *r)
{
    const struct system_log_header *header = r->output;

    l->file = *header;
    l->sent = 0;
    buf_clear(&l->chunk);
    buf_add(&l->chunk, header + 1, r->output_len - sizeof(*header));
    l->offset = l->chunk.len ? l->offset + (int64_t)l->chunk.len : l->file.bytes;
}

static void system_log_on_chunk(struct isolated *child, const struct isolated_result *r)
{
    struct system_log *l = container_of(child, struct system_log, child);

    if (r->err)
        l->error = r->err->code;
    else
        system_log_store_chunk(l, r);
    httpd_body_wake(&l->body);
}

/* An error cuts the connection, so that the client cannot take a part of the file for all of it. */
static int system_log_on_read(struct httpd_body *b, struct buf *out, size_t max_bytes)
{
    struct system_log *l = container_of(b, struct system_log, body);
    const size_t left = l->chunk.len - l->sent, len = left < max_bytes ? left : max_bytes;

    if (left) {
        buf_add(out, l->chunk.data + l->sent, len);
        l->sent += len;
        return 0;
    }
    if (l->offset >= l->file.bytes)
        return HTTPD_BODY_END;
    if (!l->error && !l->child.child)
        l->error = isolated_start(&l->child, l->loop, ISOLATED_DEADLINE_MS, system_log_run, system_log_on_chunk, NULL);
    return l->error ? l->error : HTTPD_BODY_SOON;
}

static void system_log_on_opened(struct isolated *child, const struct isolated_result *r)
{
    struct system_log *l = container_of(child, struct system_log, child);
    struct httpd_request *request = l->body.request;
    const int code = r->err ? r->err->code : 0;

    httpd_request_on_end(request, NULL, NULL);
    if (!r->err)
        system_log_store_chunk(l, r);
    if (!r->err && !l->file.is_directory) {
        httpd_answer_body(request, "text/plain; charset=utf-8", &l->body);
        return;
    }
    if (!r->err)
        httpd_answer(request, 200, "text/html; charset=utf-8", buf_str(&l->chunk), l->chunk.len);
    else if (code == -ETIMEDOUT || code == -E2BIG || errno_is_transient(code))
        httpd_answer_text(request, 500, "%s\n", r->err->msg);
    else
        httpd_answer_text(request, 404, "404 page not found\n");
    system_log_free(l);
}

void serve_system_logs(struct server *s, struct httpd_request *r)
{
    const char *path = httpd_request_path(r) + strlen("/logs");
    struct err err = ERR_INIT;

    if (!s->system_logs) {
        httpd_answer_text(r, 405, "logs endpoint is disabled.\n");
        return;
    }
    if (*path == '/')
        path++;
    struct system_log *l = NEW(struct system_log);
    *l = (struct system_log){
        .body = { .read = system_log_on_read, .free = system_log_on_free, .request = r },
        .loop = s->loop,
        .root = xstrdup(s->system_logs),
        .path = xasprintf("%s/%s", s->system_logs, path),
        .chunk = BUF_INIT(SIZE_MAX),
    };
    if (isolated_start(&l->child, s->loop, ISOLATED_DEADLINE_MS, system_log_run, system_log_on_opened, &err) < 0) {
        httpd_answer_text(r, 500, "%s\n", err.msg);
        system_log_free(l);
        return;
    }
    httpd_request_on_end(r, system_log_free, l);
}
