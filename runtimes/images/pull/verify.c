/* SPDX-License-Identifier: Apache-2.0 */
#include "verify.h"

#include <errno.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/work.h"

#define VERIFIER_TIMEOUT_S    10
#define DESCRIPTOR_MEDIA_TYPE "application/vnd.oci.descriptor.v1+json"

struct verifier_listing {
    struct work work;
    struct verification *verification; /* It is NULL after a cancellation. The worker does not use it. */
    const char *dir;
    char **names;
};

struct verification {
    char **names;
    char *dir, *digest, *descriptor;
    struct verifier_listing *listing; /* It is NULL once the directory has been read. */
    char **programs;
    size_t next_name, next;
    struct proc proc;
    pid_t process_group; /* It is 0 unless a program is running. */
    void (*done)(void *user, const struct err *err);
    void *user;
};

/* A verifier may be a script whose child hangs. While the group has members, its ID cannot be reused. */
static void kill_process_group(struct verification *v)
{
    if (v->process_group <= 0)
        return;
    (void)kill(-v->process_group, SIGKILL);
    v->process_group = 0;
}

struct verification *verification_cancel(struct verification *v)
{
    if (!v)
        return NULL;
    if (v->listing)
        v->listing->verification = NULL;
    kill_process_group(v);
    proc_done(&v->proc);
    (void)strv_free(v->programs);
    free(v->dir);
    (void)strv_free(v->names);
    free(v->digest);
    free(v->descriptor);
    free(v);
    return NULL;
}

static void verification_end(struct verification *v, const struct err *err)
{
    void (*done)(void *user, const struct err *err) = v->done;
    void *user = v->user;

    (void)verification_cancel(v);
    done(user, err);
}

static void run_next_verifier(struct verification *v)
{
    struct err err = ERR_INIT;

    if (!v->programs[v->next]) {
        v->next_name++;
        v->next = 0;
    }
    if (!v->names[v->next_name]) {
        verification_end(v, NULL);
        return;
    }
    AUTO(free) char *path = xasprintf("%s/%s", v->dir, v->programs[v->next]);
    const char *const argv[] = {
        path, "-name", v->names[v->next_name], "-digest", v->digest, "-stdin-media-type", DESCRIPTOR_MEDIA_TYPE, NULL
    };
    const struct proc_spec spec = {
        .path = path,
        .argv = argv,
        .env = (const char *const *)environ, /* A verifier needs the proxy settings to fetch signatures. */
        .new_session = true,
        .death_signal = SIGKILL,
    };
    const struct proc_opts opts = {
        .deadline_ms = (int64_t)VERIFIER_TIMEOUT_S * 1000,
        .capture_out = true,
        .capture_error = true,
        .capture_max_bytes = LIMIT_IMAGE_VERIFIER_OUTPUT_BYTES,
        .input = v->descriptor,
        .input_len = strlen(v->descriptor),
    };

    if (proc_start(&v->proc, &spec, &opts, &err) < 0) {
        (void)err_wrap(&err, "image verifier %s cannot be run", v->programs[v->next]);
        verification_end(v, &err);
        return;
    }
    v->process_group = v->proc.pid;
}

static void on_verifier_exit(struct proc *proc, const struct proc_exit *result)
{
    struct verification *v = container_of(proc, struct verification, proc);
    const char *program = v->programs[v->next++];
    const char *reason = str_or(buf_str(&proc->out), buf_str(&proc->error_out));
    size_t len = strlen(reason);
    struct err err = ERR_INIT;

    kill_process_group(v);
    while (len && strchr(" \r\n", reason[len - 1]))
        len--;
    if (result->timed_out)
        (void)err_set(&err, -ETIMEDOUT, "image verifier %s did not finish within %d s", program, VERIFIER_TIMEOUT_S);
    else if (result->signal)
        (void)err_set(&err, -EIO, "image verifier %s was killed by signal %d", program, result->signal);
    else if (result->code)
        (void)err_set_reason(&err, -EPERM, "SignatureValidationFailed",
                             "image verifier %s rejected %s (exit code %d): %.*s", program, v->digest, result->code,
                             (int)len, reason);
    if (err.code)
        verification_end(v, &err);
    else
        run_next_verifier(v);
}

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

static void on_verifiers_listed(void *user, const struct err *err)
{
    struct verifier_listing *l = user;
    struct verification *v = l->verification;

    if (!v) {
        (void)strv_free(l->names);
        return;
    }
    v->listing = NULL;
    v->programs = l->names;
    if (err)
        verification_end(v, err);
    else
        run_next_verifier(v);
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

struct verification *verification_start(const struct verification_opts *opts,
                                        void (*done)(void *user, const struct err *err), void *user)
{
    struct verification *v = NEW(struct verification);
    struct verifier_listing *l = work_new(sizeof(*l));

    *v = (struct verification){
        .dir = xstrdup(opts->dir),
        .names = strv_copy(opts->names),
        .digest = xstrdup(opts->digest),
        .descriptor = encode_descriptor(opts),
        .listing = l,
        .done = done,
        .user = user,
    };
    proc_init(&v->proc, opts->loop, "image verifier", on_verifier_exit);
    l->verification = v;
    l->dir = arena_strdup(l->work.arena, opts->dir);
    l->names = strv_new();
    work_start(&l->work, opts->loop, WORKER_DISK, list_verifiers, on_verifiers_listed, l);
    return v;
}
