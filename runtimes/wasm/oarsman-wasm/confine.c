/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/keyctl.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/capabilities.h"
#include "base/cleanup.h"
#include "base/str.h"
#include "filters.h"
#include "host.h"

int confine_descriptors(const int *keep, size_t keep_len, struct err *err)
{
    for (unsigned first = STDERR_FILENO + 1;;) {
        unsigned next = UINT_MAX;

        for (size_t i = 0; i < keep_len; i++)
            if (keep[i] >= (int)first && (unsigned)keep[i] < next)
                next = (unsigned)keep[i];
        if (next > first && close_range(first, next - 1, 0) < 0)
            return err_errno(err, errno, "close inherited descriptors");
        if (next == UINT_MAX)
            return 0;
        first = next + 1;
    }
}

/* The descriptor of the mount stays open, because an unmount would add milliseconds to the start. */
int confine_readonly_path(const char *path, char ret[CONFINE_PATH_BYTES], struct err *err)
{
    AUTO(close) int tree = open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_RDONLY };

    if (tree < 0 || mount_setattr(tree, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0)
        return err_errno(err, errno, "%s", path);
    (void)snprintf(ret, CONFINE_PATH_BYTES, "/proc/self/fd/%d", tree);
    return TAKE_FD(tree);
}

int confine_code_path(const char *path, char ret[CONFINE_PATH_BYTES], struct err *err)
{
    struct mount_attr attr = { .attr_clr = MOUNT_ATTR_NOEXEC };
    const int tree = confine_readonly_path(path, ret, err);

    /* In a user namespace the flag can be locked. The engine then reports that it cannot map the code. */
    if (tree >= 0)
        (void)mount_setattr(tree, "", AT_EMPTY_PATH, &attr, sizeof(attr));
    return tree;
}

int confine_null_streams(int *ret_mount_fd, struct err *err)
{
    AUTO(close) int null_fd = -1;
    char path[CONFINE_PATH_BYTES];
    struct stat st;

    *ret_mount_fd = -1;
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fstat(fd, &st) < 0 || !S_ISCHR(st.st_mode) || st.st_rdev != makedev(1, 3))
            continue;
        if (null_fd < 0) {
            *ret_mount_fd = confine_readonly_path("/dev/null", path, err);
            if (*ret_mount_fd < 0)
                return err->code;
            null_fd = open(path, O_RDWR | O_CLOEXEC);
        }
        if (null_fd < 0 || dup2(null_fd, fd) < 0)
            return err_errno(err, errno, "reopen /dev/null");
    }
    return 0;
}

int confine_keyring(struct err *err)
{
    if (syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL) < 0 && errno != ENOSYS)
        return err_errno(err, errno, "create a session keyring");
    return 0;
}

int confine_limits(const struct oci_process *p, struct err *err)
{
    const struct rlimit none = { 0, 0 };
    bool sets_core = false;

    for (size_t i = 0; i < p->rlimits.len; i++)
        sets_core = sets_core || str_eq(p->rlimits.items[i].type, "RLIMIT_CORE");
    if (!sets_core)
        (void)setrlimit(RLIMIT_CORE, &none); /* Lowering a limit cannot fail. */
    return init_set_rlimits(p, err);
}

int confine_user(const struct oci_user *u, struct err *err)
{
    if (capabilities_limit_bounding_set(0) < 0)
        return err_errno(err, errno, "drop the bounding set");
    if (init_set_credentials(u, err) < 0)
        return err->code;
    if (capabilities_set(0, 0) < 0)
        return err_errno(err, errno, "drop capabilities");
    if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0) /* A change of user sets this flag to fs.suid_dumpable. */
        return err_errno(err, errno, "clear the dumpable flag");
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? err_errno(err, errno, "no_new_privs") : 0;
}

int confine_calls(enum wasm_kind kind, struct err *err)
{
    const struct filter *f = kind == WASM_CORE ? &filter_core : &filter_component;
    const struct sock_fprog program = { .len = f->len, .filter = (struct sock_filter *)(uintptr_t)f->code };

    long r = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program);

    if (r > 0) /* a thread that could not be bound as well; there should be none but this one */
        return err_set(err, -EBUSY, "seccomp filter: cannot synchronize thread %ld", r);
    return r < 0 ? err_errno(err, errno, "load the seccomp filter") : 0;
}
