/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_system_cas.c - collects the system's CA certificates into one file without duplicates.
 *
 * For every new connection, libcurl would parse all files of the system's CA directory, on the event loop. On Debian
 * that directory holds each certificate three times: under two names and in a bundle.
 */
#include "base/http_system_cas.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/x509.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/ca_bundle.h"
#include "base/clock.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/pem.h"
#include "base/sealed_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "http_private.h"

#define BUNDLE_BYTES (4 * MIB)

struct ca_collection {
    struct map seen; /* has each PEM block as a key */
    struct buf *bundle;
};

/* GnuTLS rejects a whole file for one malformed certificate. */
static bool is_valid_certificate(const char *pem)
{
    const gnutls_datum_t data = pem_datum(pem);
    gnutls_x509_crt_t crt;

    if (gnutls_x509_crt_init(&crt) < 0)
        abort(); /* Its one cause is memory. */
    const int r = gnutls_x509_crt_import(crt, &data, GNUTLS_X509_FMT_PEM);
    gnutls_x509_crt_deinit(crt);
    return r >= 0;
}

static int ca_collection_add_file(struct ca_collection *c, int dirfd, const char *path)
{
    AUTO(buf_done) struct buf text = BUF_INIT(BUNDLE_BYTES);
    int r = file_read(dirfd, path, &text, NULL);
    const char *end = buf_str(&text);

    while (r == 0) {
        const char *begin = strstr(end, "-----BEGIN ");
        if (!begin)
            break;
        end = strstr(begin, "-----END ");
        if (!end)
            break;
        end += strcspn(end, "\r\n");
        AUTO(free) char *pem = xasprintf("%.*s\n", (int)(end - begin), begin);
        if (!map_put(&c->seen, pem, c) && is_valid_certificate(pem))
            r = buf_receive(c->bundle, pem, strlen(pem));
    }
    return r == -ENOENT || r == -EISDIR ? 0 : r;
}

static int ca_collection_add_entry(int dirfd, const char *name, void *user)
{
    char target[LIMIT_PATH_BYTES];
    const ssize_t len = readlinkat(dirfd, name, target, sizeof(target));

    /* The names that `openssl rehash` adds are links to other entries of the same directory. */
    return len > 0 && !memchr(target, '/', (size_t)len) ? 0 : ca_collection_add_file(user, dirfd, name);
}

int system_cas_collect(const char *file, const char *directory, struct buf *ret)
{
    struct ca_collection c = { .seen = MAP_INIT, .bundle = ret };
    int r = ca_collection_add_file(&c, AT_FDCWD, file);

    if (r == 0 && directory)
        r = path_each(directory, ca_collection_add_entry, &c, NULL);
    map_done(&c.seen);
    return r;
}

static int64_t changed_ns(const char *path)
{
    struct stat st;

    return stat(path, &st) < 0 ? -1 : ns_from_seconds(st.st_ctim.tv_sec, st.st_ctim.tv_nsec);
}

struct cas_refresh {
    struct transfer *transfer; /* It is NULL after a cancellation. */
    bool is_current;           /* The pool's copy has these times. */
    int64_t file_changed_ns, directory_changed_ns;
    struct buf bundle;
};

static int cas_refresh_run(void *request, struct err *err)
{
    struct cas_refresh *r = request;
    const curl_version_info_data *defaults = curl_version_info(CURLVERSION_NOW);

    (void)err;
    if (str_empty(defaults->capath))
        return 0;

    const char *file = str_or(ca_bundle_find(), str_or(defaults->cainfo, ""));
    const int64_t file_ns = changed_ns(file), directory_ns = changed_ns(defaults->capath);
    r->is_current = r->is_current && r->file_changed_ns == file_ns && r->directory_changed_ns == directory_ns;
    r->file_changed_ns = file_ns;
    r->directory_changed_ns = directory_ns;
    if (!r->is_current && system_cas_collect(file, defaults->capath, &r->bundle) != 0)
        buf_clear(&r->bundle);
    return 0;
}

/* Concurrent transfers must end up with the same copy, or they could not share a connection. */
static void system_cas_update(struct system_cas *cas, const struct cas_refresh *r)
{
    const bool is_same = cas->file_changed_ns == r->file_changed_ns &&
                         cas->directory_changed_ns == r->directory_changed_ns;

    if (r->is_current || (cas->tls && is_same))
        return;
    http_tls_unref(cas->tls);
    *cas = (struct system_cas){
        .tls = r->bundle.len > 0 ? http_tls_of_valid_cas(&r->bundle) : NULL,
        .file_changed_ns = r->file_changed_ns,
        .directory_changed_ns = r->directory_changed_ns,
    };
}

static void cas_refresh(void *user)
{
    struct transfer *t = user;
    struct system_cas *cas = &t->pool->system_cas;
    struct cas_refresh r = { .transfer = t,
                             .is_current = cas->tls != NULL,
                             .file_changed_ns = cas->file_changed_ns,
                             .directory_changed_ns = cas->directory_changed_ns,
                             .bundle = BUF_INIT(BUNDLE_BYTES) };

    t->cas_refresh = &r;
    (void)fiber_run_on_worker(WORKER_RUNTIME, cas_refresh_run, &r, NULL);
    if (r.transfer) {
        t->cas_refresh = NULL;
        system_cas_update(cas, &r);
        t->tls = http_tls_ref(cas->tls);
        (void)tls_apply(t->tls, t->easy); /* After a failure, libcurl loads the same CAs itself. */
        pool_queue(t->pool, t);
    }
    buf_done(&r.bundle);
}

void system_cas_refresh(struct transfer *t)
{
    fiber_spawn(NULL, t->pool->loop, "system CAs", cas_refresh, t);
}

void system_cas_cancel(struct transfer *t)
{
    if (t->cas_refresh)
        t->cas_refresh->transfer = NULL;
    t->cas_refresh = NULL;
}

void http_system_cas_done(struct http_system_cas *cas)
{
    cleanup_close(&cas->fd);
}

int http_system_cas_open(struct http_system_cas *cas, struct err *err)
{
    AUTO(buf_done) struct buf bundle = BUF_INIT(BUNDLE_BYTES);
    const curl_version_info_data *defaults = curl_version_info(CURLVERSION_NOW);
    const char *file = str_or(ca_bundle_find(), str_or(defaults->cainfo, ""));
    const char *directory = str_or(defaults->capath, NULL);
    const int64_t file_ns = changed_ns(file);
    const int64_t directory_ns = directory ? changed_ns(directory) : -1;

    if (cas->fd >= 0 && cas->file_changed_ns == file_ns && cas->directory_changed_ns == directory_ns)
        return cas->fd;

    /* An unreadable entry ends the collection, but the certificates before it are still of use. */
    const int r = system_cas_collect(file, directory, &bundle);
    if (errno_is_transient(r))
        return err_errno(err, -r, "read the system's CA certificates");
    const int fd = file_seal_in_memory("ca", buf_str(&bundle), bundle.len, err);
    if (fd < 0)
        return fd;

    http_system_cas_done(cas);
    *cas = (struct http_system_cas){ .fd = fd, .file_changed_ns = file_ns, .directory_changed_ns = directory_ns };
    return fd;
}
