/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A pass lists the directory, loads the archives that are not loaded one after the other, and then removes the pins of
 * archives that have gone. A change in the directory or a timer starts the next pass.
 */
#include "preload.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/dir_watch.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "images.h"
#include "rt/wait.h"

enum {
    SETTLE_MS = 200,
    UNWATCHED_PERIOD_MS = 10 * 1000, /* The directory is absent. */
    WATCHED_PERIOD_MS = 60 * 1000,   /* New links and directories cause no event. */
    RETRY_FAILED_MS = 10 * 60 * 1000,
    STARTING_MAX_MS = 10 * 60 * 1000, /* A hung mount must not keep pods from starting for ever. */
};

struct preload {
    struct images *images;
    char *dir;
    struct dir_watch changes;
    struct loop_timer starting;
    struct fiber *pass; /* the running or the last one, or NULL */
    bool unreadable;
    char **failed; /* The stamps of the archives that could not be loaded. */
    int64_t failed_boot_ms;
};

struct archive_listing {
    struct preload *preload; /* The worker uses only its directory and watch. */
    char **stamps;
    bool has_pins, watched;
};

struct loaded_archive {
    size_t images;
    char **entries; /* "ID NAME", once for each name. An image without a tag has its ID as its name. */
};

/* ---- Pins ---- */

static const char *after_word(const char *text)
{
    const char *space = strchr(text, ' ');

    return space ? space + 1 : "";
}

static const char *archive_name(const char *stamp)
{
    return after_word(after_word(stamp));
}

static const char *pin_stamp(const char *pin)
{
    return after_word(after_word(str_or(pin, "")));
}

static bool stamp_is_current(const char *pinned, char *const *stamps, char *const *failed)
{
    for (; *stamps; stamps++)
        if (str_eq(*stamps, pinned) ||
            (str_eq(archive_name(*stamps), archive_name(pinned)) && strv_has(failed, *stamps)))
            return true;
    return false;
}

char **preload_current_pins(const struct stored_image *image, char *const *stamps, char *const *failed)
{
    char **pins = strv_new();

    for (size_t i = 0; i < image->record.pins.len; i++) {
        const char *pin = str_or(image->record.pins.items[i], "");

        if (stamp_is_current(pin_stamp(pin), stamps, failed))
            strv_push(&pins, pin);
    }
    return pins;
}

/* A name may have moved to a pulled image or to another archive's. It is lost if that archive has gone. */
static bool name_is_available(const struct image_set *images, const char *pin, char *const *stamps)
{
    AUTO(free) char *name = xstrndup(after_word(pin), strcspn(after_word(pin), " "));
    const struct stored_image *holder = image_set_find(images, name);
    AUTO(strv_free) char **current = holder ? preload_current_pins(holder, stamps, NULL) : NULL;

    return holder && (current[0] || !holder->record.pins.len);
}

bool preload_is_loaded(const struct image_set *images, const char *stamp, char *const *stamps)
{
    uint64_t expected = 0, found = 0;

    for (size_t i = 0; i < images->len; i++)
        for (size_t k = 0; k < images->items[i]->record.pins.len; k++) {
            const char *pin = str_or(images->items[i]->record.pins.items[k], "");

            if (!str_eq(pin_stamp(pin), stamp) || !name_is_available(images, pin, stamps))
                continue;
            AUTO(free) char *count = xstrndup(pin, strcspn(pin, " "));
            if (str_to_u64(count, UINT64_MAX, &expected) == 0)
                found++;
        }
    return found > 0 && found >= expected;
}

/* ---- Loading and pinning ---- */

/* The store's images change while it is written, so all amendments are prepared first. After an error, the next pass
 * finds the pins missing and tries again. */
static void write_pins(struct store *store, const struct image_set *amendments)
{
    for (size_t i = 0; i < amendments->len; i++) {
        struct err err = ERR_INIT;

        if (store_add(store, amendments->items[i], &err) < 0)
            log_warn("image", "cannot record which images are preloaded", "error=" LOG_Q, LOG_QUOTE(err.msg));
    }
}

static void pin_images(struct preload *p, char *const *stamps, const char *stamp, char *const *entries)
{
    const struct image_set *images = &p->images->store.images;
    AUTO(image_set_done) struct image_set amendments = image_set_new(images->len);

    for (size_t i = 0; i < images->len; i++) {
        AUTO(strv_free) char **pins = preload_current_pins(images->items[i], stamps, p->failed);
        const size_t before = strv_len(pins);

        for (char *const *entry = entries; *entry; entry++) {
            AUTO(free) char *pin = xasprintf("%zu %s %s", strv_len(entries), after_word(*entry), stamp);

            if (str_has_prefix(*entry, images->items[i]->record.id) && !strv_has(pins, pin))
                strv_push(&pins, pin);
        }
        if (strv_len(pins) > before)
            amendments.items[amendments.len++] = stored_image_amendment(images->items[i], NULL, pins);
    }
    write_pins(&p->images->store, &amendments);
}

static void remove_stale_pins(struct preload *p, char *const *stamps)
{
    const struct image_set *images = &p->images->store.images;
    AUTO(image_set_done) struct image_set amendments = image_set_new(images->len);

    for (size_t i = 0; i < images->len; i++) {
        AUTO(strv_free) char **pins = preload_current_pins(images->items[i], stamps, p->failed);

        if (strv_len(pins) < images->items[i]->record.pins.len)
            amendments.items[amendments.len++] = stored_image_amendment(images->items[i], NULL, pins);
    }
    write_pins(&p->images->store, &amendments);
}

static void preload_record_failure(struct preload *p, const char *stamp, const char *reason)
{
    log_warn("image", "cannot preload an image archive", "dir=" LOG_Q " file=" LOG_Q " error=" LOG_Q, LOG_QUOTE(p->dir),
             LOG_QUOTE(archive_name(stamp)), LOG_QUOTE(reason));
    if (!p->failed[0])
        p->failed_boot_ms = clock_boot_ms();
    strv_push(&p->failed, stamp);
}

static void copy_loaded_names(void *user, const void *result)
{
    struct loaded_archive *archive = user;
    const struct rt_loaded_list *loaded = result;

    archive->images = loaded->len;
    for (size_t i = 0; i < loaded->len; i++) {
        const struct rt_loaded *item = &loaded->items[i];

        for (size_t k = 0; k == 0 || k < item->names.len; k++) {
            AUTO(free)
            char *entry = xasprintf("%s %s", item->image.id, item->names.len ? item->names.items[k] : item->image.id);

            if (!strv_has(archive->entries, entry))
                strv_push(&archive->entries, entry);
        }
    }
}

static void load_archive(struct preload *p, char *const *stamps, const char *stamp)
{
    AUTO(free) char *path = xasprintf("%s/%s", p->dir, archive_name(stamp));
    const struct rt_load_request request = { .path = path, .with_digests = true };
    struct loaded_archive archive = { .entries = strv_new() };
    struct err err = ERR_INIT;
    struct rt_wait wait;

    rt_wait_init(&wait, 0, copy_loaded_names, &archive);
    const int r = rt_wait(&wait, rt_images_load(&p->images->base, &request, &wait.call), &err);
    AUTO(strv_free) char **entries = archive.entries;
    if (fiber_is_cancelled())
        return;
    if (archive.images == 0) {
        preload_record_failure(p, stamp, r < 0 ? err.msg : "it has no images");
        return;
    }

    log_info("image", "preloaded an image archive", "file=" LOG_Q " images=%zu", LOG_QUOTE(archive_name(stamp)),
             archive.images);
    pin_images(p, stamps, stamp, entries);
    if (p->images->pulled)
        p->images->pulled(p->images->pulled_user);
}

static void load_archives(struct preload *p, char *const *stamps)
{
    if (p->failed[0] && clock_boot_ms() - p->failed_boot_ms >= RETRY_FAILED_MS) {
        (void)strv_free(p->failed);
        p->failed = strv_new();
    }

    for (char *const *stamp = stamps; *stamp && !fiber_is_cancelled(); stamp++) {
        if (!strv_has(p->failed, *stamp) && !preload_is_loaded(&p->images->store.images, *stamp, stamps))
            load_archive(p, stamps, *stamp);
    }
    if (!fiber_is_cancelled())
        remove_stale_pins(p, stamps);
}

/* ---- The directory ---- */

/* Hidden files and the usual names of unfinished downloads are skipped. Everything else should be an archive, or a
 * directory with an OCI layout, so that a file that is neither gets a warning. */
static int add_archive(int dirfd, const char *name, void *user)
{
    struct archive_listing *l = user;
    AUTO(free) char *index = xasprintf("%s/index.json", name);
    struct stat st;

    if (name[0] == '.' || str_has_suffix(name, ".tmp") || str_has_suffix(name, ".part") || str_eq(name, "lost+found"))
        return 0;
    if (fstatat(dirfd, name, &st, 0) < 0) /* Loading reports the error, and the pins of a dangling link stay. */
        st = (struct stat){ .st_mode = S_IFREG };
    if (S_ISDIR(st.st_mode))
        (void)fstatat(dirfd, index, &st, 0); /* Without that file, loading reports the error. */
    else if (!S_ISREG(st.st_mode))
        return 0;
    strv_pushf(&l->stamps, "%" PRId64 " %" PRId64 ".%09ld %s", (int64_t)st.st_size, (int64_t)st.st_mtim.tv_sec,
               st.st_mtim.tv_nsec, name);
    return strv_len(l->stamps) > LIMIT_IMAGE_PRELOAD_ARCHIVES ? -E2BIG : 0;
}

static int compare_archive_names(const void *a, const void *b)
{
    return strcmp(archive_name(*(char *const *)a), archive_name(*(char *const *)b));
}

static int list_archives(void *request, struct err *err)
{
    struct archive_listing *l = request;
    struct preload *p = l->preload;
    struct stat st;

    l->watched = dir_watch_add(&p->changes, p->dir);
    const int rc = path_each(p->dir, add_archive, l, err);
    if (rc == -E2BIG)
        return err_set(err, rc, "it has more than %d archives", LIMIT_IMAGE_PRELOAD_ARCHIVES);
    if (rc < 0)
        return rc;
    /* A disk that is mounted late must not cost the images their pins. */
    if (l->has_pins && !l->stamps[0] && stat(p->dir, &st) < 0)
        return err_errno(err, errno, "its images stay pinned");
    qsort(l->stamps, strv_len(l->stamps), sizeof(*l->stamps), compare_archive_names);
    return 0;
}

/* ---- A pass ---- */

static bool has_pinned_image(const struct image_set *images)
{
    for (size_t i = 0; i < images->len; i++) {
        if (images->items[i]->detail.image.pinned)
            return true;
    }
    return false;
}

static void run_pass(void *user)
{
    struct preload *p = user;
    struct store *store = &p->images->store;
    struct err err = ERR_INIT;

    if (store_refresh(store, &err) < 0)
        return;

    struct archive_listing listing = { .preload = p,
                                       .stamps = strv_new(),
                                       .has_pins = has_pinned_image(&store->images) };
    const int r = fiber_run_on_worker(WORKER_DISK, list_archives, &listing, &err);
    AUTO(strv_free) char **stamps = listing.stamps;
    if (r == 0)
        load_archives(p, stamps);
    if (fiber_is_cancelled())
        return;

    if (r < 0 && !p->unreadable)
        log_warn("image", "cannot read the preload directory", "dir=" LOG_Q " error=" LOG_Q, LOG_QUOTE(p->dir),
                 LOG_QUOTE(err.msg));
    p->unreadable = r < 0;

    dir_watch_wait(&p->changes, listing.watched ? WATCHED_PERIOD_MS : UNWATCHED_PERIOD_MS);
    loop_timer_stop(&p->starting);
    store_notify(store);
}

/* Scans never overlap, so the last pass has ended. */
static void start_pass(struct dir_watch *w)
{
    struct preload *p = container_of(w, struct preload, changes);

    (void)fiber_free(p->pass);
    p->pass = fiber_start(p->images->loop, "image preload", run_pass, p);
}

static const struct dir_watch_kind preload_directory = {
    .name = "image",
    .events = IN_CLOSE_WRITE | IN_MOVE | IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF,
    .settle_ms = SETTLE_MS,
    .scan = start_pass,
};

/* ---- Start and end ---- */

static void on_starting_too_long(struct loop_timer *t)
{
    struct preload *p = container_of(t, struct preload, starting);

    log_warn("image", "pods start before all images are preloaded", "dir=" LOG_Q " waited_s=%d", LOG_QUOTE(p->dir),
             STARTING_MAX_MS / 1000);
    store_notify(&p->images->store);
}

bool preload_delays(const struct preload *p, const char *image)
{
    if (!p || !loop_timer_running(&p->starting))
        return false;
    const struct stored_image *stored = image_set_find(&p->images->store.images, image);
    return !stored || stored->detail.image.pinned;
}

void rt_images_preload(struct rt_images *images, const char *dir)
{
    struct images *m = container_of(images, struct images, base);
    struct preload *p = m->preload = NEW(struct preload);

    p->images = m;
    p->dir = xstrdup(dir);
    p->failed = strv_new();
    loop_timer_init(&p->starting, m->loop, "first preload pass", on_starting_too_long);
    loop_timer_start(&p->starting, STARTING_MAX_MS);
    dir_watch_init(&p->changes, m->loop, &preload_directory, p->dir);
    dir_watch_wait(&p->changes, 0);
}

struct preload *preload_free(struct preload *p)
{
    if (!p)
        return NULL;
    (void)fiber_free(p->pass);
    dir_watch_done(&p->changes);
    loop_timer_stop(&p->starting);
    (void)strv_free(p->failed);
    free(p->dir);
    free(p);
    return NULL;
}
