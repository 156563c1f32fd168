/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prefetch.c - reads a waking pod's pages in parallel, which the pod would read one fault at a time.
 *
 * After a reclaim, a process maps only the pages that it uses again. So those that are mapped at the next sleep predict
 * the next wake-up. A prefetched page is not mapped until it is used, which keeps the list from growing.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <linux/sched.h>
#include <signal.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/str.h"
#include "waker_private.h"

/* A pod that exceeds a limit keeps its earlier list. Reading more would delay the pages that are needed first. */
#define LIMIT_PREFETCH_BYTES (24 * MIB)
#define LIMIT_SCANNED_BYTES  (16384 * MIB)
#define LIMIT_MAPPING_BYTES  (2048 * MIB) /* A larger mapping is only skipped. */
#define LIMIT_MAPS_BYTES     (4 * MIB)
enum { LIMIT_PREFETCH_RANGES = 8192, LIMIT_PREFETCH_CONTAINERS = 16 };
enum { PAGEMAP_BATCH = 512, PAGEMAP_PRESENT = 63, PAGEMAP_FILE = 61, ADVICE_BATCH = 32 };

struct page_list {
    size_t containers_len, ranges_len;
    char containers[LIMIT_PREFETCH_CONTAINERS][96]; /* the names of their cgroups */
    struct page_range {
        uint64_t address;
        int32_t pid;
        uint16_t pages;
        uint8_t container;
        bool is_file;
    } ranges[LIMIT_PREFETCH_RANGES];
};

struct page_list *prefetch_new(void)
{
    void *list = mmap(NULL, sizeof(struct page_list), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    return list == MAP_FAILED ? NULL : list;
}

/* ---- recording ---- */

struct page_scan {
    struct page_list *list;
    uint64_t page_bytes, scanned_bytes, found_bytes;
    int32_t pid;
    bool is_full;
};

static void page_scan_add(struct page_scan *s, uint64_t address, bool is_file)
{
    struct page_list *list = s->list;
    struct page_range *last = &list->ranges[list->ranges_len ? list->ranges_len - 1 : 0];

    s->found_bytes += s->page_bytes;
    if (s->found_bytes > LIMIT_PREFETCH_BYTES || list->ranges_len == LIMIT_PREFETCH_RANGES)
        s->is_full = true;
    else if (last->pid == s->pid && last->is_file == is_file && last->address + last->pages * s->page_bytes == address)
        last->pages++;
    else
        list->ranges[list->ranges_len++] =
            (struct page_range){ address, s->pid, 1, (uint8_t)list->containers_len, is_file };
}

/* Modified pages of a private file mapping are left out, because MADV_WILLNEED would read the file's original. */
static void page_scan_mapping(struct page_scan *s, int pagemap, uint64_t address, uint64_t end, bool is_file)
{
    uint64_t entries[PAGEMAP_BATCH];

    s->scanned_bytes += end - address;
    s->is_full |= s->scanned_bytes > LIMIT_SCANNED_BYTES;
    while (address < end && !s->is_full) {
        const size_t wanted = MIN((end - address) / s->page_bytes, PAGEMAP_BATCH) * sizeof(*entries);
        const ssize_t bytes = pread(pagemap, entries, wanted, (off_t)(address / s->page_bytes * sizeof(*entries)));

        if (bytes <= 0)
            return;
        for (size_t i = 0; i < (size_t)bytes / sizeof(*entries); i++, address += s->page_bytes)
            if (entries[i] >> PAGEMAP_PRESENT & 1 && (entries[i] >> PAGEMAP_FILE & 1) == is_file)
                page_scan_add(s, address, is_file);
    }
}

static void page_scan_process(struct page_scan *s, const char *pid)
{
    AUTO(free) char *dir = xasprintf("/proc/%s", pid), *path = xasprintf("%s/pagemap", dir);
    AUTO(close) int pagemap = open(path, O_RDONLY | O_CLOEXEC);
    AUTO(buf_done) struct buf maps = BUF_INIT(LIMIT_MAPS_BYTES);
    uint64_t start, end, inode;
    int64_t number;
    char access;

    if (pagemap < 0 || str_to_i64(pid, 1, INT32_MAX, &number) < 0)
        return;
    if (waker_read_value(dir, "maps", &maps, NULL) < 0)
        return;
    s->pid = (int32_t)number;
    AUTO(strv_free) char **lines = strv_split(buf_str(&maps), '\n');
    for (char **line = lines; *line; line++) /* NOLINTNEXTLINE(cert-err34-c): the kernel writes these numbers */
        if (sscanf(*line, "%" SCNx64 "-%" SCNx64 " %c%*s %*s %*s %" SCNu64, &start, &end, &access, &inode) == 4 &&
            access == 'r' && end - start <= LIMIT_MAPPING_BYTES)
            page_scan_mapping(s, pagemap, start, end, inode != 0);
}

static int page_scan_container(int dirfd, const char *name, void *user)
{
    struct page_scan *s = user;
    AUTO(free) char *procs = xasprintf("%s/cgroup.procs", name);
    AUTO(buf_done) struct buf text = BUF_INIT(64 * KIB);

    if (strlen(name) >= sizeof(*s->list->containers))
        return 0;
    if (file_read(dirfd, procs, &text, NULL) < 0 || text.len == 0)
        return 0;
    AUTO(strv_free) char **pids = strv_split(buf_str(&text), '\n');
    for (char **pid = pids; *pid && **pid && !s->is_full; pid++)
        page_scan_process(s, *pid);
    memcpy(s->list->containers[s->list->containers_len++], name, strlen(name) + 1);
    return s->list->containers_len == LIMIT_PREFETCH_CONTAINERS;
}

/* A kill during the copy leaves a mix of two lists, which is only a worse prediction. */
void prefetch_record(const struct waker_pod *pod)
{
    AUTO(free) struct page_list *list = NEW(struct page_list);
    struct page_scan scan = { .list = list, .page_bytes = (uint64_t)getpagesize() };

    if (pod->pages) {
        if (path_each(pod->memory, page_scan_container, &scan, NULL) >= 0 && !scan.is_full)
            memcpy(pod->pages, list, offsetof(struct page_list, ranges) + list->ranges_len * sizeof(*list->ranges));
    }
}

/* ---- reading ---- */

static void prefetch_read(const struct page_list *list, size_t container, bool is_file)
{
    const struct page_range *range = list->ranges, *end = range + list->ranges_len;
    const size_t page_bytes = (size_t)getpagesize();

    while (range < end) {
        const int32_t pid = range->pid;
        struct iovec batch[ADVICE_BATCH];
        size_t len = 0;

        for (; range < end && range->pid == pid && len < ADVICE_BATCH; range++)
            if (range->container == container && range->is_file == is_file)
                /* NOLINTNEXTLINE(performance-no-int-to-ptr): an address in the other process */
                batch[len++] = (struct iovec){ (void *)(uintptr_t)range->address, range->pages * page_bytes };
        AUTO(close) int process = len ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
        if (process >= 0)
            (void)syscall(SYS_process_madvise, process, batch, len, MADV_WILLNEED, 0);
    }
}

/* The page cache is charged to the reader, so the child joins the container's cgroup. */
static void prefetch_spawn(const struct waker_pod *pod, size_t container)
{
    AUTO(free) char *path = xasprintf("%s/%s", pod->memory, pod->pages->containers[container]);
    AUTO(close) int cgroup = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct clone_args args = { .exit_signal = SIGCHLD };

    if (cgroup < 0)
        return;
    if (!pod->is_v1) {
        args.flags = CLONE_INTO_CGROUP;
        args.cgroup = (uint64_t)cgroup;
    }
    if (syscall(SYS_clone3, &args, sizeof(args)) != 0)
        return;
    if (pod->is_v1) {
        if (file_write_value(cgroup, "tasks", "0", NULL) < 0)
            _exit(1);
    }
    waker_enter_child("oarsman-fetch", 0);
    prefetch_read(pod->pages, container, true);
    prefetch_read(pod->pages, container, false);
    _exit(0);
}

void prefetch_start(const struct waker_pod *pod)
{
    if (!pod->pages)
        return;
    for (size_t i = 0; i < pod->pages->containers_len; i++)
        prefetch_spawn(pod, i);
}
