/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oarsman-erofs - completes the EROFS file that `oarsman-unpack --format erofs` has begun.
 *
 * The kernel parses what this program writes, so it contains no decompressor and no archive parser. It starts after the
 * unpacker has exited, takes no arguments, and should run in an empty directory. protocol.h has its descriptors and
 * exit codes. It prints one line on standard error after a failure.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "base/err.h"
#include "confine.h"
#include "erofs.h"
#include "protocol.h"

static int receive_below(void *user, struct below *ret, struct err *err)
{
    (void)user;
    return below_receive(UNPACK_BELOW_FD, ret, err);
}

static int map_list(struct entry_list *ret, struct err *err)
{
    struct stat st;
    if (fstat(UNPACK_ENTRIES_FD, &st) < 0)
        return err_errno(err, errno, "open the list of entries");
    if ((uint64_t)st.st_size > ENTRY_LIST_MAX_BYTES)
        return err_set(err, -E2BIG, "the list of entries is larger than %llu MiB", ENTRY_LIST_MAX_BYTES / MIB);
    size_t len = (size_t)st.st_size;
    const char *data = len ? mmap(NULL, len, PROT_READ, MAP_PRIVATE | MAP_POPULATE, UNPACK_ENTRIES_FD, 0) : "";
    if (data == MAP_FAILED)
        return err_errno(err, errno, "map the list of entries");
    *ret = (struct entry_list){ data, len, LIMIT_IMAGE_LAYER_ENTRIES, LIMIT_IMAGE_LAYER_BYTES };
    return 0;
}

static int erofs_run(struct err *err)
{
    struct erofs_request request = {
        .image_fd = UNPACK_IMAGE_FD,
        .block_bytes = (uint32_t)sysconf(_SC_PAGESIZE),
        .get_below = receive_below,
    };
    if (getrandom(request.uuid, sizeof(request.uuid), 0) != sizeof(request.uuid))
        return err_errno(err, errno, "getrandom");
    int rc = confine(CONFINE_EROFS_METADATA, err);
    if (rc == 0)
        rc = map_list(&request.list, err);
    return rc < 0 ? rc : erofs_complete(&request, err);
}

int main(int argc, char **argv)
{
    struct err err = ERR_INIT;
    int rc = argc > 1 ? err_set(&err, -EINVAL, "unexpected argument: %s", argv[1]) : erofs_run(&err);
    if (rc < 0)
        (void)fprintf(stderr, "%s\n", err.msg);
    return unpack_exit_code(rc);
}
