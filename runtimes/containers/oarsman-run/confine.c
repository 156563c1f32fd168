/* SPDX-License-Identifier: Apache-2.0 */
/* confine.c - the steps from oarsman-run's privileges to those of the container, for the init process and exec. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/keyctl.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/capabilities.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "bundle/process.h"
#include "init/selinux.h"
#include "run.h"

/* Key permissions, see keyrings(7). The kernel's public headers do not define them. */
enum { KEY_POSSESSOR_ALL = 0x3f000000, KEY_OWNER_SEARCH = 0x00080000 };

/* The profile is set through the node's /proc, because the container can have anything at that path. */
static int set_app_armor_profile(const char *profile, struct err *err)
{
    AUTO(close) int file = open("/proc/thread-self/attr/apparmor/exec", O_WRONLY | O_CLOEXEC);
    AUTO(free) char *text = xasprintf("exec %s", profile);

    if (file < 0 && errno == ENOENT) /* before Linux 5.8 */
        file = open("/proc/thread-self/attr/exec", O_WRONLY | O_CLOEXEC);
    if (file < 0)
        return err_errno(err, errno, "AppArmor profile %s", profile);
    if (write(file, text, strlen(text)) < 0)
        return err_errno(err, errno, "AppArmor profile %s", profile);
    return 0;
}

int run_set_labels(const struct oci_process *p, const struct run_privileges *r, struct err *err)
{
    if (r->app_armor) {
        if (set_app_armor_profile(r->app_armor, err) < 0)
            return err->code;
    }
    if (init_selinux_set("exec", p->selinux_label, err) < 0)
        return err->code;
    return init_selinux_set("keycreate", p->selinux_label, err);
}

int run_prepare_on_node(const struct oci_config *c, const struct oci_process *p, const int streams[3], struct err *err)
{
    struct stat st;

    if (init_raise_rlimits(p, err) < 0)
        return err->code;
    for (int i = 0; i < 3; i++) {
        if (streams[i] >= 0 && fstat(streams[i], &st) == 0 && S_ISFIFO(st.st_mode)) {
            if (fchown(streams[i], oci_host_uid(c, p->user.uid), oci_host_gid(c, 0)) < 0)
                return err_errno(err, errno, "chown the standard streams");
        }
    }
    return 0;
}

int run_join_keyring(const char *id, bool create, struct err *err)
{
    AUTO(free) char *name = id ? xasprintf("_ses.%s", id) : NULL; /* runc's name */
    const long keyring = syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, name);

    if (keyring < 0)
        return errno == ENOSYS ? 0 : err_errno(err, errno, "join a session keyring");
    /* An exec can join the keyring by its name only with the search permission. */
    if (create) {
        if (syscall(SYS_keyctl, KEYCTL_SETPERM, keyring, KEY_POSSESSOR_ALL | KEY_OWNER_SEARCH) < 0)
            return err_errno(err, errno, "set the permissions of the session keyring");
    }
    return 0;
}

/* ---- the working directory ---- */

/* Magic links such as /proc/PID/root and /proc/self/fd/N lead out of the container, so they are not followed. */
static int enter_cwd(int root_fd, const char *cwd, bool create, struct err *err)
{
    AUTO(close) int fd = -1;
    char path[PATH_MAX];

    if (str_eq(cwd, "/")) /* pivot_root and setns have left the process there */
        return 0;
    const int r = create ? init_open_or_create(root_fd, cwd, false, &fd, NULL)
                         : path_open_beneath(root_fd, cwd, O_PATH, 0, &fd, NULL);
    if (r < 0)
        return err_errno(err, -r, "working directory %s", cwd);
    if (fchdir(fd) < 0)
        return err_errno(err, errno, "working directory %s", cwd);
    /* The system call reports a directory outside the root as "(unreachable)". glibc's getcwd() hides that. */
    if (syscall(SYS_getcwd, path, sizeof(path)) < 0)
        return err_errno(err, errno, "working directory %s", cwd);
    return path[0] == '/' ? 0 : err_set(err, -ENOENT, "working directory %s is outside the container's root", cwd);
}

/* ---- capabilities and user ---- */

static int set_capabilities(uint64_t effective, uint64_t permitted, struct err *err)
{
    return capabilities_set(effective, permitted) < 0 ? err_errno(err, errno, "set the capabilities") : 0;
}

/* The permitted capabilities survive this step. execve clears the keep-capabilities flag. */
static int switch_user(const struct oci_process *p, const struct run_privileges *r, struct err *err)
{
    if (init_set_rlimits(p, err) < 0)
        return err->code;
    if (capabilities_limit_bounding_set(r->bounding) < 0)
        return err_errno(err, errno, "drop the bounding set");
    if (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) < 0)
        return err_errno(err, errno, "keep the capabilities over the change of user");
    return init_set_credentials(&p->user, err) < 0 ? err_wrap(err, "process.user") : 0;
}

static int load_seccomp_filter(const struct run_filter *f, struct err *err)
{
    if (f->program.len == 0)
        return 0;
    /* With SECCOMP_FILTER_FLAG_TSYNC a positive result is a failure, too. */
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, f->flags, &f->program) != 0
               ? err_errno(err, errno, "load the seccomp filter")
               : 0;
}

/* Without no_new_privs, loading a filter needs CAP_SYS_ADMIN. With it, the filter comes last and can forbid capset. */
static int drop_privileges(const struct run_privileges *r, uint64_t permitted, struct err *err)
{
    if (!r->no_new_privileges && r->seccomp.program.len > 0) {
        if (set_capabilities(permitted, permitted, err) < 0)
            return err->code;
        if (load_seccomp_filter(&r->seccomp, err) < 0)
            return err->code;
    }
    if (set_capabilities(r->effective & permitted, r->permitted & permitted, err) < 0)
        return err->code;
    if (!r->no_new_privileges)
        return 0;
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? err_errno(err, errno, "set no_new_privs")
                                                      : load_seccomp_filter(&r->seccomp, err);
}

/* ---- the program ---- */

/* Returns the value of the last variable with this prefix ("PATH="), or NULL. */
static const char *env_value(const struct oci_process *p, const char *prefix)
{
    for (size_t i = p->env.len; i > 0; i--)
        if (str_has_prefix(p->env.items[i - 1], prefix))
            return p->env.items[i - 1] + strlen(prefix);
    return NULL;
}

static int check_program(const char *path)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return -errno;
    if (S_ISDIR(st.st_mode))
        return -EISDIR;
    return S_ISREG(st.st_mode) && faccessat(AT_FDCWD, path, X_OK, AT_EACCESS) == 0 ? 0 : -EACCES;
}

/* Searches as execvp() does. The messages are runc's. */
static int search_program(const struct oci_process *p, char **ret, struct err *err)
{
    const char *name = p->args.items[0], *path = env_value(p, "PATH=");
    AUTO(strv_free) char **dirs = NULL;
    bool denied = false;

    if (strchr(name, '/')) {
        int r = check_program(name);

        *ret = xstrdup(name);
        return r < 0 ? err_errno(err, -r, "exec: \"%s\"", name) : 0;
    }
    dirs = strv_split(path ? path : PROCESS_DEFAULT_PATH, ':');
    for (char **dir = dirs; *dir && name[0]; dir++) {
        AUTO(free) char *candidate = xasprintf("%s/%s", str_or(*dir, "."), name);
        int r = check_program(candidate);

        if (r == 0) {
            *ret = TAKE_PTR(candidate);
            return 0;
        }
        denied = denied || r == -EACCES;
    }
    return denied ? err_errno(err, EACCES, "exec: \"%s\"", name)
                  : err_set(err, -ENOENT, "exec: \"%s\": executable file not found in $PATH", name);
}

/* ---- the environment ---- */

/* Reads the container's /etc/passwd as it is now: it may be a volume, or the entrypoint may have added the user. The
 * read is bounded by the file's size, so a link to a fifo, a device or a file of /proc yields nothing. Only a transient
 * error is returned. That includes an RLIMIT_NOFILE that is too low to open the file. */
static int find_home(int root_fd, int64_t uid, char **ret, struct err *err)
{
    AUTO(close) int fd = -1;
    struct stat st = { .st_mode = 0 };
    int r = path_open_beneath(root_fd, "/etc/passwd", O_RDONLY | O_NONBLOCK | O_NOCTTY, 0, &fd, NULL);

    if (r == 0 && fstat(fd, &st) < 0)
        r = -errno;
    const size_t file_size = r == 0 && S_ISREG(st.st_mode) ? (size_t)st.st_size : 0;
    const size_t size = file_size < LIMIT_CONTAINER_USER_FILE_BYTES ? file_size : LIMIT_CONTAINER_USER_FILE_BYTES;
    AUTO(free) char *text = xcalloc(size + 1, 1);

    if (size > 0) {
        if (read(fd, text, size) < 0)
            r = -errno;
    }
    if (errno_is_transient(r))
        return err_errno(err, -r, "look up HOME in /etc/passwd");
    *ret = user_home(text, uid);
    return 0;
}

/* An unset or empty HOME becomes the user's home directory, as with runc. */
static int final_environment(int root_fd, const struct oci_process *p, char ***ret, struct err *err)
{
    char **env = *ret = xcalloc(p->env.len + 2, sizeof(*env));
    const bool has_home = !str_empty(env_value(p, "HOME="));
    size_t len = 0;

    for (size_t i = 0; i < p->env.len; i++)
        if (has_home || !str_has_prefix(p->env.items[i], "HOME="))
            env[len++] = (char *)(uintptr_t)p->env.items[i];
    if (!has_home) {
        AUTO(free) char *home = NULL;

        if (find_home(root_fd, p->user.uid, &home, err) < 0)
            return err->code;
        env[len] = xasprintf("HOME=%s", home);
    }
    return 0;
}

/* Everything here is looked up as the user, with the capabilities that execve will have. */
static int resolve_as_user(int root_fd, const struct oci_process *p, struct run_program *ret, struct err *err)
{
    if (final_environment(root_fd, p, &ret->env, err) < 0)
        return err->code;
    ret->args = xcalloc(p->args.len + 1, sizeof(*ret->args));
    for (size_t i = 0; i < p->args.len; i++)
        ret->args[i] = (char *)(uintptr_t)p->args.items[i];
    return search_program(p, &ret->path, err);
}

int run_confine(const struct oci_process *p, const struct run_privileges *r, enum run_role role,
                struct run_program *ret, struct err *err)
{
    AUTO(close) int root_fd = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    uint64_t permitted = 0;

    if (root_fd < 0)
        return err_errno(err, errno, "open the container's root");
    /* Root can enter most directories that the user cannot. On NFS with root_squash it is the other way round. */
    const int as_root = enter_cwd(root_fd, p->cwd, false, err);
    if (as_root < 0 && as_root != -EACCES && as_root != -EPERM && as_root != -ENOENT)
        return as_root;
    err_clear(err);
    if (switch_user(p, r, err) < 0)
        return err->code;
    if (capabilities_get_permitted(&permitted) < 0)
        return err_errno(err, errno, "read the capabilities");
    if (set_capabilities(r->effective & permitted, permitted, err) < 0)
        return err->code;
    if (as_root < 0) {
        if (enter_cwd(root_fd, p->cwd, role == RUN_INIT, err) < 0)
            return err->code;
    }
    if (resolve_as_user(root_fd, p, ret, err) < 0)
        return err->code;
    cleanup_close(&root_fd);
    /* The change of user has reset the signal, and the filter may forbid prctl. */
    if (prctl(PR_SET_PDEATHSIG, role == RUN_EXEC ? SIGKILL : 0, 0, 0, 0) < 0)
        return err_errno(err, errno, "set the parent death signal");
    return drop_privileges(r, permitted, err);
}

int run_execute(const struct run_program *program, struct err *err)
{
    (void)execve(program->path, program->args, program->env);
    return err_errno(err, errno, "exec %s", program->path);
}
