/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A request joins a running pull of the same image if the credentials, the platform preference and the purpose match.
 * With other credentials it gets its own pull, which also proves that the caller may access the image. Such pulls
 * still share their layers through the store.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "images.h"

struct shared_pull {     /* a pull and the operations that wait for it */
    struct rt_task task; /* It must be the first member. */
    struct list node;
    struct images *images;
    char *key; /* It joins reference, credentials, preference and purpose. A file has only the reference. */
    char *text;
    struct pull *pull;       /* It is NULL once the pull has finished. */
    struct loop_timer start; /* It starts the pull when the rate limit allows. */
    struct list waiters;     /* struct image_op.task.node */
};

static void shared_pull_free(struct rt_task *t)
{
    struct shared_pull *s = container_of(t, struct shared_pull, task);
    list_remove(&s->node);
    loop_timer_stop(&s->start);
    if (s->pull)
        pull_abort(s->pull);
    free(s->key);
    free(s->text);
    free(s);
}

static void shared_pull_report_progress(const struct shared_pull *s, const struct rt_pull_progress *progress)
{
    if (s->images->on_progress)
        s->images->on_progress(s->images->progress_user, s->text, progress);
}

static void shared_pull_on_progress(void *user, const struct rt_pull_progress *progress)
{
    struct shared_pull *s = user;
    struct image_op *o;
    shared_pull_report_progress(s, progress);
    list_each(o, &s->waiters, struct image_op, task.node)
        if (o->progress)
            o->progress(o->task.call.user, progress);
}

static void shared_pull_on_pulled(void *user, const struct err *failed, struct stored_image *image)
{
    struct shared_pull *s = user;
    s->pull = NULL;
    rt_task_end(&s->task, failed, failed ? NULL : &image->detail.image);
}

static void shared_pull_on_done(void *user, const struct err *failed, const void *image)
{
    struct shared_pull *s = user;
    struct images *m = s->images;
    struct err err = ERR_INIT;
    struct image_op *o;
    s->key[0] = '\0'; /* no other operation joins it any more */
    shared_pull_report_progress(s, NULL);
    if (failed) {
        err_copy(&err, failed);
        (void)err_wrap(&err, "failed to pull and unpack image \"%s\"", s->text);
    }
    while ((o = list_first(&s->waiters, struct image_op, task.node))) {
        o->leave = NULL;
        rt_task_end(&o->task, &err, image);
    }
    if (!failed && m->pulled)
        m->pulled(m->pulled_user);
}

static void shared_pull_detach(struct image_op *o)
{
    struct shared_pull *s = o->owner;
    if (!list_empty(&s->waiters))
        return;
    s->key[0] = '\0'; /* no other operation joins it any more */
    rt_op_cancel(&s->task.op);
}

/* ---- waiting for a free slot, and then for the rate limit ---- */

static void shared_pull_on_start(struct loop_timer *timer)
{
    pull_start(container_of(timer, struct shared_pull, start)->pull);
}

static void shared_pull_run(struct rt_task *t)
{
    struct shared_pull *s = container_of(t, struct shared_pull, task);
    loop_timer_start(&s->start, rate_limit_reserve(&s->images->pull_rate, clock_boot_ms(), INT64_MAX));
}

static void shared_pull_stop(struct rt_task *t)
{
    struct shared_pull *s = container_of(t, struct shared_pull, task);
    if (loop_timer_running(&s->start))
        rate_limit_give_back(&s->images->pull_rate);
    loop_timer_stop(&s->start);
    pull_cancel(s->pull);
}

static void shared_pull_key_add(struct buf *b, const struct rt_auth *auths, size_t len)
{
    buf_printf(b, "\n%zu", len);
    for (const struct rt_auth *a = auths; len > 0; a++, len--) {
        const char *const parts[] = {
            a->username, a->password, a->identity_token, a->registry_token, a->key, a->owner
        };
        for (size_t k = 0; k < ARRAY_LEN(parts); k++)
            buf_printf(b, "\n%zu:%s", strlen(str_or(parts[k], "")), str_or(parts[k], ""));
    }
}

static char *shared_pull_key_of(const char *text, const struct rt_pull_request *req)
{
    struct buf b = BUF_TEXT;
    buf_printf(&b, "%s\n", text);
    if (req->wasm_first)
        buf_puts(&b, "wasm");
    if (req->for_files)
        buf_puts(&b, "files");
    if (req->for_pod)
        buf_puts(&b, "pod");
    if (req->is_provisional)
        buf_puts(&b, "provisional");
    shared_pull_key_add(&b, req->auths.items, req->auths.len);
    shared_pull_key_add(&b, req->auths.others, req->auths.others_len);
    return buf_take(&b);
}

/* A pull that has no turn yet may be waiting behind its tenant's stalled ones. */
static bool shared_pull_may_join(const struct shared_pull *s)
{
    return !s->task.is_queued || subject_tenant(s->task.subject) == subject_tenant(subject_current());
}

static struct shared_pull *shared_pull_find(struct images *m, const char *key)
{
    struct shared_pull *s;
    list_each(s, &m->pulls, struct shared_pull, node)
        if (str_eq(s->key, key) && shared_pull_may_join(s))
            return s;
    return NULL;
}

/* The caller only needs to set the members of opts that describe the image's source. */
static struct shared_pull *shared_pull_start(struct images *m, const char *key, const char *text,
                                             const struct pull_opts *opts, bool wasm_first)
{
    struct shared_pull *s = NEW(struct shared_pull);
    struct pull_opts all = *opts;
    s->images = m;
    s->key = xstrdup(key);
    s->text = xstrdup(text);
    list_init(&s->waiters);
    list_push_back(&m->pulls, &s->node);
    loop_timer_init(&s->start, m->loop, "image pull start", shared_pull_on_start);
    all.store = &m->store;
    all.slots = &m->slots;
    all.unpack_path = m->unpack_path;
    all.limits = &m->limits;
    all.platforms = wasm_first ? m->wasm_first : m->platforms;
    all.dir_fd = -1;
    all.verifier_dir = m->verifier_dir;
    s->pull = pull_new(&all, shared_pull_on_progress, shared_pull_on_pulled, s);
    (void)rt_task_init(&s->task, m->loop, &(struct rt_call){ .done = shared_pull_on_done, .user = s }, 0,
                       shared_pull_free);
    s->task.early = shared_pull_stop;
    rt_task_start(&s->task, &m->pull_lane, shared_pull_run);
    return s;
}

static void shared_pull_join(struct image_op *o, struct shared_pull *s, const struct rt_pull_request *req)
{
    o->progress = req->progress;
    o->owner = s;
    o->leave = shared_pull_detach;
    list_push_back(&s->waiters, &o->task.node);
}

static void pull_from_registry(struct image_op *o, const struct rt_pull_request *req)
{
    struct images *m = o->images;
    struct rt_image_ref ref;
    struct err err = ERR_INIT;
    char text[RT_IMAGE_REF_TEXT_MAX], name[RT_IMAGE_REF_TEXT_MAX];
    if (rt_image_ref_parse(req->image, &ref, &err) < 0) {
        image_op_fail_later(o, &err);
        return;
    }
    if (image_op_refused(o))
        return;
    rt_image_ref_text(&ref, text);
    rt_image_ref_name(&ref, name);
    AUTO(free) char *key = shared_pull_key_of(text, req);
    struct shared_pull *s = shared_pull_find(m, key);
    if (!s) {
        const struct puller_opts puller = {
            .loop = m->loop,
            .program = m->puller_path,
            .user_agent = m->user_agent,
            .system_cas = &m->system_cas,
            .ref = &ref,
            .auths = &req->auths,
            .plain_http = strv_has(m->plain_http, ref.domain),
            .hosts_dirs = m->hosts_dirs,
            .certs_dir = m->certs_dir,
            .content_dir = m->containerd_content_dir,
            .budget = m->budget,
            .progress_timeout_ms = (int64_t)m->limits.progress_timeout_ms,
            .warn = m->warn,
        };
        AUTO(strv_free) char **tags = strv_new();
        if (!ref.digest[0])
            strv_push(&tags, text);
        const char *document = ref.digest[0] ? ref.digest : ref.tag;
        const struct pull_opts opts = {
            .puller = puller_new(&puller),
            .document = document,
            .tags = tags,
            .name = name,
            .for_files = req->for_files,
            .for_pod = req->for_pod,
            .first_auth = req->auths.len ? &req->auths.items[0] : NULL,
        };
        s = shared_pull_start(m, key, text, &opts, req->wasm_first);
    }
    shared_pull_join(o, s, req);
}

/* A local file needs no credentials, so all requests share one pull. The image is named by the unchanged reference. */
static void pull_file(struct image_op *o, const struct rt_pull_request *req, const char *path)
{
    struct images *m = o->images;
    if (image_op_refused_file(o))
        return;
    if (image_op_refused(o))
        return;
    AUTO(strv_free) char **tags = strv_new();
    strv_push(&tags, req->image);
    const struct pull_opts opts = { .file = path, .tags = tags };
    struct shared_pull *s = shared_pull_find(m, req->image);
    shared_pull_join(o, s ? s : shared_pull_start(m, req->image, req->image, &opts, false), req);
}

struct rt_op *images_pull(struct rt_images *base, const struct rt_pull_request *req, const struct rt_call *call)
{
    struct image_op *o = image_op_new(container_of(base, struct images, base), call, req->image);
    const char *path = rt_image_ref_local(req->image);
    if (path)
        pull_file(o, req, path);
    else
        pull_from_registry(o, req);
    return &o->task.op;
}

void images_advance(struct images *m)
{
    struct shared_pull *s;
    list_each(s, &m->pulls, struct shared_pull, node)
        pull_advance(s->pull);
    load_advance(m);
}

void images_abort_pulls(struct images *m)
{
    struct err err = ERR_INIT;
    struct shared_pull *s;
    (void)err_set(&err, -ECANCELED, "the image service is closed");
    while ((s = list_first(&m->pulls, struct shared_pull, node)))
        rt_task_end(&s->task, &err, NULL);
}
