/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "base/file.h"
#include "cgroup_internal.h"
#include "fact.h"

FACT(version_2_is_found_among_the_mounts)
{
    static const struct {
        const char *mounts, *where;
    } cases[] = {
        { "tmpfs /sys/fs/cgroup tmpfs rw 0 0\ncgroup /sys/fs/cgroup/cpu cgroup rw,cpu 0 0\n"
          "cgroup2 /sys/fs/cgroup/unified cgroup2 rw 0 0\ncgroup2 /mnt/again cgroup2 rw 0 0\n",
          "/sys/fs/cgroup/unified" },
        { "cgroup2 /mnt/a\\040b cgroup2 rw,nsdelegate 0 0\n", "/mnt/a b" },
        { "cgroup /cgroup2 cgroup rw,cpu 0 0\n", NULL },
        { "cgroup2\n\n/x", NULL },
        { "", NULL },
    };
    static const char named[] = "cgroup /c/cpu cgroup rw,cpu 0 0\ncgroup /c/systemd cgroup rw,xattr,name=systemd 0 0\n";
    char path[] = "/tmp/test_cgroup_mounts.XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    (void)close(fd);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(file_write_atomic(AT_FDCWD, path, cases[i].mounts, strlen(cases[i].mounts), 0600, 0, NULL), 0);
        AUTO(free) char *found = NULL;
        assert_int_equal(cgroup_files_mount(path, "cgroup2", NULL, &found, NULL), 0);
        if (!str_eq(found, cases[i].where))
            fail_msg("%s: %s", cases[i].mounts, str_or(found, "none"));
    }
    assert_int_equal(file_write_atomic(AT_FDCWD, path, named, strlen(named), 0600, 0, NULL), 0);
    AUTO(free) char *services = NULL;
    assert_int_equal(cgroup_files_mount(path, "cgroup", "name=systemd", &services, NULL), 0);
    assert_string_equal(services, "/c/systemd");
    (void)unlink(path);
    assert_int_equal(cgroup_files_mount(path, "cgroup2", NULL, &services, NULL), -ENOENT);
}

static void hybrid(struct rt_cgroups *c)
{
    static const struct cgroup_access version_1;
    c->prefix = xstrdup("");
    cgroup_add_hierarchy(c, "/c/cpu,cpuacct", "cpu", CGROUP_CPU, &version_1);
    cgroup_add_hierarchy(c, "/c/cpu,cpuacct", "cpuacct", CGROUP_CPUACCT, &version_1);
    cgroup_add_hierarchy(c, "/c/memory", "memory", CGROUP_MEMORY, &version_1);
    cgroup_add_hierarchy(c, "/c/blkio", "blkio", CGROUP_OTHER, &version_1);
    cgroup_add_hierarchy(c, "/c/unified", "", CGROUP_OTHER | CGROUP_SERVICES, &cgroup_files_access);
}

FACT(controllers_mounted_together_are_one_hierarchy)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *c = NEW(struct rt_cgroups);
    hybrid(c);
    assert_int_equal(c->len, 4);
    assert_ptr_equal(cgroup_hierarchy_of(c, CGROUP_CPU), cgroup_hierarchy_of(c, CGROUP_CPUACCT));
    assert_null(cgroup_hierarchy_of(c, CGROUP_PIDS));
}

FACT(a_thread_joins_version_1_by_its_tasks_and_version_2_by_its_procs)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *c = NEW(struct rt_cgroups);
    hybrid(c);
    AUTO(strv_free) char **v1 = rt_cgroup_join_files(c, "/p", RT_CGROUP_JOIN_V1);
    AUTO(strv_free) char **v2 = rt_cgroup_join_files(c, "/p", RT_CGROUP_JOIN_V2);
    AUTO(strv_free) char **all = rt_cgroup_join_files(c, "/p", RT_CGROUP_JOIN_ALL);
    assert_int_equal(strv_len(v1), 2);
    assert_string_equal(v1[1], "/c/memory/p/tasks");
    assert_int_equal(strv_len(v2), 1);
    assert_string_equal(v2[0], "/c/unified/p/cgroup.procs");
    assert_int_equal(strv_len(all), 3);
}
