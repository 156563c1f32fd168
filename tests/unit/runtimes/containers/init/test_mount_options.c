/* SPDX-License-Identifier: Apache-2.0 */
#include <sys/mount.h>

#include "fact.h"
#include "init/oci_config.h"

#define WANT(k, deep, ro, rro, travels, s, m, attr, data)                                                          \
    {                                                                                                              \
        .kind = (k), .recursive = (deep), .readonly = (ro), .recursive_readonly = (rro), .propagation = (travels), \
        .size = (s), .mode = (m), .attributes = (attr), .data_len = (data)                                         \
    }

struct row {
    const char *destination, *type, *source;
    const char *options[6];
    struct mount_options want;
};

static struct oci_mount mount_of(const struct row *row)
{
    struct oci_mount m = { .destination = row->destination, .type = row->type, .source = row->source };
    m.options.items = row->options;
    while (m.options.len < ARRAY_LEN(row->options) && row->options[m.options.len])
        m.options.len++;
    return m;
}

FACT(mount_options_are_parsed)
{
    static const struct row rows[] = {
        { "/a", "bind", "/s", GROUP(NULL), WANT(MOUNT_BIND, false, false, false, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/a", "bind", "/s", GROUP("rbind", "rprivate", "rw"),
          WANT(MOUNT_BIND, true, false, false, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/a", "none", "/s", GROUP("bind", "ro"), WANT(MOUNT_BIND, false, true, false, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/a", NULL, "/s", GROUP("rbind", "rro"), WANT(MOUNT_BIND, true, true, true, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/a", "", "/s", GROUP("rbind", "rslave"), WANT(MOUNT_BIND, true, false, false, MS_SLAVE, NULL, NULL, 0, 0) },
        { "/a", "bind", "/s", GROUP("rbind", "rshared"),
          WANT(MOUNT_BIND, true, false, false, MS_SHARED, NULL, NULL, 0, 0) },
        { "/a", "bind", "/s", GROUP("slave", "nosuid", "noexec", "nodev", "relatime"),
          WANT(MOUNT_BIND, false, false, false, MS_SLAVE, NULL, NULL,
               MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC | MOUNT_ATTR_NODEV, 0) },
        { "/a", "tmpfs", "tmpfs", GROUP("size=1m", "mode=1777", "ro"),
          WANT(MOUNT_TMPFS, false, true, false, MS_PRIVATE, "1m", "1777", 0, 2) },
        { "/dev/shm", "bind", "/s", GROUP("rbind"),
          WANT(MOUNT_BIND, true, false, false, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/proc", "proc", "proc", GROUP("hidepid=2"),
          WANT(MOUNT_KERNEL_FS, false, false, false, MS_PRIVATE, NULL, NULL, 0, 1) },
        { "/sys", "sysfs", "sysfs", GROUP("ro"),
          WANT(MOUNT_KERNEL_FS, false, true, false, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/dev", "tmpfs", "tmpfs", GROUP("strictatime", "mode=755"),
          WANT(MOUNT_KERNEL_FS, false, false, false, MS_PRIVATE, NULL, "755", MOUNT_ATTR_STRICTATIME, 1) },
        { "/dev/shm", "tmpfs", "shm", GROUP("nr_inodes=5"),
          WANT(MOUNT_KERNEL_FS, false, false, false, MS_PRIVATE, NULL, NULL, 0, 1) },
        { "/dev/pts", "devpts", "devpts", GROUP("newinstance"),
          WANT(MOUNT_KERNEL_FS, false, false, false, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/dev/mqueue", "mqueue", "mqueue", GROUP(NULL),
          WANT(MOUNT_KERNEL_FS, false, false, false, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/sys/fs/cgroup", "cgroup", "cgroup", GROUP(NULL),
          WANT(MOUNT_KERNEL_FS, false, false, false, MS_PRIVATE, NULL, NULL, 0, 0) },
        { "/sys/fs/cgroup", "cgroup2", "cgroup", GROUP(NULL),
          WANT(MOUNT_KERNEL_FS, false, false, false, MS_PRIVATE, NULL, NULL, 0, 0) },
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct mount_options *want = &rows[i].want;
        struct oci_mount m = mount_of(&rows[i]);
        struct mount_options w;
        struct err err = ERR_INIT;

        if (mount_options_parse(&m, &w, &err) < 0)
            fail_msg("row %zu: %s", i, err.msg);
        if (w.kind != want->kind || w.recursive != want->recursive || w.readonly != want->readonly ||
            w.recursive_readonly != want->recursive_readonly || w.propagation != want->propagation ||
            w.attributes != want->attributes || w.data_len != want->data_len ||
            !str_eq(str_or(w.size, ""), str_or(want->size, "")) || !str_eq(str_or(w.mode, ""), str_or(want->mode, "")))
            fail_msg("row %zu", i);
    }
}

FACT(unsupported_mounts_are_refused_by_name)
{
    static const struct row rows[] = {
        { "/a", "ext4", "/dev/vda", GROUP(NULL), GROUP(.size = "\"ext4\"") },
        { "/a", NULL, "/s", GROUP(NULL), GROUP(.size = "\"\"") },
        { "/a", "bind", NULL, GROUP("rbind"), GROUP(.size = "no source") },
        { "/a", "bind", "", GROUP("rbind"), GROUP(.size = "no source") },
        { "/a", "bind", "/s", GROUP("rbind", "idmap"), GROUP(.size = "\"idmap\"") },
        { "/a", "bind", "/s", GROUP("rbind", "ridmap"), GROUP(.size = "\"ridmap\"") },
        { "/a", "tmpfs", "t", GROUP("tmpcopyup"), GROUP(.size = "\"tmpcopyup\"") },
        { "/a", "tmpfs", "t", GROUP("huge=always"), GROUP(.size = "\"huge=always\"") },
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct oci_mount m = mount_of(&rows[i]);
        struct mount_options w = { .size = "untouched" };
        struct err err = ERR_INIT;

        if (mount_options_parse(&m, &w, &err) >= 0 || !strstr(err.msg, rows[i].want.size) ||
            !strstr(err.msg, "mount /a: "))
            fail_msg("row %zu: %s", i, err.msg);
        assert_string_equal(w.size, "untouched");
    }
}
