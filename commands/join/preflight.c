/* SPDX-License-Identifier: Apache-2.0 */
#include "join/preflight.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "cgroup/cgroup.h"
#include "machine_info/kernel.h"

enum { LABEL_MAX = 63 };

void complaints_add(struct complaints *c, const char *fmt, ...)
{
    char text[2048];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    if (!c->texts)
        c->texts = strv_new();
    strv_push(&c->texts, text);
}

void complaints_done(struct complaints *c)
{
    c->texts = strv_free(c->texts);
}

/* ---- this machine ---- */

/* Reports a failed check unless it is ignored. check is kubeadm's name for it, and is matched case-insensitively. */
static void preflight_report(const struct preflight *p, const char *check, const char *text, struct complaints *out)
{
    AUTO(strv_free) char **ignored = strv_split(str_or(p->ignored, ""), ',');

    for (char **name = ignored; *name; name++)
        if (!strcasecmp(*name, "all") || !strcasecmp(*name, check)) {
            (void)printf("ignored: %s\n", text);
            return;
        }
    complaints_add(out, "%s", text);
}

static bool port_is_taken(const char *ip, int64_t port)
{
    struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port) };
    bool is_v4 = inet_pton(AF_INET, ip, &v4.sin_addr) == 1;
    const int on = 1;

    if (!is_v4 && inet_pton(AF_INET6, ip, &v6.sin6_addr) != 1)
        return false;
    AUTO(close) int fd = socket(is_v4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0)
        return false;
    int r;
    if (is_v4)
        r = bind(fd, (struct sockaddr *)&v4, sizeof(v4));
    else
        r = bind(fd, (struct sockaddr *)&v6, sizeof(v6));
    return r < 0 && errno == EADDRINUSE;
}

static void preflight_port(const struct preflight *p, struct complaints *out)
{
    const struct config *c = p->config;
    bool any = str_eq(c->address, "0.0.0.0") || str_eq(c->address, "::");
    const char *ip = any ? p->facts->ips[0] : c->address;

    if (!c->enable_server || !ip || !port_is_taken(ip, c->port))
        return;
    AUTO(free) char *check = xasprintf("Port-%lld", (long long)c->port);
    AUTO(free)
    char *text = xasprintf("port %lld is in use: does a kubelet run here? (--replace converts a node of k3s, "
                           "RKE2, k0s or kubeadm; ss -ltnp shows the process; --port chooses another one)",
                           (long long)c->port);
    preflight_report(p, check, text, out);
}

static void preflight_cgroups(const struct preflight *p, struct complaints *out)
{
    AUTO(buf_done) struct buf controllers = BUF_INIT(LIMIT_CONFIG_BYTES), subsystems = BUF_INIT(LIMIT_CONFIG_BYTES);

    (void)file_read(AT_FDCWD, "/sys/fs/cgroup/cgroup.controllers", &controllers, NULL);
    (void)file_read(AT_FDCWD, "/proc/cgroups", &subsystems, NULL);
    if (machine_memory_cgroup_is_off(buf_str(&controllers), buf_str(&subsystems)))
        preflight_report(p, "SystemVerification", "the memory cgroup is off: " RT_CGROUP_MEMORY_ADVICE, out);
}

void preflight_machine(const struct preflight *p, struct complaints *out)
{
    AUTO(free) char *flags = xasprintf("%s/kubeadm-flags.env", p->config->root_dir); /* kubeadm writes this file. */
    size_t len = strlen(p->facts->name);

    if (len > LABEL_MAX)
        complaints_add(out,
                       "the name %s has %zu characters, but a label value allows only %d: set another with --node-name",
                       p->facts->name, len, LABEL_MAX);
    preflight_cgroups(p, out);
    if (p->joins_again)
        return;
    AUTO(free)
    char *text =
        xasprintf("this machine is already the node of a kubelet: %s exists (--replace converts it, and kubeadm reset "
                  "undoes it)",
                  p->has_identity ? p->kubeconfig : flags);
    if (p->has_identity || (!p->replaces && path_presence(flags, NULL) != PATH_ABSENT))
        preflight_report(p, "FileAvailable--etc-kubernetes-kubelet.conf", text, out);
    if (!p->stops_service)
        preflight_port(p, out);
}

/* ---- the cluster ---- */

static bool node_is_ready(const struct k8s_node *node)
{
    for (size_t i = 0; i < node->status.conditions.len; i++)
        if (str_eq(node->status.conditions.items[i].type, "Ready"))
            return str_eq(node->status.conditions.items[i].status, "True");
    return false;
}

/* Compares addresses, because machines with a cloned disk may share a name, but never an address. */
static bool is_this_machine(const struct k8s_node *node, char *const *ips)
{
    for (; *ips; ips++)
        for (size_t i = 0; i < node->status.addresses.len; i++)
            if (str_eq(node->status.addresses.items[i].address, *ips))
                return true;
    return false;
}

void preflight_name(const struct preflight *p, const struct k8s_node *node, struct complaints *out)
{
    if (node && node_is_ready(node) && !is_this_machine(node, p->facts->ips))
        complaints_add(
            out,
            "a Node with name \"%s\" and status \"Ready\" already exists in the cluster: give this machine another "
            "name (--node-name), or delete that Node",
            p->facts->name);
}
