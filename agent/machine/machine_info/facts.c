/* SPDX-License-Identifier: Apache-2.0 */
/* facts.c - measures the machine's identity and capacity, and parses the kernel's files. */
#include "machine_private.h"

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

int64_t machine_pids_max(struct err *shortage)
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

static int measure_name(const struct config *config, const struct utsname *u, struct machine_facts *f, struct err *err)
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

static void measure_identity(const struct utsname *u, struct machine_facts *f, struct err *shortage)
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

void machine_hugepages_measure(const char *sys, struct rt_hugepages *ret, struct err *shortage)
{
    for (enum rt_hugepage_size size = 0; size < RT_HUGEPAGE_NR; size++) {
        const int64_t page_bytes = rt_hugepage_bytes(size);
        AUTO(free)
        char *path = xasprintf("%s/kernel/mm/hugepages/hugepages-%" PRId64 "kB/nr_hugepages", sys, page_bytes / 1024);
        const int64_t pages = read_number(path, shortage);

        ret->bytes[size] = pages < 0 ? 0 : pages == 0 ? RT_HUGEPAGES_NONE : pages * page_bytes;
    }
}

int machine_facts_measure(const struct config *config, const char *server, struct machine_facts *ret, struct err *err)
{
    AUTO(machine_facts_done) struct machine_facts f = { .cpus = 0 };
    struct utsname u;
    if (uname(&u) < 0)
        return err_errno(err, errno, "uname");
    struct err why = ERR_INIT;
    int r = measure_name(config, &u, &f, err);
    if (r < 0)
        return r;
    r = machine_addresses(config->node_ips, server, &f.ips, &why);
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
    machine_hugepages_measure("/sys", &f.hugepages, &shortage);
    measure_identity(&u, &f, &shortage);
    struct statvfs fs;
    if (statvfs(config->root_dir, &fs) < 0)
        return err_errno(err, errno, "--root-dir %s", config->root_dir);
    f.nodefs_bytes = (int64_t)(fs.f_blocks * fs.f_frsize);
    f.reserved_cpus = count_reserved_cpus(config, &shortage);
    f.pids = machine_pids_max(&shortage);
    if (shortage.code) {
        err_copy(err, &shortage);
        return shortage.code;
    }
    if (f.cpus < 1 || f.memory_bytes < 0)
        return err_set(err, -ENODATA, "cannot determine the memory size (/proc/meminfo) or the number of CPUs");
    if (config->virtual_node) {
        struct container_limits limits;
        if (machine_container_limits("/sys", &limits, err) < 0)
            return err->code;
        machine_facts_limit(&f, &limits);
    }
    *ret = f;
    f = (struct machine_facts){ .cpus = 0 };
    return 0;
}

bool machine_facts_follow(struct machine_facts *f, struct machine_facts *now)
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
    changed |= TAKE(f->cpu_limit_milli, now->cpu_limit_milli) != now->cpu_limit_milli;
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

void machine_facts_done(struct machine_facts *f)
{
    free(f->name);
    strv_free(f->ips);
    free(f->no_ip);
    free(f->machine_id);
    free(f->system_uuid);
    free(f->kernel_version);
    free(f->os_image);
    *f = (struct machine_facts){ .cpus = 0 };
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
