/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oarsman-unpack - reads a layer in a sandbox, so that the agent parses no archive.
 *
 *   oarsman-unpack [--max-bytes N] [--max-entries N] [--digest sha256|sha512] [--inflate isal|zlib]
 *                  [--format directory|erofs] [--below arguments|socket] [BELOW…] <layer >result
 *
 * By default it fills the current directory. BELOW are the directories of the lower layers, nearest first; with
 * `--below socket` they arrive later. With `--format erofs` it writes only the content area and the list of entries,
 * and the current directory should be empty. protocol.h has the descriptors and the exit codes.
 *
 * It prints one JSON object after a success, and one line on standard error after a failure. The paths in "opaque" have
 * "%" and every byte outside printable ASCII as %XX, because file names need not be valid UTF-8.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "confine.h"
#include "protocol.h"
#include "unpack.h"

static void print_path(const char *path)
{
    for (; *path; path++) {
        unsigned char c = (unsigned char)*path;
        bool plain = c > ' ' && c < 0x7f && c != '%' && c != '"' && c != '\\';
        (void)printf(plain ? "%c" : "%%%02X", c);
    }
}

static int print_result(const struct unpack_result *r)
{
    (void)printf("{\"diffID\":\"%s\",\"bytes\":%" PRIu64 ",\"entries\":%" PRIu64 ",\"devicesSkipped\":%" PRIu64
                 ",\"xattrsSkipped\":%" PRIu64 ",\"usedISAL\":%s,\"opaque\":[",
                 r->diff_id, r->bytes, r->entries, r->devices_skipped, r->xattrs_skipped,
                 r->used_isal ? "true" : "false");
    for (size_t at = 0; at < r->opaque.len; at += strlen(r->opaque.data + at) + 1) {
        (void)printf("%s\"", at ? "," : "");
        print_path(r->opaque.data + at);
        (void)printf("\"");
    }
    (void)printf("]}\n");
    return fflush(stdout) == 0 ? 0 : -EIO;
}

struct arguments {
    struct unpack_request request;
    bool sha512, erofs, below_on_socket;
    struct below below;
};

static int unpack_set_option(struct arguments *a, const char *name, const char *value, struct err *err)
{
    const struct {
        const char *name;
        uint64_t *number;
    } numbers[] = { { "--max-bytes", &a->request.limits.bytes }, { "--max-entries", &a->request.limits.entries } };
    const struct {
        const char *name, *off, *on;
        bool *flag;
    } choices[] = {
        { "--digest", "sha256", "sha512", &a->sha512 },
        { "--inflate", "isal", "zlib", &a->request.use_zlib },
        { "--format", "directory", "erofs", &a->erofs },
        { "--below", "arguments", "socket", &a->below_on_socket },
    };
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        if (str_eq(name, numbers[i].name))
            return str_to_u64(value, UINT64_MAX, numbers[i].number) < 0
                       ? err_set(err, -EINVAL, "%s: '%s' is not a number", name, value)
                       : 0;
    for (size_t i = 0; i < ARRAY_LEN(choices); i++) {
        if (!str_eq(name, choices[i].name))
            continue;
        *choices[i].flag = str_eq(value, choices[i].on);
        if (!*choices[i].flag && !str_eq(value, choices[i].off))
            return err_set(err, -EINVAL, "%s: '%s' is neither %s nor %s", name, value, choices[i].off, choices[i].on);
        return 0;
    }
    return err_set(err, -EINVAL, "no such option: %s", name);
}

/* Opens a lower layer as a read-only detached mount, which ".." cannot leave. */
static int open_below(const char *path, int *ret_fd, struct err *err)
{
    AUTO(close) int fd = open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "open_tree %s", path);
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
                                           MOUNT_ATTR_NOEXEC };
    if (mount_setattr(fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0 && errno != ENOSYS) /* Linux 5.12 */
        return err_errno(err, errno, "mount_setattr %s", path);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static int parse_arguments(struct arguments *a, char **argv, struct err *err)
{
    char **arg = argv + 1;
    int rc = 0;
    for (; rc == 0 && *arg && (*arg)[0] == '-'; arg += 2) {
        if (!arg[1])
            return err_set(err, -EINVAL, "%s needs a value", *arg);
        rc = unpack_set_option(a, arg[0], arg[1], err);
    }
    if (rc < 0)
        return rc;
    a->request.digest_like = a->sha512 ? "sha512:" : "sha256:";
    if (a->erofs && (*arg || a->below_on_socket))
        return err_set(err, -EINVAL, "--format erofs takes no lower layers; oarsman-erofs receives them");
    if (*arg && a->below_on_socket)
        return err_set(err, -EINVAL, "--below socket takes no lower layers as arguments");
    if (strv_len(arg) > LIMIT_IMAGE_LAYERS)
        return err_set(err, -E2BIG, "too many lower layers");
    for (; rc == 0 && *arg; arg++)
        rc = open_below(*arg, &a->below.fds[a->below.len++], err);
    return rc;
}

static int unpack_get_below(void *user, struct below *ret, struct err *err)
{
    const struct arguments *a = user;
    *ret = a->below;
    return a->below_on_socket ? below_receive(UNPACK_BELOW_FD, ret, err) : 0;
}

static int unpack_run(char **argv, struct unpack_result *result, struct err *err)
{
    struct arguments a = { .request = { .in_fd = STDIN_FILENO, .limits = unpack_limits_default } };
    const struct unpack_erofs erofs = { UNPACK_IMAGE_FD, UNPACK_ENTRIES_FD, (uint32_t)sysconf(_SC_PAGESIZE) };
    int rc = parse_arguments(&a, argv, err);
    if (rc == 0)
        rc = confine(a.erofs ? CONFINE_EROFS_CONTENT : CONFINE_DIRECTORY, err);
    if (rc < 0)
        return rc;
    if (a.erofs)
        return unpack_to_erofs(&a.request, &erofs, result, err);
    AUTO(close) int root_fd = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root_fd < 0)
        return err_errno(err, errno, "open /");
    return unpack_to_directory(&a.request, &(struct unpack_directory){ root_fd, unpack_get_below, &a }, result, err);
}

int main(int argc, char **argv)
{
    struct unpack_result result = { .entries = 0 };
    struct err err = ERR_INIT;
    (void)argc;
    int rc = unpack_run(argv, &result, &err);
    if (rc == 0 && print_result(&result) < 0)
        rc = err_set(&err, -EIO, "writing the result failed");
    buf_done(&result.opaque);
    if (rc < 0)
        (void)fprintf(stderr, "%s\n", err.msg);
    /* Wrong output from ISA-L can look like any defect of the archive. */
    return rc < 0 && result.used_isal && !errno_is_transient(rc) ? UNPACK_EXIT_TRY_ZLIB : unpack_exit_code(rc);
}
