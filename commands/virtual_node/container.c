/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container.c - a privileged container can see the host's whole cgroup hierarchy. An agent there would put its pods
 * beyond the container's limits, and overwrite the limits of the host's "kubepods".
 */
#include "container.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mount_table.h"
#include "base/presence.h"
#include "base/str.h"
#include "root.h"

#define CGROUP_FS       "/sys/fs/cgroup"
#define AGENT_CGROUP    CGROUP_FS "/oarsman-agent"
#define OOM_GROUP       CGROUP_FS "/memory.oom.group"
#define SECURITY_FS     "/sys/kernel/security"
#define KERNEL_FS_FLAGS (MS_NOSUID | MS_NODEV | MS_NOEXEC)

int outer_container_check(const char *host_process, struct err *err)
{
    static const char *const namespaces[] = { "pid", "mnt", "net" };

    if (getpid() != 1)
        return err_set(err, -EINVAL,
                       "must be PID 1 of a container, without hostPID or shareProcessNamespace: on a machine, run "
                       "oarsman agent");
    for (size_t i = 0; i < ARRAY_LEN(namespaces); i++) {
        AUTO(free) char *own_path = xasprintf("/proc/self/ns/%s", namespaces[i]);
        AUTO(free) char *host_path = xasprintf("%s/ns/%s", host_process, namespaces[i]);
        struct stat own, host;

        if (stat(host_path, &host) < 0)
            return err_errno(err, errno, "the container must be privileged and mount the host's /proc: %s", host_path);
        if (stat(own_path, &own) < 0)
            return err_errno(err, errno, "%s", own_path);
        if (file_is_same(&own, &host))
            return err_set(err, -EINVAL,
                           "the container shares the host's %s namespace: the pod must not use hostNetwork or hostPID",
                           namespaces[i]);
    }
    return 0;
}

/* controllers is the second field of a line in /proc/PID/cgroup. It is empty for cgroup v2. */
static bool is_mount_of_hierarchy(const struct mount_entry *m, const char *controllers)
{
    AUTO(strv_free) char **options = strv_split(m->options, ',');
    AUTO(free) char *first = xstrndup(controllers, strcspn(controllers, ","));

    return str_eq(m->type, "cgroup2") ? !*first : strv_has(options, first);
}

enum cgroup_mount_action cgroup_mount_decide(const struct mount_entry *m, const char *host_cgroups)
{
    AUTO(strv_free) char **lines = strv_split(host_cgroups, '\n');

    if (!str_eq(m->type, "cgroup") && !str_eq(m->type, "cgroup2"))
        return CGROUP_MOUNT_KEEP;
    if (!path_is_within(m->point, CGROUP_FS)) /* The agent uses the first mount that it finds. */
        return CGROUP_MOUNT_REMOVE;
    for (char **line = lines; *line; line++) {
        AUTO(strv_free) char **fields = strv_split(*line, ':');

        /* Our cgroup is the container's own only if the host's process is outside it. */
        if (strv_len(fields) >= 3 && is_mount_of_hierarchy(m, fields[1]) && str_has_prefix(fields[2], "/.."))
            return str_eq(m->root, "/") ? CGROUP_MOUNT_KEEP : CGROUP_MOUNT_REPLACE;
    }
    return CGROUP_MOUNT_REMOVE;
}

/* In a cgroup namespace, a mount can neither create a hierarchy nor change its options. */
static int nest_cgroup_mounts(const char *host_process, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/cgroup", host_process);
    AUTO(buf_done) struct buf host_cgroups = BUF_INIT(MIB);
    AUTO(mount_table_done) struct mount_table table = { .len = 0 };

    if (file_read(AT_FDCWD, path, &host_cgroups, err) < 0)
        return err->code;
    if (mount_table_read(&table, err) < 0)
        return err->code;
    for (size_t i = table.len; i-- > 0;) {
        const struct mount_entry *m = &table.entries[i];
        const enum cgroup_mount_action action = cgroup_mount_decide(m, buf_str(&host_cgroups));

        if (action == CGROUP_MOUNT_KEEP)
            continue;
        if (umount2(m->point, MNT_DETACH | UMOUNT_NOFOLLOW) < 0)
            return err_errno(err, errno, "unmount the host's cgroups at %s", m->point);
        if (action != CGROUP_MOUNT_REPLACE)
            continue;
        if (mount(m->type, m->point, m->type, KERNEL_FS_FLAGS, m->options) < 0)
            return err_errno(err, errno, "mount the container's cgroup at %s", m->point);
    }
    return 0;
}

/* On cgroup v2, a cgroup with processes passes no controllers on. The kubelet also sets memory.oom.group, with which
 * one OOM kill at the container's limit would end all pods. */
static int prepare_unified_root(struct err *err)
{
    const int presence = path_presence(OOM_GROUP, err);

    if (presence != PATH_PRESENT)
        return presence < 0 ? presence : 0;
    if (path_mkdirs(AGENT_CGROUP, 0755, err) < 0)
        return err->code;
    if (file_write_value(AT_FDCWD, AGENT_CGROUP "/cgroup.procs", "0", err) < 0)
        return err->code;
    /* From now on the host's runtime cannot put the process of a "kubectl exec" into the root, and uses our cgroup. */
    if (file_write_value(AT_FDCWD, CGROUP_FS "/cgroup.subtree_control", "+memory", err) < 0)
        return err->code;
    return file_write_value(AT_FDCWD, OOM_GROUP, "0", err);
}

/* Pods get AppArmor profiles if those of the host do. A node of kind hides AppArmor on purpose. */
static int mount_security_fs(const char *host_process, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/root" SECURITY_FS "/apparmor", host_process);
    const int presence = path_presence(path, err);

    if (presence != PATH_PRESENT)
        return presence < 0 ? presence : 0;
    if (mount("securityfs", SECURITY_FS, "securityfs", KERNEL_FS_FLAGS, NULL) < 0 && errno != EBUSY)
        return err_errno(err, errno, "mount " SECURITY_FS);
    return 0;
}

int outer_container_prepare(const char *host_process, struct err *err)
{
    if (unshare(CLONE_NEWCGROUP | CLONE_NEWNS) < 0)
        return err_errno(err, errno, "the container must be privileged: create namespaces");
    /* No mount or unmount reaches the host after the first change. The second allows propagation with pods. */
    if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
        return err_errno(err, errno, "change the mount propagation of /");
    if (outer_root_switch(err) < 0)
        return err->code;
    if (mount(NULL, "/", NULL, MS_REC | MS_SHARED, NULL) < 0)
        return err_errno(err, errno, "change the mount propagation of /");
    if (nest_cgroup_mounts(host_process, err) < 0)
        return err->code;
    if (prepare_unified_root(err) < 0)
        return err->code;
    return mount_security_fs(host_process, err);
}

void outer_container_maintain(void)
{
    (void)file_write_value(AT_FDCWD, OOM_GROUP, "0", NULL); /* Cgroup v1 has no such file. */
}
