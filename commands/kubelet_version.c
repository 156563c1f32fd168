/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubelet_version.c - "kubelet --version".
 *
 * kubeadm refuses a kubelet that is newer than the control plane that it is about to create. There is no API server to
 * query yet, so the version is limited to that of kubeadm, or to the one in the environment. The installer of EKS
 * hybrid nodes has the same rule and no kubeadm, but it installs the cluster's version of kubectl.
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

enum { PROGRAM_DEADLINE_MS = 30000 };

/* A machine can have several kubeadm programs, so the calling one has priority over the one in PATH. */
static char *kubeadm_path(void)
{
    AUTO(free) char *link = xasprintf("/proc/%d/exe", (int)getppid());
    char parent[PATH_MAX] = "";

    if (readlink(link, parent, sizeof(parent) - 1) > 0 && str_has_suffix(parent, "/kubeadm"))
        return xstrdup(parent);
    return xstrdup("kubeadm");
}

/* Returns -1 if the program is missing or fails. */
static int program_minor(const char *path, const char *option)
{
    const char *const argv[] = { path, "version", option, NULL };
    AUTO(buf_done) struct buf out = BUF_INIT(KIB);
    struct proc_exit result;

    if (proc_run(&(struct proc_spec){ .path = path, .argv = argv }, PROGRAM_DEADLINE_MS, &out, NULL, &result, NULL) < 0)
        return -1;
    return result.code == 0 ? k8s_version_parse_minor(strstr(buf_str(&out), "v1.")) : -1;
}

static int installer_minor(void)
{
    AUTO(free) char *kubeadm = kubeadm_path();
    const int minor = program_minor(kubeadm, "--output=short");

    return minor >= 0 ? minor : program_minor("kubectl", "--client");
}

int kubelet_version_print(void)
{
    const char *requested = getenv(VERSION_VARIABLE);
    const int minor = str_empty(requested) ? installer_minor() : k8s_version_parse_minor(requested);

    if (!str_empty(requested) && minor < 0) {
        (void)fprintf(stderr, "kubelet: " VERSION_VARIABLE ": expected a version such as 1.%d, got \"%s\"\n",
                      K8S_MINOR_OLDEST, requested);
        return 1;
    }
    (void)printf("Kubernetes v1.%d.0\n", minor >= 0 && minor < K8S_MINOR_NEWEST ? minor : K8S_MINOR_NEWEST);
    return 0;
}
