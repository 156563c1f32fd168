/* SPDX-License-Identifier: Apache-2.0 */
#include "verify.h"

#include <errno.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fiber_child.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

#define VERIFIER_TIMEOUT_S    10
#define DESCRIPTOR_MEDIA_TYPE "application/vnd.oci.descriptor.v1+json"

struct verifier_listing {
    const char *dir;
    char **names;
};

/* Hidden entries are skipped, because editors and atomic writers leave them. */
static int add_verifier(int dirfd, const char *name, void *user)
{
    struct verifier_listing *l = user;

    (void)dirfd;
    if (name[0] != '.')
        strv_push(&l->names, name);
    return strv_len(l->names) > LIMIT_IMAGE_VERIFIERS;
}

/* A missing or empty directory is an error, because images would otherwise pass unchecked. */
static int list_verifiers(void *request, struct err *err)
{
    struct verifier_listing *l = request;
    struct stat st;

    if (stat(l->dir, &st) < 0)
        return err_errno(err, errno, "image verifier directory %s", l->dir);
    const int rc = path_each(l->dir, add_verifier, l, err);
    if (rc > 0)
        return err_set(err, -E2BIG, "image verifier directory %s has more than %d programs", l->dir,
                       LIMIT_IMAGE_VERIFIERS);
    if (rc == 0 && !l->names[0])
        return err_set(err, -ENOENT, "image verifier directory %s has no programs", l->dir);
    strv_sort(l->names);
    return rc;
}

static char *encode_descriptor(const struct verification_opts *opts)
{
    struct buf text = BUF_TEXT;
    struct json_writer w = JSON_WRITER(&text);

    json_write_object(&w);
    json_write_key_string(&w, "mediaType", opts->media_type);
    json_write_key_string(&w, "digest", opts->digest);
    json_write_key_int(&w, "size", (int64_t)opts->size_bytes);
    json_write_end(&w);
    buf_putc(&text, '\n');
    return buf_take(&text);
}

static int check_verdict(const struct fiber_child *verifier, const char *program, const char *digest, struct err *err)
{
    const struct proc_exit *ended = &verifier->exit;
    const char *reason = str_or(buf_str(&verifier->proc.out), buf_str(&verifier->proc.error_out));
    size_t len = strlen(reason);

    while (len && strchr(" \r\n", reason[len - 1]))
        len--;
    if (ended->timed_out)
        return err_set(err, -ETIMEDOUT, "image verifier %s did not finish within %d s", program, VERIFIER_TIMEOUT_S);
    if (ended->signal)
        return err_set(err, -EIO, "image verifier %s was killed by signal %d", program, ended->signal);
    if (ended->code)
        return err_set_reason(err, -EPERM, "SignatureValidationFailed",
                              "image verifier %s rejected %s (exit code %d): %.*s", program, digest, ended->code,
                              (int)len, reason);
    return 0;
}

static int run_verifier(const struct verification_opts *opts, const char *program, const char *name, struct err *err)
{
    AUTO(free) char *descriptor = encode_descriptor(opts);
    AUTO(free) char *path = xasprintf("%s/%s", opts->dir, program);
    AUTO(fiber_child_done) struct fiber_child verifier = { 0 };
    const char *const argv[] = {
        path, "-name", name, "-digest", opts->digest, "-stdin-media-type", DESCRIPTOR_MEDIA_TYPE, NULL,
    };
    const struct proc_spec spec = {
        .path = path,
        .argv = argv,
        .env = (const char *const *)environ, /* A verifier needs the proxy settings to fetch signatures. */
        .new_session = true,
        .death_signal = SIGKILL,
    };
    const struct proc_opts proc_opts = {
        .deadline_ms = (int64_t)VERIFIER_TIMEOUT_S * 1000,
        .capture_out = true,
        .capture_error = true,
        .capture_max_bytes = LIMIT_IMAGE_VERIFIER_OUTPUT_BYTES,
        .input = descriptor,
        .input_len = strlen(descriptor),
    };

    if (fiber_child_start(&verifier, "image verifier", &spec, &proc_opts, err) < 0)
        return err_wrap(err, "image verifier %s cannot be run", program);
    const pid_t process_group = verifier.proc.pid;
    const int r = fiber_child_wait(&verifier, err);

    /* A verifier may be a script whose child hangs. While the group has members, its ID cannot be reused. */
    (void)kill(-process_group, SIGKILL);
    if (r < 0)
        return r;
    return check_verdict(&verifier, program, opts->digest, err);
}

int verify_image(const struct verification_opts *opts, struct err *err)
{
    struct verifier_listing listing = { .dir = opts->dir, .names = strv_new() };
    int r = fiber_run_on_worker(WORKER_DISK, list_verifiers, &listing, err);

    for (const char *const *name = opts->names; r == 0 && *name; name++) {
        for (char **program = listing.names; r == 0 && *program; program++)
            r = run_verifier(opts, *program, *name, err);
    }
    (void)strv_free(listing.names);
    return r;
}
