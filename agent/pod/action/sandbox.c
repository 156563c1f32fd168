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

static int set_runtime_handler(struct action *a, struct fetched_set *set, struct rt_sandbox_config *config)
{
    const struct k8s_pod *pod = action_pod(a);
    struct pod_refs *refs = action_providers(a)->refs;
    AUTO(references_done) struct references class = { .len = 0 };

    references_of_sandbox(&class, pod);
    if (refs->ops->get(refs, a->task.object, &class, set, &a->err) < 0)
        return err_wrap(&a->err, "failed to lookup RuntimeClass %s", pod->spec.runtime_class_name);
    return translate_handler(pod, set, action_providers(a)->runtime, &config->runtime_handler, &a->err);
}

static bool handler_has_user_namespaces(const struct rt_runtime *runtime, const char *handler)
{
    for (size_t i = 0; i < runtime->handlers_len; i++)
        if (runtime->handlers[i].user_namespaces && str_eq(runtime->handlers[i].name, handler))
            return true;
    return false;
}

static int set_user_namespace(struct action *a, struct rt_sandbox_config *config)
{
    const char *handler = config->runtime_handler;

    if (!pod_has_own_users(action_pod(a)))
        return 0;
    if (!handler_has_user_namespaces(action_providers(a)->runtime, handler)) {
        const char *subject = str_empty(handler) ? "runtime"
                                                 : arena_printf(a->arena, "RuntimeClass handler \"%s\"", handler);

        return err_set(&a->err, -ENOTSUP, "can't set `spec.hostUsers: false`, %s does not support user namespaces",
                       subject);
    }
    config->users = a->task.worker->record->users;
    if (!config->users.len)
        return err_set(
            &a->err, -ENOSPC, "create user namespace: %s",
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

/* resolv_conf is the content of the node's file, or NULL if it has none. */
static void sandbox_on_resolver(void *user, const struct err *err, const char *resolv_conf)
{
    struct action *a = user;
    struct rt_sandboxes *sandboxes = action_providers(a)->runtime->sandboxes;
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    struct rt_sandbox_config config;

    if (!a->task.worker || err) {
        action_end(a, err);
        return;
    }
    struct pod_settings settings = *a->task.pods->settings;

    settings.compute = worker_compute_facts(a->task.worker);
    settings.resolv_conf = arena_strdup(a->arena, resolv_conf);
    if (translate_sandbox(&settings, action_pod(a), a->planned.attempt, a->arena, &config, &a->err) < 0 ||
        set_runtime_handler(a, &set, &config) < 0 || set_user_namespace(a, &config) < 0) {
        action_end(a, &a->err);
        return;
    }
    warn_of_dns(a, &settings);
    if (settings.private_bridge_reason && !action_pod(a)->spec.host_network)
        worker_event(a->task.worker, REASON_PRIVATE_BRIDGE, settings.private_bridge_reason);
    effect("sandbox create");
    a->op =
        sandboxes->ops->create(sandboxes, &config, &(struct rt_call){ .done = action_on_runtime_result, .user = a });
}

static void sandbox_create_start(struct action *a)
{
    const char *path = a->task.pods->settings->resolv_conf_path;

    a->task.worker->user_namespace_failed = false;
    if (pod_has_own_users(action_pod(a)))
        a->task.pods->starts.with_users++;
    a->arena = arena_new(2 * TRANSLATE_SANDBOX_BYTES); /* warn_of_dns() translates again. */
    if (path)
        pod_files_read_resolver(action_providers(a)->files, path, sandbox_on_resolver, a);
    else
        sandbox_on_resolver(a, NULL, NULL);
}

const struct action_kind action_sandbox_create = {
    .size = sizeof(struct action),
    .operation = "run_podsandbox",
    .start = sandbox_create_start,
};

static void sandbox_stop_start(struct action *a)
{
    struct rt_sandboxes *sandboxes = action_providers(a)->runtime->sandboxes;

    effect("sandbox stop");
    a->op = sandboxes->ops->stop(sandboxes, a->planned.id,
                                 &(struct rt_call){ .done = action_on_runtime_result, .user = a });
}

const struct action_kind action_sandbox_stop = {
    .size = sizeof(struct action),
    .operation = "stop_podsandbox",
    .start = sandbox_stop_start,
};

static void sandbox_remove_start(struct action *a)
{
    struct rt_sandboxes *sandboxes = action_providers(a)->runtime->sandboxes;

    effect("sandbox remove");
    a->op = sandboxes->ops->remove(sandboxes, a->planned.id,
                                   &(struct rt_call){ .done = action_on_runtime_result, .user = a });
}

const struct action_kind action_sandbox_remove = {
    .size = sizeof(struct action),
    .operation = "remove_podsandbox",
    .start = sandbox_remove_start,
};
