/* SPDX-License-Identifier: Apache-2.0 */
/*
 * entry.c - compiled modules on disk: their records, reading, writing, copies from volumes, and the sweep.
 *
 * A module in a volume is copied first. Otherwise a writer could replace it between hashing and compiling, and poison
 * the cache. Nothing is synced, because a file that a power failure has left incomplete fails the digest check. A
 * writer locks its temporary files, and the sweep removes only unlocked ones.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "cache_private.h"

#define HASH_PIECE_BYTES ((size_t)128 * KIB)

JSON_TYPE(wasm_record, WASM_RECORD_FIELDS);

static int record_role(const struct wasm_record *record, enum wasm_role *ret, struct err *err)
{
    if (wasm_role_parse(str_or(record->role, wasm_role_name(WASM_ROLE_PLAIN)), ret) < 0)
        return err_set(err, -EBADMSG, "unknown role '%.100s'", record->role);
    return 0;
}

int record_decode(const char *text, size_t len, const char *key, const char *engine, const char *cpu,
                  struct arena *arena, struct wasm_record *ret, struct err *err)
{
    struct json_decode_opts opts = { .max_bytes = LIMIT_WASM_DESCRIPTION_BYTES };
    struct wasm_record r;
    enum wasm_kind kind;
    enum wasm_role role;
    char expected[KEY_BYTES];
    int rc = json_decode(&wasm_record_type, text, len, &opts, arena, &r, err);
    if (rc < 0)
        return rc;
    if (r.version != WASM_RECORD_VERSION)
        return err_set(err, -EBADMSG, "unsupported record version %d", r.version);
    rc = description_check(&r.module, engine, &kind, err);
    if (rc == 0)
        rc = record_role(&r, &role, err);
    if (rc < 0)
        return rc;
    key_of(r.identity, role, engine, cpu, expected);
    if (!str_eq(expected, key))
        return err_set(err, -EBADMSG, "the record belongs to a different CPU or module");
    if (!str_has_prefix(r.digest, "sha256:") || digest_check(r.digest, NULL) < 0 ||
        r.size_bytes > LIMIT_WASM_ARTIFACT_BYTES)
        return err_set(err, -EBADMSG, "the record has an invalid digest or size for the compiled code");
    *ret = r;
    return 0;
}

void record_module(const struct wasm_record *record, struct wasm_module *ret)
{
    enum wasm_kind kind = WASM_CORE;
    (void)wasm_kind_parse(record->module.kind, &kind); /* a decoded record has a good one */
    *ret = (struct wasm_module){
        .kind = kind,
        .imports = { record->module.imports.items, record->module.imports.len },
        .exports = { record->module.exports.items, record->module.exports.len },
        .memory_min_bytes = record->module.memory_min_bytes,
    };
}

void entry_done(struct entry *e)
{
    if (e->fd >= 0)
        (void)close(e->fd);
    (void)arena_unref(e->arena);
    *e = (struct entry)ENTRY_NONE;
}

bool entry_same(const struct stat *a, const struct stat *b)
{
    return file_is_same(a, b) && a->st_size == b->st_size && b->st_nlink > 0 &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

int entry_hash(int fd, char ret[DIGEST_TEXT_MAX], struct err *err)
{
    AUTO(digest_free) struct digest_state *d = digest_new(NULL);
    AUTO(free) char *piece = xmalloc(HASH_PIECE_BYTES);
    off_t at = 0;
    for (;;) {
        ssize_t n = pread(fd, piece, HASH_PIECE_BYTES, at);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return err_errno(err, errno, "read the module");
        if (n == 0)
            break;
        digest_add(d, piece, (size_t)n);
        at += n;
    }
    digest_text(d, ret);
    return 0;
}

/* ---- reading ---- */

static int entry_read_record(const struct cache_settings *s, const char *key, struct arena *arena,
                             struct wasm_record *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_WASM_DESCRIPTION_BYTES);
    AUTO(free) char *path = xasprintf("%s/%s.json", s->dir, key);
    int rc = file_read(AT_FDCWD, path, &text, err);
    if (rc == -ENOENT)
        return ENTRY_ABSENT;
    if (rc == 0)
        rc = record_decode(buf_str(&text), text.len, key, s->engine, s->cpu, arena, ret, err);
    return rc == -EINVAL || rc == -EBADMSG || rc == -E2BIG ? ENTRY_BROKEN : rc;
}

/* Takes the arena and the descriptor. */
static void entry_fill(struct entry *e, const struct wasm_record *record, const char *path, struct arena *arena, int fd,
                       const struct stat *stamp)
{
    *e = (struct entry){ .arena = arena, .identity = record->identity, .fd = fd, .stamp = *stamp };
    record_module(record, &e->module);
    e->module.path = path;
}

static int broken(struct err *err, const char *why)
{
    (void)err_set(err, -EBADMSG, "%s", why);
    return ENTRY_BROKEN;
}

int entry_load(const struct cache_settings *s, const char *key, struct entry *ret, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct wasm_record record;
    char digest[DIGEST_TEXT_MAX];
    struct stat st;
    int rc = entry_read_record(s, key, arena, &record, err);
    if (rc != 0)
        return rc;
    const char *path = arena_printf(arena, "%s/%s.cwasm", s->dir, key);
    if (!path)
        return err_set(err, -E2BIG, "the cache entry's path exceeds the memory limit");
    AUTO(close) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return errno == ENOENT || errno == ELOOP ? broken(err, "the compiled code is missing")
                                                 : err_errno(err, errno, "open %s", path);
    if (fstat(fd, &st) < 0)
        return err_errno(err, errno, "stat %s", path);
    if (!S_ISREG(st.st_mode) || st.st_uid != geteuid() || (uint64_t)st.st_size != record.size_bytes)
        return broken(err, "the compiled code has the wrong file type, owner or size");
    rc = entry_hash(fd, digest, err);
    if (rc < 0)
        return rc;
    if (!str_eq(digest, record.digest))
        return broken(err, "the digest of the compiled code does not match its record");
    entry_fill(ret, &record, path, TAKE_PTR(arena), TAKE_FD(fd), &st);
    return 0;
}

/* ---- writing ---- */

int entry_temp_make(const struct cache_settings *s, const char *key, const char *kind, struct entry_temp *ret,
                    struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s.%d.%s.tmp", s->dir, key, (int)getpid(), kind);
    effect("wasm.temp");
    int rc = path_mkdirs(s->dir, 0700, err); /* It is missing if the disk was full at the first start. */
    if (rc < 0)
        return rc;
    (void)unlink(path); /* an earlier process of this number may have left it */
    AUTO(close) int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return err_errno(err, errno, "create %s", path);
    if (flock(fd, LOCK_EX | LOCK_NB) < 0)
        return err_errno(err, errno, "lock %s", path);
    *ret = (struct entry_temp){ .fd = TAKE_FD(fd), .path = TAKE_PTR(path) };
    return 0;
}

void entry_temp_done(struct entry_temp *t)
{
    if (t->path)
        (void)unlink(t->path);
    if (t->fd >= 0)
        (void)close(t->fd);
    free(t->path);
    *t = (struct entry_temp){ .fd = -1 };
}

static int give_name(struct entry_temp *t, const char *path, struct err *err)
{
    if (fchmod(t->fd, 0400) < 0)
        return err_errno(err, errno, "chmod %s", t->path);
    effect("wasm.rename");
    if (rename(t->path, path) < 0)
        return err_errno(err, errno, "rename %s to %s", t->path, path);
    free(TAKE_PTR(t->path));
    return 0;
}

static int entry_write_record(const struct cache_settings *s, const char *key, const struct wasm_record *record,
                              struct buf *text, struct err *err)
{
    struct entry_temp temp = { .fd = -1 };
    AUTO(free) char *path = xasprintf("%s/%s.json", s->dir, key);
    int rc = json_encode(&wasm_record_type, record, text);
    if (rc < 0)
        return err_set(err, rc, "the module's record is too large");
    rc = entry_temp_make(s, key, "json", &temp, err);
    if (rc == 0)
        rc = file_write_all(temp.fd, buf_str(text), text->len, err);
    if (rc == 0)
        rc = give_name(&temp, path, err);
    entry_temp_done(&temp);
    return rc;
}

int entry_store(const struct cache_settings *s, const char *key, const char *identity, enum wasm_role role,
                const struct wasm_description *description, struct entry_temp *code, struct entry *ret, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_WASM_DESCRIPTION_BYTES);
    char digest[DIGEST_TEXT_MAX], *path = arena_printf(arena, "%s/%s.cwasm", s->dir, key);
    struct wasm_record record = { .version = WASM_RECORD_VERSION, .identity = identity, .digest = digest };
    struct stat stamp;
    record.role = role == WASM_ROLE_PLAIN ? NULL : wasm_role_name(role);
    record.module = *description;
    int rc = path ? entry_hash(code->fd, digest, err)
                  : err_set(err, -E2BIG, "the cache entry's path exceeds the memory limit");
    if (rc == 0)
        rc = give_name(code, path, err);
    if (rc < 0)
        return rc;
    if (fstat(code->fd, &stamp) < 0)
        return err_errno(err, errno, "stat %s", path);
    record.size_bytes = (uint64_t)stamp.st_size;
    rc = entry_write_record(s, key, &record, &text, err);
    if (rc == 0) /* read back: so the strings are the arena's, and what the next process will accept is certain */
        rc = record_decode(buf_str(&text), text.len, key, s->engine, s->cpu, arena, &record, err);
    if (rc == 0)
        entry_fill(ret, &record, path, TAKE_PTR(arena), TAKE_FD(code->fd), &stamp);
    else
        (void)unlink(path); /* code without a record is nothing */
    return rc;
}

void entry_remove(const struct cache_settings *s, const char *key)
{
    static const char *const suffixes[] = { "json", "cwasm" };
    for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
        AUTO(free) char *path = xasprintf("%s/%s.%s", s->dir, key, suffixes[i]);
        effect("wasm.unlink");
        (void)unlink(path);
    }
}

/* ---- a module in a volume ---- */

int entry_copy_module(const struct cache_settings *s, const char *key, const char *volume, const char *path,
                      struct entry_temp *ret, char ret_digest[DIGEST_TEXT_MAX], struct err *err)
{
    AUTO(close) int root_fd = open(volume, O_PATH | O_DIRECTORY | O_CLOEXEC), fd = -1;
    off_t copied = 0;
    ssize_t n = 1;
    if (root_fd < 0)
        return err_errno(err, errno, "open %s", volume);
    int rc = path_open_beneath(root_fd, path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0, &fd, err);
    if (rc == 0)
        rc = entry_temp_make(s, key, "module", ret, err);
    if (rc < 0)
        return rc;
    while (n > 0 && copied <= (off_t)LIMIT_WASM_MODULE_BYTES) /* it may grow meanwhile */
        n = sendfile(ret->fd, fd, &copied, LIMIT_WASM_MODULE_BYTES + 1 - (size_t)copied);
    if (n < 0)
        return err_errno(err, errno, "copy %s", path);
    if (copied > (off_t)LIMIT_WASM_MODULE_BYTES)
        return err_set(err, -E2BIG, "module is larger than %llu MiB", LIMIT_WASM_MODULE_BYTES / MIB);
    return entry_hash(ret->fd, ret_digest, err);
}

/* ---- the sweep: nothing is verified, as that is done when an entry is first asked for ---- */

struct sweep {
    const struct cache_settings *settings;
    entry_each_fn fn;
    void *user;
};

/* Nobody is writing it: its lock is free. */
static void remove_abandoned(int dir_fd, const char *name)
{
    AUTO(close) int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
        return;
    effect("wasm.unlink");
    (void)unlinkat(dir_fd, name, 0);
}

static int parse_outdated(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    const struct sweep *sweep = user;
    struct wasm_record record;
    enum wasm_role role;
    const int rc = json_decode(&wasm_record_type, text, len, NULL, arena, &record, err);
    if (rc == 0 && record_role(&record, &role, NULL) == 0)
        sweep->fn(sweep->user, NULL, record.identity, role);
    return rc;
}

/* Of a record that is of no use any more: what it was made of. */
static void tell_outdated(struct sweep *sweep, const char *key)
{
    AUTO(free) char *path = xasprintf("%s/%s.json", sweep->settings->dir, key);
    const struct state_file file = { .path = path,
                                     .max_bytes = LIMIT_WASM_DESCRIPTION_BYTES,
                                     .flags = STATE_FILE_CACHE,
                                     .parse = parse_outdated,
                                     .user = sweep };
    (void)state_file_load(&file, NULL);
}

static int sweep_file(int dir_fd, const char *name, void *user)
{
    struct sweep *sweep = user;
    size_t len = strcspn(name, ".");
    const char *rest = name + len;
    char key[KEY_BYTES], record_name[KEY_BYTES + 8];
    if (!key_is(name, len))
        return 0; /* not ours */
    memcpy(key, name, len);
    key[len] = '\0';
    (void)snprintf(record_name, sizeof(record_name), "%s.json", key);
    if (str_eq(rest, ".json")) {
        AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
        struct wasm_record record;
        enum wasm_role role;
        const int rc = entry_read_record(sweep->settings, key, arena, &record, NULL);
        if (rc == 0 && record_role(&record, &role, NULL) == 0) {
            sweep->fn(sweep->user, key, record.identity, role);
        } else if (rc > 0) { /* made for another engine or processor, or broken */
            tell_outdated(sweep, key);
            entry_remove(sweep->settings, key);
        }
    } else if (str_has_suffix(rest, ".tmp") ||
               (str_eq(rest, ".cwasm") && faccessat(dir_fd, record_name, F_OK, 0) < 0 && errno == ENOENT)) {
        remove_abandoned(dir_fd, name);
    }
    return 0;
}

int entry_sweep(const struct cache_settings *s, entry_each_fn fn, void *user, struct err *err)
{
    struct sweep sweep = { .settings = s, .fn = fn, .user = user };
    return path_each(s->dir, sweep_file, &sweep, err);
}
