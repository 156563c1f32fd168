/* SPDX-License-Identifier: Apache-2.0 */
#include "fetch_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/worker.h"

enum file_source_state {
    FILE_SOURCE_IDLE,      /* It is delivering a chunk, or has ended. */
    FILE_SOURCE_READING,   /* A worker reads the next chunk. */
    FILE_SOURCE_WAITING,   /* The ingest has no space for the chunk. */
    FILE_SOURCE_ABANDONED, /* The owner has freed it during a read. The end of the job releases the memory. */
};

struct file_source {
    struct file_source_opts opts; /* The source owns its dir_fd. */
    char *path;
    enum file_source_state state;

    /* While it is reading, the job owns these fields. */
    struct worker_job job;
    int fd;
    struct err err;
    size_t len;
    char data[INGEST_CHUNK_BYTES];
};

static int file_source_open(struct file_source *s)
{
    const int flags = O_RDONLY | O_NONBLOCK | O_NOCTTY;
    struct stat st;
    if (s->opts.dir_fd == AT_FDCWD)
        s->fd = open(s->path, flags | O_CLOEXEC);
    else if (path_open_beneath(s->opts.dir_fd, s->path, flags, 0, &s->fd, &s->err) < 0)
        return s->err.code;
    if (s->fd < 0 || fstat(s->fd, &st) < 0)
        return err_errno(&s->err, errno, "open %s", s->path);
    if (!S_ISREG(st.st_mode))
        return err_set(&s->err, -EINVAL, "%s is not a regular file", s->path);
    if (s->opts.size_bytes >= 0 && st.st_size != s->opts.size_bytes)
        return err_set(&s->err, -EBADMSG, "%s: the file has %lld bytes instead of %lld", s->path, (long long)st.st_size,
                       (long long)s->opts.size_bytes);
    return 0;
}

static void file_source_run(struct worker_job *job)
{
    struct file_source *s = container_of(job, struct file_source, job);
    if (s->fd < 0) {
        if (file_source_open(s) < 0)
            return;
    }
    const ssize_t n = read(s->fd, s->data, sizeof(s->data));
    if (n < 0)
        (void)err_errno(&s->err, errno, "read %s", s->path);
    s->len = n < 0 ? 0 : (size_t)n;
}

static void file_source_job_done(struct worker_job *job);

static void file_source_read(struct file_source *s)
{
    s->state = FILE_SOURCE_READING;
    worker_submit(s->opts.loop, WORKER_DISK, &s->job, file_source_run, file_source_job_done);
}

static void file_source_deliver(struct file_source *s)
{
    struct err err = s->err;
    const int rc = err.code ? err.code : ingest_put(s->opts.ingest, s->data, s->len, &err);
    s->state = rc == INGEST_FULL ? FILE_SOURCE_WAITING : FILE_SOURCE_IDLE;
    if (rc < 0 || s->len == 0) {
        s->opts.on_done(s->opts.user, rc < 0 ? &err : NULL);
    } else if (rc == INGEST_TAKEN) {
        s->opts.on_progress(s->opts.user);
        file_source_read(s);
    }
}

static void file_source_job_done(struct worker_job *job)
{
    struct file_source *s = container_of(job, struct file_source, job);
    const bool is_abandoned = s->state == FILE_SOURCE_ABANDONED;
    s->state = FILE_SOURCE_IDLE;
    if (is_abandoned)
        (void)file_source_free(s);
    else
        file_source_deliver(s);
}

void file_source_on_space(struct file_source *s)
{
    if (s->state == FILE_SOURCE_WAITING)
        file_source_deliver(s);
}

int file_source_start(const struct file_source_opts *opts, struct file_source **ret, struct err *err)
{
    const int dir_fd = opts->dir_fd == AT_FDCWD ? AT_FDCWD : fcntl(opts->dir_fd, F_DUPFD_CLOEXEC, 3);
    if (dir_fd == -1)
        return err_errno(err, errno, "open %s", opts->path);
    struct file_source *s = NEW(struct file_source);
    s->opts = *opts;
    s->opts.dir_fd = dir_fd;
    s->path = xstrdup(TAKE_PTR(s->opts.path));
    s->fd = -1;
    file_source_read(s);
    *ret = s;
    return 0;
}

/* Closing a removed file frees its blocks, which can wait for the disk. */
static void file_source_run_close(struct worker_job *job)
{
    struct file_source *s = container_of(job, struct file_source, job);
    cleanup_close(&s->fd);
    cleanup_close(&s->opts.dir_fd);
}

static void file_source_destroy(struct worker_job *job)
{
    struct file_source *s = container_of(job, struct file_source, job);
    free(s->path);
    free(s);
}

struct file_source *file_source_free(struct file_source *s)
{
    if (!s)
        return NULL;
    if (s->state == FILE_SOURCE_READING || s->state == FILE_SOURCE_ABANDONED) {
        s->state = FILE_SOURCE_ABANDONED;
        return NULL;
    }
    worker_submit(s->opts.loop, WORKER_DISK, &s->job, file_source_run_close, file_source_destroy);
    return NULL;
}
