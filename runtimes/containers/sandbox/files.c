/* SPDX-License-Identifier: Apache-2.0 */
/*
 * files.c - the files and mounts of a sandbox.
 *
 * All are below the sandbox's directory, whose record is written first, so everything there belongs to the sandbox.
 * Files that containers can write are on separate file systems. A container that fills them takes no space that the
 * agent or other pods need.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "sandbox_internal.h"

#define SHM_DEFAULT_BYTES (64 * MIB)
#define FILES_BYTES       (256 * KIB) /* for hostname, and for what containers add to resolv.conf */

static int create_namespace_file(const char *path, struct err *err)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0444);

    if (fd < 0)
        return err_errno(err, errno, "create %s", path);
    (void)close(fd);
    return 0;
}

/* Creates a file as the mount point for each of the pod's own namespaces. */
int sandbox_create_namespace_files(const struct sandbox *b, struct err *err)
{
    AUTO(free) char *ns_dir = xasprintf("%s/ns", b->object.dir);
    const char *const files[] = { b->place.net_ns, b->place.ipc_ns, b->place.uts_ns, b->place.user_ns,
                                  b->place.pid_ns };
    int r;

    effect("namespace files");
    r = path_mkdirs(ns_dir, 0700, err);
    for (size_t i = 0; r == 0 && i < ARRAY_LEN(files); i++)
        r = files[i] ? create_namespace_file(files[i], err) : 0;
    return r;
}

static int sandbox_mount_tmpfs(const struct sandbox *b, const char *path, unsigned mode, uint64_t bytes,
                               struct err *err)
{
    const unsigned root = b->record.users.first; /* the host id of the pod's root user */
    char options[96];

    if (mkdir(path, 0700) < 0 && errno != EEXIST)
        return err_errno(err, errno, "create %s", path);
    (void)snprintf(options, sizeof(options), "mode=%o,uid=%u,gid=%u,size=%llu", mode, root, root,
                   (unsigned long long)bytes);
    effect("mount tmpfs");
    if (mount("oarsman", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, options) < 0)
        return err_errno(err, errno, "mount %s", path);
    return 0;
}

int sandbox_mount_shm(const struct sandbox *b, uint64_t bytes, struct err *err)
{
    if (!b->record.own_ipc)
        return 0;
    return sandbox_mount_tmpfs(b, b->shm_path, 01777, bytes ? bytes : SHM_DEFAULT_BYTES, err);
}

static int write_pod_file(const struct sandbox *b, const char *path, const struct buf *text, struct err *err)
{
    const uid_t root = b->record.users.first;

    if (file_write_atomic(AT_FDCWD, path, buf_str(text), text->len, 0644, 0, err) < 0)
        return err->code;
    if (!root)
        return 0;
    return chown(path, root, root) < 0 ? err_errno(err, errno, "chown %s", path) : 0;
}

static void resolv_conf_line(const char *keyword, const struct rt_strings *values, struct buf *out)
{
    if (values->len == 0)
        return;
    buf_puts(out, keyword);
    for (size_t i = 0; i < values->len; i++)
        buf_printf(out, " %s", values->items[i]);
    buf_putc(out, '\n');
}

void sandbox_resolv_conf(const struct rt_strings *servers, const struct rt_strings *searches,
                         const struct rt_strings *options, struct buf *out)
{
    resolv_conf_line("search", searches, out);
    for (size_t i = 0; i < servers->len; i++)
        buf_printf(out, "nameserver %s\n", servers->items[i]);
    resolv_conf_line("options", options, out);
}

int sandbox_mount_files(const struct sandbox *b, const struct rt_sandbox_config *config, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_POD_FILE_BYTES);
    int r;

    if (config->dns_servers.len + config->dns_searches.len + config->dns_options.len > 0) {
        sandbox_resolv_conf(&config->dns_servers, &config->dns_searches, &config->dns_options, &text);
    } else {
        r = file_read_optional(AT_FDCWD, "/etc/resolv.conf", &text, err);
        if (r < 0)
            return r;
    }
    if (buf_too_large(&text))
        return err_set(err, -E2BIG, "resolv.conf is larger than %llu bytes", LIMIT_POD_FILE_BYTES);
    r = sandbox_mount_tmpfs(b, b->files_path, 0755, FILES_BYTES + text.len, err);
    if (r < 0)
        return r;
    effect("sandbox files");
    r = write_pod_file(b, b->resolv_path, &text, err);
    if (r < 0)
        return r;
    buf_clear(&text);
    buf_printf(&text, "%s\n", str_or(b->record.hostname, ""));
    return write_pod_file(b, b->hostname_path, &text, err);
}
