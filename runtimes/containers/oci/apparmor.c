/* SPDX-License-Identifier: Apache-2.0 */
/* apparmor.c - the default AppArmor profiles of containers. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "backend.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"

#define LOAD_DEADLINE_MS 30000

/* Without an ABI, a parser that has no pinned feature set does not mediate sockets on a mainline kernel. */
#define ABI_RULE "abi <abi/3.0>,\n"

/* A kernel may stack the runtime's label on the profile, as in "NAME//&unconfined" or "crun//&NAME". */
#define PEER(name)       "peer=\"{,*//&}" name "{,//&**}\",\n"
#define PEER_RULES(name) "  signal (send,receive) " PEER(name) "  ptrace (trace,tracedby,read,readby) " PEER(name)

/* An allow rule cannot override a deny rule. A writable path is therefore expressed by denying all names that differ
 * from it. In /proc, only processes and sys/kernel/shm* are writable. In /sys, only fs/cgroup is. */
/* clang-format off */
#define PROFILE(name, more_rules)                                               \
    "profile " name " flags=(attach_disconnected,mediate_deleted) {\n"          \
    "  file,\n  network,\n  capability,\n  umount,\n"                           \
    "  deny mount,\n"                                                           \
    "  signal (receive) peer=unconfined,\n"                                     \
    "  signal (receive) peer=crun,\n"                                           \
    "  signal (receive) peer=runc,\n"                                           \
    PEER_RULES(APP_ARMOR_DEFAULT)                                               \
    PEER_RULES(APP_ARMOR_SECCOMP)                                               \
    "  deny /proc/* w,\n"                                                       \
    "  deny /proc/[^1-9s]*/** w,\n"                                             \
    "  deny /proc/s[^y]*/** w,\n"                                               \
    "  deny /proc/sy[^s]*/** w,\n"                                              \
    "  deny /proc/sys/[^k]** w,\n"                                              \
    "  deny /proc/sys/k[^e]** w,\n"                                             \
    "  deny /proc/sys/kernel/[^s]** w,\n"                                       \
    "  deny /proc/sys/kernel/s[^h]** w,\n"                                      \
    "  deny /proc/{kcore,sysrq-trigger} rwklx,\n"                               \
    "  deny /sys/[^f]*/** wklx,\n"                                              \
    "  deny /sys/f[^s]*/** wklx,\n"                                             \
    "  deny /sys/fs/[^c]*/** wklx,\n"                                           \
    "  deny /sys/fs/c[^g]*/** wklx,\n"                                          \
    "  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwklx,\n" \
    more_rules                                                                  \
    "}\n"
/* clang-format on */

/* The default seccomp profile denies these socket families, but it cannot see the arguments of i386's socketcall(). */
const char app_armor_text[] = ABI_RULE PROFILE(APP_ARMOR_DEFAULT, "")
    PROFILE(APP_ARMOR_SECCOMP, "  deny network alg,\n  deny network vsock,\n");

int app_armor_choose(const struct rt_security *security, bool loaded, const char **ret, struct err *err)
{
    enum rt_app_armor kind = security->app_armor;

    *ret = NULL;
    if (!loaded && (kind == RT_APP_ARMOR_RUNTIME_DEFAULT || kind == RT_APP_ARMOR_LOCALHOST))
        return err_set(err, -ENOTSUP, "apparmor is not supported");
    if (kind == RT_APP_ARMOR_LOCALHOST && str_empty(security->app_armor_profile)) /* It would mean no profile. */
        return err_set(err, -EINVAL, "invalid empty AppArmor profile name");
    if (kind == RT_APP_ARMOR_LOCALHOST)
        *ret = security->app_armor_profile;
    else if (kind != RT_APP_ARMOR_UNCONFINED && loaded && !security->privileged)
        *ret = security->seccomp == RT_SECCOMP_RUNTIME_DEFAULT ? APP_ARMOR_SECCOMP : APP_ARMOR_DEFAULT;
    return 0;
}

/* The parser is slow, so it is skipped if the same text was loaded since the boot and the profiles still exist. */
static bool app_armor_is_loaded(const char *path)
{
    AUTO(buf_done) struct buf loaded = BUF_INIT(sizeof(app_armor_text)), profiles = BUF_INIT(MIB);

    return file_read(AT_FDCWD, path, &loaded, NULL) == 0 && str_eq(buf_str(&loaded), app_armor_text) &&
           file_read(AT_FDCWD, APP_ARMOR_PROFILES, &profiles, NULL) == 0 &&
           strstr(buf_str(&profiles), APP_ARMOR_DEFAULT " (") && strstr(buf_str(&profiles), APP_ARMOR_SECCOMP " (");
}

/* Returns -EINVAL if the parser has failed. It reads the text from memory, because the run directory may be full. */
static int app_armor_parse(const char *parser, const char *text, struct err *err)
{
    const char *argv[] = { "apparmor_parser", "--replace", "--skip-cache", "/proc/self/fd/3", NULL };
    AUTO(buf_done) struct buf output = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(close) int text_fd = memfd_create("apparmor", MFD_CLOEXEC);
    struct proc_exit exit;

    if (text_fd < 0)
        return err_errno(err, errno, "memfd_create");
    const int r = file_write_all(text_fd, text, strlen(text), err);
    if (r < 0)
        return r;
    const struct proc_spec spec = {
        .path = parser, .argv = argv, .fds = &(struct proc_fd){ text_fd, 3 }, .fds_len = 1
    };
    effect("load profile");
    if (proc_run(&spec, LOAD_DEADLINE_MS, NULL, &output, &exit, err) < 0)
        return err_wrap(err, "%s", parser);
    return exit.code ? err_set(err, exit.timed_out ? -ETIMEDOUT : -EINVAL, "%s: %s", parser, buf_str(&output)) : 0;
}

int app_armor_load(const char *parameter, const char *parser, const char *run_dir, bool *ret_loaded, struct err *err)
{
    AUTO(free) char *done = xasprintf("%s/apparmor", run_dir);
    AUTO(buf_done) struct buf enabled = BUF_INIT(16);

    *ret_loaded = false;
    int r = file_read(AT_FDCWD, parameter, &enabled, NULL);
    if (r < 0 && r != -ENOENT)
        return err_errno(err, -r, "read %s", parameter);
    if (buf_str(&enabled)[0] != 'Y')
        return 0;
    if (!parser)
        return err_set(err, -ENOENT, "install the package apparmor");
    *ret_loaded = app_armor_is_loaded(done);
    if (*ret_loaded)
        return 0;
    r = app_armor_parse(parser, app_armor_text, err);
    if (r == -EINVAL) { /* AppArmor before 3.0 has no ABI files. */
        err_clear(err);
        r = app_armor_parse(parser, app_armor_text + strlen(ABI_RULE), err);
    }
    if (r < 0)
        return r;
    *ret_loaded = true;
    /* Without this file, the next start runs the parser again. */
    (void)file_write_atomic(AT_FDCWD, done, app_armor_text, strlen(app_armor_text), 0600, 0, NULL);
    return 0;
}

int app_armor_reload(const char *parser, const char *run_dir, struct err *err)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* All workers use the same file for the parser. */
    bool loaded;

    (void)pthread_mutex_lock(&lock);
    const int r = app_armor_load(APP_ARMOR_PARAMETER, parser, run_dir, &loaded, err);
    (void)pthread_mutex_unlock(&lock);
    return r < 0 ? err_wrap(err, "cannot load the AppArmor profile " APP_ARMOR_DEFAULT) : 0;
}
