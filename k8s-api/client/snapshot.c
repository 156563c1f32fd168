/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot.c - saves the objects of a watch, and restores them when the API server cannot be reached at the start.
 *
 * The file is {"version":1,"source":"HASH HASH…","items":[…]}. The first hash is of the watch's query, and the others
 * are of the cluster's CA certificates. One shared certificate is enough, so a snapshot survives their rotation.
 *
 * Objects are immutable, so a worker encodes them while the loop only holds references. An empty file in the run
 * directory records that a list has arrived in this boot; the snapshot cannot say so, because its write may be late.
 *
 * An urgent change may have to wait for the write rate, so its namespace gets a mark at once (k8s/watch_unsaved.h).
 *
 * A struct snapshot belongs to the client and outlives its watch. Its jobs run in order, so a watch that is stopped and
 * started again neither overtakes its own writes nor escapes their rate limit.
 */
#include "snapshot.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/worker.h"
#include "client_private.h"
#include "snapshot_items.h"
#include "snapshot_marks.h"

/* The write rates of one snapshot, to spare flash storage. */
static const struct {
    int64_t bytes_per_day;
    int64_t burst_bytes;  /* written without that limit after a quiet period */
    int64_t max_delay_ms; /* One namespace can fill a file, and must not keep all others out of it for ever. */
} snapshot_rates[SNAPSHOT_URGENCY_NR] = {
    [SNAPSHOT_ROUTINE] = { 10 * MIB, 2 * MIB, 6 * INT64_C(3600000) },
    [SNAPSHOT_URGENT] = { 1000 * MIB, 2 * MIB, 15 * INT64_C(60000) },
};

#define DAY_MS               INT64_C(86400000)
#define WRITE_OVERHEAD_BYTES (72 * KIB) /* two commits of ext4's journal, and their checkpoints */
#define CHUNK_BYTES          (64 * KIB)
#define PEM_BEGIN            "-----BEGIN CERTIFICATE-----"
#define HEAD_START           "{\"version\":1,\"source\":\""
#define TAIL                 "]}\n"

enum { VERSION = 1, SETTLE_MS = 1000, JOB_POLL_MS = 100, RETRY_MS = 10000, FLUSH_MS = 5000, OBJECTS_PER_ROUND = 500 };
enum { MARKS_MAX = 64 }; /* Between two saves. Beyond that, one mark stands for all namespaces. */

struct snapshots {
    char *dir, *run_dir;
    struct map by_name;
};

enum snapshot_state {
    SNAPSHOT_CLOSED,
    SNAPSHOT_WAITING,   /* The timer starts the restore. */
    SNAPSHOT_RESTORING, /* A worker reads the file, and the timer then delivers its objects. */
    SNAPSHOT_IDLE,
    SNAPSHOT_SAVING, /* The timer starts a write. */
};

struct snapshot {
    struct k8s_client *client;
    char *path, *temporary, *marker; /* constant, so workers may read them */
    const char *dir;
    char *query;
    enum k8s_kind_id kind;
    struct snapshot_owner owner;
    enum snapshot_state state;
    struct loop_timer timer;
    struct list jobs;             /* The first one is running. */
    struct snapshot_job *restore; /* Set while restoring. It is in jobs until the file has been read. */
    bool dirty, marked;
    bool (*is_urgent)(const struct k8s_object *before, const struct k8s_object *after);
    enum snapshot_urgency urgency; /* of the changes that are not saved */
    int64_t next_write_ms[SNAPSHOT_URGENCY_NR];
    char **marks; /* the restored ones, and those since the start of the last save; may be NULL */
};

struct snapshot_job {
    struct worker_job worker;
    struct list node;
    struct snapshot *snapshot;
    int (*run)(struct snapshot_job *job);
    void (*done)(struct snapshot_job *job);
    const struct json_type *type;
    enum k8s_kind_id kind;
    char *source;
    char **marks;
    struct k8s_object **objects;
    size_t len, cap, delivered, written_bytes;
    struct snapshot_omissions omissions;
    enum snapshot_urgency urgency;
    bool found;
    struct err err;
};

/* ---- on a worker ---- */

struct snapshot_file {
    struct snapshot_job *job;
    int fd;
    struct buf pending;
};

static void snapshot_file_flush(struct snapshot_file *file)
{
    struct snapshot_job *job = file->job;

    if (!job->err.code) {
        job->written_bytes += file->pending.len;
        (void)file_write_all(file->fd, file->pending.data, file->pending.len, &job->err);
    }
    buf_clear(&file->pending);
}

static void snapshot_file_append(void *user, const char *text, size_t len)
{
    struct snapshot_file *file = user;

    buf_add(&file->pending, text, len);
    if (file->pending.len >= CHUNK_BYTES)
        snapshot_file_flush(file);
}

static int write_objects(struct snapshot_job *job, int fd)
{
    struct snapshot_file file = { .job = job, .fd = fd, .pending = BUF_TEXT };

    buf_printf(&file.pending, HEAD_START "%s\",\"items\":[", job->source);
    const struct snapshot_items items = { .kind = job->kind,
                                          .objects = job->objects,
                                          .len = job->len,
                                          .max_bytes = LIMIT_K8S_LIST_BYTES - file.pending.len - strlen(TAIL),
                                          .write = snapshot_file_append,
                                          .user = &file };

    job->omissions = snapshot_items_write(&items);
    buf_puts(&file.pending, TAIL);
    snapshot_file_flush(&file);
    buf_done(&file.pending);
    return job->err.code;
}

static int sync_snapshot_dir(struct snapshot_job *job)
{
    AUTO(close) int fd = open(job->snapshot->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return err_errno(&job->err, errno, "sync the directory");
    if (fsync(fd) < 0)
        return err_errno(&job->err, errno, "sync the directory");
    return 0;
}

/* file_write_atomic() would need the whole text in memory. */
static int run_snapshot_save(struct snapshot_job *job)
{
    const struct snapshot *s = job->snapshot;

    if (path_mkdirs_parent(s->path, 0700, &job->err) < 0)
        return job->err.code;
    if (path_unlink(s->temporary, &job->err) < 0)
        return job->err.code;
    AUTO(close) int fd = open(s->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r = fd < 0 ? err_errno(&job->err, errno, "create") : write_objects(job, fd);
    if (r == 0) {
        if (fsync(fd) < 0)
            r = err_errno(&job->err, errno, "replace");
    }
    if (r == 0) {
        if (rename(s->temporary, s->path) < 0)
            r = err_errno(&job->err, errno, "replace");
    }
    if (r < 0) {
        (void)unlink(s->temporary);
        return r;
    }
    if (sync_snapshot_dir(job) < 0)
        return job->err.code;
    return snapshot_marks_clear(s->path, &job->err);
}

/* A snapshot that cannot be marked must not be restored. */
static int run_snapshot_mark(struct snapshot_job *job)
{
    if (snapshot_marks_add(job->snapshot->path, job->marks[0], &job->err) < 0)
        (void)unlink(job->snapshot->path);
    return sync_snapshot_dir(job);
}

static int run_snapshot_discard(struct snapshot_job *job)
{
    if (path_unlink(job->snapshot->path, &job->err) < 0)
        return job->err.code;
    return snapshot_marks_clear(job->snapshot->path, &job->err);
}

static const char *namespace_of_object(enum k8s_kind_id kind, const struct k8s_object *object)
{
    const struct k8s_object_id id = k8s_object_id(object);

    return str_or(kind == K8S_KIND_NAMESPACE ? id.name : id.namespace, SNAPSHOT_MARK_ALL);
}

static int job_take_object(void *user, struct k8s_object *object, struct err *err)
{
    struct snapshot_job *job = user;

    if (job->kind != K8S_KIND_NETWORK_POLICY &&
        snapshot_marks_cover(job->marks, namespace_of_object(job->kind, object))) {
        k8s_object_unref(object);
        return 0;
    }
    job->objects = xgrow(job->objects, &job->cap, job->len + 1, sizeof(struct k8s_object *));
    job->objects[job->len++] = object;
    return str_empty(k8s_object_id(object).name) ? err_set(err, -EINVAL, "an object has no name") : 0;
}

bool snapshot_sources_match(const char *a, const char *b)
{
    AUTO(strv_free) char **x = strv_split(a, ' '), **y = strv_split(b, ' ');

    if (!x[0] || !str_eq(x[0], y[0]))
        return false;
    for (char **certificate = x + 1; *certificate; certificate++)
        if (strv_has(y + 1, *certificate))
            return true;
    return false;
}

static int parse_snapshot(void *user, const char *text, size_t len, struct err *err)
{
    struct snapshot_job *job = user;
    struct k8s_list list;

    if (!str_has_prefix(text, HEAD_START) || !strchr(text + strlen(HEAD_START), '"'))
        return err_set(err, -EINVAL, "the header is invalid");
    AUTO(free) char *source = xstrndup(text + strlen(HEAD_START), strcspn(text + strlen(HEAD_START), "\""));
    if (!snapshot_sources_match(source, job->source))
        return err_set(err, -ENOTSUP, "it is from another cluster or query");
    AUTO(k8s_list_decoder_free) struct k8s_list_decoder *d = k8s_list_decoder_new(job->type, job_take_object, job);
    if (k8s_list_decoder_feed(d, text, len, err) < 0)
        return err->code;
    if (k8s_list_decoder_finish(d, &list, err) < 0)
        return err->code;
    job->found = true;
    return 0;
}

static int run_snapshot_load(struct snapshot_job *job)
{
    const struct state_file file = { .path = job->snapshot->path,
                                     .max_bytes = LIMIT_K8S_LIST_BYTES,
                                     .version = VERSION,
                                     .flags = STATE_FILE_CACHE,
                                     .parse = parse_snapshot,
                                     .user = job };

    if (snapshot_marks_list(job->snapshot->path, &job->marks, &job->err) < 0)
        return job->err.code;
    return state_file_load(&file, &job->err) < 0 ? job->err.code : 0;
}

static void job_on_worker(struct worker_job *worker)
{
    struct snapshot_job *job = container_of(worker, struct snapshot_job, worker);

    if (!job->err.code)
        (void)job->run(job);
}

/* ---- jobs ---- */

/* The CA identifies a cluster better than the URL does, which may be that of a local load balancer. */
static char *format_source(const struct snapshot *s, struct err *err)
{
    const struct k8s_access *access = s->client->access;
    AUTO(buf_done) struct buf bundle = BUF_INIT(LIMIT_KUBECONFIG_BYTES), source = BUF_TEXT;

    if (identity_read_part(access->identity, IDENTITY_CA, &bundle, err) < 0)
        return NULL;
    buf_printf(&source, "%016" PRIx64, str_hash(s->query, strlen(s->query)));
    for (const char *at = buf_str(&bundle); (at = strstr(at, PEM_BEGIN));) {
        at += strlen(PEM_BEGIN);
        buf_printf(&source, " %016" PRIx64, str_hash(at, strcspn(at, "-")));
    }
    if (!strchr(source.data, ' '))
        buf_printf(&source, " %016" PRIx64, str_hash(access->server, strlen(access->server)));
    return buf_take(&source);
}

static struct snapshot_job *job_new(struct snapshot *s, int (*run)(struct snapshot_job *),
                                    void (*done)(struct snapshot_job *))
{
    struct snapshot_job *job = NEW(struct snapshot_job);

    job->snapshot = s;
    job->run = run;
    job->done = done;
    job->type = s->owner.type;
    job->kind = s->kind;
    job->marks = strv_new();
    if (run == run_snapshot_save || run == run_snapshot_load)
        job->source = format_source(s, &job->err);
    return job;
}

static void job_free(struct snapshot_job *job)
{
    for (size_t i = 0; i < job->len; i++)
        k8s_object_unref(job->objects[i]);
    free(job->objects);
    free(job->source);
    strv_free(job->marks);
    free(job);
}

static void job_on_done(struct worker_job *worker)
{
    struct snapshot_job *job = container_of(worker, struct snapshot_job, worker);
    struct snapshot *s = job->snapshot;

    list_remove(&job->node);
    struct snapshot_job *next = list_first(&s->jobs, struct snapshot_job, node);
    if (next)
        worker_submit(s->client->loop, WORKER_DISK, &next->worker, job_on_worker, job_on_done);
    if (job->err.code) {
        if (log_is_news(clock_boot_ms(), "snapshot %s %d", s->path, job->err.code))
            log_warn("state", job->run == run_snapshot_load ? "cannot read a snapshot" : "cannot update a snapshot",
                     "path=" LOG_Q " error=" LOG_Q, LOG_QUOTE(s->path), LOG_QUOTE(job->err.msg));
    }
    job->done(job);
}

static void job_submit(struct snapshot_job *job)
{
    struct snapshot *s = job->snapshot;
    const bool first = list_empty(&s->jobs);

    list_push_back(&s->jobs, &job->node);
    if (first)
        worker_submit(s->client->loop, WORKER_DISK, &job->worker, job_on_worker, job_on_done);
}

/* ---- restoring ---- */

static void snapshot_set_state(struct snapshot *s, enum snapshot_state state)
{
    struct snapshot_job *restore = TAKE_PTR(s->restore);

    if (restore && !list_linked(&restore->node))
        job_free(restore);
    loop_timer_stop(&s->timer);
    s->state = state;
}

static void on_loaded(struct snapshot_job *job)
{
    struct snapshot *s = job->snapshot;

    if (s->restore != job) {
        job_free(job);
    } else if (job->found) {
        strv_free(s->marks);
        s->marks = TAKE_PTR(job->marks);
        loop_timer_start(&s->timer, 0);
    } else {
        snapshot_set_state(s, job->err.code && job->err.code != -ENOTSUP ? SNAPSHOT_WAITING : SNAPSHOT_IDLE);
        snapshot_restore_in(s, RETRY_MS);
    }
}

static void deliver_objects(struct snapshot *s)
{
    struct snapshot_job *job = s->restore;

    for (size_t i = 0; i < OBJECTS_PER_ROUND && job->delivered < job->len; i++) {
        AUTO(k8s_object_unref) struct k8s_object *object = k8s_object_ref(job->objects[job->delivered++]);

        s->owner.on_object(s->owner.user, object);
        if (s->state != SNAPSHOT_RESTORING)
            return;
    }
    if (job->delivered < job->len) {
        loop_timer_start(&s->timer, 0);
        return;
    }
    snapshot_set_state(s, SNAPSHOT_IDLE);
    s->owner.on_restored(s->owner.user, path_presence(s->marker, NULL) != PATH_ABSENT);
}

void snapshot_restore_in(struct snapshot *s, int64_t delay_ms)
{
    if (!s || s->state != SNAPSHOT_WAITING)
        return;
    if (delay_ms < 0)
        loop_timer_stop(&s->timer);
    else
        loop_timer_start(&s->timer, delay_ms);
}

/* An empty file needs no block, so this works in a full run directory. Each change retries a failure. */
static void mark_listed(struct snapshot *s)
{
    if (s->marked)
        return;
    if (path_mkdirs_parent(s->marker, 0700, NULL) != 0)
        return;
    if (file_write_atomic(AT_FDCWD, s->marker, "", 0, 0600, 0, NULL) == 0)
        s->marked = true;
}

void snapshot_supersede(struct snapshot *s)
{
    if (!s || s->state == SNAPSHOT_SAVING)
        return;
    snapshot_set_state(s, SNAPSHOT_IDLE);
    mark_listed(s);
}

/* ---- saving ---- */

int64_t snapshot_next_write_ms(enum snapshot_urgency urgency, int64_t previous_ms, int64_t now_ms, size_t bytes)
{
    const int64_t bytes_per_day = snapshot_rates[urgency].bytes_per_day;
    const int64_t oldest_ms = now_ms - snapshot_rates[urgency].burst_bytes * DAY_MS / bytes_per_day;
    const int64_t start_ms = previous_ms > oldest_ms ? previous_ms : oldest_ms;
    const int64_t next_ms = start_ms + (int64_t)(bytes + WRITE_OVERHEAD_BYTES) * DAY_MS / bytes_per_day;
    const int64_t latest_ms = now_ms + snapshot_rates[urgency].max_delay_ms;

    return next_ms < latest_ms ? next_ms : latest_ms;
}

/* The extra millisecond for each object keeps a large write away from the owner's work on the same change. */
static void save_in(struct snapshot *s, enum snapshot_urgency urgency, int64_t delay_ms)
{
    if (!s->dirty || urgency > s->urgency)
        s->urgency = urgency;
    s->dirty = true;
    loop_timer_start(&s->timer, delay_ms + (int64_t)map_len(s->owner.objects));
}

static void log_omitted_objects(const struct snapshot *s, const struct snapshot_omissions *omissions)
{
    if (!omissions->largest)
        return;
    if (!log_is_news(clock_boot_ms(), "snapshot share %s", s->path))
        return;
    const struct k8s_object_id id = k8s_object_id(omissions->largest);
    AUTO(free) char *name = xasprintf("%s/%s", str_or(id.namespace, ""), str_or(id.name, ""));

    log_warn("state", "some objects do not fit into their namespace's share of a snapshot, and are left out",
             "path=" LOG_Q " objects=%zu largest=" LOG_Q, LOG_QUOTE(s->path), omissions->objects, LOG_QUOTE(name));
}

static void on_snapshot_saved(struct snapshot_job *job)
{
    struct snapshot *s = job->snapshot;
    int64_t *next_write_ms = &s->next_write_ms[job->urgency];

    log_omitted_objects(s, &job->omissions);
    *next_write_ms = snapshot_next_write_ms(job->urgency, *next_write_ms, clock_boot_ms(), job->written_bytes);
    /* A failure has hardly written anything, so its retry need not wait for long. */
    if (job->err.code && s->state == SNAPSHOT_SAVING)
        save_in(s, SNAPSHOT_URGENT, RETRY_MS);
    job_free(job);
}

static void save_changes(struct snapshot *s)
{
    struct k8s_object *object;

    if (!s->dirty)
        return;
    s->dirty = false;
    s->marks = strv_free(s->marks);
    mark_listed(s);
    struct snapshot_job *job = job_new(s, run_snapshot_save, on_snapshot_saved);
    job->urgency = s->urgency;
    job->objects = xcalloc(map_len(s->owner.objects) + 1, sizeof(struct k8s_object *));
    map_each(object, s->owner.objects)
        job->objects[job->len++] = k8s_object_ref(object);
    job_submit(job);
}

void snapshot_mark_unsaved(struct snapshot *s, const char *namespace_)
{
    if (!s || snapshot_marks_cover(s->marks, namespace_))
        return;
    if (!s->marks)
        s->marks = strv_new();
    const bool has_own_mark = strv_len(s->marks) < MARKS_MAX && !strchr(namespace_, '/');
    const char *mark = has_own_mark ? namespace_ : SNAPSHOT_MARK_ALL;
    struct snapshot_job *job = job_new(s, run_snapshot_mark, job_free);
    int64_t *next_write_ms = &s->next_write_ms[SNAPSHOT_URGENT];

    strv_push(&s->marks, mark);
    strv_push(&job->marks, mark);
    job_submit(job);
    *next_write_ms = snapshot_next_write_ms(SNAPSHOT_URGENT, *next_write_ms, clock_boot_ms(), 0);
}

bool snapshot_is_unsaved(const struct snapshot *s, const char *namespace_)
{
    return s && snapshot_marks_cover(s->marks, namespace_);
}

/* The difference between the first list and the file is not known. A later list ends the marks of missed changes. */
void snapshot_start_saving(struct snapshot *s)
{
    if (!s)
        return;
    if (s->state == SNAPSHOT_SAVING && !s->marks)
        return;
    if (s->state != SNAPSHOT_SAVING && s->is_urgent)
        snapshot_mark_unsaved(s, SNAPSHOT_MARK_ALL);
    s->state = SNAPSHOT_SAVING;
    save_in(s, SNAPSHOT_URGENT, s->is_urgent ? 0 : SETTLE_MS);
}

static const struct json_field *find_embedded_field(const struct json_type *type, const char *key)
{
    size_t len;
    const struct json_field *fields = type->fields(&len);

    for (size_t i = 0; i < len; i++)
        if (fields[i].storage == JSON_IN_PLACE && str_eq(fields[i].key, key))
            return &fields[i];
    return NULL;
}

static uint64_t hash_without_version(const struct k8s_object *object)
{
    const struct json_type *type = k8s_object_type(object);
    const struct json_field *metadata = find_embedded_field(type, "metadata");
    const struct json_field *version = metadata ? find_embedded_field(metadata->type, "resourceVersion") : NULL;
    AUTO(free) char *copy = memcpy(xmalloc(type->size), k8s_object_get(object), type->size);

    if (version)
        memset(copy + metadata->offset + version->offset, 0, sizeof(const char *));
    return json_hash(type, copy);
}

void snapshot_changed(struct snapshot *s, const struct k8s_object *before, const struct k8s_object *after)
{
    if (!s || s->state != SNAPSHOT_SAVING)
        return;
    mark_listed(s);
    const bool is_urgent = s->is_urgent && s->is_urgent(before, after);
    const enum snapshot_urgency urgency = is_urgent ? SNAPSHOT_URGENT : SNAPSHOT_ROUTINE;
    const bool is_scheduled = s->dirty && urgency <= s->urgency;
    if (is_scheduled && !is_urgent)
        return;
    if (before && after && hash_without_version(before) == hash_without_version(after))
        return;
    if (is_urgent)
        snapshot_mark_unsaved(s, namespace_of_object(s->kind, after ? after : before));
    if (!is_scheduled)
        save_in(s, urgency, SETTLE_MS);
}

void snapshots_certificates_changed(struct snapshots *all)
{
    struct snapshot *s;

    if (!all)
        return;
    map_each(s, &all->by_name)
        if (s->state == SNAPSHOT_SAVING)
            save_in(s, SNAPSHOT_URGENT, SETTLE_MS);
}

/* ---- lifecycle ---- */

static void snapshot_on_timer(struct loop_timer *t)
{
    struct snapshot *s = container_of(t, struct snapshot, timer);
    const int64_t now_ms = clock_boot_ms();

    if (s->state == SNAPSHOT_WAITING) {
        s->state = SNAPSHOT_RESTORING;
        s->restore = job_new(s, run_snapshot_load, on_loaded);
        job_submit(s->restore);
    } else if (s->state == SNAPSHOT_RESTORING) {
        deliver_objects(s);
    } else if (now_ms < s->next_write_ms[s->urgency]) {
        loop_timer_start(t, s->next_write_ms[s->urgency] - now_ms);
    } else if (!list_empty(&s->jobs)) {
        loop_timer_start(t, JOB_POLL_MS);
    } else {
        save_changes(s);
    }
}

struct snapshot *snapshot_open(struct k8s_client *client, const struct k8s_watch_opts *opts,
                               const struct snapshot_owner *owner)
{
    struct snapshots *all = client->snapshots;

    if (!all || !opts->snapshot)
        return NULL;
    struct snapshot *s = map_get(&all->by_name, opts->snapshot);
    if (!s) {
        s = NEW(struct snapshot);
        s->client = client;
        s->dir = all->dir;
        s->path = xasprintf("%s/%s.json", all->dir, opts->snapshot);
        s->temporary = xasprintf("%s/.%s.json.tmp", all->dir, opts->snapshot);
        s->marker = xasprintf("%s/%s.listed", all->run_dir, opts->snapshot);
        s->next_write_ms[SNAPSHOT_ROUTINE] = s->next_write_ms[SNAPSHOT_URGENT] = INT64_MIN;
        list_init(&s->jobs);
        loop_timer_init(&s->timer, client->loop, "snapshot", snapshot_on_timer);
        (void)map_put(&all->by_name, opts->snapshot, s);
    }
    assert(s->state == SNAPSHOT_CLOSED);
    s->state = SNAPSHOT_WAITING;
    s->owner = *owner;
    s->kind = opts->kind;
    s->is_urgent = opts->snapshot_is_urgent;
    s->query = xasprintf("%s\n%s\n%s\n%s", k8s_kinds[opts->kind].plural, str_or(opts->namespace, ""),
                         str_or(opts->field_selector, ""), str_or(opts->label_selector, ""));
    return s;
}

void snapshot_close(struct snapshot *s, bool discard)
{
    if (!s)
        return;
    if (discard)
        job_submit(job_new(s, run_snapshot_discard, job_free));
    else
        save_changes(s);
    s->dirty = false;
    s->marks = strv_free(s->marks);
    snapshot_set_state(s, SNAPSHOT_CLOSED);
    free(TAKE_PTR(s->query));
}

void k8s_watch_enable_snapshots(struct k8s_client *client, const char *dir, const char *run_dir)
{
    client->snapshots = NEW(struct snapshots);
    client->snapshots->dir = xstrdup(dir);
    client->snapshots->run_dir = xstrdup(run_dir);
}

void k8s_watch_flush_snapshots(struct k8s_client *client)
{
    const int64_t until_ms = clock_boot_ms() + FLUSH_MS;
    struct snapshot *s;

    if (!client->snapshots)
        return;
    map_each(s, &client->snapshots->by_name)
        save_changes(s);
    map_each(s, &client->snapshots->by_name)
        while (!list_empty(&s->jobs) && clock_boot_ms() < until_ms)
            (void)loop_once(client->loop, 100);
}

static void snapshot_free(struct snapshot *s)
{
    while (!list_empty(&s->jobs))
        (void)loop_once(s->client->loop, -1);
    free(s->path);
    free(s->temporary);
    free(s->marker);
    free(s);
}

void snapshots_free(struct snapshots *all)
{
    if (!all)
        return;
    map_destroy(&all->by_name, snapshot_free);
    free(all->dir);
    free(all->run_dir);
    free(all);
}
