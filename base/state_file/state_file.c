/* SPDX-License-Identifier: Apache-2.0 */
/* state_file.c - loads a state file, and sets it aside or restores its backup if it is damaged. */
#include "base/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/file.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"

#define BACKUP_SUFFIX  ".backup"
#define DAMAGED_SUFFIX ".damaged"

enum { REPORTED_MAX = 256 };

#define STATE_FILE_HEAD_FIELDS(F) F(value, int64_t, version, "version", 0)
JSON_DEFINE(state_file_head, STATE_FILE_HEAD_FIELDS);

/* ---- setting a file aside ---- */

/* A damaged file that stays in place is found again by each read. */
static bool is_first_report(const char *path)
{
    static atomic_uint_least64_t reported[REPORTED_MAX];
    static atomic_uint next;
    const uint64_t hash = str_hash(path, strlen(path));

    for (size_t i = 0; i < REPORTED_MAX; i++)
        if (atomic_load(&reported[i]) == hash)
            return false;
    atomic_store(&reported[atomic_fetch_add(&next, 1) % REPORTED_MAX], hash);
    return true;
}

/* Even a rename can need a block for the directory. The file is deleted then. */
static bool move_damaged(const char *from, const char *path, unsigned flags)
{
    AUTO(free) char *damaged = xasprintf("%s" DAMAGED_SUFFIX, path);

    if (flags & STATE_FILE_READ_ONLY)
        return false;
    if (!(flags & STATE_FILE_CACHE)) {
        if (rename(from, damaged) == 0)
            return true;
    }
    return remove(from) == 0;
}

static void report_damage(const char *path, bool moved, const char *action, const char *reason)
{
    if (!moved) {
        if (!is_first_report(path))
            return;
    }
    log_warn("state", "a file is damaged", "path=" LOG_Q " action=" LOG_Q " error=" LOG_Q, LOG_QUOTE(path),
             LOG_QUOTE(action), LOG_QUOTE(reason));
}

void state_file_set_aside(const char *path, unsigned flags, const char *reason)
{
    const bool moved = move_damaged(path, path, flags);
    const char *action = "ignored";

    if (moved)
        action = flags & STATE_FILE_CACHE ? "deleted" : "set aside";
    report_damage(path, moved, action, reason);
}

/* ---- the backup ---- */

void state_file_write_backup(const char *path, const void *data, size_t len)
{
    AUTO(free) char *backup = xasprintf("%s" BACKUP_SUFFIX, path);

    if (file_write_atomic(AT_FDCWD, backup, data, len, 0600, 0, NULL) < 0)
        (void)unlink(backup);
}

/* This costs a fraction of an atomic write. The file itself is complete by now, so the next load repairs a backup that
 * a kill has torn. Returns false if the backup is not a private regular file, or the write fails. */
static bool overwrite_backup(const char *backup, const void *data, size_t len)
{
    AUTO(close) int fd = open(backup, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0600);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) != 0)
        return false;
    if (st.st_mode != (S_IFREG | 0600) || st.st_nlink != 1 || st.st_uid != geteuid())
        return false;
    if (write(fd, data, len) != (ssize_t)len)
        return false;
    if ((size_t)st.st_size <= len)
        return true;
    return ftruncate(fd, (off_t)len) == 0;
}

/* The backup is missing or out of date after a kill, and after a run of a release that wrote none. */
static void refresh_backup(const struct state_file *file, const struct buf *text)
{
    AUTO(free) char *backup = xasprintf("%s" BACKUP_SUFFIX, file->path);
    AUTO(buf_done) struct buf copy = BUF_INIT(file->max_bytes);

    if (file_read(AT_FDCWD, backup, &copy, NULL) < 0 || copy.len != text->len ||
        memcmp(buf_str(&copy), buf_str(text), copy.len) != 0)
        state_file_write_backup(file->path, buf_str(text), text->len);
    if (copy.data)
        explicit_bzero(copy.data, copy.len);
}

/* The path never disappears, because a missing record means that its object is being removed. Neither rename needs
 * free space. A symlink at the path stays. */
static bool restore_backup(const struct state_file *file, const char *backup)
{
    AUTO(free) char *target = realpath(file->path, NULL);

    if ((file->flags & STATE_FILE_READ_ONLY) || !target)
        return false;
    if (renameat2(AT_FDCWD, backup, AT_FDCWD, target, RENAME_EXCHANGE) < 0)
        return rename(backup, target) == 0;
    (void)move_damaged(backup, file->path, file->flags);
    return true;
}

/* ---- loading ---- */

/* A newer format may not parse at all, but its key "version" is still readable. */
static int refuse_newer_version(const struct state_file *file, const struct buf *text, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct state_file_head head;

    if (!file->version)
        return 0;
    if (json_decode(&state_file_head_type, buf_str(text), text->len, NULL, arena, &head, NULL) < 0 ||
        head.version <= file->version)
        return 0;
    return err_set(err, -ENOTSUP, "it has version %lld, only %lld is known: a newer oarsman has written it",
                   (long long)head.version, (long long)file->version);
}

/* why is set for all results but 0. */
static int read_and_parse(const struct state_file *file, const char *path, struct buf *text, struct err *why)
{
    int r = file_read(AT_FDCWD, path, text, why);

    if (r == -ENOENT || r == -ENOTDIR)
        return STATE_FILE_ABSENT;
    if (r < 0)
        return r == -E2BIG || r == -EISDIR ? STATE_FILE_DAMAGED : r;
    r = file->parse(file->user, buf_str(text), text->len, why);
    if (r >= 0)
        return 0;
    if (r == -ENOTSUP || r == -ENOMEM)
        return err_wrap(why, "%s", path);
    if (refuse_newer_version(file, text, why) < 0)
        return err_wrap(why, "%s", path);
    return STATE_FILE_DAMAGED;
}

static int recover_damaged(const struct state_file *file, struct buf *text, const char *reason, struct err *why)
{
    AUTO(free) char *backup = xasprintf("%s" BACKUP_SUFFIX, file->path);

    buf_clear(text);
    const int r = file->flags & STATE_FILE_BACKUP ? read_and_parse(file, backup, text, why) : STATE_FILE_ABSENT;
    if (r == 0)
        report_damage(file->path, restore_backup(file, backup), "replaced by its backup", reason);
    else if (r > 0)
        state_file_set_aside(file->path, file->flags, reason);
    return r > 0 ? STATE_FILE_DAMAGED : r;
}

int state_file_load(const struct state_file *file, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(file->max_bytes);
    struct err why = ERR_INIT;
    int r = read_and_parse(file, file->path, &text, &why);

    if (r == STATE_FILE_DAMAGED) {
        const struct err damage = why;
        r = recover_damaged(file, &text, damage.msg, &why);
    }
    if (r == 0 && (file->flags & (STATE_FILE_BACKUP | STATE_FILE_READ_ONLY)) == STATE_FILE_BACKUP)
        refresh_backup(file, &text);
    if (text.data) /* The file may hold a private key. */
        explicit_bzero(text.data, text.len);
    if (r < 0 && err)
        err_copy(err, &why);
    return r;
}

/* ---- writing ---- */

bool state_file_disk_refuses(int code)
{
    return code == -ENOSPC || code == -EDQUOT || code == -EROFS;
}

int state_file_save(const char *path, const void *data, size_t len, int write_flags, struct err *err)
{
    AUTO(free) char *backup = xasprintf("%s" BACKUP_SUFFIX, path);
    struct err own = ERR_INIT;
    int r = file_write_atomic(AT_FDCWD, path, data, len, 0600, write_flags, &own);

    if (state_file_disk_refuses(r)) { /* The file needs the space more than its backup does. */
        if (unlink(backup) == 0)
            r = file_write_atomic(AT_FDCWD, path, data, len, 0600, write_flags, &own);
    }
    if (r == 0) {
        bool has_backup = false;
        /* A file that must survive a power failure gets an atomic backup, which cannot mix old and new blocks. */
        if (!(write_flags & FILE_SYNC))
            has_backup = overwrite_backup(backup, data, len);
        if (!has_backup)
            state_file_write_backup(path, data, len);
    }
    if (r < 0 && err)
        err_copy(err, &own);
    return r;
}

int state_file_unlink(const char *path, struct err *err)
{
    static const char *const suffixes[] = { "", BACKUP_SUFFIX, DAMAGED_SUFFIX };
    int failure = 0;

    for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
        AUTO(free) char *name = xasprintf("%s%s", path, suffixes[i]);
        const int r = path_unlink(name, err);
        failure = r < 0 ? r : failure;
    }
    return failure;
}

void state_file_remove(const char *path)
{
    (void)state_file_unlink(path, NULL);
}

int state_file_try_mkdirs(const char *path, unsigned mode, struct err *err)
{
    struct err own = ERR_INIT;
    const int r = path_mkdirs(path, mode, &own);

    if (r == 0 || state_file_disk_refuses(r))
        return 0;
    if (err)
        err_copy(err, &own);
    return r;
}
