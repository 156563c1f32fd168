/* SPDX-License-Identifier: Apache-2.0 */
/* sysctl.h - names of kernel parameters, as sysctl(8) reads them. */
#pragma once

#include <string.h>

#include "base/str.h"

/* The first '.' or '/' in a name is its separator; the other one is part of its words: net/ipv4/conf/eth0.1/mtu is
 * net.ipv4.conf.eth0/1.mtu. Rewrites name with the separator by, one of the two. */
static inline void sysctl_separate_by(char *name, char by)
{
    const char first = name[strcspn(name, "./")];

    if (!first || first == by)
        return;
    for (; *name; name++)
        *name = *name == '.' ? '/' : *name == '/' ? '.' : *name;
}

/* The name consists of words, with one separator between each two. */
static inline bool sysctl_name_is_valid(const char *name)
{
    for (;;) {
        const size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_");

        if (len == 0)
            return false;
        if (name[len] != '.' && name[len] != '/')
            return name[len] == '\0';
        name += len + 1;
    }
}

enum sysctl_scope { SYSCTL_OF_NODE, SYSCTL_OF_NETWORK, SYSCTL_OF_IPC, SYSCTL_OF_UTS, SYSCTL_OF_USERS };

/* Returns the kind of namespace that has its own value of a sysctl. The name is separated by dots. */
static inline enum sysctl_scope sysctl_scope_of(const char *name)
{
    static const char *const of_ipc[] = { "kernel.msgmax", "kernel.msgmnb", "kernel.msgmni", "kernel.sem",
                                          "kernel.shmall", "kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced" };

    if (str_has_prefix(name, "net."))
        return SYSCTL_OF_NETWORK;
    if (str_has_prefix(name, "fs.mqueue.") || strings_have(of_ipc, sizeof(of_ipc) / sizeof(of_ipc[0]), name))
        return SYSCTL_OF_IPC;
    if (str_has_prefix(name, "user."))
        return SYSCTL_OF_USERS;
    return str_eq(name, "kernel.domainname") ? SYSCTL_OF_UTS : SYSCTL_OF_NODE;
}
