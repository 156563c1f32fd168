/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_system_cas.c - collects the system's CA certificates into one file without duplicates.
 *
 * For every new connection, libcurl would parse all files of the system's CA directory, on the event loop. On Debian
 * that directory holds each certificate three times: under two names and in a bundle.
 */
#include <errno.h>
#include <fcntl.h>
#include <gnutls/x509.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/ca_bundle.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/pem.h"
#include "base/str.h"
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

    if (r == 0)
        r = path_each(directory, ca_collection_add_entry, &c, NULL);
    map_done(&c.seen);
    return r;
}

static int64_t changed_ns(const char *path)
{
    struct stat st;

    return stat(path, &st) < 0 ? -1 : ns_from_seconds(st.st_ctim.tv_sec, st.st_ctim.tv_nsec);
}

struct http_tls *system_cas_get(struct system_cas *cas, CURL *easy)
{
    AUTO(buf_done) struct buf bundle = BUF_INIT(BUNDLE_BYTES);
    char *default_file = NULL, *directory = NULL;

    (void)curl_easy_getinfo(easy, CURLINFO_CAINFO, &default_file); /* These are libcurl's built-in defaults. */
    (void)curl_easy_getinfo(easy, CURLINFO_CAPATH, &directory);
    if (str_empty(directory))
        return NULL;
    const char *file = str_or(ca_bundle_find(), str_or(default_file, ""));
    const int64_t file_ns = changed_ns(file), directory_ns = changed_ns(directory);
    if (cas->tls && cas->file_changed_ns == file_ns && cas->directory_changed_ns == directory_ns)
        return cas->tls;
    http_tls_unref(cas->tls);
    *cas = (struct system_cas){ .file_changed_ns = file_ns, .directory_changed_ns = directory_ns };
    if (system_cas_collect(file, directory, &bundle) == 0 && bundle.len > 0)
        cas->tls = http_tls_of_valid_cas(&bundle);
    return cas->tls;
}
