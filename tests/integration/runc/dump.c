/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dump FILE [wait] - writes what this process can see of its container to FILE, as lines of "KEY<tab>VALUE".
 *
 * It is the container's command itself, because a shell would change the environment, signals and descriptors.
 */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <linux/keyctl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <termios.h>
#include <unistd.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { FDS_MAX = 1024, TEXT_MAX = 256 * 1024, WALK_FDS = 8 };

static FILE *out; /* in memory, so that it has no descriptor */

__attribute__((format(printf, 3, 4))) static void put(const char *section, const char *key, const char *format, ...)
{
    va_list args;

    (void)fprintf(out, "%s %s\t", section, key);
    va_start(args, format);
    (void)vfprintf(out, format, args);
    va_end(args);
    (void)fputc('\n', out);
}

/* Returns the content of a file in a static buffer, or NULL. */
static char *read_text(const char *path)
{
    static char text[TEXT_MAX];
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    size_t len = 0;
    ssize_t n = 0;

    if (fd < 0)
        return NULL;
    while ((n = read(fd, text + len, sizeof(text) - 1 - len)) > 0)
        len += (size_t)n;
    (void)close(fd);
    text[len] = '\0';
    return n < 0 ? NULL : text;
}

/* Replaces each run of white space with one blank, and trims both ends. */
static char *squeeze(char *text)
{
    char *to = text, *rest = NULL;

    for (char *word = strtok_r(text, " \t\n", &rest); word; word = strtok_r(NULL, " \t\n", &rest)) {
        const size_t len = strlen(word);

        if (to != text)
            *to++ = ' ';
        memmove(to, word, len);
        to += len;
    }
    *to = '\0';
    return text;
}

static void put_content(const char *section, const char *key, const char *path)
{
    char *text = read_text(path);

    if (text)
        put(section, key, "%s", squeeze(text));
}

static void put_file(const char *section, const char *key, const struct stat *st)
{
    put(section, key, "mode %o owner %u:%u device %u:%u", st->st_mode, st->st_uid, st->st_gid, major(st->st_rdev),
        minor(st->st_rdev));
}

static void dump_descriptors(void)
{
    for (int fd = 0; fd < FDS_MAX; fd++) {
        struct termios t;
        struct stat st;
        char key[16];

        if (fstat(fd, &st) < 0)
            continue;
        (void)snprintf(key, sizeof(key), "%d", fd);
        put_file("fd", key, &st);
        put("fd-flags", key, "%o", (unsigned)fcntl(fd, F_GETFL) & (O_ACCMODE | O_APPEND | O_NONBLOCK));
        if (tcgetattr(fd, &t) == 0)
            put("terminal", key, "%o %o %o %o controlling %d", t.c_iflag, t.c_oflag, t.c_cflag, t.c_lflag,
                tcgetsid(fd) == getsid(0));
    }
}

static void dump_status(void)
{
    static const char *const prefixes[] = { "Umask",  "Uid",        "Gid",     "Groups", "SigBlk", "SigIgn", "Cap",
                                            "ShdPnd", "NoNewPrivs", "Seccomp", "Specul", "Cpus_",  "Mems_",  "THP" };
    char *rest = read_text("/proc/self/status");

    for (char *line; (line = strsep(&rest, "\n"));) {
        const char *key = strsep(&line, ":");

        for (size_t i = 0; line && i < COUNT(prefixes); i++)
            if (strncmp(key, prefixes[i], strlen(prefixes[i])) == 0)
                put("status", key, "%s", squeeze(line));
    }
}

static void dump_process(void)
{
    char text[PATH_MAX] = "";
    int death_signal = 0;

    put("process", "is-pid-1", "%d", getpid() == 1);
    put("process", "leads-session", "%d", getsid(0) == getpid());
    put("process", "scheduler", "%d nice %d", sched_getscheduler(0), getpriority(PRIO_PROCESS, 0));
    put("process", "personality", "%d", personality(0xffffffff));
    put("process", "dumpable", "%d", prctl(PR_GET_DUMPABLE));
    put("process", "securebits", "%d", prctl(PR_GET_SECUREBITS));
    (void)prctl(PR_GET_PDEATHSIG, &death_signal);
    put("process", "parent-death-signal", "%d", death_signal);
    put("process", "cwd", "%s", getcwd(text, sizeof(text)) ? text : strerrorname_np(errno));
    for (int resource = 0; resource < RLIMIT_NLIMITS; resource++) {
        struct rlimit limit = { 0 };

        (void)getrlimit(resource, &limit);
        (void)snprintf(text, sizeof(text), "%d", resource);
        put("rlimit", text, "%lld %lld", (long long)limit.rlim_cur, (long long)limit.rlim_max);
    }
    for (char **variable = environ; *variable; variable++) {
        const int len = (int)strcspn(*variable, "=");

        (void)snprintf(text, sizeof(text), "%.*s", len, *variable);
        put("env", text, "%s", *variable + len);
    }
    const long n = syscall(SYS_keyctl, KEYCTL_DESCRIBE, KEY_SPEC_SESSION_KEYRING, text, sizeof(text));
    put("keyring", "session", "%s", n > 0 ? text : strerrorname_np(errno));
    if (n > 0)
        put("identity", "keyring", "%ld", syscall(SYS_keyctl, KEYCTL_GET_KEYRING_ID, KEY_SPEC_SESSION_KEYRING, 0));
}

static void dump_namespaces(void)
{
    static const char *const types[] = { "cgroup", "ipc", "mnt", "net", "pid", "time", "user", "uts" };

    for (size_t i = 0; i < COUNT(types); i++) {
        char path[32];
        struct stat st;

        (void)snprintf(path, sizeof(path), "/proc/self/ns/%s", types[i]);
        const int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0 || fstat(fd, &st) < 0)
            continue;
        put("identity", types[i], "%llu", (unsigned long long)st.st_ino);
        const int owner = ioctl(fd, NS_GET_USERNS);
        put("namespace-owner", types[i], "%s", owner >= 0 ? "own" : "outer");
        if (owner >= 0)
            (void)close(owner);
        (void)close(fd);
    }
}

/* A line of mountinfo is "ID PARENT DEVICE ROOT PATH OPTIONS [PROPAGATION...] - TYPE SOURCE OPTIONS". */
static void dump_mounts(void)
{
    char *rest = read_text("/proc/self/mountinfo");

    for (char *line; (line = strsep(&rest, "\n"));) {
        enum { ROOT = 3, PATH, OPTIONS, FIELDS };
        char *separator = strstr(line, " - "), *fields[FIELDS];
        struct stat st;

        if (!separator)
            continue;
        *separator = '\0';
        for (int i = 0; i < FIELDS; i++)
            fields[i] = strsep(&line, " ");
        put("mount", fields[PATH], "%s of %s", fields[ROOT], separator + strlen(" - "));
        put("mount-options", fields[PATH], "%s", fields[OPTIONS]);
        put("propagation", fields[PATH], "%s", line ? line : "private");
        if (stat(fields[PATH], &st) == 0)
            put_file("mounted-file", fields[PATH], &st);
    }
}

static int dump_tree_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    char target[PATH_MAX];
    const ssize_t len = readlink(path, target, sizeof(target));

    (void)position;
    if (type != FTW_NS)
        put_file("file", path, st);
    if (len > 0)
        put("link", path, "%.*s", (int)len, target);
    return 0;
}

/* The test has created these nodes. Whether they can be opened shows the device rules of either cgroup version. */
static void dump_device_access(void)
{
    static const char *const nodes[] = { "/test/null", "/test/char", "/test/block", "/dev/example" };

    for (size_t i = 0; i < COUNT(nodes); i++) {
        const int fd = open(nodes[i], O_RDONLY | O_CLOEXEC);

        put("open", nodes[i], "%s", fd >= 0 ? "ok" : strerrorname_np(errno));
        if (fd >= 0)
            (void)close(fd);
    }
}

static void dump_cgroups(void)
{
    static const char *const v1_files[] = {
        "cpu/cpu.shares",
        "cpu/cpu.cfs_quota_us",
        "cpu/cpu.cfs_period_us",
        "cpuset/cpuset.cpus",
        "memory/memory.limit_in_bytes",
        "memory/memory.memsw.limit_in_bytes",
        "memory/memory.swappiness",
        "pids/pids.max",
    };
    static const char *const v2_files[] = { "cgroup.type", "cpu.max",          "cpu.weight",      "memory.max",
                                            "memory.high", "memory.oom.group", "memory.swap.max", "pids.max" };
    char *rest = read_text("/proc/self/cgroup");
    char own[PATH_MAX] = "", path[2 * PATH_MAX];

    for (char *line; (line = strsep(&rest, "\n")) && *line;) {
        (void)strsep(&line, ":");
        const char *controllers = strsep(&line, ":");

        put("cgroup", *controllers ? controllers : "unified", "%s", line);
        if (!*controllers)
            (void)snprintf(own, sizeof(own), "%s", line);
    }
    for (size_t i = 0; i < COUNT(v1_files); i++) {
        (void)snprintf(path, sizeof(path), "/sys/fs/cgroup/%s", v1_files[i]);
        put_content("cgroup-file", v1_files[i], path);
    }
    rest = read_text("/sys/fs/cgroup/devices/devices.list");
    for (char *line; (line = strsep(&rest, "\n")) && *line;)
        put("device-rule", line, "listed");
    for (size_t i = 0; i < COUNT(v2_files); i++) {
        (void)snprintf(path, sizeof(path), "/sys/fs/cgroup%s/%s", own, v2_files[i]);
        put_content("cgroup-file", v2_files[i], path);
    }
}

static void dump_settings(void)
{
    static const char *const files[] = {
        "/proc/self/attr/current",
        "/proc/self/gid_map",
        "/proc/self/oom_score_adj",
        "/proc/self/setgroups",
        "/proc/self/timerslack_ns",
        "/proc/self/uid_map",
        "/proc/sys/kernel/hostname",
        "/proc/sys/kernel/shm_rmid_forced",
        "/proc/sys/net/ipv4/ip_local_port_range",
        "/proc/sys/net/ipv4/ip_unprivileged_port_start",
        "/proc/sys/net/ipv4/ping_group_range",
    };

    for (size_t i = 0; i < COUNT(files); i++)
        put_content("content", files[i], files[i]);
}

/* The file appears only when it is complete. */
static int save(const char *path, const char *text, size_t len)
{
    char temporary[PATH_MAX];

    (void)snprintf(temporary, sizeof(temporary), "%s.new", path);
    const int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    return fd < 0 || write(fd, text, len) != (ssize_t)len || close(fd) < 0 ? -1 : rename(temporary, path);
}

int main(int argc, char **argv)
{
    static const char *const trees[] = { "/dev", "/etc", "/work" };
    char *text = NULL;
    size_t len = 0;

    out = open_memstream(&text, &len);
    if (argc < 2 || !out)
        return EXIT_FAILURE;
    dump_descriptors();
    dump_status();
    dump_process();
    dump_namespaces();
    dump_mounts();
    for (size_t i = 0; i < COUNT(trees); i++)
        (void)nftw(trees[i], dump_tree_entry, WALK_FDS, FTW_PHYS);
    dump_device_access();
    dump_cgroups();
    dump_settings();
    if (fclose(out) != 0 || save(argv[1], text, len) < 0) {
        perror(argv[1]);
        return EXIT_FAILURE;
    }
    if (argc > 2)
        (void)pause();
    return EXIT_SUCCESS;
}
