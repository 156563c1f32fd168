/* SPDX-License-Identifier: Apache-2.0 */
/*
 * usage.c - what containers, pods and the node use, on two pages. /metrics/resource is what metrics-server reads, and
 * with it "kubectl top" and HorizontalPodAutoscalers work; /metrics/cadvisor is what the usual dashboards are made of.
 * Names, units and labels are the kubelet's.
 *
 * The loop lists what there is. A worker measures it and writes the page.
 */

#include "server_private.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/metrics.h"
#include "base/str.h"
#include "config/config.h"
#include "machine_info/usage.h"
#include "sandbox/usage.h"
#include "volume/volume.h"

enum usage_kind { RESOURCE, CADVISOR };

enum { MACHINE = 1, GROUPS = 2, PODS = 4, CONTAINERS = 8, BELOW = 14, ALL = 15 };

struct disk_times { /* of a block device */
    uint64_t read_ms, write_ms, in_flight, busy_ms, weighted_ms;
};

struct usage_row { /* whom rows are about */
    int of;        /* MACHINE … */
    const char *labels, *interface_labels;
    int64_t known_ms;
    struct rt_cgroup_usage used;
    uint64_t started_ns, seen_ns, tells_pressure; /* tells_pressure: whether the kernel does */
    uint64_t cpu_quota_us, cpu_period_us, cpu_shares, memory_limit_bytes, swap_limit_bytes;
    uint64_t memory_reserved_bytes, threads_max, processes;
    uint64_t has_files; /* whether the next three are known */
    uint64_t descriptors, sockets, open_files_limit;
    const struct rt_cgroup_io *io;
    size_t io_len;
    const struct rt_usage_interface *interfaces;
    size_t interfaces_len;
    const struct volume_room *rooms; /* of the machine: the file system on each device of io */
    const struct disk_times *times;  /* likewise */
};

struct usage_rows {
    const struct page *of;
    enum usage_kind page;
    struct usage_row *rows;
    size_t len;
};

/* ---- the series ---- */

enum { NS = 1000000000, US = 1000000, MS = 1000 };

#define AT(member)   offsetof(struct usage_row, member)
#define USED(member) offsetof(struct usage_row, used.member)

static const struct {
    enum usage_kind page;
    int of;
    const char *name, *type, *help;
    size_t value;        /* offset of a uint64_t in struct usage_row */
    unsigned per;        /* unit of the series; 0: 1 */
    size_t when;         /* offset of one without which there is no row; 0: of all */
    const char *more[5]; /* the names and values of further labels, and NULL */
} series[] = {
    { RESOURCE, MACHINE, "node_cpu_usage_seconds_total", "counter", "CPU time of the node.",
      .value = USED(cpu_usage_ns), .per = NS },
    { RESOURCE, MACHINE, "node_memory_working_set_bytes", "gauge", "Memory working set in bytes.",
      .value = USED(memory_working_set_bytes) },
    { RESOURCE, MACHINE, "node_swap_usage_bytes", "gauge", "Swap usage in bytes.", .value = USED(memory_swap_bytes) },
    { RESOURCE, CONTAINERS, "container_cpu_usage_seconds_total", "counter", "CPU time.", .value = USED(cpu_usage_ns),
      .per = NS },
    { RESOURCE, CONTAINERS, "container_memory_working_set_bytes", "gauge", "Memory working set in bytes.",
      .value = USED(memory_working_set_bytes) },
    { RESOURCE, CONTAINERS, "container_swap_usage_bytes", "gauge", "Swap usage in bytes.",
      .value = USED(memory_swap_bytes) },
    { RESOURCE, CONTAINERS, "container_swap_limit_bytes", "gauge", "Swap limit in bytes.",
      .value = AT(swap_limit_bytes) },
    { RESOURCE, CONTAINERS, "container_start_time_seconds", "gauge", "Start time (Unix time).", .value = AT(started_ns),
      .per = NS },
    { RESOURCE, PODS, "pod_cpu_usage_seconds_total", "counter", "CPU time.", .value = USED(cpu_usage_ns), .per = NS },
    { RESOURCE, PODS, "pod_memory_working_set_bytes", "gauge", "Memory working set in bytes.",
      .value = USED(memory_working_set_bytes) },
    { RESOURCE, PODS, "pod_swap_usage_bytes", "gauge", "Swap usage in bytes.", .value = USED(memory_swap_bytes) },

    { CADVISOR, ALL, "container_cpu_usage_seconds_total", "counter", "CPU time.", .value = USED(cpu_usage_ns),
      .per = NS, .more = { "cpu", "total" } },
    { CADVISOR, ALL, "container_cpu_user_seconds_total", "counter", "CPU time in user mode.",
      .value = USED(cpu_user_ns), .per = NS },
    { CADVISOR, ALL, "container_cpu_system_seconds_total", "counter", "CPU time in kernel mode.",
      .value = USED(cpu_system_ns), .per = NS },
    { CADVISOR, ALL, "container_cpu_cfs_periods_total", "counter", "Elapsed CFS quota periods.",
      .value = USED(cpu_periods), .when = AT(cpu_quota_us) },
    { CADVISOR, ALL, "container_cpu_cfs_throttled_periods_total", "counter", "Throttled CFS quota periods.",
      .value = USED(cpu_throttled_periods), .when = AT(cpu_quota_us) },
    { CADVISOR, ALL, "container_cpu_cfs_throttled_seconds_total", "counter", "Time spent throttled.",
      .value = USED(cpu_throttled_ns), .per = NS, .when = AT(cpu_quota_us) },
    { CADVISOR, ALL, "container_memory_working_set_bytes", "gauge", "Memory working set in bytes.",
      .value = USED(memory_working_set_bytes) },
    { CADVISOR, ALL, "container_memory_usage_bytes", "gauge", "Memory usage, including the page cache.",
      .value = USED(memory_usage_bytes) },
    { CADVISOR, BELOW, "container_memory_max_usage_bytes", "gauge", "Peak memory usage.",
      .value = USED(memory_peak_bytes) },
    { CADVISOR, ALL, "container_memory_rss", "gauge", "Anonymous memory.", .value = USED(memory_rss_bytes) },
    { CADVISOR, ALL, "container_memory_cache", "gauge", "Page cache size.", .value = USED(memory_cache_bytes) },
    { CADVISOR, ALL, "container_memory_mapped_file", "gauge", "Size of memory-mapped files.",
      .value = USED(memory_mapped_bytes) },
    { CADVISOR, BELOW, "container_memory_total_active_file_bytes", "gauge", "Page cache that was used recently.",
      .value = USED(memory_active_file_bytes) },
    { CADVISOR, BELOW, "container_memory_total_inactive_file_bytes", "gauge", "Page cache that is reclaimed first.",
      .value = USED(memory_inactive_file_bytes) },
    { CADVISOR, BELOW, "container_memory_kernel_usage", "gauge", "Kernel memory in bytes.",
      .value = USED(memory_kernel_bytes) },
    { CADVISOR, BELOW, "container_memory_failcnt", "counter", "Times that the memory usage has reached the limit.",
      .value = USED(memory_limit_hits) },
    { CADVISOR, ALL, "container_memory_swap", "gauge", "Swap usage in bytes.", .value = USED(memory_swap_bytes) },
    { CADVISOR, ALL, "container_memory_failures_total", "counter", "Page faults.", .value = USED(page_faults),
      .more = { "failure_type", "pgfault", "scope", "hierarchy" } },
    { CADVISOR, ALL, "container_memory_failures_total", "counter", "Page faults.", .value = USED(major_page_faults),
      .more = { "failure_type", "pgmajfault", "scope", "hierarchy" } },
    { CADVISOR, CONTAINERS, "container_memory_failures_total", "counter", "Page faults.", .value = USED(page_faults),
      .more = { "failure_type", "pgfault", "scope", "container" } },
    { CADVISOR, CONTAINERS, "container_memory_failures_total", "counter", "Page faults.",
      .value = USED(major_page_faults), .more = { "failure_type", "pgmajfault", "scope", "container" } },
    { CADVISOR, ALL, "container_oom_events_total", "counter", "Processes killed by the OOM killer.",
      .value = USED(oom_kills) },
    { CADVISOR, ALL, "container_pressure_cpu_waiting_seconds_total", "counter", "Time some tasks waited for CPU.",
      .value = USED(cpu_pressure.some.total_us), .per = US, .when = AT(tells_pressure) },
    { CADVISOR, ALL, "container_pressure_cpu_stalled_seconds_total", "counter", "Time all tasks waited for CPU.",
      .value = USED(cpu_pressure.full.total_us), .per = US, .when = AT(tells_pressure) },
    { CADVISOR, ALL, "container_pressure_memory_waiting_seconds_total", "counter", "Time some tasks waited for memory.",
      .value = USED(memory_pressure.some.total_us), .per = US, .when = AT(tells_pressure) },
    { CADVISOR, ALL, "container_pressure_memory_stalled_seconds_total", "counter", "Time all tasks waited for memory.",
      .value = USED(memory_pressure.full.total_us), .per = US, .when = AT(tells_pressure) },
    { CADVISOR, ALL, "container_pressure_io_waiting_seconds_total", "counter", "Time some tasks waited for I/O.",
      .value = USED(io_pressure.some.total_us), .per = US, .when = AT(tells_pressure) },
    { CADVISOR, ALL, "container_pressure_io_stalled_seconds_total", "counter", "Time all tasks waited for I/O.",
      .value = USED(io_pressure.full.total_us), .per = US, .when = AT(tells_pressure) },
    { CADVISOR, PODS | CONTAINERS, "container_processes", "gauge", "Processes.", .value = AT(processes) },
    { CADVISOR, PODS | CONTAINERS, "container_threads", "gauge", "Threads.", .value = USED(pids) },
    { CADVISOR, PODS | CONTAINERS, "container_threads_max", "gauge", "Limit of threads, or 0 if unlimited.",
      .value = AT(threads_max) },
    { CADVISOR, CONTAINERS, "container_file_descriptors", "gauge", "Open file descriptors.", .value = AT(descriptors),
      .when = AT(has_files) },
    { CADVISOR, CONTAINERS, "container_sockets", "gauge", "Open sockets.", .value = AT(sockets),
      .when = AT(has_files) },
    { CADVISOR, CONTAINERS, "container_ulimits_soft", "gauge", "Soft limit of the main process.",
      .value = AT(open_files_limit), .when = AT(open_files_limit), .more = { "ulimit", "max_open_files" } },
    { CADVISOR, ALL, "container_start_time_seconds", "gauge", "Start time (Unix time).", .value = AT(started_ns),
      .per = NS, .when = AT(started_ns) },
    { CADVISOR, ALL, "container_last_seen", "gauge", "Time of the measurement.", .value = AT(seen_ns), .per = NS },
    { CADVISOR, PODS | CONTAINERS, "container_spec_cpu_period", "gauge", "CFS period in microseconds.",
      .value = AT(cpu_period_us), .when = AT(cpu_period_us) },
    { CADVISOR, PODS | CONTAINERS, "container_spec_cpu_quota", "gauge", "Microseconds of CPU time in a period.",
      .value = AT(cpu_quota_us), .when = AT(cpu_quota_us) },
    { CADVISOR, PODS | CONTAINERS, "container_spec_cpu_shares", "gauge", "Relative CPU weight in shares.",
      .value = AT(cpu_shares) },
    { CADVISOR, ALL, "container_spec_memory_limit_bytes", "gauge", "Memory limit, or 0 if unlimited.",
      .value = AT(memory_limit_bytes) },
    { CADVISOR, PODS | CONTAINERS, "container_spec_memory_swap_limit_bytes", "gauge", "Swap limit in bytes.",
      .value = AT(swap_limit_bytes) },
    { CADVISOR, PODS | CONTAINERS, "container_spec_memory_reservation_limit_bytes", "gauge",
      "Memory that is protected from reclaim.", .value = AT(memory_reserved_bytes) },
};

static const struct {
    const char *name, *help;
    size_t value;
} of_devices[] = {
    { "container_fs_reads_total", "Reads.", offsetof(struct rt_cgroup_io, reads) },
    { "container_fs_reads_bytes_total", "Bytes read.", offsetof(struct rt_cgroup_io, read_bytes) },
    { "container_fs_writes_total", "Writes.", offsetof(struct rt_cgroup_io, writes) },
    { "container_fs_writes_bytes_total", "Bytes written.", offsetof(struct rt_cgroup_io, written_bytes) },
}, of_rooms[] = {
    { "container_fs_usage_bytes", "Bytes in use on a file system of the node.", offsetof(struct volume_room, used_bytes) },
    { "container_fs_limit_bytes", "Size of the file system.", offsetof(struct volume_room, bytes) },
    { "container_fs_inodes_free", "Number of free inodes.", offsetof(struct volume_room, inodes_free) },
    { "container_fs_inodes_total", "Total number of inodes.", offsetof(struct volume_room, inodes) },
}, of_interfaces[] = {
    { "container_network_receive_bytes_total", "Bytes received.", offsetof(struct rt_usage_interface, rx_bytes) },
    { "container_network_receive_packets_total", "Packets received.", offsetof(struct rt_usage_interface, rx_packets) },
    { "container_network_receive_packets_dropped_total", "Packets dropped on arrival.",
      offsetof(struct rt_usage_interface, rx_dropped) },
    { "container_network_receive_errors_total", "Receive errors.", offsetof(struct rt_usage_interface, rx_errors) },
    { "container_network_transmit_bytes_total", "Bytes sent.", offsetof(struct rt_usage_interface, tx_bytes) },
    { "container_network_transmit_packets_total", "Packets sent.", offsetof(struct rt_usage_interface, tx_packets) },
    { "container_network_transmit_packets_dropped_total", "Packets dropped before they were sent.",
      offsetof(struct rt_usage_interface, tx_dropped) },
    { "container_network_transmit_errors_total", "Transmit errors.", offsetof(struct rt_usage_interface, tx_errors) },
};

static const struct {
    const char *name, *type, *help;
    size_t value;
    unsigned per;
} of_disk_times[] = {
    { "container_fs_read_seconds_total", "counter", "Time spent reading.", offsetof(struct disk_times, read_ms), MS },
    { "container_fs_write_seconds_total", "counter", "Time spent writing.", offsetof(struct disk_times, write_ms), MS },
    { "container_fs_io_current", "gauge", "Requests in progress.", offsetof(struct disk_times, in_flight), 1 },
    { "container_fs_io_time_seconds_total", "counter", "Time with a request in progress.",
      offsetof(struct disk_times, busy_ms), MS },
    { "container_fs_io_time_weighted_seconds_total", "counter", "The same, weighted by the number of requests.",
      offsetof(struct disk_times, weighted_ms), MS },
};

static uint64_t number_in(const void *of, size_t offset)
{
    return *(const uint64_t *)(const void *)((const char *)of + offset);
}

/* Writes value / per exactly. per is a power of ten. printf() would take most of a page's CPU time. */
static void write_decimal(struct buf *out, uint64_t value, unsigned per)
{
    char text[32], *const end = text + sizeof(text), *at = end;

    for (; per > 1; per /= 10, value /= 10)
        if (at < end || value % 10)
            *--at = (char)('0' + value % 10);
    if (at < end)
        *--at = '.';
    do
        *--at = (char)('0' + value % 10);
    while (value /= 10);
    buf_add(out, at, (size_t)(end - at));
}

/* Writes what follows a sample's labels: its value and its time. */
static void write_sample_end(struct buf *out, const struct usage_row *row, uint64_t value, unsigned per)
{
    buf_putc(out, ' ');
    write_decimal(out, value, per);
    buf_putc(out, ' ');
    write_decimal(out, (uint64_t)row->known_ms, 1);
    buf_putc(out, '\n');
}

static void write_series(const struct usage_rows *q, struct buf *out)
{
    const char *last = NULL;

    for (size_t n = 0; n < ARRAY_LEN(series); n++) {
        if (series[n].page != q->page)
            continue;
        if (!str_eq(last, series[n].name))
            metric_head(out, series[n].name, series[n].type, series[n].help);
        last = series[n].name;
        for (size_t i = 0; i < q->len; i++) {
            const struct usage_row *row = &q->rows[i];
            if (!(series[n].of & row->of) || (series[n].when && !number_in(row, series[n].when)))
                continue;
            buf_puts(out, series[n].name);
            if (row->labels) {
                buf_putc(out, '{');
                buf_puts(out, row->labels);
                if (series[n].more[0])
                    buf_putc(out, ',');
                metric_write_labels(out, series[n].more);
                buf_putc(out, '}');
            }
            write_sample_end(out, row, number_in(row, series[n].value), series[n].per);
        }
    }
}

/* ---- the same for each device and each interface ---- */

struct device_name {
    unsigned major, minor;
    char *name;
};
struct device_names {
    struct device_name *items;
    size_t len, cap;
};

static const char *device_name(struct device_names *names, unsigned major, unsigned minor)
{
    char target[PATH_MAX];

    for (size_t i = 0; i < names->len; i++)
        if (names->items[i].major == major && names->items[i].minor == minor)
            return names->items[i].name;
    AUTO(free) char *path = xasprintf("/sys/dev/block/%u:%u", major, minor);
    ssize_t len = readlink(path, target, sizeof(target) - 1);
    target[len > 0 ? len : 0] = '\0';
    const char *slash = strrchr(target, '/');
    names->items = xgrow(names->items, &names->cap, names->len + 1, sizeof(*names->items));
    names->items[names->len] =
        (struct device_name){ major, minor,
                              slash ? xasprintf("/dev/%s", slash + 1) : xasprintf("%u:%u", major, minor) };
    return names->items[names->len++].name;
}

/* Writes a sample that has one label in addition to those of its row. */
static void write_row_sample(struct buf *out, const char *name, const struct usage_row *row, const char *labels,
                             const char *label, const char *value, uint64_t number)
{
    buf_puts(out, name);
    buf_putc(out, '{');
    buf_puts(out, labels);
    buf_putc(out, ',');
    metric_labels(out, label, value);
    buf_putc(out, '}');
    write_sample_end(out, row, number, 1);
}

static void write_disk_times(const struct usage_row *machine, struct device_names *names, struct buf *out)
{
    for (size_t n = 0; n < ARRAY_LEN(of_disk_times); n++) {
        metric_head(out, of_disk_times[n].name, of_disk_times[n].type, of_disk_times[n].help);
        for (size_t k = 0; k < machine->io_len; k++) {
            buf_printf(out, "%s{%s,", of_disk_times[n].name, machine->labels);
            metric_labels(out, "device", device_name(names, machine->io[k].major, machine->io[k].minor));
            buf_putc(out, '}');
            write_sample_end(out, machine, number_in(&machine->times[k], of_disk_times[n].value), of_disk_times[n].per);
        }
    }
}

static void write_blkio_sample(const struct usage_row *row, const struct rt_cgroup_io *io, const char *device,
                               const char *operation, uint64_t bytes, struct buf *out)
{
    char major_text[16], minor_text[16];

    (void)snprintf(major_text, sizeof(major_text), "%u", io->major);
    (void)snprintf(minor_text, sizeof(minor_text), "%u", io->minor);
    buf_printf(out, "container_blkio_device_usage_total{%s,", row->labels);
    metric_labels(out, "major", major_text, "minor", minor_text, "device", device, "operation", operation);
    buf_putc(out, '}');
    write_sample_end(out, row, bytes, 1);
}

static void write_blkio(const struct usage_rows *q, struct device_names *names, struct buf *out)
{
    metric_head(out, "container_blkio_device_usage_total", "counter", "Bytes transferred with a block device.");
    for (size_t i = 0; i < q->len; i++)
        for (size_t k = 0; k < q->rows[i].io_len; k++) {
            const struct rt_cgroup_io *io = &q->rows[i].io[k];
            const char *device = device_name(names, io->major, io->minor);
            write_blkio_sample(&q->rows[i], io, device, "Read", io->read_bytes, out);
            write_blkio_sample(&q->rows[i], io, device, "Write", io->written_bytes, out);
        }
}

static void write_devices(const struct usage_rows *q, struct buf *out)
{
    struct device_names names = { .len = 0 };

    for (size_t n = 0; n < ARRAY_LEN(of_devices); n++) {
        metric_head(out, of_devices[n].name, "counter", of_devices[n].help);
        for (size_t i = 0; i < q->len; i++)
            for (size_t k = 0; k < q->rows[i].io_len; k++) {
                const struct rt_cgroup_io *io = &q->rows[i].io[k];
                write_row_sample(out, of_devices[n].name, &q->rows[i], q->rows[i].labels, "device",
                                 device_name(&names, io->major, io->minor), number_in(io, of_devices[n].value));
            }
    }
    for (size_t n = 0; n < ARRAY_LEN(of_rooms); n++) {
        const struct usage_row *machine = &q->rows[0];
        metric_head(out, of_rooms[n].name, "gauge", of_rooms[n].help);
        for (size_t k = 0; k < machine->io_len; k++)
            if (number_in(&machine->rooms[k], of_rooms[n].value) != UINT64_MAX) /* the file system says it */
                write_row_sample(out, of_rooms[n].name, machine, machine->labels, "device",
                                 device_name(&names, machine->io[k].major, machine->io[k].minor),
                                 number_in(&machine->rooms[k], of_rooms[n].value));
    }
    write_disk_times(&q->rows[0], &names, out);
    write_blkio(q, &names, out);
    for (size_t i = 0; i < names.len; i++)
        free(names.items[i].name);
    free(names.items);
}

static void write_interfaces(const struct usage_rows *q, struct buf *out)
{
    for (size_t n = 0; n < ARRAY_LEN(of_interfaces); n++) {
        metric_head(out, of_interfaces[n].name, "counter", of_interfaces[n].help);
        for (size_t i = 0; i < q->len; i++)
            for (size_t k = 0; k < q->rows[i].interfaces_len; k++)
                write_row_sample(out, of_interfaces[n].name, &q->rows[i], q->rows[i].interface_labels, "interface",
                                 q->rows[i].interfaces[k].name,
                                 number_in(&q->rows[i].interfaces[k], of_interfaces[n].value));
    }
}

static void write_machine(const struct usage_rows *q, struct buf *out)
{
    const struct {
        const char *name, *help;
        int64_t value;
    } facts[] = {
        { "machine_cpu_cores", "Number of logical CPUs.", q->of->usage.cpus },
        { "machine_memory_bytes", "Total memory in bytes.", q->of->usage.memory_bytes },
        { "machine_swap_bytes", "Total swap in bytes.", q->of->usage.swap_bytes },
        { "machine_scrape_error", "1 if collecting the metrics failed.", 0 },
        { "container_scrape_error", "1 if collecting the metrics failed.", 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(facts); i++) {
        metric_head(out, facts[i].name, "gauge", facts[i].help);
        buf_printf(out, "%s %lld\n", facts[i].name, (long long)facts[i].value);
    }
}

/* ---- whom they are about ---- */

static const char *usage_labels(const struct usage_rows *q, const struct rt_usage_pod *pod,
                                const struct rt_usage_container *c, const char *path)
{
    const char *container = c ? c->name : "", *namespace_ = pod ? pod->namespace_ : "", *name = pod ? pod->name : "";
    AUTO(buf_done) struct buf labels = BUF_TEXT;

    if (q->page == CADVISOR)
        metric_labels(&labels, "container", container, "namespace", namespace_, "pod", name, "id", path, "image",
                      c ? c->image : "", "name", c ? c->id : "");
    else if (c)
        metric_labels(&labels, "container", container, "namespace", namespace_, "pod", name);
    else
        metric_labels(&labels, "namespace", namespace_, "pod", name);
    return arena_strdup(q->of->arena, buf_str(&labels));
}

static struct usage_row *add_row(struct usage_rows *q, int of, const struct rt_usage_group *g)
{
    struct usage_row *row = &q->rows[q->len];

    if (!g->known)
        return NULL;
    q->len++;
    *row = (struct usage_row){
        .of = of,
        .known_ms = g->wall_ns / NS_PER_MS,
        .used = g->used,
        .tells_pressure = g->used.cpu_pressure.known,
        .seen_ns = (uint64_t)g->wall_ns,
        .memory_limit_bytes = g->used.memory_limit_bytes == UINT64_MAX ? 0 : g->used.memory_limit_bytes,
        .io = g->io,
        .io_len = g->io_len,
    };
    return row;
}

static void set_limits(struct usage_row *row, const struct rt_resources *r, int64_t started_wall_ns)
{
    row->started_ns = (uint64_t)started_wall_ns;
    row->cpu_quota_us = r->cpu_quota_us > 0 ? (uint64_t)r->cpu_quota_us : 0;
    row->cpu_period_us = r->cpu_period_us;
    row->cpu_shares = r->cpu_shares;
    row->swap_limit_bytes = r->swap_bytes > 0 ? (uint64_t)r->swap_bytes : 0;
    /* A Guaranteed pod's request is in memory.min, and a Burstable one's in memory.low. */
    const int64_t reserved_bytes = r->memory_min_bytes > 0 ? r->memory_min_bytes : r->memory_low_bytes;
    row->memory_reserved_bytes = reserved_bytes > 0 ? (uint64_t)reserved_bytes : 0;
    row->threads_max = r->pids > 0 ? (uint64_t)r->pids : 0;
}

static uint64_t known_number(int64_t value)
{
    return value > 0 ? (uint64_t)value : 0;
}

/* The root cgroup lacks some counters, so these come from /proc, except for memory. */
struct rt_usage_group usage_machine(const struct page *p, int64_t *ret_available_bytes)
{
    struct machine_used used;
    struct rt_usage_group g = { .path = "/", .known = true, .wall_ns = clock_wall_ns() };

    machine_used_measure(p->usage.config, &used);
    if (ret_available_bytes)
        *ret_available_bytes = used.memory.available_bytes;
    g.used = (struct rt_cgroup_usage){
        .cpu_usage_ns = known_number(used.cpu_ns),
        .cpu_user_ns = known_number(used.cpu_user_ns),
        .cpu_system_ns = known_number(used.cpu_ns - used.cpu_user_ns),
        .memory_usage_bytes = known_number(used.memory.usage_bytes),
        .memory_working_set_bytes = known_number(used.memory.working_set_bytes),
        .memory_rss_bytes = known_number(used.memory.rss_bytes),
        .memory_cache_bytes = known_number(used.memory.cache_bytes),
        .memory_mapped_bytes = known_number(used.memory.mapped_bytes),
        .memory_swap_bytes = known_number(used.swap_bytes),
        .memory_limit_bytes = known_number(p->usage.memory_bytes),
        .page_faults = known_number(used.page_faults),
        .major_page_faults = known_number(used.major_page_faults),
        .cpu_pressure = rt_pressures_read("/proc/pressure/cpu"),
        .memory_pressure = rt_pressures_read("/proc/pressure/memory"),
        .io_pressure = rt_pressures_read("/proc/pressure/io"),
    };
    return g;
}

size_t usage_machine_interfaces(struct arena *arena, const struct rt_usage_interface **ret)
{
    AUTO(buf_done) struct buf text = BUF_INIT(MIB);

    (void)file_read(AT_FDCWD, "/proc/net/dev", &text, NULL);
    return rt_usage_interfaces(buf_str(&text), arena, ret);
}

/* All zero where the file system has no block device. */
static struct rt_cgroup_io disk_io(dev_t device, struct disk_times *ret_times)
{
    enum { READS = 0, SECTORS_READ = 2, READ_MS, WRITES, SECTORS_WRITTEN = 6, WRITE_MS, IN_FLIGHT, BUSY_MS, QUEUE_MS };
    enum { SECTOR_BYTES = 512 };
    AUTO(free) char *path = xasprintf("/sys/dev/block/%u:%u/stat", major(device), minor(device));
    AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
    uint64_t column[QUEUE_MS + 1] = { 0 };
    size_t len = 0;

    (void)file_read(AT_FDCWD, path, &text, NULL);
    AUTO(strv_free) char **words = strv_split(buf_str(&text), ' ');
    for (char **word = words; *word && len < ARRAY_LEN(column); word++)
        len += str_to_u64(*word, UINT64_MAX, &column[len]) == 0;
    *ret_times =
        (struct disk_times){ column[READ_MS], column[WRITE_MS], column[IN_FLIGHT], column[BUSY_MS], column[QUEUE_MS] };
    return (struct rt_cgroup_io){ .major = major(device),
                                  .minor = minor(device),
                                  .reads = column[READS],
                                  .read_bytes = column[SECTORS_READ] * SECTOR_BYTES,
                                  .writes = column[WRITES],
                                  .written_bytes = column[SECTORS_WRITTEN] * SECTOR_BYTES };
}

/* Those of volumes and of images. */
static void add_disks(const struct page *p, struct usage_row *machine)
{
    const char *const folders[] = { p->usage.config->root_dir, str_or(p->usage.pods->images_dir, "") };
    struct rt_cgroup_io *io = arena_alloc(p->arena, ARRAY_LEN(folders) * sizeof(*io));
    struct volume_room *rooms = arena_alloc(p->arena, ARRAY_LEN(folders) * sizeof(*rooms));
    struct disk_times *times = arena_alloc(p->arena, ARRAY_LEN(folders) * sizeof(*times));
    struct stat st;

    if (!io || !rooms || !times)
        return;
    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        const size_t next = machine->io_len;

        if (stat(folders[i], &st) < 0)
            continue;
        if (next > 0 && st.st_dev == makedev(io[0].major, io[0].minor))
            continue;
        if (volume_measure(folders[i], &rooms[next]) != 0)
            continue;
        io[next] = disk_io(st.st_dev, &times[next]);
        machine->io_len++;
    }
    machine->times = times;
    machine->io = io;
    machine->rooms = rooms;
}

static void add_machine(struct usage_rows *q)
{
    const struct rt_usage_group g = usage_machine(q->of, NULL);
    struct usage_row *row = add_row(q, MACHINE, &g);

    row->labels = q->page == RESOURCE ? NULL : usage_labels(q, NULL, NULL, "/");
    row->started_ns = (uint64_t)(clock_wall_ns() - clock_boot_ns());
    if (q->page == RESOURCE)
        return;
    row->interface_labels = row->labels;
    row->interfaces_len = usage_machine_interfaces(q->of->arena, &row->interfaces);
    add_disks(q->of, row);
}

static void add_groups(struct usage_rows *q)
{
    static const char *const groups[] = { "/kubepods", "/kubepods/burstable", "/kubepods/besteffort" };

    for (size_t i = 0; i < ARRAY_LEN(groups); i++) {
        const struct rt_usage_group g =
            rt_usage_parent(q->of->usage.pods->cgroups, q->of->usage.pods->has_slices, groups[i], q->of->arena, true);
        struct usage_row *row = add_row(q, GROUPS, &g);
        if (row)
            row->labels = usage_labels(q, NULL, NULL, g.path);
    }
}

static void add_pod_rows(struct usage_rows *q, const struct rt_usage_pod *pod)
{
    struct usage_row *row = add_row(q, PODS, &pod->group);

    if (row) {
        /* A kubelet reports the network under the pause container, so queries select it by image!="" or name!="". */
        const struct rt_usage_container sandbox = { .name = "", .image = "pause", .id = pod->sandbox_id };

        row->labels = usage_labels(q, pod, NULL, pod->group.path);
        row->interface_labels = pod->interfaces_len ? usage_labels(q, pod, &sandbox, pod->group.path) : NULL;
        row->interfaces = pod->interfaces;
        row->interfaces_len = pod->interfaces_len;
        set_limits(row, &pod->resources, pod->created_wall_ns);
        for (size_t i = 0; i < pod->containers_len; i++)
            row->processes += pod->containers[i].processes;
    }
    for (size_t i = 0; i < pod->containers_len; i++) {
        const struct rt_usage_container *c = &pod->containers[i];
        row = add_row(q, CONTAINERS, &c->group);
        if (!row)
            continue;
        row->labels = usage_labels(q, pod, c, c->group.path);
        set_limits(row, &c->resources, c->started_wall_ns);
        row->processes = c->processes;
        row->has_files = c->files.known;
        row->descriptors = c->files.descriptors;
        row->sockets = c->files.sockets;
        row->open_files_limit = c->files.soft_limit;
        /* A sleeping container can have no resident memory. metrics-server would drop its pod for a value of 0. */
        if (q->page == RESOURCE && !row->used.memory_working_set_bytes)
            row->used.memory_working_set_bytes = 1;
    }
}

/*
 * A pod that was deleted by force can run beside its successor. /metrics/resource has no label that tells them apart,
 * and a scraper rejects duplicate series, so that page shows only the newer one.
 */
static void add_newest_pods(struct usage_rows *q, const struct rt_usage *u)
{
    AUTO(map_done) struct map by_name = MAP_INIT;
    void *newest;

    for (size_t i = 0; i < u->len; i++) {
        AUTO(free) char *name = xasprintf("%s/%s", u->pods[i].namespace_, u->pods[i].name);
        const struct rt_usage_pod *other = map_get(&by_name, name);

        if (!other || other->created_wall_ns <= u->pods[i].created_wall_ns)
            (void)map_put(&by_name, name, &u->pods[i]);
    }
    for (size_t i = 0; map_next(&by_name, &i, NULL, &newest);)
        add_pod_rows(q, newest);
}

static void write_usage(struct page *p, enum usage_kind page)
{
    static const unsigned what[] = {
        [RESOURCE] = RT_USAGE_CONTAINERS | RT_USAGE_PODS | RT_USAGE_ONLY_TOTALS,
        [CADVISOR] = RT_USAGE_CONTAINERS | RT_USAGE_PODS | RT_USAGE_NETWORK | RT_USAGE_IO | RT_USAGE_PROCESSES,
    };
    const struct rt_usage *u = p->usage.pods;
    struct usage_rows q = { .of = p, .page = page };
    size_t most = 8;

    rt_usage_measure(p->usage.pods, what[page]);
    for (size_t i = 0; i < u->len; i++)
        most += 1 + u->pods[i].containers_len;
    q.rows = arena_alloc(p->arena, most * sizeof(*q.rows));
    add_machine(&q);
    if (page == CADVISOR) {
        add_groups(&q);
        for (size_t i = 0; i < u->len; i++)
            add_pod_rows(&q, &u->pods[i]);
    } else {
        add_newest_pods(&q, u);
    }
    write_series(&q, &p->out);
    if (page == CADVISOR) {
        write_devices(&q, &p->out);
        write_interfaces(&q, &p->out);
        write_machine(&q, &p->out);
    } else {
        metric_head(&p->out, "resource_scrape_error", "gauge", "1 if collecting the metrics failed.");
        buf_puts(&p->out, "resource_scrape_error 0\n");
    }
}

static void write_resource(struct page *p)
{
    write_usage(p, RESOURCE);
}

static void write_cadvisor(struct page *p)
{
    write_usage(p, CADVISOR);
}

static void usage_serve(struct server *s, struct httpd_request *r, void (*write)(struct page *p))
{
    struct page *p = page_of_usage(s, r, METRICS_TYPE, write);

    if (p)
        page_start(s, p);
}

void serve_usage_resource(struct server *s, struct httpd_request *r)
{
    usage_serve(s, r, write_resource);
}

void serve_usage_cadvisor(struct server *s, struct httpd_request *r)
{
    usage_serve(s, r, write_cadvisor);
}
