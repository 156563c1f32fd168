/* SPDX-License-Identifier: Apache-2.0 */
/*
 * process_usage.c - counts the open files of a container's processes.
 *
 * Only its link in /proc tells whether a descriptor is a socket, and a container chooses how many it has. So the work
 * is limited: above the caller's share, the number of sockets is estimated from an evenly spread sample.
 */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "sandbox/usage.h"

/* Linux 6.2 and later report the number of descriptors without a listing, so the limit applies only to the sample. */
enum { LISTED_MAX = 16384 };

struct descriptor {
    pid_t pid;
    int fd;
};

struct descriptors {
    struct descriptor *items;
    size_t len, cap;
};

/* Returns the number of the process's descriptors, which is 0 if it has exited. */
static uint64_t list_descriptors(pid_t pid, struct descriptors *list)
{
    const size_t len_before = list->len;
    char path[32];
    struct stat st;

    (void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    AUTO(closedir) DIR *dir = opendir(path);
    if (!dir)
        return 0;
    while (list->len < LISTED_MAX) {
        const struct dirent *entry = readdir(dir);
        int64_t fd;

        if (!entry)
            return list->len - len_before;
        if (str_to_i64(entry->d_name, 0, INT32_MAX, &fd) < 0)
            continue;
        list->items = xgrow(list->items, &list->cap, list->len + 1, sizeof(*list->items));
        list->items[list->len++] = (struct descriptor){ pid, (int)fd };
    }
    if (fstat(dirfd(dir), &st) == 0 && st.st_size > 0)
        return (uint64_t)st.st_size;
    return list->len - len_before;
}

static bool descriptor_is_socket(const struct descriptor *d)
{
    static const char prefix[] = "socket:";
    char path[48], target[sizeof(prefix) - 1];

    (void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)d->pid, d->fd);
    const ssize_t len = readlink(path, target, sizeof(target));
    return len == (ssize_t)sizeof(target) && memcmp(target, prefix, sizeof(target)) == 0;
}

/* Returns 0 if the process has exited. */
static uint64_t read_open_files_limit(pid_t pid)
{
    static const char key[] = "\nMax open files";
    AUTO(buf_done) struct buf text = BUF_INIT(16 * KIB);
    char path[32];

    (void)snprintf(path, sizeof(path), "/proc/%d/limits", (int)pid);
    if (file_read(AT_FDCWD, path, &text, NULL) < 0)
        return 0;
    const char *line = strstr(buf_str(&text), key);
    if (!line)
        return 0;
    const char *value = line + strlen(key);
    value += strspn(value, " ");
    AUTO(free) char *digits = xstrndup(value, strcspn(value, " "));
    uint64_t limit = 0;
    (void)str_to_u64(digits, UINT64_MAX, &limit);
    return limit;
}

/* A cgroup lists its processes in no useful order, and a child can have raised its own limit. */
static pid_t main_process(const pid_t *pids, size_t len, int64_t main_pid)
{
    for (size_t i = 0; i < len; i++)
        if (pids[i] == main_pid)
            return pids[i];
    return pids[0];
}

struct rt_usage_files rt_usage_files_of(const pid_t *pids, size_t len, int64_t main_pid, size_t *links_left)
{
    struct rt_usage_files files = { .known = len > 0 };
    struct descriptors list = { .len = 0 };
    uint64_t found = 0;

    for (size_t i = 0; i < len; i++)
        files.descriptors += list_descriptors(pids[i], &list);
    const size_t sample = list.len < *links_left ? list.len : *links_left;
    for (size_t i = 0; i < sample; i++)
        if (descriptor_is_socket(&list.items[i * list.len / sample]))
            found++;
    *links_left -= sample;
    free(list.items);
    if (sample > 0)
        files.sockets = found * files.descriptors / sample;
    if (len > 0)
        files.soft_limit = read_open_files_limit(main_process(pids, len, main_pid));
    return files;
}
