/* SPDX-License-Identifier: Apache-2.0 */
#include "sysctls.h"

#include <errno.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/sysctl.h"
#include "decide/resources.h"

static char *dotted_sysctl_name(const char *name)
{
    char *dotted = xstrdup(name ? name : "");

    sysctl_separate_by(dotted, '.');
    return dotted;
}

static bool pod_has_namespace(const struct k8s_pod *pod, enum sysctl_scope scope)
{
    switch (scope) {
    case SYSCTL_OF_NETWORK:
    case SYSCTL_OF_UTS:
        return !pod->spec.host_network;
    case SYSCTL_OF_IPC:
        return !pod->spec.host_ipc;
    case SYSCTL_OF_USERS:
        return pod_has_own_users(pod);
    case SYSCTL_OF_NODE:
        break;
    }
    return false;
}

static bool pod_takes_default_sysctl(const struct k8s_pod *pod, const char *name)
{
    const struct k8s_pod_security_context *context = pod->spec.security_context;
    AUTO(free) char *dotted = dotted_sysctl_name(name);

    for (size_t i = 0; context && i < context->sysctls.len; i++) {
        AUTO(free) char *own = dotted_sysctl_name(context->sysctls.items[i].name);

        if (str_eq(own, dotted))
            return false;
    }
    return pod_has_namespace(pod, sysctl_scope_of(dotted));
}

int translate_sysctls(const struct json_map *defaults, const struct k8s_pod *pod, struct arena *arena,
                      struct rt_sandbox_config *config)
{
    const struct k8s_pod_security_context *context = pod->spec.security_context;
    const size_t own_len = context ? context->sysctls.len : 0;
    struct rt_sysctl *items = arena_alloc(arena, (defaults->len + own_len + 1) * sizeof(*items));
    size_t len = 0;

    if (!items)
        return -E2BIG;
    for (size_t i = 0; i < defaults->len; i++)
        if (pod_takes_default_sysctl(pod, defaults->items[i].key))
            items[len++] = (struct rt_sysctl){ defaults->items[i].key, defaults->items[i].value };
    for (size_t i = 0; i < own_len; i++)
        items[len++] = (struct rt_sysctl){ context->sysctls.items[i].name, context->sysctls.items[i].value };
    config->sysctls = items;
    config->sysctls_len = len;
    return 0;
}
