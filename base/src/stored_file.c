/* SPDX-License-Identifier: Apache-2.0 */
#include "base/stored_file.h"

#include <fcntl.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"

enum { RETRY_MS = 5000 };

struct stored_file {
    struct loop *loop;
    char *path;
    mode_t mode;
    const char *subject;
    char *content;
    bool is_outdated; /* No write with this content has begun, or it has failed. */
    struct fiber_group writer;
    struct loop_timer retry;
};

struct file_update {
    char *path;
    char *content;
    const char *subject;
    mode_t mode;
};

static void file_update_done(struct file_update *update)
{
    free(update->path);
    free(update->content);
}
DEFINE_CLEANUP_DONE(struct file_update, file_update_done)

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

static void update_retry_later(struct stored_file *f, const struct err *err)
{
    if (log_is_news(clock_boot_ms(), "store %s %d", f->subject, err->code))
        log_warn("agent", "cannot store a file, retrying", "subject=" LOG_Q " error=" LOG_Q, LOG_QUOTE(f->subject),
                 LOG_QUOTE(err->msg));
    f->is_outdated = true;
    loop_timer_start(&f->retry, RETRY_MS);
}

static void update_until_current(void *user)
{
    struct stored_file *f = user;

    while (f->is_outdated) {
        AUTO(file_update_done)
        struct file_update update = { xstrdup(f->path), xstrdup(f->content), f->subject, f->mode };
        struct err err = ERR_INIT;

        f->is_outdated = false;
        const int r = fiber_run_on_worker(WORKER_DISK, update_run, &update, &err);
        if (fiber_is_cancelled())
            return;
        if (r < 0) {
            update_retry_later(f, &err);
            return;
        }
    }
}

static void update_start(struct stored_file *f)
{
    if (!fiber_group_is_empty(&f->writer))
        return;
    loop_timer_stop(&f->retry);
    fiber_spawn(&f->writer, f->loop, "stored file", update_until_current, f);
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
    loop_timer_init(&f->retry, loop, "stored file", update_on_retry);
    return f;
}

struct stored_file *stored_file_free(struct stored_file *f)
{
    if (!f)
        return NULL;
    fiber_group_cancel(&f->writer);
    loop_timer_stop(&f->retry);
    free(f->content);
    free(f->path);
    free(f);
    return NULL;
}
