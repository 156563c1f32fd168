/* SPDX-License-Identifier: Apache-2.0 */
/* facts.c - what this machine is, how full it is, and what its processors cost. */
#include "node_private.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cpuset.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"

#define TEXT_BYTES             (64 * KIB)
#define INITIAL_USER_NAMESPACE 0xEFFFFFFDU /* its inode, on every machine */

/* The first line of a small file without white space at its ends; NULL: not there, or empty. A shortage says nothing
 * about the file, and is also stored in *shortage, which may be NULL. */
static char *read_word(const char *path, struct err *shortage)
{
    AUTO(buf_done) struct buf text = BUF_INIT(TEXT_BYTES);
    const int r = file_read(AT_FDCWD, path, &text, NULL);
    if (errno_is_shortage(r))
        (void)err_errno(shortage, -r, "read %s", path);
    if (r < 0)
        return NULL;
    const char *s = buf_str(&text) + strspn(buf_str(&text), " \t\n");
    size_t len = strcspn(s, "\n");
    while (len > 0 && isspace((unsigned char)s[len - 1]))
        len--;
    return len > 0 ? xstrndup(s, len) : NULL;
}

static int64_t read_number(const char *path, struct err *shortage)
{
    AUTO(free) char *word = read_word(path, shortage);
    int64_t value;
    return word && str_to_i64(word, 0, INT64_MAX, &value) == 0 ? value : -1;
}

/* Of processes and threads. */
static int64_t measure_most_pids(struct err *shortage)
{
    int64_t pid_max = read_number("/proc/sys/kernel/pid_max", shortage),
            threads_max = read_number("/proc/sys/kernel/threads-max", shortage);
    return pid_max < 0 || (threads_max >= 0 && threads_max < pid_max) ? threads_max : pid_max;
}

/* ---- facts ----------------------------------------------------------------------------------------------- */

/* RFC 1123, as object names must be: the API server would refuse others, later and less clearly. */
static bool is_node_name(const char *s)
{
    size_t len = strlen(s);
    if (len == 0 || len > 253 || !isalnum((unsigned char)s[0]) || !isalnum((unsigned char)s[len - 1]))
        return false;
    for (size_t i = 0; i < len; i++) {
        bool edge = s[i] == '.' && (s[i - 1] == '.' || s[i - 1] == '-' || s[i + 1] == '-');
        if (edge || (!islower((unsigned char)s[i]) && !isdigit((unsigned char)s[i]) && s[i] != '-' && s[i] != '.'))
            return false;
    }
    return true;
}

static int measure_name(const struct config *config, const struct utsname *u, struct node_facts *f, struct err *err)
{
    bool given = !str_empty(config->hostname_override);
    f->name = xstrdup(given ? config->hostname_override : u->nodename);
    for (char *s = f->name; *s; s++)
        *s = (char)tolower((unsigned char)*s);
    if (is_node_name(f->name))
        return 0;
    return err_set(err, -EINVAL,
                   "%s: \"%s\" is not a node name: it must consist of lower-case letters, digits, '-' and '.'",
                   given ? "--hostname-override" : "the hostname (see --hostname-override)", f->name);
}

static void measure_identity(const struct utsname *u, struct node_facts *f, struct err *shortage)
{
    AUTO(buf_done) struct buf text = BUF_INIT(TEXT_BYTES);
    struct stat st;
    f->machine_id = read_word("/etc/machine-id", shortage);
    f->system_uuid = read_word("/sys/class/dmi/id/product_uuid", shortage);
    if (!f->machine_id)
        f->machine_id = read_word("/var/lib/dbus/machine-id", shortage);
    if (!f->system_uuid)
        f->system_uuid = xstrdup(f->machine_id);
    f->boot_id = clock_boot_id();
    f->kernel_version = xstrdup(u->release);
    if (stat("/proc/self/ns/user", &st) == 0)
        f->in_user_namespace = st.st_ino != INITIAL_USER_NAMESPACE;
    else if (errno_is_shortage(-errno))
        (void)err_errno(shortage, errno, "stat /proc/self/ns/user");
    f->architecture = architecture_of(u->machine);
    if (f->architecture == u->machine) /* it must outlive u */
        f->architecture = "unknown";
    if (file_read(AT_FDCWD, "/etc/os-release", &text, NULL) < 0)
        (void)file_read(AT_FDCWD, "/usr/lib/os-release", &text, NULL);
    f->os_image = os_release_name(buf_str(&text));
}

static int64_t count_reserved_cpus(const struct config *config, struct err *shortage)
{
    struct cpuset reserved, online;
    if (str_empty(config->reserved_system_cpus) || cpuset_parse(config->reserved_system_cpus, &reserved) < 0)
        return 0;
    AUTO(free) char *text = read_word("/sys/devices/system/cpu/online", shortage);
    return cpuset_parse(text, &online) < 0 ? 0 : cpuset_count_common(&reserved, &online);
}

void node_hugepages_measure(const char *sys, struct rt_hugepages *ret, struct err *shortage)
{
    for (enum rt_hugepage_size size = 0; size < RT_HUGEPAGE_NR; size++) {
        const int64_t page_bytes = rt_hugepage_bytes(size);
        AUTO(free)
        char *path = xasprintf("%s/kernel/mm/hugepages/hugepages-%" PRId64 "kB/nr_hugepages", sys, page_bytes / 1024);
        const int64_t pages = read_number(path, shortage);

        ret->bytes[size] = pages < 0 ? 0 : pages == 0 ? RT_HUGEPAGES_NONE : pages * page_bytes;
    }
}

int node_facts_measure(const struct config *config, const char *server, struct node_facts *ret, struct err *err)
{
    AUTO(node_facts_done) struct node_facts f = { .cpus = 0 };
    struct utsname u;
    if (uname(&u) < 0)
        return err_errno(err, errno, "uname");
    struct err why = ERR_INIT;
    int r = measure_name(config, &u, &f, err);
    if (r < 0)
        return r;
    r = node_addresses(config->node_ips, server, &f.ips, &why);
    if (r < 0 && r != -EADDRNOTAVAIL) {
        err_copy(err, &why);
        return r;
    }
    if (r < 0) {
        f.ips = strv_new();
        f.no_ip = xstrdup(why.msg);
    }
    f.cpus = sysconf(_SC_NPROCESSORS_ONLN);
    AUTO(buf_done) struct buf meminfo = BUF_INIT(TEXT_BYTES);
    (void)file_read(AT_FDCWD, "/proc/meminfo", &meminfo, NULL);
    f.memory_bytes = meminfo_bytes(buf_str(&meminfo), "MemTotal");
    f.swap_bytes = meminfo_bytes(buf_str(&meminfo), "SwapTotal");
    f.hugepages_bytes = meminfo_bytes(buf_str(&meminfo), "Hugetlb");
    struct err shortage = ERR_INIT;
    node_hugepages_measure("/sys", &f.hugepages, &shortage);
    measure_identity(&u, &f, &shortage);
    struct statvfs fs;
    if (statvfs(config->root_dir, &fs) < 0)
        return err_errno(err, errno, "--root-dir %s", config->root_dir);
    f.nodefs_bytes = (int64_t)(fs.f_blocks * fs.f_frsize);
    f.reserved_cpus = count_reserved_cpus(config, &shortage);
    f.pids = measure_most_pids(&shortage);
    if (shortage.code) {
        err_copy(err, &shortage);
        return shortage.code;
    }
    if (f.cpus < 1 || f.memory_bytes < 0)
        return err_set(err, -ENODATA, "cannot determine the memory size (/proc/meminfo) or the number of CPUs");
    *ret = f;
    f = (struct node_facts){ .cpus = 0 };
    return 0;
}

bool node_facts_follow(struct node_facts *f, struct node_facts *now)
{
    struct {
        int64_t *was, now;
    } sizes[] = { { &f->memory_bytes, now->memory_bytes },
                  { &f->swap_bytes, now->swap_bytes },
                  { &f->hugepages_bytes, now->hugepages_bytes },
                  { &f->nodefs_bytes, now->nodefs_bytes },
                  { &f->pids, now->pids } };
    struct {
        char **was, **now;
    } texts[] = { { &f->machine_id, &now->machine_id },
                  { &f->system_uuid, &now->system_uuid },
                  { &f->kernel_version, &now->kernel_version },
                  { &f->os_image, &now->os_image } };
    bool changed = f->cpus != now->cpus || f->reserved_cpus != now->reserved_cpus;
    size_t ip = 0;
    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++)
        changed |= TAKE(f->hugepages.bytes[i], now->hugepages.bytes[i]) != now->hugepages.bytes[i];
    while (f->ips[ip] && str_eq(f->ips[ip], now->ips[ip]))
        ip++;
    if (now->ips[0] && (f->ips[ip] || now->ips[ip])) {
        strv_free(f->ips);
        f->ips = TAKE_PTR(now->ips);
        changed = true;
    }
    f->cpus = now->cpus;
    f->reserved_cpus = now->reserved_cpus;
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++)
        if (llabs(sizes[i].now - *sizes[i].was) > *sizes[i].was / 100) {
            *sizes[i].was = sizes[i].now;
            changed = true;
        }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if (!str_eq(*texts[i].was, *texts[i].now)) {
            free(*texts[i].was);
            *texts[i].was = TAKE_PTR(*texts[i].now);
            changed = true;
        }
    return changed;
}

void node_facts_done(struct node_facts *f)
{
    free(f->name);
    strv_free(f->ips);
    free(f->no_ip);
    free(f->machine_id);
    free(f->system_uuid);
    free(f->kernel_version);
    free(f->os_image);
    *f = (struct node_facts){ .cpus = 0 };
}

/* ---- usage ----------------------------------------------------------------------------------------------- */

static void measure_fs(const char *path, int64_t *available, int64_t *bytes, int64_t *inodes_free, int64_t *inodes)
{
    struct statvfs fs;
    *available = *bytes = *inodes_free = *inodes = -1;
    if (statvfs(path, &fs) < 0)
        return;
    *available = (int64_t)(fs.f_bavail * fs.f_frsize);
    *bytes = (int64_t)(fs.f_blocks * fs.f_frsize);
    if (fs.f_files > 0) { /* some file systems do not count */
        *inodes_free = (int64_t)fs.f_favail;
        *inodes = (int64_t)fs.f_files;
    }
}

/* The worst of this node's own group, where it has one: others may share the machine. With version 1 of cgroups that is
 * not known, and the whole machine's counts. -1: the kernel does not say. */
static int64_t measure_pressure(const char *cgroup_root)
{
    static const char *const kinds[] = { "cpu", "memory", "io" };
    int64_t worst = -1;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(TEXT_BYTES);
        AUTO(free) char *own = xasprintf("/sys/fs/cgroup%s/%s.pressure", cgroup_root, kinds[i]);
        AUTO(free) char *machine = xasprintf("/proc/pressure/%s", kinds[i]);
        if (str_eq(cgroup_root, "/") || file_read(AT_FDCWD, own, &text, NULL) < 0)
            (void)file_read(AT_FDCWD, machine, &text, NULL);
        int64_t percent = pressure_percent(buf_str(&text));
        worst = percent > worst ? percent : worst;
    }
    return worst;
}

void node_used_measure(struct node_used *ret)
{
    AUTO(buf_done) struct buf meminfo = BUF_INIT(TEXT_BYTES);
    AUTO(buf_done) struct buf vmstat = BUF_INIT(TEXT_BYTES);
    AUTO(buf_done) struct buf stat = BUF_INIT(MIB);
    (void)file_read(AT_FDCWD, "/proc/meminfo", &meminfo, NULL);
    (void)file_read(AT_FDCWD, "/proc/vmstat", &vmstat, NULL);
    (void)file_read(AT_FDCWD, "/proc/stat", &stat, NULL);
    const char *memory = buf_str(&meminfo);
    const int64_t tick_ns = NS_PER_S / sysconf(_SC_CLK_TCK);
    *ret = (struct node_used){
        .cpu_ns = stat_busy_ticks(buf_str(&stat)) * tick_ns,
        .cpu_user_ns = stat_user_ticks(buf_str(&stat)) * tick_ns,
        .swap_bytes = meminfo_bytes(memory, "SwapTotal") - meminfo_bytes(memory, "SwapFree"),
        .swap_total_bytes = meminfo_bytes(memory, "SwapTotal"),
        .page_faults = vmstat_number(buf_str(&vmstat), "pgfault"),
        .major_page_faults = vmstat_number(buf_str(&vmstat), "pgmajfault"),
    };
    node_memory_measure("/sys", "/proc", &ret->memory);
}

int node_has_dedicated_imagefs(const struct config *config, const char *images_dir, struct err *err)
{
    struct stat volumes, images;
    if (stat(config->root_dir, &volumes) == 0 && stat(str_or(images_dir, ""), &images) == 0)
        return volumes.st_dev != images.st_dev;
    return errno == ENOENT ? 0 : err_errno(err, errno, "look up %s and %s", config->root_dir, str_or(images_dir, ""));
}

void node_usage_measure(const struct config *config, const char *images_dir, struct node_usage *ret)
{
    AUTO(buf_done) struct buf loadavg = BUF_INIT(TEXT_BYTES);
    struct node_memory memory;
    (void)file_read(AT_FDCWD, "/proc/loadavg", &loadavg, NULL);
    node_memory_measure("/sys", "/proc", &memory);
    ret->memory_bytes = memory.capacity_bytes;
    ret->memory_available_bytes = memory.available_bytes;
    measure_fs(config->root_dir, &ret->nodefs_available_bytes, &ret->nodefs_bytes, &ret->nodefs_inodes_free,
               &ret->nodefs_inodes);
    measure_fs(str_or(images_dir, ""), &ret->imagefs_available_bytes, &ret->imagefs_bytes, &ret->imagefs_inodes_free,
               &ret->imagefs_inodes);
    int64_t used = loadavg_tasks(buf_str(&loadavg));
    ret->pids = measure_most_pids(NULL);
    const int dedicated = node_has_dedicated_imagefs(config, images_dir, NULL);
    ret->dedicated_imagefs = dedicated > 0;
    if (dedicated < 0) /* Eviction would rank the pods by their use of the wrong disk. */
        ret->nodefs_available_bytes = ret->nodefs_inodes_free = ret->imagefs_available_bytes =
            ret->imagefs_inodes_free = -1;
    ret->waiting_percent = measure_pressure(config->cgroup_root);
    ret->pids_available = ret->pids < 0 || used < 0 ? -1 : ret->pids > used ? ret->pids - used : 0;
}

/* ---- texts of the kernel and of /etc ---------------------------------------------------------------------- */

int64_t facts_number(const char *s)
{
    char digits[24];
    size_t n = 0;
    int64_t value = -1;
    while (isspace((unsigned char)*s))
        s++;
    while (n + 1 < sizeof digits && isdigit((unsigned char)s[n])) {
        digits[n] = s[n];
        n++;
    }
    digits[n] = 0;
    return n > 0 && str_to_i64(digits, 0, INT64_MAX, &value) == 0 ? value : -1;
}

const char *facts_next_line(const char *s)
{
    const char *end = strchr(s, '\n');
    return end ? end + 1 : s + strlen(s);
}

int64_t meminfo_bytes(const char *meminfo, const char *key)
{
    size_t len = strlen(key);
    for (const char *line = meminfo; *line; line = facts_next_line(line)) {
        if (strncmp(line, key, len) != 0 || line[len] != ':')
            continue;
        int64_t value = facts_number(line + len + 1);
        const char *unit = strstr(line, " kB"), *end = facts_next_line(line);
        return value < 0 ? -1 : unit && unit < end ? value * 1024 : value;
    }
    return -1;
}

int64_t vmstat_number(const char *vmstat, const char *key)
{
    size_t len = strlen(key);
    for (const char *line = vmstat; *line; line = facts_next_line(line))
        if (strncmp(line, key, len) == 0 && line[len] == ' ')
            return facts_number(line + len);
    return -1;
}

char *os_release_name(const char *os_release)
{
    static const char key[] = "PRETTY_NAME=";
    for (const char *line = os_release; *line; line = facts_next_line(line)) {
        if (!str_has_prefix(line, key))
            continue;
        const char *s = line + sizeof key - 1;
        size_t len = strcspn(s, "\n");
        if (len >= 2 && (s[0] == '"' || s[0] == '\'') && s[len - 1] == s[0]) {
            s++;
            len -= 2;
        }
        return len > 0 ? xstrndup(s, len) : NULL;
    }
    return NULL;
}

int64_t loadavg_tasks(const char *loadavg)
{
    const char *slash = strchr(loadavg, '/');
    return slash ? facts_number(slash + 1) : -1;
}

int64_t stat_busy_ticks(const char *stat)
{
    int64_t user, nice, system, idle, waiting, irq, soft_irq;
    if (sscanf(stat, "cpu %" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64, &user,
               &nice, &system, &idle, &waiting, &irq, &soft_irq) != 7)
        return 0;
    return user + nice + system + irq + soft_irq;
}

int64_t stat_user_ticks(const char *stat)
{
    int64_t user, nice;
    return sscanf(stat, "cpu %" SCNd64 " %" SCNd64, &user, &nice) == 2 ? user + nice : 0;
}

int64_t pressure_percent(const char *pressure)
{
    const char *some = str_has_prefix(pressure, "some ") ? strstr(pressure, " avg60=") : NULL;
    return some ? facts_number(some + strlen(" avg60=")) : -1;
}

const char *architecture_of(const char *machine)
{
    static const struct {
        const char *machine, *name;
    } table[] = {
        { "x86_64", "amd64" },        { "aarch64", "arm64" }, { "armv7l", "arm" },
        { "armv6l", "arm" },          { "i686", "386" },      { "i386", "386" },
        { "ppc64le", "ppc64le" },     { "s390x", "s390x" },   { "riscv64", "riscv64" },
        { "loongarch64", "loong64" },
    };
    for (size_t i = 0; i < ARRAY_LEN(table); i++) {
        if (str_eq(table[i].machine, machine))
            return table[i].name;
    }
    return machine;
}

/* ---- energy ---------------------------------------------------------------------------------------------- */

#define BUSY_ENOUGH_MS 60000 /* before that it is the price of idling */

/* A small file below the package's folder; "": not there. Caller owns it. */
static char *energy_read(const char *sys, size_t package, const char *name)
{
    AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
    AUTO(free) char *path = xasprintf("%s/class/powercap/intel-rapl:%zu/%s", sys, package, name);
    (void)file_read(AT_FDCWD, path, &text, NULL);
    return xstrdup(buf_str(&text));
}

void node_energy_measure(struct node_energy *e, const char *sys, const char *proc)
{
    AUTO(buf_done) struct buf stat = BUF_INIT(MIB);
    AUTO(free) char *path = xasprintf("%s/stat", proc);
    int64_t used_uj = 0;
    for (size_t i = 0; i < ENERGY_PACKAGES_MAX; i++) {
        AUTO(free) char *name = energy_read(sys, i, "name");
        if (!*name)
            break; /* the kernel numbers them without a gap */
        if (!str_has_prefix(name, "package"))
            continue; /* there may be a counter of the platform, which includes the packages */
        AUTO(free) char *energy = energy_read(sys, i, "energy_uj");
        int64_t now = facts_number(energy), before = e->last_uj[i];
        if (now < 0)
            continue;
        AUTO(free) char *range = now < before ? energy_read(sys, i, "max_energy_range_uj") : NULL;
        e->last_uj[i] = now;
        used_uj += now - before + (range ? facts_number(range) : 0);
    }
    if (used_uj == 0)
        return; /* there are no counters */
    (void)file_read(AT_FDCWD, path, &stat, NULL);
    int64_t busy_ms = stat_busy_ticks(buf_str(&stat)) * 1000 / sysconf(_SC_CLK_TCK);
    if (e->begun) {
        e->used_uj += used_uj;
        e->busy_ms += busy_ms - e->last_busy_ms;
    }
    e->last_busy_ms = busy_ms;
    e->begun = true;
}

uint64_t node_energy_joules(const struct node_energy *e)
{
    return e->busy_ms < BUSY_ENOUGH_MS ? 0 : (uint64_t)(e->used_uj / e->busy_ms / 1000);
}
