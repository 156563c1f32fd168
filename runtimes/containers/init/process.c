/* SPDX-License-Identifier: Apache-2.0 */
/* process.c - sets the limits and credentials of a container's process. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/rlimits.h"
#include "base/str.h"
#include "init/init.h"

/* The OCI specification allows only the exact name. */
static int rlimit_resource(const struct oci_rlimit *l, struct err *err)
{
    for (int resource = 0; resource < RLIMITS_COUNT; resource++)
        if (str_eq(l->type, rlimits_name(resource)))
            return resource;
    return err_set(err, -EINVAL, "process.rlimits: unknown type \"%s\"", l->type);
}

int init_raise_rlimits(const struct oci_process *p, struct err *err)
{
    for (size_t i = 0; i < p->rlimits.len; i++) {
        const struct oci_rlimit *l = &p->rlimits.items[i];
        int resource = rlimit_resource(l, err);
        struct rlimit now;

        if (resource < 0)
            return err->code;
        if (getrlimit(resource, &now) < 0 || now.rlim_max >= l->hard)
            continue;
        now.rlim_max = l->hard;
        if (setrlimit(resource, &now) < 0)
            return err_errno(err, errno, "set %s", l->type);
    }
    return 0;
}

int init_set_oom_score_adj(const struct oci_process *p, struct err *err)
{
    char text[16];

    if (!p->oom_score_adj.has)
        return 0;
    (void)snprintf(text, sizeof(text), "%d", (int)p->oom_score_adj.value);
    return file_write_value(AT_FDCWD, "/proc/self/oom_score_adj", text, err);
}

int init_set_rlimits(const struct oci_process *p, struct err *err)
{
    if (p->user.umask.has)
        (void)umask((mode_t)p->user.umask.value);
    for (size_t i = 0; i < p->rlimits.len; i++) {
        const struct oci_rlimit *l = &p->rlimits.items[i];
        const struct rlimit r = { .rlim_cur = l->soft, .rlim_max = l->hard };
        int resource = rlimit_resource(l, err);

        if (resource < 0)
            return err->code;
        if (setrlimit(resource, &r) < 0)
            return err_errno(err, errno, "set %s", l->type);
    }
    return 0;
}

int init_set_credentials(const struct oci_user *u, struct err *err)
{
    const gid_t gid = (gid_t)u->gid;
    const uid_t uid = (uid_t)u->uid;
    const size_t len = u->additional_gids.len;
    AUTO(free) gid_t *groups = xcalloc(len + 1, sizeof(*groups));

    for (size_t i = 0; i < len; i++)
        groups[i] = (gid_t)u->additional_gids.items[i];
    if (setgroups(len, groups) < 0)
        return err_errno(err, errno, "setgroups");
    if (setresgid(gid, gid, gid) < 0)
        return err_errno(err, errno, "set the gid %lld", (long long)u->gid);
    if (setresuid(uid, uid, uid) < 0)
        return err_errno(err, errno, "set the uid %lld", (long long)u->uid);
    /* A change of ids resets the flag to the value of fs.suid_dumpable. */
    return prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0 ? err_errno(err, errno, "clear the dumpable flag") : 0;
}

int init_become_userns_root(struct err *err)
{
    if (init_set_credentials(&(const struct oci_user){ .uid = 0 }, err) < 0)
        return err_wrap(err, "become the root of the user namespace");
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* The change of ids has reset it. */
    return 0;
}
