/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "sandbox_internal.h"

FACT(sysctls_become_paths)
{
    static const struct {
        const char *name;
        const char *path; /* NULL: refused */
    } cases[] = {
        { "net.core.somaxconn", "/proc/sys/net/core/somaxconn" },
        { "net/ipv4/conf/eth0.100/forwarding", "/proc/sys/net/ipv4/conf/eth0.100/forwarding" },
        { "net.ipv4.conf.eth0/100.forwarding", "/proc/sys/net/ipv4/conf/eth0.100/forwarding" },
        { "kernel.shmmax", "/proc/sys/kernel/shmmax" },
        { "kernel.msgmax", "/proc/sys/kernel/msgmax" },
        { "kernel.sem", "/proc/sys/kernel/sem" },
        { "fs.mqueue.queues_max", "/proc/sys/fs/mqueue/queues_max" },
        { "kernel.domainname", "/proc/sys/kernel/domainname" },
        { "kernel.hostname", NULL },
        { "vm.swappiness", NULL },
        { "kernel.panic", NULL },
        { "kernel.core_pattern", NULL },
        { "net/../kernel/panic", NULL },
        { "net.//.kernel.panic", NULL },
        { "/etc/passwd", NULL },
        { ".etc.passwd", NULL },
        { "", NULL },
    };
    char path[256];
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int r = namespaces_sysctl_path(cases[i].name, path, sizeof(path));

        if ((r == 0) != (cases[i].path != NULL))
            fail_msg("%s: %d", cases[i].name, r);
        if (cases[i].path)
            assert_string_equal(path, cases[i].path);
    }
}

FACT(a_sysctl_that_is_too_long_is_refused)
{
    char path[24];
    assert_int_equal(namespaces_sysctl_path("net.core.somaxconn", path, sizeof(path)), -EINVAL);
}
