/* SPDX-License-Identifier: Apache-2.0 */
/* databases.c - the only file that differs between oarsman-wasm and oarsman-wasm-db. */
#include <errno.h>
#include <fcntl.h>
#include <nss.h>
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
 * privileges, and that step reports all errors. A backslash may start an escape that hides a word. */
static bool may_configure_server(const struct oci_config *c)
{
    static const char *const words[] = { "libsql", "redis", "remote_http", "vault", "\\" };
    AUTO(close) int fd = find_runtime_config(c);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return false;
    AUTO(free) char *path = xasprintf("/proc/self/fd/%d", fd);
    if (file_read(AT_FDCWD, path, &text, NULL) < 0)
        return true;
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (strstr(buf_str(&text), words[i]))
            return true;
    return false;
}

static bool has_trace_endpoint(const struct oci_process *p)
{
    return !str_empty(wasm_env_get(p->env.items, p->env.len, "OTEL_EXPORTER_OTLP_ENDPOINT")) ||
           !str_empty(wasm_env_get(p->env.items, p->env.len, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"));
}

static bool needs_databases(const struct bundle *b)
{
    if (!b->application && !b->artifact)
        return true; /* The module is not compiled yet, so its imports are unknown. */
    if (triggers_needed(b))
        return true;
    if (b->application && (may_configure_server(&b->config) || has_trace_endpoint(&b->config.process)))
        return true;
    return json_map_get(&b->config.annotations, WASM_BUNDLE_DATABASES) && permits_databases(b);
}

int databases_enable(const struct bundle *b, struct err *err)
{
    /* Vault may be looked up before the seccomp filter is loaded. An image must not choose NSS modules for that. */
    if (WITH_DATABASES) {
        if (__nss_configure_lookup("hosts", "files dns") < 0)
            return err_errno(err, errno, "configure name lookups");
    }
    if (WITH_DATABASES)
        component_enable_databases();
    if (WITH_DATABASES || !needs_databases(b))
        return 0;
    AUTO(free) char *program = program_beside_us("oarsman-wasm-db");
    (void)execv(program, program_arguments());
    return err_errno(err, errno, "execute %s", program);
}
