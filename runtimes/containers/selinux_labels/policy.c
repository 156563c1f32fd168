/* SPDX-License-Identifier: Apache-2.0 */
#include "selinux_labels/policy.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

#define SELINUX_FS     "/sys/fs/selinux"
#define CONFIG_BYTES   (64 * KIB)
#define RESPONSE_BYTES (4 * KIB)

/* The modules in manifests/node/selinux run the programs in these domains. */
static const char *const runtime_domains[] = { "oarsman_t", "container_runtime_t" };

static struct {
    enum { POLICY_UNKNOWN, POLICY_DISABLED, POLICY_LACKS_MODULE, POLICY_READY } state;
    struct selinux_defaults defaults;
    struct arena *arena;
} policy;

static int read_default_labels(struct arena *arena, struct selinux_defaults *ret, struct err *err)
{
    AUTO(buf_done) struct buf config = BUF_INIT(CONFIG_BYTES), contexts = BUF_INIT(CONFIG_BYTES);

    if (file_read(AT_FDCWD, "/etc/selinux/config", &config, err) < 0)
        return err->code;
    const char *type = str_or(selinux_config_value(buf_str(&config), "SELINUXTYPE", arena), "targeted");
    AUTO(free) char *path = xasprintf("/etc/selinux/%s/contexts/lxc_contexts", type);
    if (file_read(AT_FDCWD, path, &contexts, err) < 0)
        return err->code;
    return selinux_defaults_parse(buf_str(&contexts), arena, ret, err) < 0 ? err_wrap(err, "%s", path) : 0;
}

static int inspect_enabled_policy(struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf current = BUF_INIT(RESPONSE_BYTES);
    struct rt_selinux_options own;

    if (file_read(AT_FDCWD, "/proc/thread-self/attr/current", &current, err) < 0)
        return err->code;
    if (!selinux_label_split(buf_str(&current), arena, &own) ||
        !strings_have(runtime_domains, ARRAY_LEN(runtime_domains), own.type)) {
        /* Every process has the label "kernel" until a policy is loaded. */
        policy.state = str_eq(buf_str(&current), "kernel") ? POLICY_DISABLED : POLICY_LACKS_MODULE;
        return 0;
    }
    if (read_default_labels(arena, &policy.defaults, err) < 0)
        return err->code;
    policy.arena = TAKE_PTR(arena);
    policy.state = POLICY_READY;
    return 0;
}

int selinux_policy_load(struct err *err)
{
    struct statfs fs = { .f_type = 0 };

    if (policy.state != POLICY_UNKNOWN)
        return 0;
    if (statfs(SELINUX_FS, &fs) < 0 && errno != ENOENT)
        return err_errno(err, errno, SELINUX_FS);
    /* By convention, a read-only mount tells the programs in a container that SELinux is disabled. */
    if ((uint32_t)fs.f_type == SELINUX_MAGIC && !(fs.f_flags & ST_RDONLY))
        return inspect_enabled_policy(err) < 0 ? err_wrap(err, "SELinux") : 0;
    policy.state = POLICY_DISABLED;
    return 0;
}

const struct selinux_defaults *selinux_policy_defaults(void)
{
    return policy.state == POLICY_READY ? &policy.defaults : NULL;
}

const char *selinux_readonly_label(void)
{
    return policy.state == POLICY_READY ? policy.defaults.readonly_file : NULL;
}

bool selinux_policy_lacks_module(void)
{
    return policy.state == POLICY_LACKS_MODULE;
}

int selinux_label_check(const char *label, char **ret, struct err *err)
{
    AUTO(close) int fd = open(SELINUX_FS "/context", O_RDWR | O_CLOEXEC);
    char canonical[RESPONSE_BYTES] = "";

    ssize_t n = -1;
    if (fd >= 0)
        n = write(fd, label, strlen(label) + 1);
    if (n >= 0)
        n = read(fd, canonical, sizeof(canonical) - 1);
    if (n < 0)
        return errno == EINVAL ? err_set(err, -EINVAL, "SELinux label %s is not valid in the node's policy", label)
                               : err_errno(err, errno, "check SELinux label %s", label);
    if (ret)
        *ret = xstrdup(canonical);
    return 0;
}
