/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oarsman-unpack - reads a layer in a sandbox, so that the agent parses no archive.
 *
 *   oarsman-unpack [--max-bytes N] [--max-entries N] [--min-free N] [--digest sha256|sha512] [--inflate isal|zlib]
 *                  [--format directory|erofs] [--below arguments|socket] [--entries discard|keep] [--copy LAYER]
 *                  [--memory-fd N] [BELOW…] <layer >result
 *
 * By default it fills the current directory. BELOW are the directories of the lower layers, nearest first; with
 * `--below socket` they arrive later. With `--format erofs` it writes only the content area and the list of entries,
 * and the current directory should be empty. protocol.h has the descriptors and the exit codes.
 *
 * With --copy it reads a stored layer instead of its standard input, and computes no diff ID.
 *
 * It prints one JSON object after a success, and one line on standard error after a failure. The paths in "opaque" have
 * "%" and every byte outside printable ASCII as %XX, because file names need not be valid UTF-8.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "confine.h"
#include "protocol.h"
#include "stored_layer.h"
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
                 ",\"xattrsSkipped\":%" PRIu64 ",\"entriesChecksum\":%" PRIu32 ",\"usedISAL\":%s,\"opaque\":[",
                 r->diff_id, r->bytes, r->entries, r->devices_skipped, r->xattrs_skipped, r->entries_checksum,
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
    bool sha512, erofs, below_on_socket, keep_entries;
    const char *copy;
    struct below below;
};

static int unpack_set_option(struct arguments *a, const char *name, const char *value, struct err *err)
{
    const struct {
        const char *name, *off, *on;
        bool *flag;
    } choices[] = {
        { "--digest", "sha256", "sha512", &a->sha512 },       { "--inflate", "isal", "zlib", &a->request.use_zlib },
        { "--format", "directory", "erofs", &a->erofs },      { "--below", "arguments", "socket", &a->below_on_socket },
        { "--entries", "discard", "keep", &a->keep_entries },
    };
    if (str_eq(name, "--copy")) {
        a->copy = value;
        return 0;
    }
    const int is_limit = unpack_limits_set(&a->request.limits, name, value, err);
    if (is_limit)
        return is_limit < 0 ? is_limit : 0;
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
        rc = below_open(*arg, &a->below.fds[a->below.len++], err);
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
    struct stored_layer stored;
    int rc = parse_arguments(&a, argv, err);
    if (rc == 0 && a.copy) {
        rc = stored_layer_open(&stored, a.copy, &a.request.limits, err);
        a.request.stored = &stored;
    }
    if (rc == 0)
        rc = confine(a.erofs ? CONFINE_EROFS_CONTENT : CONFINE_DIRECTORY, &a.request.limits, err);
    if (rc < 0)
        return rc;
    if (a.erofs)
        return unpack_to_erofs(&a.request, &erofs, result, err);
    AUTO(close) int root_fd = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root_fd < 0)
        return err_errno(err, errno, "open /");
    const struct unpack_directory to = { root_fd, unpack_get_below, &a, a.keep_entries ? UNPACK_ENTRIES_FD : 0 };
    return unpack_to_directory(&a.request, &to, result, err);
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
    return rc < 0 && rc != -E2BIG && result.used_isal && !errno_is_transient(rc) ? UNPACK_EXIT_TRY_ZLIB
                                                                                 : unpack_exit_code(rc);
}
