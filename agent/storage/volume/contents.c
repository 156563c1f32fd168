/* SPDX-License-Identifier: Apache-2.0 */
/* contents.c - the kinds whose content is data: keys of ConfigMaps and Secrets, fields of the pod, tokens, as files. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/json_nul.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "decide/containers.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/secret.h"
#include "k8s/token_request.h"
#include "kind.h"

/* Any single ConfigMap or Secret fits. Only a volume that projects one many times can reach these limits. */
enum { PAYLOAD_MAX_MIB = 64, PAYLOAD_MAX_FILES = 200000 };

static int contents_add(const struct payload_args *a, const char *path, const void *data, size_t len,
                        struct opt_i32 mode, struct opt_i64 user, struct err *err)
{
    return payload_add(a->payload, path, data, len, mode.has ? (mode_t)mode.value : a->mode, user.has ? user : a->user,
                       err);
}

static int contents_add_text(const struct payload_args *a, const char *path, const char *text, struct opt_i32 mode,
                             struct opt_i64 user, struct err *err)
{
    AUTO(buf_done) struct buf bytes = BUF_INIT(SIZE_MAX);

    json_text_to_bytes(text, &bytes);
    return contents_add(a, path, buf_str(&bytes), bytes.len, mode, user, err);
}

static const struct opt_i32 no_mode;
static const struct opt_i64 no_user;

/* The keys of an object with text and bytes. */
struct keys {
    const struct json_map *text;
    const struct json_bytes_map *bytes;
};

static int add_all_keys(const struct payload_args *a, const struct keys *k, struct err *err)
{
    for (size_t i = 0; i < k->bytes->len; i++) {
        const struct json_bytes_pair *p = &k->bytes->items[i];
        if (contents_add(a, p->key, p->value.data, p->value.len, no_mode, no_user, err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < k->text->len; i++) {
        const struct json_pair *p = &k->text->items[i];
        if (contents_add_text(a, p->key, p->value, no_mode, no_user, err) < 0)
            return err->code;
    }
    return 0;
}

static int add_keys(const struct payload_args *a, const struct keys *k, const struct k8s_key_to_path *items,
                    size_t items_len, bool optional, const char *what, struct err *err)
{
    if (!items_len)
        return add_all_keys(a, k, err);
    for (size_t i = 0; i < items_len; i++) {
        const char *text = json_sorted_map_get(k->text, items[i].key);
        const struct json_bytes *bytes = json_bytes_map_get(k->bytes, items[i].key);
        if (!text && !bytes && !optional)
            return err_set(err, -ENOENT, "%s key: %s", what, items[i].key);
        if (text && contents_add_text(a, items[i].path, text, items[i].mode, items[i].user, err) < 0)
            return err->code;
        if (!text && bytes &&
            contents_add(a, items[i].path, bytes->data, bytes->len, items[i].mode, items[i].user, err) < 0)
            return err->code;
    }
    return 0;
}

static int payload_add_config_map(const struct payload_args *a, const char *name, bool optional,
                                  const struct k8s_key_to_path *items, size_t items_len, struct err *err)
{
    const struct k8s_config_map *map =
        K8S_OBJECT_AS(fetched_get(a->req->fetched, REFERENCE_CONFIG_MAP, name), k8s_config_map);

    if (!map)
        return optional ? 0 : err_set(err, -ENOENT, "configmap \"%s\" not found", str_or(name, ""));
    const struct keys keys = { .text = &map->data, .bytes = &map->binary_data };
    return add_keys(a, &keys, items, items_len, optional, "configmap references non-existent config", err);
}

static int payload_add_secret(const struct payload_args *a, const char *name, bool optional,
                              const struct k8s_key_to_path *items, size_t items_len, struct err *err)
{
    const struct k8s_secret *secret = K8S_OBJECT_AS(fetched_get(a->req->fetched, REFERENCE_SECRET, name), k8s_secret);

    if (!secret)
        return optional ? 0 : err_set(err, -ENOENT, "secret \"%s\" not found", str_or(name, ""));
    const struct keys keys = { .text = &secret->string_data, .bytes = &secret->data };
    return add_keys(a, &keys, items, items_len, optional, "references non-existent secret", err);
}

static int payload_add_downward_api(const struct payload_args *a, const struct k8s_downward_api_volume_file *items,
                                    size_t items_len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(2 * LIMIT_DOWNWARD_BYTES);

    for (size_t i = 0; i < items_len; i++) {
        const char *value = "";
        int r = 0;
        if (items[i].field_ref)
            r = field_value(a->req->pod, a->req->facts, items[i].field_ref->field_path, true, arena, &value, err);
        else if (items[i].resource_field_ref)
            r = resource_value(a->req->pod, NULL, a->req->facts, items[i].resource_field_ref, arena, &value, err);
        if (r < 0 || contents_add_text(a, items[i].path, value, items[i].mode, items[i].user, err) < 0)
            return err->code;
    }
    return 0;
}

/* A token is readable by the one user that all containers run as, if there is such a user. */
static bool common_user(const struct k8s_pod *pod, int64_t *ret_uid)
{
    const struct k8s_pod_security_context *psc = pod->spec.security_context;
    size_t len = pod->spec.init_containers.len + pod->spec.containers.len;
    bool found = false;

    for (size_t i = 0; i < len; i++) {
        const struct k8s_security_context *sc = containers_at(pod, i).spec->security_context;
        struct opt_i64 user = sc && sc->run_as_user.has ? sc->run_as_user : psc ? psc->run_as_user : no_user;
        if (!user.has || (found && user.value != *ret_uid))
            return false;
        *ret_uid = user.value;
        found = true;
    }
    return found;
}

int payload_add_credential(const struct payload_args *a, const char *path, const char *text, struct opt_i64 user,
                           struct err *err)
{
    struct opt_i32 mode = no_mode;
    gid_t gid;

    if (!user.has && !a->user.has)
        user.has = common_user(a->req->pod, &user.value);
    if (user.has || a->user.has || volume_group_of(a->req->pod, &gid)) /* which adds its own bits */
        mode = (struct opt_i32){ .has = true, .value = 0600 };
    return contents_add(a, path, text, strlen(text), mode, user, err);
}

static int payload_add_token(const struct payload_args *a, const struct k8s_service_account_token_projection *t,
                             struct err *err)
{
    const struct k8s_token_request *token = K8S_OBJECT_AS(
        fetched_token(a->req->fetched, t->audience, t->expiration_seconds.has ? t->expiration_seconds.value : 0),
        k8s_token_request);

    if (!token && a->req->tokens_follow)
        return 0;
    if (!token)
        return err_set(err, -ENOENT, "failed to fetch token: there is no API server");
    const char *text = str_or(token->status.token, ""); /* empty: it follows when the API server answers */
    if (payload_add_credential(a, t->path, text, t->user, err) < 0)
        return err->code;
    a->payload->files[a->payload->last_added].is_token = true;
    return 0;
}

/* ---- the kinds: configMap, secret, downwardAPI, projected ---- */

static bool is_true(struct opt_bool b)
{
    return b.has && b.value;
}

/* Its folder is the empty one that a kubelet begins with; that containers cannot write there, their mount sees to. */
static mode_t disk_mode(const struct k8s_volume *v)
{
    (void)v;
    return 0777;
}

static mode_t memory_mode(const struct k8s_volume *v)
{
    (void)v;
    return 01777;
}

static int sources_add_projection(const struct payload_args *args, const struct k8s_volume_projection *p, size_t index,
                                  struct err *err)
{
    if (p->config_map)
        return payload_add_config_map(args, p->config_map->name, is_true(p->config_map->optional),
                                      p->config_map->items.items, p->config_map->items.len, err);
    if (p->secret)
        return payload_add_secret(args, p->secret->name, is_true(p->secret->optional), p->secret->items.items,
                                  p->secret->items.len, err);
    if (p->downward_api)
        return payload_add_downward_api(args, p->downward_api->items.items, p->downward_api->items.len, err);
    if (p->service_account_token)
        return payload_add_token(args, p->service_account_token, err);
    if (p->cluster_trust_bundle)
        return payload_add_trust_bundle(args, p->cluster_trust_bundle, index, err);
    if (p->pod_certificate)
        return payload_add_pod_certificate(args, p->pod_certificate, index, err);
    return 0; /* The kubelet skips an empty source too. agent/sources/refs reports it in an event. */
}

int payload_add_projected(const struct payload_args *args, const struct k8s_projected_volume_source *s, struct err *err)
{
    AUTO(buf_done) struct buf missing = BUF_TEXT;
    size_t failed = 0;

    for (size_t i = 0; i < s->sources.len; i++) {
        const int r = sources_add_projection(args, &s->sources.items[i], i, err);

        if (r == -E2BIG)
            return r;
        if (r < 0)
            buf_printf(&missing, "%s%s", failed++ ? ", " : "", err->msg);
    }
    if (failed > 1) /* all at once, as the kubelet lists them */
        return err_set(err, err->code, "[%s]", buf_str(&missing));
    return failed ? err->code : 0;
}

/* An object that is missing from a set with remembered objects may be unknown rather than absent. */
static bool has_remembered_source(const struct fetched_set *set, const struct k8s_volume *v)
{
    AUTO(references_done) struct references sources = { .len = 0 };

    if (!set->remembered)
        return false;
    references_of_volume(&sources, v);
    for (size_t i = 0; i < sources.len; i++)
        if (!fetched_is_current(set, &sources.items[i]))
            return true;
    return false;
}

static int contents_write(const struct volume_request *req, const char *dir, const struct payload *p, struct err *err)
{
    AUTO(free) char *link = xasprintf("%s/..data", dir);
    char before[NAME_MAX + 1] = "", after[NAME_MAX + 1] = "";
    const bool had_content = req->old_contents && readlink(link, before, sizeof(before) - 1) > 0;
    const int r = payload_write(dir, p, err);

    if (had_content && readlink(link, after, sizeof(after) - 1) > 0 && !str_eq(before, after) && path_is_name(before))
        strv_pushf(req->old_contents, "%s/%s", dir, before);
    return r;
}

static int contents_fill(const struct volume_request *req, const struct k8s_volume *v, const char *dir, struct err *err)
{
    const struct k8s_config_map_volume_source *map = v->config_map;
    const struct k8s_secret_volume_source *secret = v->secret;
    const struct k8s_downward_api_volume_source *fields = v->downward_api;
    const struct k8s_projected_volume_source *projected = v->projected;
    const struct opt_i32 mode = map      ? map->default_mode
                                : secret ? secret->default_mode
                                : fields ? fields->default_mode
                                         : projected->default_mode;
    const struct opt_i64 user = map      ? map->default_user
                                : secret ? secret->default_user
                                : fields ? fields->default_user
                                         : projected->default_user;
    AUTO(payload_done) struct payload payload = { 0 };
    const struct payload_args args = { .req = req,
                                       .volume = v->name,
                                       .dir = dir,
                                       .payload = &payload,
                                       .mode = mode.has ? (mode_t)mode.value : 0644,
                                       .user = user };
    int r;

    /* An earlier write is better than remembered objects, and than a payload without its tokens. */
    if (has_remembered_source(req->fetched, v) || (projected && req->tokens_follow)) {
        r = payload_presence(dir, err);
        if (r != PATH_ABSENT)
            return r;
    }
    payload.has_gid = volume_group_of(req->pod, &payload.gid);
    if (map)
        r = payload_add_config_map(&args, map->name, is_true(map->optional), map->items.items, map->items.len, err);
    else if (secret)
        r = payload_add_secret(&args, secret->secret_name, is_true(secret->optional), secret->items.items,
                               secret->items.len, err);
    else if (fields)
        r = payload_add_downward_api(&args, fields->items.items, fields->items.len, err);
    else
        r = payload_add_projected(&args, projected, err);
    return r < 0 ? err->code : contents_write(req, dir, &payload, err);
}

const struct volume_kind volume_config_map = {
    .folder = "kubernetes.io~configmap",
    .mode = disk_mode,
    .fill = contents_fill,
    .readonly = true,
};
const struct volume_kind volume_secret = {
    .folder = "kubernetes.io~secret",
    .mode = memory_mode,
    .fill = contents_fill,
    .in_memory = true,
    .readonly = true,
};
const struct volume_kind volume_downward_api = {
    .folder = "kubernetes.io~downward-api",
    .mode = memory_mode,
    .fill = contents_fill,
    .in_memory = true,
    .readonly = true,
};
const struct volume_kind volume_projected = {
    .folder = "kubernetes.io~projected",
    .mode = memory_mode,
    .fill = contents_fill,
    .in_memory = true,
    .readonly = true,
};

/* ---- the atomic writer ---- */

void payload_done(struct payload *p)
{
    for (size_t i = 0; i < p->len; i++) {
        free(p->files[i].path);
        if (p->files[i].data)
            explicit_bzero(p->files[i].data, p->files[i].len); /* it may be a secret */
        free(p->files[i].data);
    }
    free(p->files);
    map_done(&p->by_path);
    *p = (struct payload){ 0 };
}

/* "a//./b" as "a/b". NULL: it is empty, absolute or leads upwards, or the API would refuse it. Caller owns. */
static char *clean_path(const char *path)
{
    AUTO(buf_done) struct buf clean = BUF_INIT(LIMIT_PATH_BYTES);
    AUTO(strv_free) char **parts = strv_split(str_or(path, ""), '/');

    if (str_empty(path) || path[0] == '/' || str_has_prefix(path, "..") || strlen(path) > LIMIT_PATH_BYTES)
        return NULL;
    for (char **part = parts; *part; part++) {
        if (str_empty(*part) || str_eq(*part, "."))
            continue;
        if (!path_is_name(*part))
            return NULL;
        buf_printf(&clean, "%s%s", clean.len ? "/" : "", *part);
    }
    return clean.len && !buf_too_large(&clean) ? buf_take(&clean) : NULL;
}

int payload_add(struct payload *p, const char *path, const void *data, size_t len, mode_t mode, struct opt_i64 owner,
                struct err *err)
{
    AUTO(free) char *clean = clean_path(path);
    struct payload_file *f = clean ? (struct payload_file *)payload_find(p, clean) : NULL;

    if (!clean)
        return err_set(err, -EINVAL, "invalid path \"%s\": must be relative, without \"..\"", str_or(path, ""));
    if (p->added_files == PAYLOAD_MAX_FILES || len > PAYLOAD_MAX_MIB * MIB - p->added_bytes)
        return err_set(err, -E2BIG, "with the file \"%s\", the volume's sources exceed %d MiB or %d files", clean,
                       PAYLOAD_MAX_MIB, PAYLOAD_MAX_FILES);
    p->added_files++;
    p->added_bytes += len;
    if (!f) {
        p->files = xgrow(p->files, &p->cap, p->len + 1, sizeof(*p->files));
        f = &p->files[p->len++];
        *f = (struct payload_file){ .path = TAKE_PTR(clean) };
        (void)map_put(&p->by_path, f->path, (void *)(uintptr_t)p->len);
    }
    if (f->data)
        explicit_bzero(f->data, f->len);
    free(f->data);
    f->data = xmalloc(len + 1);
    if (len)
        memcpy(f->data, data, len);
    f->len = len;
    f->mode = mode & 0777;
    f->has_uid = owner.has;
    f->uid = (uid_t)owner.value;
    f->is_token = false;
    p->last_added = (size_t)(f - p->files);
    return 0;
}

const struct payload_file *payload_find(const struct payload *p, const char *path)
{
    size_t number = (size_t)(uintptr_t)map_get(&p->by_path, path); /* from 1 */
    return number ? &p->files[number - 1] : NULL;
}

static mode_t mode_of(const struct payload *p, const struct payload_file *f)
{
    return (p->has_gid ? volume_group_mode(S_IFREG | f->mode, true) : f->mode) & 07777;
}

/* Does the folder that "..data" points to hold exactly this file? */
static bool has_file(int data_fd, const struct payload *p, const struct payload_file *f)
{
    AUTO(buf_done) struct buf now = BUF_INIT(f->len + 1);
    AUTO(close) int fd = openat(data_fd, f->path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0 || (st.st_mode & 07777) != mode_of(p, f) || (size_t)st.st_size != f->len ||
        (f->has_uid && st.st_uid != f->uid) || (p->has_gid && st.st_gid != p->gid))
        return false;
    return file_read(data_fd, f->path, &now, NULL) == 0 && now.len == f->len && !memcmp(buf_str(&now), f->data, f->len);
}

static int count_file(int dirfd, const char *name, void *user)
{
    struct stat st;
    size_t *files = user;

    if (fstatat(dirfd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode)) {
        AUTO(free) char *sub = xasprintf("/proc/self/fd/%d/%s", dirfd, name);
        return path_each(sub, count_file, user, NULL);
    }
    (*files)++;
    return 0;
}

enum version_state { VERSION_DIFFERS, VERSION_LACKS_TOKENS, VERSION_CURRENT };

static enum version_state compare_version(int data_fd, const char *data, const struct payload *p)
{
    size_t files = 0, tokens = 0;

    for (size_t i = 0; i < p->len; i++)
        tokens += p->files[i].is_token;
    if (data_fd < 0 || path_each(data, count_file, &files, NULL) < 0 || (files != p->len && files != p->len - tokens))
        return VERSION_DIFFERS;
    for (size_t i = 0; i < p->len; i++)
        if ((files == p->len || !p->files[i].is_token) && !has_file(data_fd, p, &p->files[i]))
            return VERSION_DIFFERS;
    return files == p->len ? VERSION_CURRENT : VERSION_LACKS_TOKENS;
}

/* Replaces *dir_fd with its subdirectory, which is created if it is missing. */
static int enter_directory(int *dir_fd, const char *name)
{
    if (mkdirat(*dir_fd, name, 0755) == 0) {
        if (fchmodat(*dir_fd, name, 0755, 0) < 0) /* The umask must not take bits away. */
            return -errno;
    } else if (errno != EEXIST) {
        return -errno;
    }
    const int child = openat(*dir_fd, name, O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (child < 0)
        return -errno;
    (void)close(*dir_fd);
    *dir_fd = child;
    return 0;
}

static int write_file(int fd, const struct payload_file *f, struct err *err)
{
    AUTO(close) int parent_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    const char *name = f->path;

    if (parent_fd < 0)
        return err_errno(err, errno, "create %s", f->path);
    for (const char *slash = strchr(name, '/'); slash; slash = strchr(name, '/')) {
        AUTO(free) char *directory = xstrndup(name, (size_t)(slash - name));
        const int r = directory[0] ? enter_directory(&parent_fd, directory) : 0;

        if (r < 0)
            return err_errno(err, -r, "mkdir %.*s", (int)(slash - f->path), f->path);
        name = slash + 1;
    }
    AUTO(close) int out = openat(parent_fd, name, O_CREAT | O_EXCL | O_WRONLY | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (out < 0)
        return err_errno(err, errno, "create %s", f->path);
    if (file_write_all(out, f->data, f->len, err) < 0)
        return err_wrap(err, "write %s", f->path);
    if (f->has_uid && fchown(out, f->uid, (gid_t)-1) < 0)
        return err_errno(err, errno, "chown %s", f->path);
    if (fchmod(out, f->mode) < 0)
        return err_errno(err, errno, "chmod %s", f->path);
    return 0;
}

/* A new folder of its own name with all files in it. */
static int write_folder(int dir_fd, const struct payload *p, const char *name, struct err *err)
{
    if (mkdirat(dir_fd, name, 0755) < 0)
        return err_errno(err, errno, "mkdir %s", name);
    AUTO(close) int fd = openat(dir_fd, name, O_DIRECTORY | O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fchmod(fd, 0755) < 0)
        return err_errno(err, errno, "open %s", name);
    for (size_t i = 0; i < p->len; i++)
        if (write_file(fd, &p->files[i], err) < 0)
            return err->code;
    return 0;
}

bool content_is_version(const char *path)
{
    return str_has_prefix(path, "..") && isdigit((unsigned char)path[2]);
}

struct sweep {
    const char *dir;
    struct map kept; /* names that stay; the values have no meaning */
};

/* Links to names that are gone, and folders that an earlier write left. */
static int sweep_entry(int dirfd, const char *name, void *user)
{
    const struct sweep *s = user;
    struct stat st;

    if (map_get(&s->kept, name) || fstatat(dirfd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    effect("sweep volume");
    if (S_ISLNK(st.st_mode)) {
        (void)unlinkat(dirfd, name, 0); /* the next write tries again */
    } else if (content_is_version(name) && S_ISDIR(st.st_mode)) {
        AUTO(free) char *path = xasprintf("%s/%s", s->dir, name);
        (void)volume_remove_old_content(path, NULL);
    }
    return 0;
}

/* A new folder with everything in it, and then the one rename that shows it. */
static int payload_replace(int dir_fd, const char *dir, const struct payload *p, struct err *err)
{
    int64_t wall_ns = clock_wall_ns();
    time_t seconds = (time_t)(wall_ns / NS_PER_S);
    struct tm utc;
    char date[32];

    /* "..2026_12_22_16_46_13.123456789": programs that read all of a volume know by "..2" what to leave out. */
    (void)strftime(date, sizeof(date), "..%Y_%m_%d_%H_%M_%S", gmtime_r(&seconds, &utc));
    AUTO(free) char *name = xasprintf("%s.%09lld", date, (long long)(wall_ns % NS_PER_S));
    AUTO(free) char *path = xasprintf("%s/%s", dir, name);

    effect("write volume files");
    if (write_folder(dir_fd, p, name, err) < 0 || (p->has_gid && volume_own(path, p->gid, true, false, err) < 0)) {
        (void)path_remove_tree(path, NULL); /* it may hold secrets, and the next try makes another */
        return err_wrap(err, "%s", dir);
    }
    effect("show volume files");
    (void)unlinkat(dir_fd, "..data_tmp", 0); /* left by a writer that was killed */
    if (symlinkat(name, dir_fd, "..data_tmp") < 0 || renameat(dir_fd, "..data_tmp", dir_fd, "..data") < 0)
        return err_errno(err, errno, "%s: rename ..data", dir);
    return 0;
}

static int payload_update(int dir_fd, const char *dir, const struct payload *p, struct err *err)
{
    AUTO(close) int data_fd = openat(dir_fd, "..data", O_DIRECTORY | O_RDONLY | O_CLOEXEC);
    AUTO(free) char *data = xasprintf("%s/..data/.", dir);
    const enum version_state state = compare_version(data_fd, data, p);

    if (state != VERSION_LACKS_TOKENS)
        return state == VERSION_CURRENT ? 0 : payload_replace(dir_fd, dir, p, err);
    effect("write volume tokens");
    for (size_t i = 0; i < p->len; i++)
        if (p->files[i].is_token && write_file(data_fd, &p->files[i], err) < 0)
            return err_wrap(err, "%s", dir);
    return p->has_gid && volume_own(data, p->gid, true, false, err) < 0 ? err_wrap(err, "%s", dir) : 0;
}

int payload_presence(const char *dir, struct err *err)
{
    AUTO(free) char *data = xasprintf("%s/..data", dir);

    return path_presence(data, err);
}

int payload_write(const char *dir, const struct payload *p, struct err *err)
{
    AUTO(close) int dir_fd = open(dir, O_DIRECTORY | O_RDONLY | O_CLOEXEC);
    char before[NAME_MAX + 1] = "", shown[NAME_MAX + 1] = "";

    if (dir_fd < 0)
        return err_errno(err, errno, "open %s", dir);
    if (readlinkat(dir_fd, "..data", before, sizeof(before) - 1) < 0)
        before[0] = '\0'; /* A new volume has no link yet. */
    int r = payload_update(dir_fd, dir, p, err);
    if (r < 0)
        return r;
    /* also when nothing has changed: the last writer may have been killed right here */
    if (readlinkat(dir_fd, "..data", shown, sizeof(shown) - 1) < 0)
        return err_errno(err, errno, "%s: read ..data", dir);
    struct sweep sweep = { .dir = dir };
    /* before: a reader that has just followed "..data" looks for its file there */
    const char *const kept[] = { "..data", shown, before };
    for (size_t i = 0; i < ARRAY_LEN(kept); i++)
        (void)map_put(&sweep.kept, kept[i], &sweep);
    for (size_t i = 0; i < p->len && r == 0; i++) {
        AUTO(free) char *name = xstrndup(p->files[i].path, strcspn(p->files[i].path, "/"));
        AUTO(free) char *target = xasprintf("..data/%s", name);
        struct stat st;
        (void)map_put(&sweep.kept, name, &sweep);
        if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
            continue;
        effect("link volume file");
        if (symlinkat(target, dir_fd, name) < 0 && errno != EEXIST)
            r = err_errno(err, errno, "%s: link %s", dir, name);
    }
    if (r == 0)
        r = path_each(dir, sweep_entry, &sweep, err);
    map_done(&sweep.kept);
    return r;
}
