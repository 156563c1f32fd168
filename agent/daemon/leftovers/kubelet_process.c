/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet_process.c - finds the kubelets among the visible processes, and their directories. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/yaml.h"
#include "leftovers_private.h"

#define KUBELET_LOGS_DIR "/var/log/pods"

struct process_search {
    const struct config *config;
    enum leftovers_dirs dirs;
    struct kubelet_use *found;
    struct err *err;
};

struct kubelet_process {
    const char *pid;
    char **argv;
    char *logs_dir;
    char **drop_ins; /* file names in --config-dir */
};

static void kubelet_process_done(struct kubelet_process *k)
{
    strv_free(k->argv);
    strv_free(k->drop_ins);
    free(k->logs_dir);
}
DEFINE_CLEANUP_DONE(struct kubelet_process, kubelet_process_done)

/* Whether the process runs, and its program is not oarsman. The name "kubelet" can be a link to oarsman. */
static int process_is_foreign(const char *pid, struct err *err)
{
    AUTO(free) char *link = xasprintf("/proc/%s/exe", pid);
    char target[LIMIT_PATH_BYTES] = "";
    struct stat own, other;

    if (readlink(link, target, sizeof(target) - 1) < 0) {
        if (errno_is_transient(-errno))
            return err_errno(err, errno, "%s", link);
        return errno != ENOENT && errno != ESRCH;
    }
    if (str_has_prefix(basename(target), "oarsman"))
        return 0;
    if (stat("/proc/self/exe", &own) < 0)
        return 1;
    if (stat(link, &other) < 0)
        return 1;
    return !file_is_same(&own, &other);
}

/* The file counts as empty if its process has exited or the file is gone. */
static int read_if_readable(const char *path, struct buf *ret, struct err *err)
{
    struct err cause = ERR_INIT;

    return file_read(AT_FDCWD, path, ret, &cause) < 0 ? err_if_transient(err, &cause) : 0;
}

static int read_argv(struct kubelet_process *k, struct err *err)
{
    AUTO(free)
    char *comm_path = xasprintf("/proc/%s/comm", k->pid), *cmdline_path = xasprintf("/proc/%s/cmdline", k->pid);
    AUTO(buf_done) struct buf comm = BUF_INIT(LIMIT_PATH_BYTES), cmdline = BUF_INIT(LIMIT_CONFIG_BYTES);

    k->argv = strv_new();
    if (read_if_readable(comm_path, &comm, err) < 0)
        return err->code;
    if (str_eq(buf_str(&comm), "kubelet\n")) {
        if (read_if_readable(cmdline_path, &cmdline, err) < 0)
            return err->code;
    }
    for (size_t at = 0; at < cmdline.len; at += strlen(buf_str(&cmdline) + at) + 1)
        strv_push(&k->argv, buf_str(&cmdline) + at);
    return 0;
}

/* The last occurrence counts. */
static const char *flag_value(char *const *argv, const char *flag, const char *fallback)
{
    const char *value = fallback;

    for (; *argv; argv++)
        if (str_eq(*argv, flag) && argv[1])
            value = *++argv;
        else if (str_has_prefix(*argv, flag) && (*argv)[strlen(flag)] == '=')
            value = *argv + strlen(flag) + 1;
    return value;
}

/* Opens path in the kubelet's mount namespace, with O_PATH. *ret_fd stays unchanged if there is no such file. */
static int kubelet_open(const struct kubelet_process *k, const char *path, int *ret_fd, struct err *err)
{
    AUTO(free) char *root = xasprintf("/proc/%s/root", k->pid), *cwd_link = xasprintf("/proc/%s/cwd", k->pid);
    char cwd[LIMIT_PATH_BYTES] = "";

    if (str_empty(path))
        return 0;
    AUTO(close) int root_fd = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r = root_fd < 0 ? -errno : 0;
    if (r == 0 && path[0] != '/') {
        if (readlink(cwd_link, cwd, sizeof(cwd) - 1) < 0)
            r = -errno;
    }
    AUTO(free) char *absolute = xasprintf("%s/%s", cwd, path);
    if (r == 0)
        r = path_open_beneath(root_fd, absolute, O_PATH, 0, ret_fd, NULL);
    return errno_is_transient(r) ? err_errno(err, -r, "open %s of the kubelet with pid %s", path, k->pid) : 0;
}

/* A pod can name its process "kubelet", so the file is untrusted and may be a FIFO or a device. */
static int kubelet_read_config(struct kubelet_process *k, const char *path, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(close) int fd = -1;
    const struct yaml_node *root = NULL;
    struct stat st;

    if (kubelet_open(k, path, &fd, err) < 0)
        return err->code;
    if (fd < 0)
        return 0;
    if (fstat(fd, &st) < 0)
        return 0;
    if (!S_ISREG(st.st_mode) || st.st_size == 0)
        return 0;
    AUTO(free) char *handle = xasprintf("/proc/self/fd/%d", fd);
    if (read_if_readable(handle, &text, err) < 0)
        return err->code;
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(path, buf_str(&text), text.len);
    struct err invalid = ERR_INIT;
    yaml_reader_last_counts(reader);
    const struct yaml_node *dir = yaml_next_tree(reader, &root, &invalid) == 0 ? yaml_get(root, "podLogsDir") : NULL;
    if (dir && dir->kind == YAML_STRING && dir->len > 0) {
        free(k->logs_dir);
        k->logs_dir = xstrdup(dir->text);
    }
    return 0;
}

static int add_drop_in(int dir_fd, const char *name, void *user)
{
    struct kubelet_process *k = user;

    (void)dir_fd;
    if (str_has_suffix(name, ".conf"))
        strv_push(&k->drop_ins, name);
    return 0;
}

static int kubelet_read_logs_dir(struct kubelet_process *k, struct err *err)
{
    const char *file = flag_value(k->argv, "--config", ""), *dir = flag_value(k->argv, "--config-dir", "");
    AUTO(close) int dir_fd = -1;
    struct err cause = ERR_INIT;

    k->logs_dir = xstrdup(KUBELET_LOGS_DIR);
    k->drop_ins = strv_new();
    if (kubelet_read_config(k, file, err) < 0)
        return err->code;
    if (kubelet_open(k, dir, &dir_fd, err) < 0)
        return err->code;
    AUTO(free) char *handle = xasprintf("/proc/self/fd/%d", dir_fd);
    if (dir_fd >= 0) {
        if (path_each(handle, add_drop_in, k, &cause) < 0)
            return err_if_transient(err, &cause);
    }
    strv_sort(k->drop_ins);
    for (char **name = k->drop_ins; *name; name++) {
        AUTO(free) char *path = xasprintf("%s/%s", dir, *name);

        if (kubelet_read_config(k, path, err) < 0)
            return err->code;
    }
    return 0;
}

/* Returns 1, 0 or an error. It compares inodes, because either path may lead through a bind mount. */
static int kubelet_shares(const struct kubelet_process *k, const char *its_path, const char *our_path, struct err *err)
{
    AUTO(close) int fd = -1;
    struct stat its, ours;

    if (kubelet_open(k, its_path, &fd, err) < 0)
        return err->code;
    if (fd < 0)
        return 0;
    int r = fstat(fd, &its);
    if (r >= 0)
        r = stat(our_path, &ours);
    if (r < 0)
        return errno_is_transient(-errno) ? err_errno(err, errno, "%s", our_path) : 0;
    return file_is_same(&its, &ours);
}

static int inspect_process(int dir_fd, const char *name, void *user)
{
    const struct process_search *search = user;
    AUTO(kubelet_process_done) struct kubelet_process k = { .pid = name };
    struct err *err = search->err;
    struct stat st;
    int64_t pid;

    if (str_to_i64(name, 1, INT32_MAX, &pid) < 0)
        return 0;
    if (fstatat(dir_fd, name, &st, 0) < 0)
        return errno_is_transient(-errno) ? err_errno(err, errno, "/proc/%s", name) : 0;
    if (st.st_uid != 0) /* Otherwise any user could keep the agent from starting. */
        return 0;
    if (read_argv(&k, err) < 0)
        return err->code;
    if (!k.argv[0] || !str_eq(basename(k.argv[0]), "kubelet") || strv_has(k.argv, "--version"))
        return 0;
    int r = process_is_foreign(name, err);
    if (r <= 0)
        return r;
    AUTO(free) char *its_pods = xasprintf("%s/pods", flag_value(k.argv, "--root-dir", KUBELET_ROOT_DIR));
    AUTO(free) char *our_pods = xasprintf("%s/pods", search->config->root_dir);
    *search->found = (struct kubelet_use){ .dir = KUBELET_USES_ROOT, .pid = pid };
    r = kubelet_shares(&k, its_pods, our_pods, err);
    if (r != 0 || search->dirs == LEFTOVERS_ROOT)
        return r;
    search->found->dir = KUBELET_USES_LOGS;
    if (kubelet_read_logs_dir(&k, err) < 0)
        return err->code;
    return kubelet_shares(&k, k.logs_dir, search->config->pod_logs_dir, err);
}

int kubelet_find_process(const struct config *config, enum leftovers_dirs dirs, struct kubelet_use *ret,
                         struct err *err)
{
    struct process_search search = { config, dirs, ret, err };

    return path_each("/proc", inspect_process, &search, err);
}
