/* SPDX-License-Identifier: Apache-2.0 */
/* chain.c - runs the plugins of a configuration. */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/program.h"
#include "base/str.h"
#include "base/transient.h"
#include "pods/network_internal.h"

enum { BUSY_RETRY_MS = 200, BUSY_RETRIES_MAX = 25 }; /* libcni also waits five seconds. */
#define INPUT_MAX_BYTES (2 * LIMIT_CNI_CONFIG_BYTES + LIMIT_CNI_RESULT_BYTES + LIMIT_NETWORK_RECORD_BYTES)

/* ---- one plugin ---- */

static int find_plugin(const struct cni_chain *c, const char *type, char **ret_path, struct err *err)
{
    AUTO(buf_done) struct buf dirs = BUF_TEXT;
    const int r = c->host_process ? cni_host_find_plugin(c->host_process, c->request.bin_dirs, type, ret_path, err)
                                  : program_find_in(c->request.bin_dirs, type, ret_path, err);
    if (r != -ENOENT)
        return r;
    for (const char *const *dir = c->request.bin_dirs; *dir; dir++)
        buf_printf(&dirs, "%s%s", dirs.len > 0 ? " " : "", *dir);
    return err_set(err, -ENOENT, "failed to find plugin \"%s\" in path [%s]", type, buf_str(&dirs));
}

/* The child borrows input. */
static int start_plugin(struct cni_chain *c, size_t index, struct buf *input, struct fiber_child *child,
                        struct err *err)
{
    AUTO(free) char *program = NULL;

    int r = find_plugin(c, c->request.config->plugins[index].type, &program, err);
    if (r < 0) {
        c->lacks_plugin |= !errno_is_transient(r);
        return r;
    }

    buf_clear(input);
    r = cni_request_config(&c->request, index, c->arena, input, err);
    if (r < 0)
        return r;

    AUTO(strv_free) char **env = cni_request_env(&c->request);
    const char *const argv[] = { program, NULL };
    /* ADD must not run beside our successor's DEL. */
    const struct proc_spec spec = {
        .path = program, .argv = argv, .env = (const char *const *)env, .death_signal = SIGKILL
    };
    const struct proc_opts opts = { .deadline_ms = c->timeout_ms,
                                    .capture_out = true,
                                    .capture_error = true,
                                    .capture_max_bytes = LIMIT_CNI_RESULT_BYTES + 1,
                                    .input = input->data,
                                    .input_len = input->len };
    if (c->request.command != CNI_STATUS)
        effect("cni plugin");
    if (c->host_process)
        return cni_host_start_plugin(c, child, &spec, &opts, err);
    return fiber_child_start(child, "cni plugin", &spec, &opts, err);
}

static int read_plugin_result(struct cni_chain *c, const struct fiber_child *child, struct err *err)
{
    const struct json_decode_opts opts = { .max_bytes = LIMIT_CNI_RESULT_BYTES, .like_go = true };
    const struct buf *out = &child->proc.out;

    if (child->exit.timed_out)
        return err_set(err, -ETIMEDOUT, "the plugin did not exit within %lld s and was killed",
                       (long long)c->timeout_ms / 1000);
    if (child->exit.code != 0) {
        cni_result_error(buf_str(out), out->len, buf_str(&child->proc.error_out), child->exit.code, err);
        return err->code;
    }
    if (c->request.command != CNI_ADD)
        return 0;
    if (out->len > LIMIT_CNI_RESULT_BYTES)
        return err_set(err, -E2BIG, "the plugin's result is too long");
    if (json_decode(&json_raw_type, buf_str(out), out->len, &opts, c->arena, &c->request.prev_result, err) < 0)
        return err_wrap(err, "the plugin's result");
    return 0;
}

/* *is_rejected is set if the plugin cannot be executed, or has reported an error itself. */
static int run_plugin(struct cni_chain *c, size_t index, bool *is_rejected, struct err *err)
{
    AUTO(buf_done) struct buf input = BUF_INIT(INPUT_MAX_BYTES);
    AUTO(fiber_child_done) struct fiber_child child = { 0 };

    int r = start_plugin(c, index, &input, &child, err);
    while (r == -ETXTBSY && c->busy_retries++ < BUSY_RETRIES_MAX) { /* An installer is writing the plugin's file. */
        if (fiber_sleep(BUSY_RETRY_MS) < 0)
            return fiber_check_cancelled(err);
        err_clear(err);
        r = start_plugin(c, index, &input, &child, err);
    }
    if (r < 0) {
        *is_rejected = !errno_is_transient(r) && r != -EAGAIN;
        return r;
    }

    r = fiber_child_wait(&child, err);
    if (r < 0)
        return r;
    *is_rejected = child.exit.code != 0 && !child.exit.signal && !child.exit.timed_out;
    return read_plugin_result(c, &child, err);
}

static int wrap_plugin_error(const struct cni_chain *c, size_t index, struct err *err)
{
    static const char *const verbs[] = { [CNI_ADD] = "add", [CNI_DEL] = "delete", [CNI_STATUS] = "status" };

    return err_wrap(err, "plugin type=\"%s\" failed (%s)", c->request.config->plugins[index].type,
                    verbs[c->request.command]);
}

/* ---- all plugins ---- */

static int run_until_failure(struct cni_chain *c, struct err *err)
{
    const size_t len = c->request.config->plugins_len;

    for (size_t i = 0; i < len; i++) {
        bool is_rejected = false;

        const int r = run_plugin(c, i, &is_rejected, err);
        if (fiber_is_cancelled())
            return fiber_check_cancelled(err);
        if (r < 0) {
            c->unused_plugins = len - i - !is_rejected;
            return wrap_plugin_error(c, i, err);
        }
    }
    return 0;
}

/* As with containerd, a plugin may say that it has nothing to delete, and a pod that never had a network can end while
 * the plugin is still broken. */
static bool may_reject_del(const struct cni_chain *c, size_t index, const struct err *err)
{
    const bool is_unused = c->request.config->plugins_len - index <= c->unused_plugins;

    return is_unused || cni_error_means_deleted(err, c->request.netns_path);
}

static int run_all_in_reverse(struct cni_chain *c, struct err *err)
{
    int result = 0;

    for (size_t i = c->request.config->plugins_len; i-- > 0;) {
        struct err failure = ERR_INIT;
        bool is_rejected = false;

        const int r = run_plugin(c, i, &is_rejected, &failure);
        if (fiber_is_cancelled())
            return fiber_check_cancelled(err);
        if (r == 0 || (is_rejected && may_reject_del(c, i, &failure)))
            continue;
        if (result == 0) {
            result = wrap_plugin_error(c, i, &failure);
            err_copy(err, &failure);
        }
    }
    return result;
}

int cni_chain_run(struct cni_chain *c, struct err *err)
{
    if (c->request.command == CNI_DEL)
        return run_all_in_reverse(c, err);
    return run_until_failure(c, err);
}

struct cni_chain cni_chain_prepare(const struct rt_network *n, enum cni_command command,
                                   const struct cni_config *config, const struct network_record *pod)
{
    struct cni_chain c = { .request = { .command = command,
                                        .config = config,
                                        .pod = pod,
                                        .netns_path = "",
                                        .bin_dirs = (const char *const *)n->cni.bin_dirs,
                                        .inherited = (const char *const *)environ },
                           .timeout_ms = n->cni.timeout_ms,
                           .host_process = n->cni.host_process,
                           .arena = arena_new(LIMIT_JSON_ARENA_BYTES) };

    if (command == CNI_ADD) {
        /* A kubelet also waits twice as long for a new sandbox, and Cilium sizes its queue by that. */
        c.timeout_ms *= 2;
        c.request.may_await_calico = path_presence("/run/calico/endpoint-status", NULL) == PATH_PRESENT;
    }
    if (command == CNI_DEL && cni_version_compare(config->version, "0.4.0") >= 0)
        c.request.prev_result = pod->cni_result;
    return c;
}

void cni_chain_done(struct cni_chain *c)
{
    c->arena = arena_unref(c->arena);
}
