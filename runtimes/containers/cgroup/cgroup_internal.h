/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cgroup_internal.h - what the parts share: hierarchies, and what differs between version 1 and 2
 * as tables.
 *
 * Version 1 has one hierarchy per controller (or a few together), version 2 one for all. Both are a
 * list of hierarchies with a set of controllers each; a group is the same path below each of them.
 */
#pragma once

#include "base/buf.h"
#include "cgroup/cgroup.h"

enum cgroup_controllers {
    CGROUP_CPU = 1 << 0,
    CGROUP_CPUACCT = 1 << 1,
    CGROUP_MEMORY = 1 << 2,
    CGROUP_PIDS = 1 << 3,
    CGROUP_FREEZER = 1 << 4,
    CGROUP_SERVICES = 1 << 5, /* no controller: where an init system keeps its services
                                 (name=systemd, the hybrid's v2) */
    CGROUP_HUGETLB = 1 << 6,
    CGROUP_OTHER = 1 << 7,  /* only cleaned up in */
    CGROUP_BLKIO = 1 << 8,  /* likewise, and read */
    CGROUP_CPUSET = 1 << 9, /* Version 1 has cgroups in it only for containers. */
};
/* Groups are made in the hierarchies of these; an OCI runtime makes what else it needs. */
#define CGROUP_MADE (CGROUP_CPU | CGROUP_CPUACCT | CGROUP_MEMORY | CGROUP_PIDS | CGROUP_HUGETLB | CGROUP_SERVICES)

struct cgroup_access;
struct cgroup_hierarchy {
    char *mount; /* where it is mounted */
    char *name;  /* of one of its controllers; "" with version 2 */
    unsigned controllers;
    const struct cgroup_access *access;
};
/* A group in one hierarchy; its name begins with '/'. All return 0 or -errno. */
struct cgroup_access {
    int (*make)(const struct cgroup_hierarchy *h, const char *group); /* with its parents; one that is there is fine */
    int (*write)(const struct cgroup_hierarchy *h, const char *group, const char *file, const char *value);
    int (*read)(const struct cgroup_hierarchy *h, const char *group, const char *file, struct buf *ret);
    int (*remove)(const struct cgroup_hierarchy *h, const char *group); /* -EBUSY: it is not empty */
};

struct cgroup_version; /* what differs */

struct rt_cgroups {
    const struct cgroup_version *version;
    struct cgroup_hierarchy *items;
    size_t len;
    char *prefix;     /* "", "/…" or the name of a slice */
    char *record_dir; /* NULL: none */
};

/* ---- cgroup.c ---- */
/* Adds the hierarchies of version 1 that are mounted, but for v2_mount (NULL: none). */
int cgroup_library_find(struct rt_cgroups *c, const char *v2_mount, struct err *err);
extern const struct cgroup_access cgroup_files_access;
/* Finds the first mount of this type, with this option if one is named. The caller owns *ret; NULL: there is none. */
int cgroup_files_mount(const char *mounts_path, const char *type, const char *option, char **ret, struct err *err);

/* ---- cgroup.c ---- */
/* Controllers that are mounted together are one hierarchy. */
void cgroup_add_hierarchy(struct rt_cgroups *c, const char *mount, const char *name, unsigned controllers,
                          const struct cgroup_access *access);
void cgroup_note(const char *operation, int64_t began_ns); /* in rt_cgroup_seconds */
int cgroup_path_check(const char *path, struct err *err);  /* -EINVAL: empty, "/", relative, "." or "..", too long */
/* mount + prefix + path (+ "/" + file); caller owns. file may be NULL. */
char *cgroup_path_in(const struct rt_cgroups *c, const struct cgroup_hierarchy *h, const char *path, const char *file);
char *cgroup_path_encode(const char *path); /* as a file name; caller owns */
char *cgroup_path_decode(const char *name); /* NULL: not one of ours */
const struct cgroup_hierarchy *cgroup_hierarchy_of(const struct rt_cgroups *c, unsigned controller); /* NULL: none */
/* Returns as path_presence(). Without a record directory, every cgroup counts as recorded. */
int cgroup_record_presence(const struct rt_cgroups *c, const char *path, struct err *err);
int cgroup_record_drop(const struct rt_cgroups *c, const char *path, struct err *err);
void cgroup_pass_controllers_on(const struct cgroup_hierarchy *h, const char *group);

/* ---- cgroup_delegate.c ---- */
int cgroup_delegate_copy_limits(const struct rt_cgroups *c, const char *path,
                                struct err *err); /* if it has the child */
/* Removes the empty cgroups below a directory. Those of a container may have paths that are longer than PATH_MAX. */
void cgroup_remove_children(int parent_fd, const char *name, int depth);

/* ---- cgroup_alarm.c ---- */
int cgroup_alarm_v1(const char *group, int64_t bytes, struct err *err);
int cgroup_alarm_v2(const char *group, int64_t bytes, struct err *err);

/* ---- cgroup_limits.c ---- */
struct cgroup_setting {
    unsigned controller;
    const char *file; /* static */
    char value[48];
};
enum { CGROUP_SETTINGS_MAX = 7 + 2 * RT_HUGEPAGE_NR };
/* What must be written for these limits, in this order. Pure. */
size_t cgroup_limits_v1(const struct rt_resources *limits, enum rt_cgroup_weights weights,
                        struct cgroup_setting ret[CGROUP_SETTINGS_MAX]);
size_t cgroup_limits_v2(const struct rt_resources *limits, enum rt_cgroup_weights weights,
                        struct cgroup_setting ret[CGROUP_SETTINGS_MAX]);
int cgroup_limits_write(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                        enum rt_cgroup_weights weights, struct err *err);
/* Also writes the swap limit. */
int cgroup_limits_write_container(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                                  enum rt_cgroup_weights weights, struct err *err);
/* Returns the limits without the values that a new cgroup has already. This function is pure. */
struct rt_resources cgroup_limits_without_defaults(const struct rt_resources *limits);

/* How a group reckons that shows this weight for these shares; usual: where it may be either. Pure. */
enum rt_cgroup_weights cgroup_weights_shown(uint64_t weight, uint64_t shares, enum rt_cgroup_weights usual);

/* ---- cgroup_cpuset.c ---- */
int cgroup_cpuset_write(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                        struct err *err);

/* ---- cgroup_devices.c ---- */
int cgroup_create_in_hierarchy(const struct cgroup_hierarchy *h, const char *cgroup, struct err *err);
/* dir: of a group of version 2. */
int cgroup_devices_attach(const char *dir, const struct rt_device_rule *rules, size_t len, struct err *err);

/* ---- cgroup_usage.c ---- */
struct cgroup_counter {
    unsigned controller;
    const char *file;
    const char *key; /* NULL: the file is the number */
    size_t offset;   /* in struct rt_cgroup_usage */
    uint64_t scale;
    enum rt_cgroup_detail detail; /* the same for all counters of one file */
};
extern const struct cgroup_counter cgroup_counters_v1[], cgroup_counters_v2[]; /* end with file NULL */
/* The number in text: of the line that begins with key, or the first. "max" is UINT64_MAX. Pure.
 * -ENOENT */
struct rt_pressures cgroup_pressures(const char *text); /* of a file such as cpu.pressure. Pure */
int cgroup_usage_number(const char *text, const char *key, uint64_t *ret);

/* ---- cgroup_remove.c ---- */
int cgroup_kill_v1(const struct rt_cgroups *c, const char *path);
int cgroup_kill_v2(const struct rt_cgroups *c, const char *path);
/* Calls fn for the group in one hierarchy and for all below it, children first. */
typedef int (*cgroup_walk_fn)(const struct cgroup_hierarchy *h, const char *group, void *user);
int cgroup_walk(const struct cgroup_hierarchy *h, const char *group, cgroup_walk_fn fn, void *user);

struct cgroup_version {
    int number;
    size_t (*limits)(const struct rt_resources *limits, enum rt_cgroup_weights weights,
                     struct cgroup_setting ret[CGROUP_SETTINGS_MAX]);
    const char *swap_file; /* of the memory controller */
    const struct cgroup_counter *counters;
    int (*kill)(const struct rt_cgroups *c, const char *path); /* once, all that are there now; 0: none was there */
    int (*alarm)(const char *group, int64_t bytes, struct err *err); /* by its directory */
};
extern const struct cgroup_version cgroup_version_1, cgroup_version_2;
