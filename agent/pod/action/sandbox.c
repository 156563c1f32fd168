/* SPDX-License-Identifier: Apache-2.0 */
/* sandbox.c - the actions that create, stop and remove a pod's sandbox. */
#include <errno.h>

#include "action.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/str.h"
#include "translate/translate.h"
#include "worker/events.h"
#include "worker/pinning.h"

static int set_runtime_handler(struct action *a, struct fetched_set *set, struct rt_sandbox_config *config,
                               struct err *err)
{
    const struct k8s_pod *pod = action_pod(a);
    struct pod_refs *refs = action_providers(a)->refs;
    AUTO(references_done) struct references class = { .len = 0 };

    references_of_sandbox(&class, pod);
    if (refs->ops->get(refs, a->task.object, &class, set, err) < 0)
        return err_wrap(err, "failed to lookup RuntimeClass %s", pod->spec.runtime_class_name);
    return translate_handler(pod, set, action_providers(a)->runtime, &config->runtime_handler, err);
}

static bool handler_has_user_namespaces(const struct rt_runtime *runtime, const char *handler)
{
    for (size_t i = 0; i < runtime->handlers_len; i++)
        if (runtime->handlers[i].user_namespaces && str_eq(runtime->handlers[i].name, handler))
            return true;
    return false;
}

static int set_user_namespace(struct action *a, struct rt_sandbox_config *config, struct err *err)
{
    const char *handler = config->runtime_handler;

    if (!pod_has_own_users(action_pod(a)))
        return 0;
    if (!handler_has_user_namespaces(action_providers(a)->runtime, handler)) {
        const char *subject = str_empty(handler) ? "runtime"
                                                 : arena_printf(a->arena, "RuntimeClass handler \"%s\"", handler);

        return err_set(err, -ENOTSUP, "can't set `spec.hostUsers: false`, %s does not support user namespaces",
                       subject);
    }
    config->users = a->task.worker->record->users;
    if (!config->users.len)
        return err_set(
            err, -ENOSPC, "create user namespace: %s",
            str_or(a->task.pods->settings->users.why_not, "could not find an empty slot to allocate a user namespace"));
    return 0;
}

static void warn_of_dns(struct action *a, const struct pod_settings *settings)
{
    struct pod_worker *w = a->task.worker;
    const struct pod_record *r = w->record;
    struct dns_config dns;

    if (translate_dns(settings, action_pod(a), a->arena, &dns) < 0)
        return;
    worker_event_lines(w, REASON_DNS_CONFIG, dns.warnings);
    if (dns.no_cluster && action_providers(a)->cluster->ops->status) /* Without a cluster, there is no cluster DNS. */
        worker_event(w, REASON_NO_CLUSTER_DNS, arena_printf(a->arena, "%s_%s(%s)", r->name, r->namespace_, r->uid));
}

/* The configuration borrows from set. resolv_conf is the content of the node's file, or NULL if it has none. */
static int configure_sandbox(struct action *a, const char *resolv_conf, struct fetched_set *set,
                             struct rt_sandbox_config *ret, struct err *err)
{
    struct pod_settings settings = *a->task.pods->settings;

    settings.compute = worker_compute_facts(a->task.worker);
    settings.resolv_conf = resolv_conf;
    int r = translate_sandbox(&settings, action_pod(a), a->planned.attempt, a->arena, ret, err);
    if (r < 0)
        return r;

    r = set_runtime_handler(a, set, ret, err);
    if (r < 0)
        return r;

    r = set_user_namespace(a, ret, err);
    if (r < 0)
        return r;

    warn_of_dns(a, &settings);
    if (settings.private_bridge_reason && !action_pod(a)->spec.host_network)
        worker_event(a->task.worker, REASON_PRIVATE_BRIDGE, settings.private_bridge_reason);
    return 0;
}

int action_create_sandbox(struct action *a, struct err *err)
{
    struct rt_sandboxes *sandboxes = action_providers(a)->runtime->sandboxes;
    const char *resolv_conf_path = a->task.pods->settings->resolv_conf_path;
    AUTO(free) char *resolv_conf = NULL;
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    struct rt_sandbox_config config;
    int r;

    a->task.worker->user_namespace_failed = false;
    if (pod_has_own_users(action_pod(a)))
        a->task.pods->starts.with_users++;

    if (resolv_conf_path) {
        r = pod_files_read_resolver(action_providers(a)->files, resolv_conf_path, &resolv_conf, err);
        if (r < 0)
            return r;
    }

    a->arena = arena_new(2 * TRANSLATE_SANDBOX_BYTES); /* warn_of_dns() translates again. */
    r = configure_sandbox(a, resolv_conf, &set, &config, err);
    if (r < 0)
        return r;

    effect("sandbox create");
    return pod_task_wait_op(&a->task, sandboxes->ops->create(sandboxes, &config, &a->task.call), err);
}

int action_stop_sandbox(struct action *a, struct err *err)
{
    struct rt_sandboxes *sandboxes = action_providers(a)->runtime->sandboxes;

    effect("sandbox stop");
    return pod_task_wait_op(&a->task, sandboxes->ops->stop(sandboxes, a->planned.id, &a->task.call), err);
}

int action_remove_sandbox(struct action *a, struct err *err)
{
    struct rt_sandboxes *sandboxes = action_providers(a)->runtime->sandboxes;

    effect("sandbox remove");
    return pod_task_wait_op(&a->task, sandboxes->ops->remove(sandboxes, a->planned.id, &a->task.call), err);
}
