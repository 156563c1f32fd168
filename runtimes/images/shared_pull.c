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
    struct rt_task task; /* It waits for a slot of the pull lane. */
    struct list node;
    struct images *images;
    struct arena *arena; /* of the strings */
    char *key;           /* It joins reference, credentials, preference and purpose. A file has only the reference. */
    char *text;
    char *tags[2];
    struct rt_auth first_auth;
    struct pull_opts opts; /* The shared pull owns its puller. */
    struct list waiters;   /* struct image_op.waiter */
};

/* ---- the pull ---- */

static void shared_pull_free(struct rt_task *t)
{
    struct shared_pull *s = container_of(t, struct shared_pull, task);

    list_remove(&s->node);
    (void)puller_free(s->opts.puller);
    (void)arena_unref(s->arena);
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

    if (s->task.reported) /* It is cancelled, and its end has been reported. */
        return;
    shared_pull_report_progress(s, progress);
    list_each(o, &s->waiters, struct image_op, waiter)
        image_op_report_progress(o, progress);
}

static void shared_pull_on_done(void *user, const struct err *failed, const void *image)
{
    struct shared_pull *s = user;
    struct images *m = s->images;
    struct image_op *o;

    s->key[0] = '\0';            /* No other operation joins it any more. */
    rt_task_give_turn(&s->task); /* After a cancellation, its fiber may still be waiting for a hung mount. */
    shared_pull_report_progress(s, NULL);

    while ((o = list_first(&s->waiters, struct image_op, waiter))) {
        list_remove(&o->waiter);
        o->pull = NULL;
        if (failed) {
            o->err = *failed;
            (void)err_wrap(&o->err, "failed to pull and unpack image \"%s\"", s->text);
        } else {
            (void)rt_task_succeed(&o->task, image);
        }
        fiber_event_set(&o->pull_end);
    }
    if (!failed && m->pulled)
        m->pulled(m->pulled_user);
}

static int shared_pull_run(struct rt_task *t, struct err *err)
{
    struct shared_pull *s = container_of(t, struct shared_pull, task);
    struct rate_limit *rate = &s->images->pull_rate;
    AUTO(stored_image_unref) struct stored_image *image = NULL;

    int r = fiber_sleep(rate_limit_reserve(rate, clock_boot_ms(), INT64_MAX));
    if (r < 0) {
        rate_limit_give_back(rate);
        return r;
    }

    r = pull_image(&s->opts, &image, err);
    if (r < 0)
        return r;
    return rt_task_succeed(t, &image->detail.image);
}

/* It starts later, so the caller can add the image's source to opts. */
static struct shared_pull *shared_pull_start(struct images *m, const char *key, const char *text)
{
    struct shared_pull *s = NEW(struct shared_pull);
    const struct rt_call call = { .done = shared_pull_on_done, .user = s };

    s->images = m;
    s->arena = arena_new(SIZE_MAX); /* The keyring has limited the credentials. */
    s->key = arena_strdup(s->arena, key);
    s->text = arena_strdup(s->arena, text);
    s->opts = images_pull_opts(m);
    s->opts.tags = s->tags;
    s->opts.on_progress = shared_pull_on_progress;
    s->opts.user = s;
    list_init(&s->waiters);
    list_push_back(&m->pulls, &s->node);

    (void)rt_task_init(&s->task, m->loop, &call, 0, shared_pull_free);
    rt_task_run(&s->task, &m->pull_lane, shared_pull_run);
    return s;
}

/* ---- finding or starting the pull for a request ---- */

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

static struct puller *puller_for(struct images *m, const struct rt_image_ref *ref, const struct rt_pull_request *req)
{
    const struct puller_opts puller = {
        .loop = m->loop,
        .program = m->puller_path,
        .user_agent = m->user_agent,
        .system_cas = &m->system_cas,
        .ref = ref,
        .auths = &req->auths,
        .plain_http = strv_has(m->plain_http, ref->domain),
        .hosts_dirs = m->hosts_dirs,
        .certs_dir = m->certs_dir,
        .content_dir = m->containerd_content_dir,
        .budget = m->budget,
        .progress_timeout_ms = (int64_t)m->limits.progress_timeout_ms,
        .warn = m->warn,
    };

    return puller_new(&puller);
}

static struct shared_pull *shared_pull_of_reference(struct images *m, const struct rt_image_ref *ref,
                                                    const struct rt_pull_request *req)
{
    char text[RT_IMAGE_REF_TEXT_MAX], name[RT_IMAGE_REF_TEXT_MAX];

    rt_image_ref_text(ref, text);
    rt_image_ref_name(ref, name);
    AUTO(free) char *key = shared_pull_key_of(text, req);
    struct shared_pull *s = shared_pull_find(m, key);
    if (s)
        return s;

    s = shared_pull_start(m, key, text);
    s->opts.puller = puller_for(m, ref, req);
    s->opts.document = arena_strdup(s->arena, str_or(ref->digest, ref->tag));
    s->opts.name = arena_strdup(s->arena, name);
    s->opts.for_files = req->for_files;
    s->opts.for_pod = req->for_pod;
    if (!ref->digest[0])
        s->tags[0] = s->text;
    if (req->wasm_first)
        s->opts.platforms = m->wasm_first;
    if (req->auths.len > 0) {
        s->first_auth = rt_auth_copy(s->arena, &req->auths.items[0]);
        s->opts.first_auth = &s->first_auth;
    }
    return s;
}

/* A local file needs no credentials, so all requests share one pull. The image is named by the unchanged reference. */
static struct shared_pull *shared_pull_of_file(struct images *m, const char *image)
{
    struct shared_pull *s = shared_pull_find(m, image);

    if (s)
        return s;
    s = shared_pull_start(m, image, image);
    s->opts.file = rt_image_ref_local(s->text);
    s->tags[0] = s->text;
    return s;
}

/* ---- the operations that wait ---- */

static int wait_for_pull(struct rt_task *t, struct err *err)
{
    struct image_op *o = image_op_of(t);
    const int r = fiber_event_wait(&o->pull_end);

    if (r < 0)
        return r;
    err_copy(err, &o->err);
    return o->err.code;
}

struct rt_op *images_pull(struct rt_images *base, const struct rt_pull_request *req, const struct rt_call *call)
{
    struct images *m = container_of(base, struct images, base);
    struct image_op *o = image_op_new(m, call, req->image);
    const bool is_file = rt_image_ref_local(req->image) != NULL;
    struct rt_image_ref ref;

    const int r = is_file ? images_check_local(m, req->image, &o->err) : rt_image_ref_parse(req->image, &ref, &o->err);
    if (r < 0 || images_check_writable(m, &o->err) < 0)
        return image_op_refuse(o);

    o->progress = req->progress;
    o->pull = is_file ? shared_pull_of_file(m, req->image) : shared_pull_of_reference(m, &ref, req);
    list_push_back(&o->pull->waiters, &o->waiter);
    return image_op_run(o, wait_for_pull);
}

void shared_pull_detach(struct image_op *o)
{
    struct shared_pull *s = TAKE_PTR(o->pull);

    list_remove(&o->waiter);
    if (!s || !list_empty(&s->waiters))
        return;
    s->key[0] = '\0'; /* No other operation joins it any more. */
    rt_op_cancel(&s->task.op);
}
