/* SPDX-License-Identifier: Apache-2.0 */
#include "k8s/identity_file.h"

#include <errno.h>
#include <stdlib.h>

#include "base/certificate.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "client_private.h"

bool k8s_access_embeds_certificate(const struct k8s_access *a)
{
    return a->identity->origins[IDENTITY_CERT].text != NULL;
}

bool k8s_access_has_plugin(const struct k8s_access *a)
{
    return a->identity->plugin != NULL;
}

int k8s_access_get_certificate(const struct k8s_access *a, struct certificate *ret, struct err *err)
{
    AUTO(buf_done) struct buf cert = BUF_INIT(LIMIT_CERTIFICATE_BYTES), key = BUF_INIT(LIMIT_CERTIFICATE_BYTES);

    if (!k8s_access_has_certificate(a))
        return err_set(err, -ENOENT, "the kubeconfig has no client certificate");
    int r = identity_read_part(a->identity, IDENTITY_CERT, &cert, err);
    if (r == 0)
        r = identity_read_part(a->identity, IDENTITY_KEY, &key, err);
    if (r == 0)
        *ret = (struct certificate){ .cert = buf_take(&cert), .key = buf_take(&key) };
    return r;
}

static void identity_origin_done(struct identity_origin *o)
{
    if (o->text)
        explicit_bzero(o->text, o->text_len);
    free(o->text);
    free(o->path);
}

int k8s_access_use_identity_file(struct k8s_access *a, const char *path, struct err *err)
{
    struct identity_origin *cert = &a->identity->origins[IDENTITY_CERT], *key = &a->identity->origins[IDENTITY_KEY];
    struct identity_origin unused_cert = *cert, unused_key = *key;
    struct http_tls *tls = NULL;

    *cert = (struct identity_origin){ .path = xstrdup(path) };
    *key = (struct identity_origin){ .path = xstrdup(path) };
    const int r = identity_read_tls(a->identity, &tls, err);
    if (r < 0) {
        unused_cert = TAKE(*cert, unused_cert);
        unused_key = TAKE(*key, unused_key);
    } else {
        http_tls_unref(a->tls);
        a->tls = tls;
    }
    identity_origin_done(&unused_cert);
    identity_origin_done(&unused_key);
    return r;
}

int k8s_client_use_identity_file(struct k8s_client *c, const char *path, struct err *err)
{
    if (str_eq(k8s_access_identity_file(c->access), path))
        return 0;
    if (k8s_access_use_identity_file(c->access, path, err) < 0)
        return err->code;
    for (size_t i = 0; i < POOL_NR; i++)
        http_pool_retire(c->pools[i]);
    return 0;
}

void k8s_client_suspend(struct k8s_client *c, const char *reason)
{
    c->suspended = true;
    list_init(&c->waiting);
    client_note_trouble(c, reason);
}

void k8s_client_resume(struct k8s_client *c, struct k8s_access *access)
{
    struct credentials_wait *w;

    k8s_access_free(c->access);
    c->access = access;
    c->suspended = false;
    client_note_trouble(c, NULL);
    while ((w = list_first(&c->waiting, struct credentials_wait, node))) {
        list_remove(&w->node);
        w->fn(w, NULL);
    }
}
