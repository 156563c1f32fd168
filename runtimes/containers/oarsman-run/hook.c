/* SPDX-License-Identifier: Apache-2.0 */
/* hook.c - runs OCI hooks in the caller's namespaces. See "POSIX-platform Hooks" in the specification's config.md. */
#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "run.h"

enum { LIMIT_HOOK_OUTPUT_BYTES = 1 * MIB, LIMIT_HOOK_MESSAGE_BYTES = 600 };

/* The state is in a file, because a hook need not read it. "root" is an extension of crun that hooks use. */
static int hook_open_state(const struct run_hook_call *call, int *ret_fd, struct err *err)
{
    const struct run_hooks *h = call->container;
    enum init_status status = INIT_CREATED;
    if (call->stage == OCI_POSTSTOP)
        status = INIT_STOPPED;
    else if (call->stage == OCI_POSTSTART)
        status = INIT_RUNNING;
    AUTO(buf_done) struct buf text = BUF_INIT(2 * LIMIT_CONTAINER_SPEC_BYTES);
    struct json_writer w = JSON_WRITER(&text);

    json_write_object(&w);
    json_write_key_string(&w, "ociVersion", "1.0.2");
    json_write_key_string(&w, "id", h->id);
    json_write_key_string(&w, "status", init_status_name(status));
    if (call->pid > 0)
        json_write_key_int(&w, "pid", call->pid);
    json_write_key_string(&w, "bundle", h->bundle);
    json_write_key_string(&w, "root", h->root);
    json_write_key_object(&w, "annotations");
    for (size_t i = 0; i < h->annotations.len; i++)
        json_write_key_string(&w, h->annotations.items[i].key, h->annotations.items[i].value);
    json_write_end(&w);
    json_write_end(&w);
    if (buf_too_large(&text))
        return err_set(err, -E2BIG, "the container's state is too large");
    *ret_fd = memfd_create("state", MFD_CLOEXEC);
    if (*ret_fd < 0)
        return err_errno(err, errno, "memfd_create");
    if (file_write_all(*ret_fd, text.data, text.len, err) < 0)
        return err->code;
    return lseek(*ret_fd, 0, SEEK_SET) < 0 ? err_errno(err, errno, "lseek") : 0;
}

/* Returns the end of the output as one line of ASCII. The agent would take msg="…" for a runtime's own log format. */
static const char *hook_message(struct buf *output)
{
    while (output->len > 0 && (unsigned char)output->data[output->len - 1] <= ' ')
        output->data[--output->len] = '\0';
    const size_t start = output->len > LIMIT_HOOK_MESSAGE_BYTES ? output->len - LIMIT_HOOK_MESSAGE_BYTES : 0;

    for (size_t i = start; i < output->len; i++) {
        const unsigned char c = (unsigned char)output->data[i];

        if (c < ' ')
            output->data[i] = ' ';
        else if (c > '~')
            output->data[i] = '?';
        else if (c == '"')
            output->data[i] = '\'';
    }
    return buf_str(output) + start;
}

static const char **hook_vector(const char *const *items, size_t len)
{
    const char **vector = xcalloc(len + 1, sizeof(*vector));

    for (size_t i = 0; i < len; i++)
        vector[i] = items[i];
    return vector;
}

static int hook_execute(const struct run_hook_call *call, const struct oci_hook *hook, struct err *err)
{
    const bool has_timeout = hook->timeout.has && !(call->bounded && hook->timeout.value > LIMIT_HOOK_DEFAULT_S);
    const int64_t timeout_s = has_timeout ? hook->timeout.value : LIMIT_HOOK_DEFAULT_S;
    AUTO(free) const char **args = hook_vector(hook->args.items, hook->args.len);
    AUTO(free) const char **env = hook_vector(hook->env.items, hook->env.len);
    AUTO(buf_done) struct buf output = BUF_INIT(LIMIT_HOOK_OUTPUT_BYTES);
    AUTO(close) int state_fd = -1;
    struct proc_exit exit;

    if (hook_open_state(call, &state_fd, err) < 0)
        return err->code;
    struct proc_spec spec = { .path = hook->path,
                              .env = *env ? env : call->env,
                              .fds = &(const struct proc_fd){ .fd = state_fd, .child_fd = STDIN_FILENO },
                              .fds_len = 1,
                              .new_session = true,
                              .death_signal = SIGKILL };
    if (*args)
        spec.argv = args;
    if (access(call->cwd, X_OK) == 0)
        spec.cwd = call->cwd;
    if (proc_run(&spec, timeout_s * 1000, &output, &output, &exit, err) < 0)
        return err->code;
    const char *message = hook_message(&output), *separator = *message ? ": " : "";
    if (exit.timed_out)
        return err_set(err, -ETIMEDOUT, "timed out after %lld s%s%s", (long long)timeout_s, separator, message);
    if (exit.signal)
        return err_set(err, -EIO, "killed by signal %d%s%s", exit.signal, separator, message);
    return exit.code ? err_set(err, -EIO, "exit code %d%s%s", exit.code, separator, message) : 0;
}

int run_hook(const struct run_hook_call *call, size_t index, struct err *err)
{
    const struct oci_stage_hooks stage = oci_hooks_of_stage(&call->container->hooks, call->stage);

    return hook_execute(call, &stage.items[index], err) < 0
               ? err_wrap(err, "%s hook #%zu (%s)", stage.name, index, stage.items[index].path)
               : 0;
}

int run_hook_stage(const struct run_hook_call *call, struct err *err)
{
    for (size_t i = 0; i < oci_hooks_of_stage(&call->container->hooks, call->stage).len; i++)
        if (run_hook(call, i, err) < 0)
            return err->code;
    return 0;
}
