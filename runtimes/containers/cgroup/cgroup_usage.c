/* SPDX-License-Identifier: Apache-2.0 */
/* What a group uses: a table of files and keys for each version, one reader. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "cgroup_internal.h"

#define FILE_BYTES (64 * KIB) /* memory.stat has 2 to 5 KiB */
enum { READ_BYTES = 8192, NS_PER_TICK = 10000000 /* USER_HZ is 100. */ };

#define AT(member) offsetof(struct rt_cgroup_usage, member)

/* kernel.org: admin-guide/cgroup-v1/memory.rst: "total_" includes the groups below. */
const struct cgroup_counter cgroup_counters_v1[] = {
    { CGROUP_CPUACCT, "cpuacct.usage", NULL, AT(cpu_usage_ns), 1, RT_CGROUP_TOTALS },
    { CGROUP_CPUACCT, "cpuacct.stat", "user", AT(cpu_user_ns), NS_PER_TICK, RT_CGROUP_DETAILS },
    { CGROUP_CPUACCT, "cpuacct.stat", "system", AT(cpu_system_ns), NS_PER_TICK, RT_CGROUP_DETAILS },
    { CGROUP_CPU, "cpu.stat", "nr_periods", AT(cpu_periods), 1, RT_CGROUP_THROTTLING },
    { CGROUP_CPU, "cpu.stat", "nr_throttled", AT(cpu_throttled_periods), 1, RT_CGROUP_THROTTLING },
    { CGROUP_CPU, "cpu.stat", "throttled_time", AT(cpu_throttled_ns), 1, RT_CGROUP_THROTTLING },
    { CGROUP_MEMORY, "memory.usage_in_bytes", NULL, AT(memory_usage_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.max_usage_in_bytes", NULL, AT(memory_peak_bytes), 1, RT_CGROUP_DETAILS },
    { CGROUP_MEMORY, "memory.limit_in_bytes", NULL, AT(memory_limit_bytes), 1, RT_CGROUP_MEMORY_LIMIT },
    { CGROUP_MEMORY, "memory.stat", "total_rss", AT(memory_rss_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "total_inactive_file", AT(memory_inactive_file_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "total_active_file", AT(memory_active_file_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "total_cache", AT(memory_cache_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "total_mapped_file", AT(memory_mapped_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "total_swap", AT(memory_swap_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "total_pgfault", AT(page_faults), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "total_pgmajfault", AT(major_page_faults), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.kmem.usage_in_bytes", NULL, AT(memory_kernel_bytes), 1, RT_CGROUP_DETAILS },
    { CGROUP_MEMORY, "memory.failcnt", NULL, AT(memory_limit_hits), 1, RT_CGROUP_DETAILS },
    { CGROUP_MEMORY, "memory.oom_control", "oom_kill", AT(oom_kills), 1, RT_CGROUP_DETAILS },
    { CGROUP_PIDS, "pids.current", NULL, AT(pids), 1, RT_CGROUP_PIDS },
    { .file = NULL },
};

/* kernel.org: admin-guide/cgroup-v2.rst */
const struct cgroup_counter cgroup_counters_v2[] = {
    { CGROUP_CPU, "cpu.stat", "usage_usec", AT(cpu_usage_ns), 1000, RT_CGROUP_TOTALS },
    { CGROUP_CPU, "cpu.stat", "user_usec", AT(cpu_user_ns), 1000, RT_CGROUP_TOTALS },
    { CGROUP_CPU, "cpu.stat", "system_usec", AT(cpu_system_ns), 1000, RT_CGROUP_TOTALS },
    { CGROUP_CPU, "cpu.stat", "nr_periods", AT(cpu_periods), 1, RT_CGROUP_TOTALS },
    { CGROUP_CPU, "cpu.stat", "nr_throttled", AT(cpu_throttled_periods), 1, RT_CGROUP_TOTALS },
    { CGROUP_CPU, "cpu.stat", "throttled_usec", AT(cpu_throttled_ns), 1000, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.current", NULL, AT(memory_usage_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.peak", NULL, AT(memory_peak_bytes), 1, RT_CGROUP_DETAILS },
    { CGROUP_MEMORY, "memory.swap.current", NULL, AT(memory_swap_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.max", NULL, AT(memory_limit_bytes), 1, RT_CGROUP_MEMORY_LIMIT },
    { CGROUP_MEMORY, "memory.stat", "anon", AT(memory_rss_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "inactive_file", AT(memory_inactive_file_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "active_file", AT(memory_active_file_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "kernel", AT(memory_kernel_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "file", AT(memory_cache_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "file_mapped", AT(memory_mapped_bytes), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "pgfault", AT(page_faults), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.stat", "pgmajfault", AT(major_page_faults), 1, RT_CGROUP_TOTALS },
    { CGROUP_MEMORY, "memory.events", "max", AT(memory_limit_hits), 1, RT_CGROUP_DETAILS },
    { CGROUP_MEMORY, "memory.events", "oom_kill", AT(oom_kills), 1, RT_CGROUP_DETAILS },
    { CGROUP_PIDS, "pids.current", NULL, AT(pids), 1, RT_CGROUP_PIDS },
    { .file = NULL },
};

/* "KEY NUMBER\n" or "NUMBER\n". */
static int number_at(const char *s, uint64_t *ret)
{
    size_t len = strcspn(s, " \n");
    char digits[24];
    if (len == 0 || len >= sizeof(digits))
        return -ENOENT;
    memcpy(digits, s, len);
    digits[len] = '\0';
    if (str_eq(digits, "max")) {
        *ret = UINT64_MAX;
        return 0;
    }
    return str_to_u64(digits, UINT64_MAX, ret) < 0 ? -ENOENT : 0;
}

int cgroup_usage_number(const char *text, const char *key, uint64_t *ret)
{
    if (!key)
        return number_at(text, ret);
    size_t len = strlen(key);
    for (const char *line = text; line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, key, len) == 0 && line[len] == ' ')
            return number_at(line + len + 1, ret);
    }
    return -ENOENT;
}

struct rt_cgroup_reader {
    const struct rt_cgroups *cgroups;
    char *base;      /* is an ancestor of the last cgroup read, with a final slash; NULL: none */
    struct buf file; /* is the last file's path below base */
    struct buf text; /* is its content */
    int base_fds[];  /* has one for each hierarchy; -1: not open */
};

struct rt_cgroup_reader *rt_cgroup_reader_new(const struct rt_cgroups *c)
{
    struct rt_cgroup_reader *reader = xcalloc(1, sizeof(*reader) + c->len * sizeof(int));
    *reader = (struct rt_cgroup_reader){ .cgroups = c, .file = BUF_TEXT, .text = BUF_INIT(FILE_BYTES) };
    for (size_t i = 0; i < c->len; i++)
        reader->base_fds[i] = -1;
    return reader;
}

static void reader_close_base(struct rt_cgroup_reader *reader)
{
    for (size_t i = 0; i < reader->cgroups->len; i++)
        cleanup_close(&reader->base_fds[i]);
    free(TAKE_PTR(reader->base));
}

struct rt_cgroup_reader *rt_cgroup_reader_free(struct rt_cgroup_reader *reader)
{
    if (!reader)
        return NULL;
    reader_close_base(reader);
    buf_done(&reader->file);
    buf_done(&reader->text);
    free(reader);
    return NULL;
}

/* Returns a descriptor for the file, or a negative errno. */
static int reader_open(struct rt_cgroup_reader *reader, unsigned controller, const char *cgroup, const char *name)
{
    AUTO(free) char *path = rt_cgroup_name(reader->cgroups, cgroup);
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(reader->cgroups, controller);
    const char *slash = strrchr(path, '/');
    if (!h || !slash)
        return -ENOENT;
    if (!reader->base || !str_has_prefix(path, reader->base)) {
        reader_close_base(reader);
        reader->base = xstrndup(path, (size_t)(slash + 1 - path));
    }
    int *base_fd = &reader->base_fds[h - reader->cgroups->items];
    if (*base_fd < 0) {
        AUTO(free) char *directory = xasprintf("%s%s", h->mount, reader->base);
        *base_fd = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (*base_fd < 0)
            return -errno;
    }
    buf_clear(&reader->file);
    buf_puts(&reader->file, str_or(path + strlen(reader->base), "."));
    buf_putc(&reader->file, '/');
    buf_puts(&reader->file, name);
    const int fd = openat(*base_fd, buf_str(&reader->file), O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

/* Reads a file of the kernel's counters. It bypasses libcgroup and stdio, because a page of metrics reads thousands. */
static int read_counters(struct rt_cgroup_reader *reader, unsigned controller, const char *path, const char *name)
{
    struct buf *text = &reader->text;
    buf_clear(text);
    AUTO(close) int fd = reader_open(reader, controller, path, name);
    if (fd < 0)
        return fd;
    /* The kernel formats such a file as a whole, so a short read ends it. */
    for (ssize_t n = READ_BYTES; n == READ_BYTES;) {
        char *room = buf_reserve(text, READ_BYTES);
        if (!room)
            return -E2BIG;
        n = read(fd, room, READ_BYTES);
        if (n < 0)
            return -errno;
        buf_commit(text, (size_t)n);
    }
    return 0;
}

static void store_counter(const struct cgroup_counter *counter, const char *text, struct rt_cgroup_usage *usage)
{
    uint64_t value;
    if (cgroup_usage_number(text, counter->key, &value) < 0)
        return;
    if (value != UINT64_MAX)
        value *= counter->scale;
    *(uint64_t *)(void *)((char *)usage + counter->offset) = value;
}

struct rt_pressures cgroup_pressures(const char *text)
{
    struct rt_pressures p = { .known = 0 };
    struct rt_pressure *s = &p.some, *f = &p.full;
    p.known = sscanf(text,
                     "some avg10=%lf avg60=%lf avg300=%lf total=%" SCNu64 " full avg10=%lf avg60=%lf avg300=%lf "
                     "total=%" SCNu64,
                     &s->avg10, &s->avg60, &s->avg300, &s->total_us, &f->avg10, &f->avg60, &f->avg300,
                     &f->total_us) >= 4; /* some kernels have no second line for cpu */
    return p;
}

struct rt_pressures rt_pressures_read(const char *path)
{
    AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
    (void)file_read(AT_FDCWD, path, &text, NULL);
    return cgroup_pressures(buf_str(&text));
}

static void read_pressures(struct rt_cgroup_reader *reader, const char *path, struct rt_cgroup_usage *u)
{
    const struct {
        const char *file;
        struct rt_pressures *ret;
    } all[] = { { "cpu.pressure", &u->cpu_pressure },
                { "memory.pressure", &u->memory_pressure },
                { "io.pressure", &u->io_pressure } };
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (read_counters(reader, CGROUP_MEMORY, path, all[i].file) == 0)
            *all[i].ret = cgroup_pressures(buf_str(&reader->text));
}

/* A delegated cgroup has the same quota as its parent. Only the one that reaches it first counts the period. */
static void read_delegated_throttling(struct rt_cgroup_reader *reader, const char *path, struct rt_cgroup_usage *u)
{
    uint64_t periods = 0, time_us = 0;

    if (read_counters(reader, CGROUP_CPU, path, "." RT_CGROUP_DELEGATED "/cpu.stat") < 0)
        return;
    (void)cgroup_usage_number(buf_str(&reader->text), "nr_throttled", &periods);
    (void)cgroup_usage_number(buf_str(&reader->text), "throttled_usec", &time_us);
    if (periods > u->cpu_throttled_periods)
        u->cpu_throttled_periods = periods;
    if (time_us * 1000 > u->cpu_throttled_ns)
        u->cpu_throttled_ns = time_us * 1000;
}

int rt_cgroup_usage(const struct rt_cgroups *c, const char *path, struct rt_cgroup_usage *ret, struct err *err)
{
    AUTO(rt_cgroup_reader_free) struct rt_cgroup_reader *reader = rt_cgroup_reader_new(c);
    return rt_cgroup_read_usage(reader, path, RT_CGROUP_EVERYTHING, ret, err);
}

int rt_cgroup_read_usage(struct rt_cgroup_reader *reader, const char *path, unsigned details,
                         struct rt_cgroup_usage *ret, struct err *err)
{
    struct rt_cgroup_usage usage = { .cpu_usage_ns = 0 }, *u = &usage;
    const struct rt_cgroups *c = reader->cgroups;
    bool found = false;
    int r = cgroup_path_check(path, err);
    if (r < 0)
        return r;
    for (const struct cgroup_counter *k = c->version->counters, *last = NULL; k->file; last = k++) {
        if ((k->detail & ~details) || ((details & RT_CGROUP_ONLY_CPU) && k->controller == CGROUP_MEMORY))
            continue;
        if (!last || !str_eq(last->file, k->file))
            r = read_counters(reader, k->controller, path, k->file);
        if (errno_is_transient(r)) /* A counter that the kernel does not have stays 0. */
            return err_errno(err, -r, "read %s of cgroup %s", k->file, path);
        found = found || r == 0;
        store_counter(k, buf_str(&reader->text), u);
    }
    r = found ? 0 : rt_cgroup_check(c, path, err);
    if (r < 0)
        return r;
    if (c->version->number == 2 && (details & RT_CGROUP_PRESSURES))
        read_pressures(reader, path, u);
    if (c->version->number == 2 && (details & RT_CGROUP_THROTTLING) && u->cpu_periods > 0)
        read_delegated_throttling(reader, path, u);
    u->memory_working_set_bytes = u->memory_usage_bytes > u->memory_inactive_file_bytes
                                      ? u->memory_usage_bytes - u->memory_inactive_file_bytes
                                      : 0;
    if (u->memory_limit_bytes > (uint64_t)INT64_MAX / 2) /* In version 1, "none" is INT64_MAX in whole pages. */
        u->memory_limit_bytes = UINT64_MAX;
    *ret = *u;
    return 0;
}

/* ---- processes ---- */

/* A container with a writable cgroup chooses how many cgroups it has. */
enum { WALKED_CGROUPS_MAX = 256, WALK_DEPTH_MAX = 16 };

struct process_walk {
    pid_t *pids;
    size_t max, len; /* len counts on beyond max. */
    unsigned cgroups;
};

static void add_cgroup_processes(int dir_fd, struct process_walk *walk)
{
    AUTO(close) int fd = openat(dir_fd, "cgroup.procs", O_RDONLY | O_CLOEXEC);
    char text[READ_BYTES];
    uint32_t pid = 0;

    if (fd < 0)
        return;
    for (ssize_t n = read(fd, text, sizeof(text)); n > 0; n = read(fd, text, sizeof(text))) {
        for (ssize_t i = 0; i < n; i++) {
            if (text[i] != '\n') {
                pid = 10 * pid + (uint32_t)(text[i] - '0');
                continue;
            }
            if (walk->len < walk->max)
                walk->pids[walk->len] = (pid_t)pid;
            walk->len++;
            pid = 0;
        }
    }
}

/* Takes the descriptor, which may be negative. */
static void walk_processes(int cgroup_fd, unsigned depth, struct process_walk *walk)
{
    AUTO(close) int fd = cgroup_fd < 0 ? -1 : cgroup_fd;
    struct stat st;

    walk->cgroups++;
    if (fd < 0)
        return;
    add_cgroup_processes(fd, walk);
    if (depth == WALK_DEPTH_MAX || fstat(fd, &st) < 0)
        return;
    if (st.st_nlink == 2) /* It has no subdirectory. */
        return;
    AUTO(closedir) DIR *dir = fdopendir(fd);
    if (!dir)
        return;
    (void)TAKE_FD(fd); /* closedir() closes it. */
    for (const struct dirent *e = readdir(dir); e && walk->cgroups < WALKED_CGROUPS_MAX; e = readdir(dir))
        if (e->d_type == DT_DIR && path_is_name(e->d_name))
            walk_processes(openat(dirfd(dir), e->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC), depth + 1, walk);
}

size_t rt_cgroup_read_processes(struct rt_cgroup_reader *reader, const char *path, pid_t *pids, size_t max)
{
    struct process_walk walk = { .max = max };

    walk.pids = pids;
    if (cgroup_path_check(path, NULL) == 0)
        walk_processes(reader_open(reader, CGROUP_MEMORY, path, "."), 0, &walk);
    return walk.len;
}

/* ---- block devices ---- */

enum { IO_DEVICES_MAX = 256 };

static struct rt_cgroup_io *io_device(struct rt_cgroup_io *items, size_t *len, unsigned major, unsigned minor)
{
    for (size_t i = 0; i < *len; i++)
        if (items[i].major == major && items[i].minor == minor)
            return &items[i];
    if (*len == IO_DEVICES_MAX)
        return NULL;
    items[*len] = (struct rt_cgroup_io){ .major = major, .minor = minor };
    return &items[(*len)++];
}

/* "8:0 rbytes=4096 wbytes=0 rios=1 wios=0 dbytes=0 dios=0" */
static void io_add_line_v2(struct rt_cgroup_io *items, size_t *len, const char *line, bool bytes)
{
    struct rt_cgroup_io now, *it;
    (void)bytes;
    if (sscanf(line, "%u:%u rbytes=%" SCNu64 " wbytes=%" SCNu64 " rios=%" SCNu64 " wios=%" SCNu64, &now.major,
               &now.minor, &now.read_bytes, &now.written_bytes, &now.reads, &now.writes) != 6)
        return;
    it = io_device(items, len, now.major, now.minor);
    if (it)
        *it = now;
}

/* "8:0 Read 4096": bytes in the one file, operations in the other. */
static void io_add_line_v1(struct rt_cgroup_io *items, size_t *len, const char *line, bool bytes)
{
    unsigned major, minor;
    char what[8];
    uint64_t value;
    if (sscanf(line, "%u:%u %7s %" SCNu64, &major, &minor, what, &value) != 4)
        return;
    struct rt_cgroup_io *it = io_device(items, len, major, minor);
    if (it && str_eq(what, "Read"))
        *(bytes ? &it->read_bytes : &it->reads) = value;
    else if (it && str_eq(what, "Write"))
        *(bytes ? &it->written_bytes : &it->writes) = value;
}

size_t rt_cgroup_read_io(struct rt_cgroup_reader *reader, const char *path, struct arena *arena,
                         const struct rt_cgroup_io **ret)
{
    static const char *const files[][2] = {
        { "blkio.throttle.io_service_bytes_recursive", "blkio.throttle.io_serviced_recursive" }, { "io.stat", NULL }
    };
    const bool v2 = reader->cgroups->version->number == 2;
    struct rt_cgroup_io items[IO_DEVICES_MAX];
    size_t len = 0;
    /* The second file is about the same devices as the first, so it is not read if there are none. */
    for (size_t i = 0; i < 2 && files[v2][i] && (i == 0 || len); i++) {
        if (read_counters(reader, v2 ? CGROUP_MEMORY : CGROUP_BLKIO, path, files[v2][i]) < 0)
            continue;
        for (const char *line = buf_str(&reader->text); *line; line += strcspn(line, "\n"), line += *line == '\n')
            (v2 ? io_add_line_v2 : io_add_line_v1)(items, &len, line, i == 0);
    }
    *ret = arena_copy(arena, items, len * sizeof(*items));
    return *ret ? len : 0;
}
