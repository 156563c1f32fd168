/* SPDX-License-Identifier: Apache-2.0 */
#include "pki/pki.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/certificate.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"

#define CURRENT "-current.pem"

enum { DATED_BYTES = sizeof("2026-12-22-23-14-05.pem") - 1 };

char *pki_store_path(const char *cert_dir, enum pki_use use)
{
    static const char *const prefixes[PKI_USE_NR] = { [PKI_CLIENT] = "kubelet-client",
                                                      [PKI_SERVING] = "kubelet-server",
                                                      [PKI_K3S_PROXY] = "kube-proxy-client",
                                                      [PKI_K3S_CONTROLLER] = "k3s-controller-client" };

    return xasprintf("%s/%s" CURRENT, cert_dir, prefixes[use]);
}

/* Returns "DIR/PREFIX" for "DIR/PREFIX-current.pem", or NULL if the path has another form. */
static char *store_stem(const char *path)
{
    return str_has_suffix(path, CURRENT) ? xstrndup(path, strlen(path) - strlen(CURRENT)) : NULL;
}

int pki_store_keep(const char *path, const struct certificate *c, struct err *err)
{
    AUTO(free) char *text = xasprintf("%s\n%s", c->cert, c->key);
    AUTO(free) char *stem = store_stem(path), *before = realpath(path, NULL);
    time_t now_s = (time_t)(clock_wall_ns() / NS_PER_S);
    struct tm tm;
    char date[DATED_BYTES + 1];

    (void)localtime_r(&now_s, &tm);
    (void)strftime(date, sizeof(date), "%Y-%m-%d-%H-%M-%S.pem", &tm);
    const char *resolved = before ? before : path;
    AUTO(free) char *file = stem ? xasprintf("%s-%s", stem, date) : xstrdup(resolved);
    effect("keep certificate");
    int r = file_write_atomic(AT_FDCWD, file, text, strlen(text), 0600, FILE_SYNC, err);
    if (r == 0 && stem)
        state_file_write_backup(path, text, strlen(text));
    explicit_bzero(text, strlen(text));
    if (r < 0 || !stem)
        return r;
    AUTO(free) char *target = realpath(file, NULL), *fresh = xasprintf("%s-updated.pem", stem);
    AUTO(free) char *dir = xstrdup(path);
    AUTO(close) int fd = open(dirname(dir), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (!target)
        return err_errno(err, errno, "%s", file);
    (void)unlink(fresh);
    r = fd;
    if (r >= 0)
        r = symlink(target, fresh);
    if (r >= 0)
        r = rename(fresh, path);
    if (r >= 0)
        r = fsync(fd);
    if (r < 0)
        return err_errno(err, errno, "link %s to %s", path, target);
    /* The old certificate and key are removed if their file name differs only in the date. */
    size_t len = strlen(target);
    if (before && strlen(before) == len && len > DATED_BYTES && !strncmp(before, target, len - DATED_BYTES) &&
        !str_eq(before, target))
        (void)unlink(before);
    return 0;
}

static int parse_stored_pair(void *user, const char *text, size_t len, struct err *err)
{
    const struct certificate c = { .cert = (char *)(uintptr_t)text, .key = (char *)(uintptr_t)text };

    (void)user;
    (void)len;
    return certificate_is_pair(&c) ? 0 : err_set(err, -EINVAL, "the file does not hold a certificate and its key");
}

int pki_store_check(const char *path, struct err *err)
{
    const struct state_file file = {
        .path = path, .max_bytes = LIMIT_CERTIFICATE_BYTES, .flags = STATE_FILE_BACKUP, .parse = parse_stored_pair
    };
    const int r = state_file_load(&file, err);

    return r < 0 ? r : 0;
}

void pki_store_mend(const char *path)
{
    AUTO(free) char *stem = store_stem(path);
    AUTO(free) char *fresh = stem ? xasprintf("%s-updated.pem", stem) : NULL;

    if (fresh && path_presence(path, NULL) == PATH_ABSENT && path_presence(fresh, NULL) == PATH_PRESENT)
        (void)rename(fresh, path);
}

struct pem_removal {
    const char *dir, *prefix;
    struct err *err;
};

/* An interrupted write leaves its key in ".NAME.tmp", and the next write has another date in its name. */
static int store_remove_pem(int dirfd, const char *name, void *user)
{
    const struct pem_removal *r = user;
    const bool is_temporary = name[0] == '.';

    if (!str_has_prefix(name + is_temporary, r->prefix) || !str_has_suffix(name, is_temporary ? ".pem.tmp" : ".pem"))
        return 0;
    if (unlinkat(dirfd, name, 0) < 0 && errno != ENOENT)
        return err_errno(r->err, errno, "remove %s/%s", r->dir, name);
    return 0;
}

int pki_store_forget(const char *path, struct err *err)
{
    AUTO(free) char *stem = store_stem(path), *dir = xstrdup(path);
    AUTO(free) char *prefix = stem ? xasprintf("%s-", basename(stem)) : NULL;
    struct pem_removal removal = { .dir = dirname(dir), .prefix = prefix, .err = err };
    const int r = prefix ? path_each(removal.dir, store_remove_pem, &removal, err) : 0;

    if (r < 0 && r != -ENOTDIR)
        return r;
    err_clear(err);
    return state_file_unlink(path, err);
}
