/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_entry_list.c - any bytes as the list that a subverted unpacker gives to the second step.
 *
 * An accepted image is read back here, with code that shares nothing with the writer. It must be well formed, contain
 * no device and no forbidden attribute, and use the unpacker's blocks only as the content of regular files.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/file.h"
#include "erofs.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BLOCK = 4096, CONTENT_BLOCKS = 8 };
static char home[] = "/dev/shm/fuzz_entry_list.XXXXXX";
static int below_fd = -1;
static struct buf image = BUF_TEXT;

static void must(bool fact)
{
    if (!fact)
        abort();
}

static void remove_home(void)
{
    (void)path_remove_tree(home, NULL);
}

static int get_below(void *user, struct below *ret, struct err *err)
{
    (void)user;
    (void)err;
    if (below_fd < 0) {
        must(mkdtemp(home) && atexit(remove_home) == 0);
        below_fd = open(home, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        must(mkdirat(below_fd, "d", 01777) == 0 && mkfifoat(below_fd, "d/f", 0600) == 0);
        must(symlinkat("../d", below_fd, "l") == 0);
    }
    *ret = (struct below){ .fds = { below_fd }, .len = 1 };
    return 0;
}

/* Metadata may lie only in block 0 and behind the content area. */
static const char *metadata(uint64_t at, uint64_t len)
{
    must(at + len <= BLOCK || (at >= CONTENT_BLOCKS * BLOCK && at + len <= image.len));
    return image.data + at;
}

static uint64_t number(uint64_t at, unsigned bytes)
{
    const uint8_t *p = (const uint8_t *)metadata(at, bytes);
    uint64_t n = 0;
    while (bytes--)
        n = n << 8 | p[bytes];
    return n;
}

static void check_xattrs(uint64_t at, uint64_t end)
{
    static const char *const names[] = { [2] = "", [3] = "", [4] = "overlay.opaque", [6] = "capability" };
    must(number(at, 8) == 0);
    for (at += 12; at < end;) {
        uint64_t name_len = number(at, 1), prefix = number(at + 1, 1), value_len = number(at + 2, 2);
        const char *name = metadata(at + 4, name_len + value_len);
        must(prefix == 1 || (prefix <= 6 && names[prefix] && strlen(names[prefix]) == name_len &&
                             memcmp(name, names[prefix], name_len) == 0));
        at += (4 + name_len + value_len + 3) / 4 * 4;
    }
    must(at == end);
}

static void check_inode(uint64_t nid, uint64_t parent_nid, unsigned depth);

/* previous is the last name before this block. */
static void check_names(uint64_t at, uint64_t len, const uint64_t nids[2], unsigned depth, char previous[256])
{
    uint64_t count = number(at + 8, 2) / 12;
    must(count > 0);
    for (uint64_t i = 0; i < count; i++) {
        char name[256] = "";
        uint64_t nid = number(at + 12 * i, 8), start = number(at + 12 * i + 8, 2);
        must(start < len);
        const char *text = metadata(at + start, len - start);
        uint64_t name_len = i + 1 < count ? number(at + 12 * i + 20, 2) - start : strnlen(text, len - start);
        must(name_len > 0 && name_len < 256 && start + name_len <= len);
        memcpy(name, text, name_len);
        must(strlen(name) == name_len && !strchr(name, '/') && strcmp(previous, name) < 0);
        memcpy(previous, name, sizeof(name));
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
            must(nid == nids[name[1] == '.']);
        else
            check_inode(nid, nids[0], depth + 1);
    }
}

static void check_inode(uint64_t nid, uint64_t parent_nid, unsigned depth)
{
    uint64_t at = number(1024 + 40, 4) * BLOCK + nid * 32, format = number(at, 2), count = number(at + 2, 2);
    uint64_t mode = number(at + 4, 2), size = number(at + 8, 8), block = number(at + 16, 4);
    uint64_t tail_at = at + 64 + (count ? 8 + 4 * count : 0);
    char previous[256] = "";
    must(depth <= LIMIT_IMAGE_PATH_DEPTH + 1 && (format == 1 || format == 5));
    if (count)
        check_xattrs(at + 64, tail_at);
    if (S_ISREG(mode)) {
        must(format == 1 && (size == 0 || (block > 0 && block * BLOCK + size <= CONTENT_BLOCKS * BLOCK)));
        return;
    }
    must(S_ISDIR(mode) || S_ISLNK(mode) ? size > 0 : (S_ISFIFO(mode) || S_ISCHR(mode)) && size == 0 && block == 0);
    for (uint64_t done = 0; done < size; done += BLOCK) {
        uint64_t len = size - done < BLOCK ? size - done : BLOCK;
        uint64_t start = format == 5 && done + len == size ? tail_at : block * BLOCK + done;
        must(start >= BLOCK && start % BLOCK + len <= BLOCK && metadata(start, len));
        if (S_ISDIR(mode))
            check_names(start, len, (const uint64_t[]){ nid, parent_nid }, depth, previous);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct err err = ERR_INIT;
    AUTO(close) int fd = memfd_create("image", MFD_CLOEXEC);
    const struct erofs_request request = {
        .image_fd = fd, .list = { (const char *)data, size, 2000, GIB }, .block_bytes = BLOCK, .get_below = get_below
    };
    must(ftruncate(fd, CONTENT_BLOCKS * BLOCK) == 0);
    int rc = erofs_complete(&request, &err);
    must(rc == 0 || (err.msg[0] && err.code == rc));
    if (rc < 0)
        return 0;
    ssize_t len = lseek(fd, 0, SEEK_END);
    must(pread(fd, buf_reserve(&image, (size_t)len), (size_t)len, 0) == len);
    buf_commit(&image, (size_t)len);
    must(number(1024 + 36, 4) * BLOCK == image.len);
    check_inode(number(1024 + 14, 2), number(1024 + 14, 2), 0);
    buf_done(&image);
    return 0;
}
