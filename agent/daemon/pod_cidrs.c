/* SPDX-License-Identifier: Apache-2.0 */
/* pod_cidrs.c - passes the Node's pod CIDRs on, and restores them and the pods' addresses without the API server. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "daemon_private.h"
#include "network/network.h"
#include "pod/recover.h"
#include "runner/runner.h"
#include "runtime/stack.h"

static const char mod[] = "agent";

enum { POD_CIDRS_BYTES = 256 };

char *daemon_pod_cidrs_path(const struct daemon *d)
{
    return xasprintf("%s/pod-cidr", d->config->state_dir);
}

static void report_unused_ipv6_cidr(struct daemon *d)
{
    const char *error = rt_network_ipv6_error(runtime_stack_network(d->machine.runtime));

    if (error)
        log_warn(mod, "pods get no IPv6 addresses", "reason=" LOG_Q, LOG_QUOTE(error));
}

static void use_bridge_cidrs(struct daemon *d, const char *cidr)
{
    AUTO(free) char *path = daemon_pod_cidrs_path(d);
    struct err err = ERR_INIT;

    if (str_empty(cidr) || str_eq(cidr, d->network.pod_cidrs) || !str_empty(d->config->bridge_cidr))
        return;
    if (runtime_stack_set_bridge_cidr(d->machine.runtime, cidr, &err) < 0) {
        log_error(mod, "spec.podCIDR cannot be used", "error=" LOG_Q, LOG_QUOTE(err.msg));
        return;
    }
    report_unused_ipv6_cidr(d);
    free(d->network.pod_cidrs);
    d->network.pod_cidrs = xstrdup(cidr);
    if (file_write_atomic(AT_FDCWD, path, cidr, strlen(cidr), 0644, FILE_SYNC, &err) < 0)
        log_warn(mod, "cannot persist spec.podCIDR", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

static int parse_stored_cidrs(void *user, const char *text, size_t len, struct err *err)
{
    struct daemon *d = user;

    if (strlen(text) != len)
        return err_set(err, -EINVAL, "the file contains a NUL byte");
    if (runtime_stack_set_bridge_cidr(d->machine.runtime, text, err) < 0)
        return err->code;
    d->network.pod_cidrs = xstrdup(text);
    return 0;
}

static void reserve_pod_addresses(void *network, const char *uid, struct rt_strings ips)
{
    rt_network_reserve(network, uid, ips);
}

int daemon_restore_pod_addresses(struct daemon *d, struct err *err)
{
    AUTO(free) char *path = daemon_pod_cidrs_path(d);
    const struct state_file file = {
        .path = path, .max_bytes = POD_CIDRS_BYTES, .parse = parse_stored_cidrs, .user = d
    };

    if (!str_eq(d->config->network_mode, "bridge"))
        return 0;
    pods_each_address(d->pod.runner->pods, reserve_pod_addresses, runtime_stack_network(d->machine.runtime));
    const int r = str_empty(d->config->bridge_cidr) ? state_file_load(&file, err) : 0;
    report_unused_ipv6_cidr(d);
    return r;
}

/* The built-in bridge assigns the addresses by itself, so a runtime must not use the same ranges. */
void daemon_use_pod_cidrs(struct daemon *d, const struct k8s_node *node)
{
    struct rt_runtime *runtime = runtime_stack_runtime(d->machine.runtime);
    AUTO(buf_done) struct buf cidrs = BUF_TEXT;

    for (size_t i = 0; i < node->spec.pod_cidrs.len; i++)
        buf_printf(&cidrs, "%s%s", i ? "," : "", str_or(node->spec.pod_cidrs.items[i], ""));
    if (str_eq(d->config->network_mode, "bridge"))
        use_bridge_cidrs(d, cidrs.len ? buf_str(&cidrs) : node->spec.pod_cidr);
    else if (runtime->set_pod_cidrs && cidrs.len)
        runtime->set_pod_cidrs(runtime, buf_str(&cidrs));
}
