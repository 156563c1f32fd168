/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubelet_version.c - "kubelet --version".
 *
 * kubeadm refuses a kubelet that is newer than the control plane that it is about to create. There is no API server to
 * query yet, so the version is limited to that of kubeadm, or to the one in the environment.
 */
#include "kubelet_version.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "k8s/version.h"

#define VERSION_VARIABLE "OARSMAN_KUBERNETES_VERSION"

enum { KUBEADM_DEADLINE_MS = 30000 };

/* A machine can have several kubeadm programs, so the calling one has priority over the one in PATH. */
static char *kubeadm_path(void)
{
    AUTO(free) char *link = xasprintf("/proc/%d/exe", (int)getppid());
    char parent[PATH_MAX] = "";

    if (readlink(link, parent, sizeof(parent) - 1) > 0 && str_has_suffix(parent, "/kubeadm"))
        return xstrdup(parent);
    return xstrdup("kubeadm");
}

/* Returns -1 if there is no working kubeadm. */
static int kubeadm_minor(void)
{
    static const char *const argv[] = { "kubeadm", "version", "--output=short", NULL };
    AUTO(free) char *path = kubeadm_path();
    AUTO(buf_done) struct buf out = BUF_INIT(KIB);
    struct proc_exit result;

    if (proc_run(&(struct proc_spec){ .path = path, .argv = argv }, KUBEADM_DEADLINE_MS, &out, NULL, &result, NULL) < 0)
        return -1;
    return result.code == 0 ? k8s_version_parse_minor(buf_str(&out)) : -1;
}

int kubelet_version_print(void)
{
    const char *requested = getenv(VERSION_VARIABLE);
    const int minor = str_empty(requested) ? kubeadm_minor() : k8s_version_parse_minor(requested);

    if (!str_empty(requested) && minor < 0) {
        (void)fprintf(stderr, "kubelet: " VERSION_VARIABLE ": expected a version such as 1.%d, got \"%s\"\n",
                      K8S_MINOR_OLDEST, requested);
        return 1;
    }
    (void)printf("Kubernetes v1.%d.0\n", minor >= 0 && minor < K8S_MINOR_NEWEST ? minor : K8S_MINOR_NEWEST);
    return 0;
}
