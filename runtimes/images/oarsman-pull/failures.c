/* SPDX-License-Identifier: Apache-2.0 */
#include "failures.h"

#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/utf8.h"
#include "registry.h"
#include "url.h"

/* The failures of all hosts share this much of an error. The callers' context needs the rest. */
#define FAILURES_TEXT_BYTES 700
#define FAILURE_MIN_BYTES   30

struct failure {
    struct list node;
    char *path, *source, *message;
    int code;
};

static void failure_free(struct failure *f)
{
    list_remove(&f->node);
    free(f->path);
    free(f->source);
    free(f->message);
    free(f);
}

void failures_clear(struct registry *r)
{
    list_destroy(&r->failures, struct failure, node, failure_free);
}

void failures_record(struct registry *r, const char *path, const char *source, const struct err *err)
{
    struct failure *f;

    list_each(f, &r->failures, struct failure, node) {
        if (str_eq(f->path, path) && str_eq(f->source, source))
            failure_free(f);
    }
    f = NEW(struct failure);
    f->path = xstrdup(path);
    f->source = xstrdup(source);
    f->message = xstrdup(err->msg);
    f->code = err->code;
    list_push_back(&r->failures, &f->node);

    /* Corrupt content needs the administrator's attention if another source may save the pull. Otherwise the pull's
     * error reports it. */
    const bool has_other_source = r->hosts_len > 1 || str_eq(source, r->config->content_dir);
    if (err->code == -EBADMSG && has_other_source) {
        AUTO(free) char *message = xasprintf("%s has wrong content for %s: %s", source, r->config->image, err->msg);

        r->store->warn(message);
    }
}

/* The middle of a long message is usually a URL, and the cause is at its end. */
static void append_shortened(struct buf *text, const char *message, size_t max_bytes)
{
    const size_t len = strlen(message);

    if (len <= max_bytes) {
        buf_puts(text, message);
        return;
    }

    const size_t head = utf8_prefix_length(message, max_bytes / 4);
    const size_t tail = utf8_prefix_length(message, len - (max_bytes - head) + strlen("..."));
    buf_printf(text, "%.*s...%s", (int)head, message, message + tail);
}

/* Lists the failures for a path, with no message longer than max_bytes. */
static void failures_list(const struct registry *r, const char *path, size_t max_bytes, struct buf *text)
{
    const struct failure *f;

    buf_clear(text);
    list_each(f, &r->failures, struct failure, node) {
        if (!str_eq(f->path, path))
            continue;
        buf_printf(text, "%s%s: ", text->len ? "; " : "", f->source);
        append_shortened(text, str_has_suffix(f->message, ": not found") ? "not found" : f->message, max_bytes);
    }
}

/* As in containerd, the code is that of the first failure other than "not found". */
int failures_describe(const struct registry *r, const char *path, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    const struct failure *f;
    const struct failure *last = NULL;
    size_t count = 0;
    int code = -ENOENT;

    if (r->config_err.code) {
        err_copy(err, &r->config_err);
        return r->config_err.code;
    }

    list_each(f, &r->failures, struct failure, node) {
        if (!str_eq(f->path, path))
            continue;
        last = f;
        count++;
        if (code == -ENOENT)
            code = f->code;
    }
    if (!last)
        return err_set(err, -EINVAL, "no host in hosts.toml for %s has the capabilities %s", r->config->domain,
                       url_path_digest(path) ? "to pull" : "\"pull\" and \"resolve\"");
    if (count == 1 && r->hosts_len == 1 && !r->hosts[0].config->is_mirror)
        return err_set(err, code, "%s", last->message);

    for (size_t max_bytes = FAILURES_TEXT_BYTES; max_bytes >= FAILURE_MIN_BYTES; max_bytes -= max_bytes / 8) {
        failures_list(r, path, max_bytes, &text);
        if (text.len <= FAILURES_TEXT_BYTES)
            break;
    }
    return err_set(err, code, "every host failed: %s", buf_str(&text));
}
