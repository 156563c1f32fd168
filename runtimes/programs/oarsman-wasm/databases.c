/* SPDX-License-Identifier: Apache-2.0 */
/* databases.c - the only file that differs between oarsman-wasm and oarsman-wasm-db. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "host.h"
#include "permissions.h"

#define RUNTIME_CONFIG "/runtime-config.toml"

/* Returns an O_PATH descriptor of the file that the guest will see, or -1. */
static int find_runtime_config(const struct oci_config *c)
{
    int fd = -1;

    for (size_t i = c->mounts.len; i-- > 0;)
        if (str_eq(c->mounts.items[i].destination, RUNTIME_CONFIG))
            return open(str_or(c->mounts.items[i].source, ""), O_PATH | O_CLOEXEC);
    AUTO(close) int root_fd = c->root.path ? open(c->root.path, O_PATH | O_CLOEXEC) : -1;
    if (root_fd >= 0)
        (void)path_open_beneath(root_fd, RUNTIME_CONFIG, O_PATH | O_CLOEXEC, 0, &fd, NULL);
    return fd;
}

/* spin-operator gives every application such a file, so its content decides. The file is parsed only later, without
 * privileges, and that step reports all errors. A backslash may start an escape that hides the word. */
static bool may_configure_redis(const struct oci_config *c)
{
    AUTO(close) int fd = find_runtime_config(c);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return false;
    AUTO(free) char *path = xasprintf("/proc/self/fd/%d", fd);
    return file_read(AT_FDCWD, path, &text, NULL) < 0 || strstr(buf_str(&text), "redis") ||
           strchr(buf_str(&text), '\\');
}

static bool needs_databases(const struct bundle *b)
{
    if (!b->application && !b->artifact)
        return true; /* The module is not compiled yet, so its imports are unknown. */
    if (triggers_needed(b))
        return true;
    if (b->application && may_configure_redis(&b->config))
        return true;
    return json_map_get(&b->config.annotations, WASM_BUNDLE_DATABASES) && permits_databases(b);
}

int databases_enable(const struct bundle *b, struct err *err)
{
    if (WITH_DATABASES)
        component_enable_databases();
    if (WITH_DATABASES || !needs_databases(b))
        return 0;
    AUTO(free) char *program = program_beside_us("oarsman-wasm-db");
    (void)execv(program, program_arguments());
    return err_errno(err, errno, "execute %s", program);
}
