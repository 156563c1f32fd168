/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "host.h"

#define COMPILE_DEADLINE_MS (LIMIT_WASM_COMPILE_MS * WASM_COMPILE_FACTOR_MAX + 10000) /* it keeps its own before */

#define COMPILED_FIELDS(F)                              \
    F(value, const char *, path, "path", JSON_REQUIRED) \
    F(value, const char *, kind, "kind", JSON_REQUIRED)
JSON_STRUCT(compiled, COMPILED_FIELDS);
JSON_TYPE(compiled, COMPILED_FIELDS);

/* The file as seen below the root, links and all. A pipe or device is opened without waiting, and refused. */
static int open_module(const struct bundle *b, const char *name, int *ret_fd, struct err *err)
{
    const struct oci_process *p = &b->config.process;
    AUTO(strv_free) char **paths = wasm_entry_paths(name, p->cwd, wasm_env_get(p->env.items, p->env.len, "PATH"));
    AUTO(close) int root_fd = open(str_or(b->config.root.path, ""), O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct stat st;
    int r = -ENOENT;

    if (root_fd < 0)
        return err_errno(err, errno, "root.path: %s", str_or(b->config.root.path, "absent"));
    if (!paths[0])
        return err_errno(err, ENAMETOOLONG, "process.args[0]");
    for (char **path = paths; *path && (r == -ENOENT || r == -ENOTDIR); path++) {
        err_clear(err);
        r = path_open_beneath(root_fd, *path, O_RDONLY | O_NONBLOCK | O_CLOEXEC, 0, ret_fd, err);
    }
    if (r == 0 && fstat(*ret_fd, &st) < 0)
        r = err_errno(err, errno, "%s", name);
    else if (r == 0 && !S_ISREG(st.st_mode))
        r = err_set(err, -EINVAL, "%s is not a file", name);
    return r < 0 ? err_wrap(err, "process.args[0]") : 0;
}

char *program_beside_us(const char *name)
{
    char self[PATH_MAX];
    ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);
    char *slash;

    self[len > 0 ? len : 0] = '\0';
    slash = strrchr(self, '/');
    return slash ? xasprintf("%.*s/%s", (int)(slash - self), self, name) : xstrdup(name);
}

static int compile_module(struct bundle *b, const char *name, const char *cache_dir, struct compiled *ret,
                          struct err *err)
{
    AUTO(free) char *program = program_beside_us("oarsman");
    AUTO(buf_done) struct buf answer = BUF_INIT(LIMIT_WASM_DESCRIPTION_BYTES);
    AUTO(buf_done) struct buf errors = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(close) int fd = -1;
    char path[64];
    const char *argv[] = { "oarsman", "wasm", "compile", "--cache", cache_dir, path, NULL };
    const struct proc_spec spec = { .path = program, .argv = argv, .death_signal = SIGKILL };
    struct proc_exit end;

    if (open_module(b, name, &fd, err) < 0)
        return err->code;
    (void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)getpid(), fd);
    if (proc_run(&spec, COMPILE_DEADLINE_MS, &answer, &errors, &end, err) < 0)
        return err->code;
    if (end.code != 0)
        return err_set(err, -EIO, "%.*s", (int)strcspn(buf_str(&errors), "\n"), buf_str(&errors));
    return json_decode(&compiled_type, buf_str(&answer), answer.len, NULL, b->arena, ret, err);
}

int module_find(struct bundle *b, const char *cache_dir, const char **ret_artifact, enum wasm_kind *ret_kind,
                struct err *err)
{
    const char *first = b->config.process.args.items[0], *hash = strchr(first, '#');
    const char *name = hash ? arena_strndup(b->arena, first, (size_t)(hash - first)) : first;
    struct compiled module;

    if (b->artifact || b->application) {
        *ret_artifact = b->artifact;
        *ret_kind = b->kind;
        return 0;
    }
    if (compile_module(b, str_or(name, ""), cache_dir, &module, err) < 0)
        return err->code;
    if (hash && hash[1])
        b->function = hash + 1;
    *ret_artifact = module.path;
    return wasm_kind_parse(module.kind, ret_kind) < 0 ? err_set(err, -EINVAL, "unknown module kind \"%s\"", module.kind)
                                                      : 0;
}
