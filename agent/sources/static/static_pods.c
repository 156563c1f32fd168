/* SPDX-License-Identifier: Apache-2.0 */
/*
 * static_pods.c - compares the manifests with the node's pods.
 *
 *   folder changed, time passed ─▶ a worker reads all files ─▶ places ─▶ static_pods_reconcile() ─▶ set, remove
 *   time passed ─▶ GET URL ─────────────────────────────────────▶               ▲
 *   a pod has gone, all are known ──────────────────────────────────────────────┘ existing pods
 */
#include "static/static_pods.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/dir_watch.h"
#include "base/err.h"
#include "base/file.h"
#include "base/http.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/worker.h"
#include "decide/containers.h"
#include "manifest/manifest.h"

/* ---- the files of a folder; read by a worker ---- */

struct manifest_file {
    char *path;
    struct buf data;
    struct err err; /* code 0: data has the contents */
};
struct manifest_files {
    struct manifest_file *items; /* sorted by path */
    size_t len;
    size_t left_out; /* beyond LIMIT_STATIC_MANIFESTS */
};
static void manifest_file_add(struct manifest_files *f, const char *path)
{
    struct stat st;

    if (lstat(path, &st) < 0 && errno == ENOENT) /* it has gone meanwhile */
        return;
    f->items = xrealloc(f->items, (f->len + 1) * sizeof(*f->items));
    struct manifest_file *t = &f->items[f->len++];
    *t = (struct manifest_file){ .path = xstrdup(path), .data = BUF_INIT(LIMIT_POD_MANIFEST_BYTES) };
    if (stat(path, &st) < 0)
        (void)err_errno(&t->err, errno, "%s", path);
    else if (S_ISDIR(st.st_mode))
        (void)err_set(&t->err, -EISDIR, "%s: subdirectories of the manifest directory are not read", path);
    else if (!S_ISREG(st.st_mode))
        (void)err_set(&t->err, -EINVAL, "%s: expected a file", path);
    else
        (void)file_read(AT_FDCWD, path, &t->data, &t->err);
}

/* A manifest that cannot be read right now is not a bad one, and its pod may be running. */
static bool manifest_files_are_complete(const struct manifest_files *f)
{
    for (size_t i = 0; i < f->len; i++)
        if (errno_is_transient(f->items[i].err.code))
            return false;
    return true;
}

static int manifests_on_name(int dirfd, const char *name, void *user)
{
    (void)dirfd;
    if (name[0] != '.')
        strv_push(user, name);
    return 0;
}

/* path: of a folder, or of one file; an absent one is empty. Names that begin with a dot are not read. */
static int manifest_files_read(const char *path, struct manifest_files *ret, struct err *err)
{
    AUTO(strv_free) char **names = strv_new();
    struct stat st;

    *ret = (struct manifest_files){ .len = 0 };
    const bool found = stat(path, &st) == 0;
    if (!found && errno != ENOENT)
        return err_errno(err, errno, "%s", path);
    if (found && S_ISREG(st.st_mode)) {
        manifest_file_add(ret, path);
        return 0;
    }
    int r = path_each(path, manifests_on_name, &names, err);
    if (r < 0)
        return r;
    size_t len = strv_len(names);
    strv_sort(names);
    for (size_t i = 0; i < len && i < LIMIT_STATIC_MANIFESTS; i++) {
        AUTO(free) char *file = xasprintf("%s/%s", path, names[i]);
        manifest_file_add(ret, file);
    }
    ret->left_out = len > LIMIT_STATIC_MANIFESTS ? len - LIMIT_STATIC_MANIFESTS : 0;
    return 0;
}

static void manifest_files_done(struct manifest_files *f)
{
    for (size_t i = 0; i < f->len; i++) {
        free(f->items[i].path);
        buf_done(&f->items[i].data);
    }
    free(f->items);
    *f = (struct manifest_files){ .len = 0 };
}

/* ---- state ---- */

#define SETTLE_MS       50 /* one change of a folder is mostly followed by others */
#define HTTP_TIMEOUT_MS 10000
#define NOTES_MAX       10 /* logged for one manifest */

static const char mod[] = "static";

struct desired { /* a pod of a manifest */
    struct k8s_object *pod;
    bool set;     /* set() was called */
    bool ignored; /* another place has a pod of its name, and that was reported */
};

struct place {        /* a file, or the URL */
    struct list node; /* in order: of several pods with one name, the last one runs */
    char *name;
    uint64_t text_hash;
    struct desired *pods;
    size_t pods_len;
    bool adopts; /* Its first text had an invalid document, whose pod may be running. */
    bool found;  /* in the folder that was just read */
    char *error; /* the reported reason why it is unusable; NULL: it is usable */
};

struct static_pods {
    struct static_pods_opts opts;
    struct loop *loop;
    struct list places;
    bool existing_known, files_ready, url_ready, ready, stopped;
    /* files */
    struct dir_watch changes;
    struct worker_job job;
    struct manifest_files files; /* as the worker has read them */
    struct err folder_err;
    char *folder_error; /* as it was reported; NULL: none */
    size_t left_out;    /* of too many, as it was reported */
    bool reading;
    /* the URL */
    struct http_pool *pool;
    struct http_call call;
    struct loop_timer http_timer;
    struct place *url;
    char *url_error; /* as it was reported; NULL: none */
};

/* Reports an error once, although each check finds it again. error NULL: there is none. */
static void report_once(char **reported, const char *what, const char *error)
{
    if (str_eq(error, *reported))
        return;
    if (error)
        log_error(mod, what, "error=" LOG_Q, LOG_QUOTE(error));
    free(*reported);
    *reported = xstrdup(error);
}

/* ---- reconciling ---- */

static bool is_called(const struct k8s_object_meta *a, const char *namespace_, const char *name)
{
    return str_eq(a->name, name) && str_eq(a->namespace, namespace_);
}

/* As on a kubelet: of several manifests of one name the last counts. */
static const struct desired *desired_of_name(const struct static_pods *s, const char *namespace_, const char *name,
                                             const struct place **ret_place)
{
    const struct desired *last = NULL;
    struct place *p;

    list_each(p, &s->places, struct place, node)
        for (size_t i = 0; i < p->pods_len; i++)
            if (is_called(k8s_object_metadata(p->pods[i].pod), namespace_, name)) {
                last = &p->pods[i];
                *ret_place = p;
            }
    return last;
}

/* A pod that only the runtime knows is ours if its name is. */
static bool has_to_go(const struct static_pods *s, const struct pod_view *existing)
{
    const struct place *p;
    const struct desired *w = desired_of_name(s, existing->namespace_, existing->name, &p);
    const struct k8s_pod *pod = existing->object ? existing->pod : existing->quarantined;

    if (pod && (!pod_is_static(pod) || !(str_eq(pod_source(pod), "http") ? s->url_ready : s->files_ready)))
        return false;
    if (!w)
        return pod;
    return existing->is_remnant || !str_eq(k8s_object_metadata(w->pod)->uid, existing->uid);
}

static struct static_origin place_origin(const struct static_pods *s, const struct place *p)
{
    return (struct static_origin){ .source = p == s->url ? "http" : "file",
                                   .place = p == s->url ? s->opts.url : p->name,
                                   .node_name = s->opts.node_name };
}

/* Adds a reference to pod, unless p has a pod of that name. */
static void place_keep(struct place *p, struct k8s_object *pod)
{
    const struct k8s_object_meta *meta = k8s_object_metadata(pod);

    for (size_t i = 0; i < p->pods_len; i++)
        if (is_called(k8s_object_metadata(p->pods[i].pod), meta->namespace, meta->name))
            return;
    p->pods = xrealloc(p->pods, (p->pods_len + 1) * sizeof(*p->pods));
    p->pods[p->pods_len++] = (struct desired){ .pod = k8s_object_ref(pod) };
}

/* The manifest or a part of it is unusable, and this process has never read a usable one: keeps the pods that were made
 * from it. */
static void place_adopt(const struct static_pods *s, struct place *p)
{
    const struct static_origin origin = place_origin(s, p);
    struct pod_view existing;

    for (size_t i = 0; s->opts.existing(s->opts.user, &i, &existing);)
        if (existing.object && !existing.is_remnant && static_pod_is_of(existing.pod, &origin))
            place_keep(p, existing.object);
    p->adopts = false;
}

/* A running pod keeps its UID if only the spelling of its manifest has changed. */
static void prefer_running(const struct static_pods *s, const struct place *p, struct desired *w)
{
    const struct static_origin origin = place_origin(s, p);
    struct pod_view existing;

    for (size_t i = 0; s->opts.existing(s->opts.user, &i, &existing);)
        if (existing.object && !existing.is_remnant && !str_eq(existing.uid, k8s_object_metadata(w->pod)->uid) &&
            static_pod_is_equivalent(existing.pod, K8S_OBJECT_AS(w->pod, k8s_pod), &origin)) {
            k8s_object_unref(w->pod);
            w->pod = k8s_object_ref(existing.object);
            return;
        }
}

/* Only one pod of a name runs at a time: the next one starts when the last has gone. */
static void start_pod(struct static_pods *s, struct desired *w)
{
    const struct k8s_object_meta *meta = k8s_object_metadata(w->pod);
    struct pod_view existing;
    bool exists = false;

    for (size_t i = 0; s->opts.existing(s->opts.user, &i, &existing);) {
        if (is_called(meta, existing.namespace_, existing.name) && !existing.is_abandoned && has_to_go(s, &existing))
            return;
        exists = exists || str_eq(existing.uid, meta->uid);
    }
    if (w->set && exists)
        return;
    w->set = true;
    s->opts.set(s->opts.user, w->pod);
}

static void reconcile(struct static_pods *s)
{
    struct pod_view existing;
    struct place *p;

    if (!s->existing_known)
        return;
    list_each(p, &s->places, struct place, node) {
        if (p->adopts || (p->error && !p->pods_len))
            place_adopt(s, p);
        for (size_t i = 0; i < p->pods_len; i++)
            if (!p->pods[i].set)
                prefer_running(s, p, &p->pods[i]);
    }
    for (size_t i = 0; s->opts.existing(s->opts.user, &i, &existing);)
        if (has_to_go(s, &existing))
            s->opts.remove(s->opts.user, existing.uid);
    list_each(p, &s->places, struct place, node)
        for (size_t i = 0; i < p->pods_len; i++) {
            struct desired *w = &p->pods[i];
            const struct k8s_object_meta *meta = k8s_object_metadata(w->pod);
            const struct place *by = NULL;
            bool ignored = desired_of_name(s, meta->namespace, meta->name, &by) != w;
            if (ignored && !w->ignored)
                log_warn(mod, "two manifests define the same pod; the one whose name sorts last is used",
                         "pod=%s/%s used=" LOG_Q " ignored=" LOG_Q, meta->namespace, meta->name, LOG_QUOTE(by->name),
                         LOG_QUOTE(p->name));
            w->ignored = ignored;
            if (!ignored)
                start_pod(s, w);
        }
    if (!s->ready && s->files_ready && s->url_ready) {
        s->ready = true;
        s->opts.ready(s->opts.user);
    }
}

void static_pods_reconcile(struct static_pods *s)
{
    s->existing_known = true;
    reconcile(s);
}

void static_pods_pod_gone(struct static_pods *s, const char *namespace_, const char *name)
{
    const struct place *p;

    if (desired_of_name(s, namespace_, name, &p))
        reconcile(s);
}

/* ---- places ---- */

static void place_forget(struct place *p)
{
    for (size_t i = 0; i < p->pods_len; i++)
        k8s_object_unref(p->pods[i].pod);
    free(p->pods);
    p->pods = NULL;
    p->pods_len = 0;
}

static struct place *place_free(struct place *p)
{
    list_remove(&p->node);
    place_forget(p);
    free(p->name);
    free(p->error);
    free(p);
    return NULL;
}

/* The URL comes before all files. */
static struct place *place_get(struct static_pods *s, const char *name)
{
    struct list *before = &s->places;
    struct place *p;

    list_each(p, &s->places, struct place, node) {
        if (str_eq(p->name, name))
            return p;
        if (p != s->url && before == &s->places && strcmp(p->name, name) > 0)
            before = &p->node;
    }
    p = NEW(struct place);
    p->name = xstrdup(name);
    list_push_back(before, &p->node);
    return p;
}

static int place_read(const struct static_pods *s, struct place *p, const struct buf *text, struct err *err)
{
    AUTO(manifest_done) struct manifest m = { .for_static_pods = true };
    struct place next = { .pods = NULL };
    struct static_origin origin = place_origin(s, p);
    int r = manifest_parse(&m, p->name, buf_str(text), text->len, err);

    for (size_t i = 0; i < strv_len(m.notes) && i < NOTES_MAX; i++)
        log_warn(mod, "a part of a manifest is ignored", "warning=" LOG_Q, LOG_QUOTE(m.notes[i]));
    origin.seen_wall_ns = clock_wall_ns();
    for (size_t i = 0; r == 0 && i < m.len; i++) {
        AUTO(k8s_object_unref) struct k8s_object *pod = NULL;
        struct err why = ERR_INIT;
        origin.text_hash = m.hashes[i];
        if (static_pod_make(m.objects[i], &origin, &pod, &why) == 0) {
            place_keep(&next, pod);
        } else if (i == 0) {
            r = err_set(err, why.code, "%s: %s", p->name, why.msg);
        } else {
            log_warn(mod, "a pod of a manifest is left unchanged", "path=" LOG_Q " error=" LOG_Q, LOG_QUOTE(p->name),
                     LOG_QUOTE(why.msg));
            m.is_partial = true;
        }
    }
    if (r == 0) {
        /* The first pod is valid. The others may be those of the invalid documents, and keep running. */
        for (size_t i = 1; m.is_partial && i < p->pods_len; i++)
            place_keep(&next, p->pods[i].pod);
        p->adopts = m.is_partial && (p->adopts || !p->pods_len);
        place_forget(p);
        p->pods = next.pods;
        p->pods_len = next.pods_len;
    } else {
        place_forget(&next);
    }
    return r;
}

/* An unusable manifest changes nothing. error NULL: it was read. */
static void place_take(struct static_pods *s, struct place *p, const struct buf *text, const char *error)
{
    uint64_t hash = error ? 0 : str_hash(text->data ? text->data : "", text->len);
    struct err err = ERR_INIT;

    if (!error && p->text_hash == hash)
        return;
    p->text_hash = hash;
    if (!error && place_read(s, p, text, &err) < 0)
        error = err.msg;
    report_once(&p->error, "cannot use a manifest; its pod is left unchanged", error);
}

/* ---- files ---- */

static void static_pods_on_worker(struct worker_job *job)
{
    struct static_pods *s = container_of(job, struct static_pods, job);

    err_clear(&s->folder_err);
    (void)dir_watch_add(&s->changes, s->opts.path);
    (void)manifest_files_read(s->opts.path, &s->files, &s->folder_err);
}

static void static_pods_on_read(struct worker_job *job)
{
    struct static_pods *s = container_of(job, struct static_pods, job);
    struct place *p;

    s->reading = false;
    if (s->stopped)
        return;
    report_once(&s->folder_error, "cannot read the manifests; static pods are left unchanged",
                s->folder_err.code ? s->folder_err.msg : NULL);
    if (s->files.left_out && !s->left_out)
        log_error(mod, "there are too many manifests; those whose names sort last are not used",
                  "used=%d left_out=%zu path=" LOG_Q, LIMIT_STATIC_MANIFESTS, s->files.left_out,
                  LOG_QUOTE(s->opts.path));
    s->left_out = s->files.left_out;
    for (size_t i = 0; !s->folder_err.code && i < s->files.len; i++) {
        const struct manifest_file *f = &s->files.items[i];
        p = place_get(s, f->path);
        p->found = true;
        place_take(s, p, &f->data, f->err.code ? f->err.msg : NULL);
    }
    list_each(p, &s->places, struct place, node) {
        if (!s->folder_err.code && !p->found && p != s->url)
            place_free(p);
        else
            p->found = false;
    }
    s->files_ready = s->files_ready || (!s->folder_err.code && manifest_files_are_complete(&s->files));
    manifest_files_done(&s->files);
    reconcile(s);
    dir_watch_wait(&s->changes, s->opts.file_check_ms);
}

static void files_read(struct dir_watch *w)
{
    struct static_pods *s = container_of(w, struct static_pods, changes);

    s->reading = true;
    worker_submit(s->loop, WORKER_DISK, &s->job, static_pods_on_worker, static_pods_on_read);
}

/* A new regular file is still being written, and its IN_CLOSE_WRITE follows. A new link is complete. */
static bool is_unfinished(struct dir_watch *w, const struct inotify_event *e)
{
    const struct static_pods *s = container_of(w, struct static_pods, changes);
    AUTO(free) char *path = e->mask & IN_CREATE ? xasprintf("%s/%s", s->opts.path, e->name) : NULL;
    struct stat st;

    return path && lstat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 1;
}

static const struct dir_watch_kind manifest_directory = {
    .name = mod,
    .events = IN_CREATE | IN_CLOSE_WRITE | IN_MOVE | IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF,
    .settle_ms = SETTLE_MS,
    .scan = files_read,
    .ignores = is_unfinished,
};

/* ---- the URL ---- */

static const char url_unreadable[] = "cannot read pods from the URL, retrying";

static void static_pods_on_http(struct http_call *call, const struct err *err)
{
    struct static_pods *s = container_of(call, struct static_pods, call);
    AUTO(free) char *status = xasprintf("%s: status %d", s->url->name, http_call_status(call));
    const struct buf *body = http_call_body(call);

    loop_timer_start(&s->http_timer, s->opts.http_check_ms);
    if (err->code || http_call_status(call) != 200) {
        report_once(&s->url_error, url_unreadable, err->code ? err->msg : status);
        return;
    }
    report_once(&s->url_error, url_unreadable, NULL);
    if (body->len) {
        place_take(s, s->url, body, NULL);
    } else { /* an empty answer removes the pods; an invalid one would not */
        place_forget(s->url);
        s->url->text_hash = 0;
    }
    s->url_ready = true;
    reconcile(s);
}

static void static_pods_on_http_timer(struct loop_timer *t)
{
    struct static_pods *s = container_of(t, struct static_pods, http_timer);
    struct err err = ERR_INIT;
    const struct http_request request = {
        .method = "GET",
        .url = s->opts.url,
        .headers = s->opts.headers,
        .headers_len = s->opts.headers_len,
        .total_timeout_ms = HTTP_TIMEOUT_MS,
        .redirects_max = 10,
        .body_max_bytes = LIMIT_POD_MANIFEST_BYTES,
    };

    if (http_call_start(&s->call, s->pool, &request, &err) == 0)
        return;
    report_once(&s->url_error, url_unreadable, err.msg);
    loop_timer_start(&s->http_timer, s->opts.http_check_ms);
}

/* ---- start and end ---- */

struct static_pods *static_pods_new(struct loop *loop, const struct static_pods_opts *opts)
{
    const struct http_pool_opts http = { .name = "static pods", .user_agent = "oarsman/" OARSMAN_VERSION };
    struct static_pods *s = NEW(struct static_pods);

    s->opts = *opts;
    s->loop = loop;
    list_init(&s->places);
    loop_timer_init(&s->http_timer, loop, "static pods", static_pods_on_http_timer);
    http_call_init(&s->call, NULL, NULL, static_pods_on_http);
    s->files_ready = str_empty(opts->path);
    s->url_ready = str_empty(opts->url);
    if (!s->files_ready) {
        dir_watch_init(&s->changes, loop, &manifest_directory, opts->path);
        files_read(&s->changes);
    }
    if (!s->url_ready) {
        AUTO(free) char *name = redact_url(opts->url);

        s->pool = http_pool_new(loop, &http);
        s->url = place_get(s, name);
        loop_timer_start(&s->http_timer, 0);
    }
    return s;
}

struct static_pods *static_pods_free(struct static_pods *s)
{
    struct place *p;

    if (!s)
        return NULL;
    s->stopped = true;
    if (s->reading)
        worker_drain(s->loop);
    dir_watch_done(&s->changes);
    loop_timer_stop(&s->http_timer);
    http_call_cancel(&s->call);
    http_pool_free(s->pool);
    manifest_files_done(&s->files);
    list_each(p, &s->places, struct place, node)
        place_free(p);
    free(s->folder_error);
    free(s->url_error);
    free(s);
    return NULL;
}
