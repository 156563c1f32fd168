/* SPDX-License-Identifier: Apache-2.0 */
/* hosts_dir.c - finds a registry's configuration directory and reads its files. It runs on a worker. */
#include <errno.h>
#include <fcntl.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "hosts.h"

/* Finds the first of ROOT/HOST_PORT_, ROOT/HOST:PORT and ROOT/_default, in the first root that has one. *ret stays NULL
 * if there is none. */
static int hosts_find_directory(const struct hosts_query *q, char **ret, struct err *err)
{
    const char *colon = strrchr(q->domain, ':');
    AUTO(free) char *escaped = colon ? xasprintf("%.*s_%s_", (int)(colon - q->domain), q->domain, colon + 1) : NULL;
    const char *const names[] = { escaped, q->domain, "_default" };
    if (!q->hosts_dirs)
        return 0;
    for (char *const *root = q->hosts_dirs; *root; root++) {
        for (size_t i = escaped ? 0 : 1; i < ARRAY_LEN(names); i++) {
            AUTO(free) char *path = xasprintf("%s/%s", *root, names[i]);
            const int rc = path_presence(path, err);
            if (rc == PATH_PRESENT)
                *ret = TAKE_PTR(path);
            if (rc != PATH_ABSENT)
                return rc < 0 ? rc : 0;
        }
    }
    return 0;
}

static int hosts_collect_name(int dirfd, const char *name, void *user)
{
    char ***names = user;
    struct stat st;
    if (!str_has_suffix(name, ".crt") && !str_has_suffix(name, ".cert") && !str_has_suffix(name, ".key"))
        return 0;
    if (fstatat(dirfd, name, &st, 0) < 0 || !S_ISDIR(st.st_mode))
        strv_push(names, name);
    return 0;
}

/* In Docker's layout, NAME.crt is a CA. NAME.cert is a client certificate, whose key is in NAME.key or in the same
 * file. */
static int hosts_add_docker_files(const char *directory, struct arena *arena, struct hosts_entry *e, struct err *err)
{
    AUTO(strv_free) char **names = strv_new();
    const int rc = path_each(directory, hosts_collect_name, &names, err);
    if (rc < 0)
        return rc;
    strv_sort(names);
    for (char **name = names; *name; name++) {
        const char *path = arena_printf(arena, "%s/%s", directory, *name);
        if (str_has_suffix(*name, ".crt")) {
            if (e->ca_paths_len == LIMIT_HOSTS_CAS)
                return err_set(err, -E2BIG, "%s has more than %d CA files", directory, LIMIT_HOSTS_CAS);
            e->ca_paths[e->ca_paths_len++] = path;
        } else if (str_has_suffix(*name, ".cert")) {
            if (e->clients_len == LIMIT_HOSTS_CLIENTS)
                return err_set(err, -E2BIG, "%s has more than %d client certificates", directory, LIMIT_HOSTS_CLIENTS);
            AUTO(free) char *key = xasprintf("%.*s.key", (int)(strlen(*name) - strlen(".cert")), *name);
            e->clients[e->clients_len++] = (struct hosts_client){
                .cert_path = path,
                .key_path = strv_has(names, key) ? arena_printf(arena, "%s/%s", directory, key) : path,
            };
        }
    }
    return 0;
}

/* Appends a file that must contain the marker of a PEM block. */
static int hosts_read_pem(const char *path, const char *marker, const char *content, struct buf *pem, struct err *err)
{
    const size_t begin = pem->len;
    const int rc = file_read(AT_FDCWD, path, pem, err);
    if (rc < 0)
        return rc;
    if (strlen(buf_str(pem)) != pem->len || !strstr(buf_str(pem) + begin, marker))
        return err_set(err, -EINVAL, "%s contains no %s in PEM format", path, content);
    buf_putc(pem, '\n');
    return 0;
}

static int hosts_read_certificate(const char *path, struct buf *pem, struct err *err)
{
    return hosts_read_pem(path, "CERTIFICATE-----", "certificate", pem, err);
}

static int hosts_read_cas(const struct hosts_query *q, struct arena *arena, struct hosts_entry *e, struct err *err)
{
    AUTO(buf_done) struct buf pem = BUF_INIT(LIMIT_IMAGE_CA_BYTES);
    int rc = 0;
    if (q->certs_dir) {
        const char *path = arena_printf(arena, "%s/%s/ca.crt", q->certs_dir, e->is_mirror ? e->host : q->domain);
        rc = path_presence(path, err);
        e->ca_exclusive = rc == PATH_PRESENT;
        if (e->ca_exclusive && e->ca_paths_len == LIMIT_HOSTS_CAS)
            return err_set(err, -E2BIG, "%s has more than %d CA files", e->host, LIMIT_HOSTS_CAS);
        if (e->ca_exclusive)
            e->ca_paths[e->ca_paths_len++] = path;
    }
    for (size_t i = 0; rc >= 0 && i < e->ca_paths_len; i++)
        rc = hosts_read_certificate(e->ca_paths[i], &pem, err);
    e->ca = pem.len ? arena_strdup(arena, pem.data) : NULL;
    return rc < 0 ? rc : 0;
}

static int hosts_read_key_pair(struct arena *arena, struct hosts_client *client, struct err *err)
{
    AUTO(buf_done) struct buf cert = BUF_INIT(LIMIT_IMAGE_CA_BYTES);
    AUTO(buf_done) struct buf key = BUF_INIT(LIMIT_IMAGE_CA_BYTES);
    int rc = hosts_read_certificate(client->cert_path, &cert, err);
    if (rc == 0)
        rc = hosts_read_pem(client->key_path, "PRIVATE KEY-----", "private key", &key, err);
    client->cert = arena_strdup(arena, buf_str(&cert));
    client->key = arena_strdup(arena, buf_str(&key));
    return rc;
}

int hosts_load(const struct hosts_query *query, struct arena *arena, struct hosts *ret, struct err *err)
{
    AUTO(free) char *directory = NULL;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_HOSTS_FILE_BYTES);
    int rc = hosts_find_directory(query, &directory, err);
    if (directory) {
        AUTO(free) char *path = xasprintf("%s/hosts.toml", directory);
        rc = file_read_optional(AT_FDCWD, path, &text, err);
    }
    if (rc >= 0)
        rc = hosts_parse(str_or(directory, ""), buf_str(&text), text.len, query->domain, arena, ret, err);
    if (rc == 0 && directory && text.len == 0)
        rc = hosts_add_docker_files(directory, arena, ret->items[0], err);
    for (size_t i = 0; rc == 0 && i < ret->len; i++) {
        struct hosts_entry *e = ret->items[i];
        rc = hosts_read_cas(query, arena, e, err);
        for (size_t k = 0; rc == 0 && k < e->clients_len; k++)
            rc = hosts_read_key_pair(arena, &e->clients[k], err);
    }
    return rc;
}
