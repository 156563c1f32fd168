/* SPDX-License-Identifier: Apache-2.0 */
#include "store_format.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "bundle/layers.h"
#include "bundle/rootfs.h"
#include "store.h"

/* An EROFS file system whose root directory is empty. It fits into one block. */
struct empty_erofs {
    uint8_t boot_area[1024];
    uint32_t magic, checksum, compatible_features;
    uint8_t block_bits, extension_slots;
    uint16_t root_nid;
    uint64_t inodes, build_time;
    uint32_t build_time_ns, blocks;
    uint8_t superblock_rest[88];
    uint16_t root_format, root_xattr_count, root_mode, root_links;
};

static int write_trial_layer(const char *path, struct err *err)
{
    const size_t block_bytes = (size_t)sysconf(_SC_PAGESIZE);
    AUTO(free) struct empty_erofs *fs = xcalloc(1, block_bytes);
    int64_t bytes;
    fs->magic = htole32(0xE0F5E1E2);
    fs->block_bits = (uint8_t)__builtin_ctzl(block_bytes);
    fs->root_nid = htole16(offsetof(struct empty_erofs, root_format) / 32);
    fs->inodes = htole64(1);
    fs->blocks = htole32(1);
    fs->root_mode = htole16(S_IFDIR | 0755);
    fs->root_links = htole16(2);
    const int rc = file_write_atomic(AT_FDCWD, path, fs, block_bytes, 0600, 0, err);
    return rc < 0 ? rc : layer_file_mark(path, &bytes, err);
}

/* Opaque directories, file capabilities and ACLs each depend on an option of the kernel's EROFS. */
static int check_attributes(int root_fd, struct err *err)
{
    static const char *const names[] = { "trusted.overlay.opaque", "security.capability", "system.posix_acl_access" };
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (fgetxattr(root_fd, names[i], NULL, 0) < 0 && errno != ENODATA)
            return err_errno(err, errno, "read the attribute %s from EROFS", names[i]);
    return 0;
}

/* The trial includes an overlay, because a kernel may mount the file and then refuse to stack anything on it. */
static int try_method(const char *dir, enum layer_mount_method method, struct err *err)
{
    AUTO(free) char *layer = xasprintf("%s/fs", dir);
    AUTO(free) char *empty = xasprintf("%s/empty", dir);
    int root_fd = -1;
    effect("image.probe");
    layers_set_mount_method(method);
    int rc = path_mkdirs(empty, 0700, err);
    if (rc == 0)
        rc = write_trial_layer(layer, err);
    if (rc == 0)
        rc = layer_root_isolate(layer, true, &root_fd, err);
    if (rc == 0) {
        rc = check_attributes(root_fd, err);
        (void)close(root_fd);
    }
    if (rc == 0)
        rc = rootfs_try_layer(layer, empty, err);
    (void)path_remove_tree(dir, NULL);
    layers_prune(INT64_MAX, NULL, NULL);
    return rc;
}

static bool is_temporary(int code)
{
    return errno_is_transient(code) || state_file_disk_refuses(code) || code == -EAGAIN || code == -EBUSY;
}

static int try_methods(void *dir, struct err *err)
{
    int rc = try_method(dir, LAYER_MOUNT_FILE, err);
    if (rc == 0 || rc == -ENODEV || is_temporary(rc))
        return rc;
    err_clear(err);
    rc = try_method(dir, LAYER_MOUNT_LOOP, err);
    if (rc < 0)
        layers_set_mount_method(LAYER_MOUNT_FILE);
    return rc;
}

/* After a temporary error, this pull uses directories and the next one tries again. */
static void store_choose_format(void *user)
{
    struct store *s = user;
    AUTO(free) char *dir = store_temp_path(s, NULL);
    struct err err = ERR_INIT;

    s->format.probing = true;
    const int r = fiber_run_on_worker(WORKER_RUNTIME, try_methods, dir, &err);
    s->format = (struct store_format){
        .chosen = r < 0 ? LAYER_FORMAT_DIRECTORY : LAYER_FORMAT_EROFS,
        .known = r == 0 || !is_temporary(r),
    };
    store_notify(s);

    if (r < 0)
        log_info("image", "new layers are directories, because EROFS does not work", "error=" LOG_Q,
                 LOG_QUOTE(err.msg));
    else if (layers_mount_method() == LAYER_MOUNT_LOOP)
        log_debug("image", "EROFS layers use loop devices, because their files cannot be mounted", "store=" LOG_Q,
                  LOG_QUOTE(s->root));
}

void store_format_probe(struct store *s)
{
    SUBJECT_SCOPE(0); /* The store belongs to all pods. */

    if (s->scratch && !s->format.known && !s->format.probing)
        fiber_spawn(&s->fibers, s->loop, "layer format", store_choose_format, s);
}

int store_format_set(struct store *s, enum rt_layer_format wanted, struct err *err)
{
    const bool loop = wanted == RT_LAYERS_EROFS_LOOP, erofs = loop || wanted == RT_LAYERS_EROFS;
    enum layer_mount_method method = LAYER_MOUNT_FILE;
    if (loop)
        method = LAYER_MOUNT_LOOP;
    else if (erofs)
        method = LAYER_MOUNT_FILE_ONLY;
    /* Each file takes whole pages in an EROFS layer, so larger pages would multiply the size of most images. */
    const bool has_large_pages = sysconf(_SC_PAGESIZE) > 4096;
    s->format = (struct store_format){ .chosen = erofs ? LAYER_FORMAT_EROFS : LAYER_FORMAT_DIRECTORY,
                                       .known = wanted != RT_LAYERS_AUTO || has_large_pages };
    layers_set_mount_method(method);
    /* A full disk must not stop the start. Without the trial, the first mount reports a format that does not work. */
    AUTO(free) char *dir = erofs && !s->read_only ? store_temp_path(s, NULL) : NULL;
    const int rc = dir ? try_method(dir, method, err) : 0;
    if (rc == 0 || is_temporary(rc)) {
        err_clear(err);
        return 0;
    }
    if (rc == -ENOTBLK)
        (void)err_set(err, rc, "this kernel cannot mount EROFS from a file there; erofs-loop or auto may work");
    (void)err_wrap(err, "image store %s: the layer format %s does not work", s->root, loop ? "erofs-loop" : "erofs");
    return rc;
}
