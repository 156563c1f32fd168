/* SPDX-License-Identifier: Apache-2.0 */
/* identity.c - certificates, key and token, from the kubeconfig or its files. */
#include "client_private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/certificate.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/now.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "k8s/kubeconfig.h"
#include "k8s/time.h"

#define TOKEN_BYTES (64 * KIB)

static const char *const fields[] = {
    [IDENTITY_CA] = "certificate-authority",
    [IDENTITY_CERT] = "client-certificate",
    [IDENTITY_KEY] = "client-key",
};

struct identity_check {
    struct k8s_identity *identity;
    void (*done)(void *user);
    void *user;
    struct identity_copy copies[IDENTITY_PART_NR];
};

static void identity_copy_done(struct identity_copy *c)
{
    if (c->text)
        explicit_bzero(c->text, strlen(c->text));
    free(c->text);
    free(c->path);
}

static void identity_check_done(struct identity_check *check)
{
    for (size_t p = 0; p < IDENTITY_PART_NR; p++)
        identity_copy_done(&check->copies[p]);
}
DEFINE_CLEANUP_DONE(struct identity_check, identity_check_done)

struct k8s_identity *identity_free(struct k8s_identity *i)
{
    if (!i)
        return NULL;
    fiber_group_cancel(&i->check);
    for (size_t p = 0; p < IDENTITY_PART_NR; p++) {
        identity_copy_done(&i->copies[p]);
        if (i->origins[p].text)
            explicit_bzero(i->origins[p].text, i->origins[p].text_len);
        free(i->origins[p].text);
        free(i->origins[p].path);
    }
    free(i->server_name);
    plugin_free(i->plugin);
    free(i);
    return NULL;
}

bool identity_has(const struct k8s_identity *i, enum identity_part part)
{
    return i->origins[part].text || i->origins[part].path;
}

static bool is_file(const struct identity_origin *o)
{
    return o->path && !o->text;
}

static int run_check(void *request, struct err *err)
{
    struct identity_check *check = request;

    (void)err;
    for (struct identity_copy *c = check->copies; c < check->copies + IDENTITY_PART_NR; c++) {
        AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_KUBECONFIG_BYTES);

        if (!c->path)
            continue;
        const struct file_stamp now = file_stamp(c->path);
        if (file_stamp_eq(&now, &c->stamp) && now.inode) {
            free(TAKE_PTR(c->path));
            continue;
        }
        c->stamp = now;
        if (file_read(AT_FDCWD, c->path, &text, &c->err) == 0)
            c->text = buf_take(&text);
    }
    return 0;
}

static const struct identity_copy *copy_of(const struct k8s_identity *i, enum identity_part part)
{
    const struct identity_origin *o = &i->origins[part];

    return is_file(o) && str_eq(i->copies[part].path, o->path) ? &i->copies[part] : NULL;
}

static void check_identity_files(void *user)
{
    AUTO(identity_check_done) struct identity_check check = *(const struct identity_check *)user;
    struct k8s_identity *i = check.identity;

    for (enum identity_part p = 0; p < IDENTITY_PART_NR; p++) {
        if (is_file(&i->origins[p]))
            check.copies[p].path = xstrdup(i->origins[p].path);
        if (copy_of(i, p))
            check.copies[p].stamp = i->copies[p].stamp;
    }

    (void)fiber_run_on_worker(WORKER_READ, run_check, &check, NULL);
    if (fiber_is_cancelled())
        return;

    for (size_t p = 0; p < IDENTITY_PART_NR; p++) {
        if (check.copies[p].path && !errno_is_transient(check.copies[p].err.code))
            check.copies[p] = TAKE(i->copies[p], check.copies[p]);
    }
    check.done(check.user);
}

void identity_check_in_background(struct k8s_identity *i, struct loop *loop, void (*done)(void *user), void *user)
{
    bool has_files = false;

    i->is_checked_in_background = true;
    for (enum identity_part p = 0; p < IDENTITY_PART_NR; p++)
        has_files |= is_file(&i->origins[p]);
    if (!has_files || !fiber_group_is_empty(&i->check))
        return;

    struct identity_check check = { .identity = i, .done = done, .user = user };
    SUBJECT_SCOPE(0);
    fiber_spawn(&i->check, loop, "identity files", check_identity_files, &check);
}

static struct file_stamp current_stamp(const struct k8s_identity *i, enum identity_part part)
{
    const struct identity_origin *o = &i->origins[part];

    if (copy_of(i, part))
        return i->copies[part].stamp;
    return is_file(o) ? file_stamp(o->path) : o->seen;
}

static bool has_changed(const struct k8s_identity *i, enum identity_part part)
{
    if (i->is_checked_in_background && !copy_of(i, part))
        return false;
    const struct file_stamp now = current_stamp(i, part);

    return !file_stamp_eq(&now, &i->origins[part].seen);
}

bool identity_tls_changed(const struct k8s_identity *i)
{
    return has_changed(i, IDENTITY_CA) || has_changed(i, IDENTITY_CERT) || has_changed(i, IDENTITY_KEY);
}

bool identity_token_changed(const struct k8s_identity *i)
{
    return has_changed(i, IDENTITY_TOKEN);
}

static int read_file(const struct k8s_identity *i, enum identity_part part, struct buf *ret, struct err *err)
{
    const struct identity_copy *copy = copy_of(i, part);

    if (!copy)
        return file_read(AT_FDCWD, i->origins[part].path, ret, err);
    if (copy->err.code) {
        err_copy(err, &copy->err);
        return copy->err.code;
    }
    if (copy->text && buf_receive(ret, copy->text, strlen(copy->text)) < 0)
        return err_set(err, -EFBIG, "%s is too large", copy->path);
    return 0;
}

int identity_read_part(const struct k8s_identity *i, enum identity_part part, struct buf *ret, struct err *err)
{
    const struct identity_origin *o = &i->origins[part];
    if (o->text)
        return buf_receive(ret, o->text, o->text_len) < 0 ? err_set(err, -E2BIG, "%s-data: too large", fields[part])
                                                          : 0;
    if (!o->path)
        return 0;
    if (read_file(i, part, ret, err) < 0)
        return err_wrap(err, "%s", fields[part]);
    return ret->len > 0 ? 0 : err_set(err, -EINVAL, "%s: %s is empty", fields[part], o->path);
}

int identity_read_tls(struct k8s_identity *i, struct http_tls **ret_tls, struct err *err)
{
    AUTO(buf_done) struct buf ca = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    AUTO(buf_done) struct buf cert = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    AUTO(buf_done) struct buf key = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    /* The stamps are taken before the reads, so that a later change is noticed next time. */
    for (enum identity_part p = IDENTITY_CA; p <= IDENTITY_KEY; p++)
        i->origins[p].seen = current_stamp(i, p);
    int ret = identity_read_part(i, IDENTITY_CA, &ca, err);
    ret = ret ? ret : identity_read_part(i, IDENTITY_CERT, &cert, err);
    ret = ret ? ret : identity_read_part(i, IDENTITY_KEY, &key, err);
    for (size_t p = IDENTITY_CA; p <= IDENTITY_KEY && errno_is_transient(ret); p++) /* The next check retries. */
        i->origins[p].seen = (struct file_stamp){ 0 };
    if (ret < 0)
        return ret;
    const struct http_tls_opts opts = {
        .ca = ca.data, /* NULL: nothing was added */
        .ca_len = ca.len,
        .cert = cert.data,
        .cert_len = cert.len,
        .key = key.data,
        .key_len = key.len,
        .insecure = i->insecure,
        .server_name = i->server_name,
    };
    ret = http_tls_new(&opts, ret_tls, err);
    int64_t from_s = 0, until_s = 0;
    if (ret == 0)
        i->until_s = cert.len && certificate_life(buf_str(&cert), &from_s, &until_s) ? until_s : 0;
    return ret;
}

char *k8s_access_expired(const struct k8s_access *a, int64_t now_s)
{
    const struct k8s_identity *i = a->identity;
    const struct identity_origin *o = &i->origins[IDENTITY_CERT];
    char date[K8S_TIME_TEXT_BYTES];
    if (!i->until_s || now_s <= i->until_s)
        return NULL;
    return xasprintf("the identity in %s has expired on %s",
                     is_file(o)  ? o->path
                     : i->plugin ? i->plugin->command
                                 : "the kubeconfig",
                     k8s_time_print(i->until_s * NS_PER_S, 0, date));
}

int identity_read_token(struct k8s_identity *i, char **ret_authorization, struct err *err)
{
    struct identity_origin *o = &i->origins[IDENTITY_TOKEN];
    AUTO(buf_done) struct buf text = BUF_INIT(TOKEN_BYTES);
    o->seen = current_stamp(i, IDENTITY_TOKEN);
    if (read_file(i, IDENTITY_TOKEN, &text, err) < 0) {
        if (errno_is_transient(err->code)) /* The next check retries. */
            o->seen = (struct file_stamp){ 0 };
        return err->code;
    }
    size_t len = text.len;
    while (len > 0 && strchr(" \t\r\n", text.data[len - 1]))
        len--;
    if (len == 0)
        return err_set(err, -EINVAL, "%s is empty", o->path);
    text.data[len] = 0;
    if (strlen(text.data) != len || strpbrk(text.data, " \t\r\n"))
        return err_set(err, -EINVAL, "%s: not a token, it contains white space", o->path);
    *ret_authorization = xasprintf("Bearer %s", text.data);
    return 0;
}
