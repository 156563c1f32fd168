/* SPDX-License-Identifier: Apache-2.0 */
/* host_cni.h - checks whether a process in a pod can give its own pods addresses with the CNI plugins of its host. */
#pragma once

struct err;

struct rt_host_cni {
    const char *host_process;    /* the /proc directory of a process in the host's namespaces */
    const char *conf_dir;        /* a path on the host */
    const char *const *bin_dirs; /* paths on the host; NULL-terminated */
    const char *own_address;     /* of the pod that the caller runs in */
};

/* Returns -ENOTSUP with the reason if the plugins cannot be used. Any other error leaves that unknown. Blocking. */
int rt_host_cni_check(const struct rt_host_cni *host, struct err *err);
