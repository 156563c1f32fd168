/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oarsman-erofs - completes the EROFS file that `oarsman-unpack --format erofs` has begun.
 *
 * The kernel parses what this program writes, so it contains no decompressor and no archive parser. It starts after the
 * unpacker has exited, takes the same limits as arguments, and should run in an empty directory.
 * protocol.h has its descriptors and exit codes. It prints one line on standard error after a failure.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "base/err.h"
#include "confine.h"
#include "erofs.h"
#include "memory_budget.h"
#include "protocol.h"

static int receive_below(void *user, struct below *ret, struct err *err)
{
    (void)user;
    return below_receive(UNPACK_BELOW_FD, ret, err);
}

static int copy_below(void *user, struct below *ret, struct err *err)
{
    (void)err;
    *ret = *(const struct below *)user;
    return 0;
}

/* A small tree is built while the lower layers are still being unpacked. Those may need the memory of a large one. */
static int take_memory(struct erofs_request *request, struct below *below, struct err *err)
{
    const uint64_t bytes = memory_of_tree(request->list.len);

    if (bytes <= MEMORY_UNCLAIMED_BYTES)
        return 0;
    if (below_receive(UNPACK_BELOW_FD, below, err) < 0)
        return err->code;
    request->get_below = copy_below;
    request->user = below;
    return memory_budget_take(bytes, err);
}

static int map_list(const struct unpack_limits *limits, struct entry_list *ret, struct err *err)
{
    struct stat st;
    if (fstat(UNPACK_ENTRIES_FD, &st) < 0)
        return err_errno(err, errno, "open the list of entries");
    const uint64_t max_bytes = memory_limit(MEMORY_LIST, limits->entries);
    if ((uint64_t)st.st_size > max_bytes)
        return memory_exceeded("names and attributes", max_bytes, err);
    size_t len = (size_t)st.st_size;
    const char *data = len ? mmap(NULL, len, PROT_READ, MAP_PRIVATE | MAP_POPULATE, UNPACK_ENTRIES_FD, 0) : "";
    if (data == MAP_FAILED)
        return err_errno(err, errno, "map the list of entries");
    *ret = (struct entry_list){ data, len, limits->entries, limits->bytes };
    return 0;
}

static int erofs_run(char **argv, struct err *err)
{
    struct unpack_limits limits = unpack_limits_default;
    struct below below;
    for (char **arg = argv + 1; *arg; arg += 2) {
        const int known = arg[1] ? unpack_limits_set(&limits, arg[0], arg[1], err) : 0;
        if (known <= 0)
            return known < 0 ? known : err_set(err, -EINVAL, "unexpected argument: %s", *arg);
    }
    struct erofs_request request = {
        .image_fd = UNPACK_IMAGE_FD,
        .block_bytes = (uint32_t)sysconf(_SC_PAGESIZE),
        .min_free_bytes = limits.min_free_bytes,
        .get_below = receive_below,
    };
    if (getrandom(request.uuid, sizeof(request.uuid), 0) != sizeof(request.uuid))
        return err_errno(err, errno, "getrandom");
    int rc = confine(CONFINE_EROFS_METADATA, &limits, err);
    if (rc == 0)
        rc = map_list(&limits, &request.list, err);
    if (rc == 0)
        rc = take_memory(&request, &below, err);
    return rc < 0 ? rc : erofs_complete(&request, err);
}

int main(int argc, char **argv)
{
    struct err err = ERR_INIT;
    (void)argc;
    int rc = erofs_run(argv, &err);
    if (rc < 0)
        (void)fprintf(stderr, "%s\n", err.msg);
    return unpack_exit_code(rc);
}
