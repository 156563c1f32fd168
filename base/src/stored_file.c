/* SPDX-License-Identifier: Apache-2.0 */
#include "base/stored_file.h"

#include <fcntl.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/work.h"

enum { RETRY_MS = 5000 };

struct stored_file {
    struct loop *loop;
    char *path;
    mode_t mode;
    const char *subject;
    char *content;
    bool is_outdated; /* No write with this content has begun, or it has failed. */
    struct list writes;
    struct loop_timer retry;
};

struct file_update {
    struct work work;
    const char *path;
    const char *content;
    const char *subject;
    mode_t mode;
};

static int update_run(void *request, struct err *err)
{
    const struct file_update *update = request;

    effect(update->subject);
    if (!update->content)
        return path_unlink(update->path, err);
    if (path_mkdirs_parent(update->path, 0700, err) < 0)
        return err->code;
    return file_write_atomic(AT_FDCWD, update->path, update->content, strlen(update->content), update->mode, FILE_SYNC,
                             err);
}

static void update_on_done(void *user, const struct err *err);

static void update_start(struct stored_file *f)
{
    if (!f->is_outdated || !list_empty(&f->writes))
        return;
    struct file_update *update = work_new(sizeof(*update));

    update->path = arena_strdup(update->work.arena, f->path);
    update->content = arena_strdup(update->work.arena, f->content);
    update->subject = f->subject;
    update->mode = f->mode;
    f->is_outdated = false;
    loop_timer_stop(&f->retry);
    list_push_back(&f->writes, &update->work.node);
    work_start(&update->work, f->loop, WORKER_DISK, update_run, update_on_done, f);
}

static void update_on_done(void *user, const struct err *err)
{
    struct stored_file *f = user;

    if (!err) {
        update_start(f);
        return;
    }
    if (log_is_news(clock_boot_ms(), "store %s %d", f->subject, err->code))
        log_warn("agent", "cannot store a file, retrying", "subject=" LOG_Q " error=" LOG_Q, LOG_QUOTE(f->subject),
                 LOG_QUOTE(err->msg));
    f->is_outdated = true;
    loop_timer_start(&f->retry, RETRY_MS);
}

static void update_on_retry(struct loop_timer *timer)
{
    update_start(container_of(timer, struct stored_file, retry));
}

void stored_file_set(struct stored_file *f, const char *content)
{
    const bool is_same = content ? f->content && str_eq(content, f->content) : !f->content;

    if (is_same)
        return;
    free(f->content);
    f->content = xstrdup(content);
    f->is_outdated = true;
    update_start(f);
}

struct stored_file *stored_file_new(struct loop *loop, const struct stored_file_opts *opts)
{
    struct stored_file *f = NEW(struct stored_file);

    f->loop = loop;
    f->path = xstrdup(opts->path);
    f->mode = opts->mode;
    f->subject = opts->subject;
    f->content = xstrdup(opts->content);
    list_init(&f->writes);
    loop_timer_init(&f->retry, loop, "stored file", update_on_retry);
    return f;
}

struct stored_file *stored_file_free(struct stored_file *f)
{
    if (!f)
        return NULL;
    works_forget(&f->writes);
    loop_timer_stop(&f->retry);
    free(f->content);
    free(f->path);
    free(f);
    return NULL;
}
