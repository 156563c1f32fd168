/* SPDX-License-Identifier: Apache-2.0 */
/* fetch_doc.c - reads a small document into memory, from the first host that has it or from a directory. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "digest.h"
#include "fetch.h"

static int doc_verify(struct doc *d, struct err *err)
{
    digest_of(d->wanted, buf_str(&d->data), d->data.len, d->digest);
    if (d->wanted && !str_eq(d->wanted, d->digest))
        return err_set(err, -EBADMSG, "unexpected digest %s, expected %s", d->digest, d->wanted);
    return 0;
}

/* ---- from a registry ---- */

static void doc_on_get_done(struct registry_get *g, const struct err *failed);

/* If a mirror may not resolve tags, a later host only supplies the digest, and the mirror serves the manifest. */
static void doc_try_host(struct doc *d)
{
    struct err err = ERR_INIT;
    if (registry_next_host(d->registry, d->source, &d->host, &err) < 0) {
        d->on_done(d, &err);
        return;
    }
    const struct registry_request request = { .host = d->host, .path = d->source, .accept = d->accept };
    registry_get_cancel(&d->get);
    registry_get_init(&d->get, d->registry, NULL, doc_on_get_done, d->data.max_bytes);
    d->get.head = d->digest_suffices || (!d->wanted && registry_has_pull_only_host(d->registry, d->host));
    registry_get_start(&d->get, &request);
}

static void doc_on_hosts_ready(struct loop_defer *defer)
{
    doc_try_host(container_of(defer, struct doc, hosts_ready.defer));
}

static void doc_use_digest(struct doc *d, const char *digest)
{
    registry_get_accept(&d->get);
    if (d->digest_suffices) {
        d->digest_only = true;
        (void)snprintf(d->digest, sizeof(d->digest), "%s", digest);
        d->on_done(d, NULL);
        return;
    }
    free(d->source);
    d->source = xasprintf("manifests/%s", digest);
    d->wanted = xstrdup(digest);
    d->host = 0;
    doc_try_host(d);
}

static int doc_take_response(struct doc *d, struct err *err)
{
    const size_t max_bytes = d->data.max_bytes;
    buf_done(&d->data);
    d->data = TAKE(*http_call_body(&d->get.call), (struct buf)BUF_INIT(0));
    d->data.max_bytes = max_bytes;
    /* No digest protects the response for a tag. A misconfigured mirror often returns its web page for every path.
     * Without another host to try, the manifest's parser gives the more exact error. */
    const char *text = buf_str(&d->data);
    if (!d->wanted && d->get.registry->hosts_len > 1 && text[strspn(text, " \t\r\n")] != '{')
        return err_set(err, -EINVAL, "the response is not a manifest; its content type is %.100s",
                       str_or(http_call_header(&d->get.call, "Content-Type"), "missing"));
    return doc_verify(d, err);
}

static void doc_on_get_done(struct registry_get *g, const struct err *failed)
{
    struct doc *d = container_of(g, struct doc, get);
    struct err err = ERR_INIT;
    if (!failed && registry_get_digest(g)) {
        doc_use_digest(d, registry_get_digest(g));
        return;
    }
    if (!failed) {
        if (doc_take_response(d, &err) < 0)
            failed = &err;
    }
    if (failed) {
        registry_record_failure(d->registry, d->source, registry_host_name(d->registry, d->host), failed);
        d->host++;
        doc_try_host(d);
    } else {
        if (str_has_prefix(d->source, "manifests/"))
            registry_get_accept(g);
        d->on_done(d, NULL);
    }
}

/* ---- from a directory ---- */

struct doc_read {
    struct work work;
    struct doc *doc; /* NULL: cancelled */
    int dir_fd;
    const char *source;
    struct buf data;
};

static int run_read(void *request, struct err *err)
{
    struct doc_read *r = request;
    AUTO(close) int fd = -1;
    int rc = path_open_beneath(r->dir_fd, r->source, O_RDONLY | O_NONBLOCK, 0, &fd, err);
    while (rc == 0) {
        char *space = buf_reserve(&r->data, 16384);
        ssize_t n = space ? read(fd, space, 16384) : -1;
        if (!space)
            rc = err_set(err, -E2BIG, "%s is larger than %zu bytes", r->source, r->data.max_bytes);
        else if (n < 0)
            rc = err_errno(err, errno, "read %s", r->source);
        else if (n == 0)
            break;
        else
            buf_commit(&r->data, (size_t)n);
    }
    return rc;
}

static void read_done(void *user, const struct err *err)
{
    struct doc_read *r = user;
    struct doc *d = r->doc;
    struct err wrong = ERR_INIT;
    (void)close(r->dir_fd);
    if (d) {
        d->read = NULL;
        buf_done(&d->data);
        d->data = TAKE(r->data, (struct buf)BUF_INIT(0));
        if (!err) {
            if (doc_verify(d, &wrong) < 0)
                err = &wrong;
        }
        d->on_done(d, err);
    }
    buf_done(&r->data);
}

static int start_read(struct doc *d, const struct doc_opts *opts, struct err *err)
{
    int fd = fcntl(opts->dir_fd, F_DUPFD_CLOEXEC, 3);
    if (fd < 0)
        return err_errno(err, errno, "dup");
    struct doc_read *r = d->read = work_new(sizeof(*r));
    r->doc = d;
    r->dir_fd = fd;
    r->source = arena_strdup(r->work.arena, opts->source);
    buf_init(&r->data, opts->max_bytes + 16384);
    work_start(&r->work, opts->loop, WORKER_DISK, run_read, read_done, r);
    return 0;
}

int doc_start(struct doc *d, const struct doc_opts *opts, doc_done_fn on_done, struct err *err)
{
    doc_done(d);
    *d = (struct doc){ .on_done = on_done, .data = BUF_INIT(opts->max_bytes), .wanted = xstrdup(opts->digest) };
    if (!opts->registry)
        return start_read(d, opts, err);
    d->registry = opts->registry;
    d->source = xstrdup(opts->source);
    d->accept = opts->accept;
    d->digest_suffices = opts->digest_only;
    registry_wait(d->registry, &d->hosts_ready, doc_on_hosts_ready);
    return 0;
}

void doc_done(struct doc *d)
{
    registry_get_cancel(&d->get);
    registry_wait_cancel(&d->hosts_ready);
    free(TAKE_PTR(d->source));
    if (d->read)
        d->read->doc = NULL;
    d->read = NULL;
    buf_done(&d->data);
    free(TAKE_PTR(d->wanted));
}
