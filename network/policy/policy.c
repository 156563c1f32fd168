/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy.c - connects the watches and the node's pods to the plan, and the plan to the kernel.
 *
 * A marker file exists while the cluster has policies. It shows that an empty snapshot is out of date, and that
 * there may be rules to remove.
 */
#include "policy/policy.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/list.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/presence.h"
#include "base/stored_file.h"
#include "base/str.h"
#include "client_match.h"
#include "drops.h"
#include "events/events.h"
#include "inquiry_private.h"
#include "k8s/watch_unsaved.h"
#include "remedy_events.h"
#include "sources.h"

enum { FILTER_POLL_MS = 100, COMPILE_PAUSE_MS = 10 };
enum { ADD_ON_GRACE_MS = 15000 }; /* A rollout deletes the pod of an add-on before it creates the next one. */
enum { SUSPENSION_FIRST_MS = 60000, SUSPENSION_MAX_MS = 1800000 };

struct local_pod {
    char *uid, *sandbox_id;
    struct policy_pod *planned; /* The plan owns it. */
    /* Its start waits for fixed targets, so that a stream of other changes cannot hold it back. */
    bool has_revision, has_generation;
    uint64_t revision, checkpoint;
    struct rt_policy_generation generation;
    struct list waiting;
};

struct policy_agent {
    struct policy_agent_opts opts;
    struct pod_network_policy port;
    struct policy_source sources[POLICY_SOURCE_NR];
    struct policy_plan *plan;
    struct rt_policy_table *table;
    struct rt_policy *kernel;
    struct pass pass;
    struct policy_drops drops;
    struct policy_remedy_events remedies;

    struct map pods;      /* UID → struct local_pod */
    struct map addresses; /* address → struct local_pod */
    struct list waiting;  /* struct local_pod */
    struct map released;  /* a former pod's address → struct rt_policy_generation, until that is installed */

    struct map add_ons;         /* UID → the message about that pod */
    char *add_on;               /* one of those, also for a while after the last has gone */
    char *blocker;              /* why no pod starts, as it was last reported; NULL: they do */
    int64_t add_on_end_boot_ms; /* a deadline of the pass */

    struct policy_blame blame;
    struct backoff suspension;
    int64_t resume_boot_ms; /* a deadline of the pass */

    char *node_name, *marker_path;
    bool has_marker;
    struct stored_file *marker;
    struct k8s_node_condition condition;
    char *message; /* that of the condition */
};

static char *policy_marker_path(const char *state_dir)
{
    return xasprintf("%s/has-network-policies", state_dir);
}

static void update_missing_peers(struct policy_agent *a)
{
    const unsigned pods = policy_awaits_list(&a->sources[WATCH_PEER_PODS].state) ? PEERS_PODS : 0;
    const unsigned namespaces = policy_awaits_list(&a->sources[WATCH_NAMESPACES].state) ? PEERS_NAMESPACES : 0;

    policy_plan_set_missing_peers(a->plan, pods | namespaces);
}

/* Advances the plan, unless it has only a part of the first list. */
static struct policy_state policy_agent_observe(struct policy_agent *a, enum policy_update_mode mode)
{
    struct policy_state s = {
        .kernel = rt_policy_status(a->kernel),
        .has_policies = k8s_watch_len(&a->sources[WATCH_POLICIES].watch),
        .had_policies = a->has_marker,
        .is_disabled = a->opts.is_disabled,
        .is_virtual_node = a->opts.is_virtual_node,
        .add_on = a->add_on,
    };

    if (a->sources[WATCH_POLICIES].state.data > DATA_AWAITED) {
        update_missing_peers(a);
        if (policy_plan_update(a->plan, mode))
            pass_schedule_at(&a->pass, clock_boot_ms() + COMPILE_PAUSE_MS);
        policy_source_follow_plan(&a->sources[WATCH_PEER_PODS], PEERS_PODS);
        policy_source_follow_plan(&a->sources[WATCH_NAMESPACES], PEERS_NAMESPACES);
        s.is_incomplete = policy_plan_is_incomplete(a->plan);
        s.oversized = policy_plan_oversized(a->plan);
    }
    for (size_t i = 0; i < POLICY_SOURCE_NR; i++)
        s.sources[i] = a->sources[i].state;
    const int filter = s.has_policies ? rt_network_filter_bridged(a->opts.network) : 0;

    s.awaits_filter = filter == -EINPROGRESS;
    if (filter == -ENOTSUP)
        s.missing_module = "br_netfilter";
    else if (rt_network_is_trusting(a->opts.network))
        s.missing_module = "nf_tables with NF_TABLES_BRIDGE";
    return s;
}

/* ---- Add-ons that cannot work ---- */

static void update_add_on(struct policy_agent *a)
{
    const char *message = NULL;
    const char *candidate;

    map_each(candidate, &a->add_ons)
        if (!message || strcmp(candidate, message) < 0)
            message = candidate;
    if (!message && !pass_is_due(&a->pass, &a->add_on_end_boot_ms))
        return;
    if (!str_eq(message, a->add_on))
        free(TAKE(a->add_on, xstrdup(message)));
}

static void policy_agent_set_add_on(struct pod_network_policy *port, const char *uid, const char *message)
{
    struct policy_agent *a = container_of(port, struct policy_agent, port);

    free(map_put(&a->add_ons, uid, xstrdup(message)));
    update_add_on(a);
    pass_schedule(&a->pass);
}

static void forget_add_on(struct policy_agent *a, const char *uid)
{
    AUTO(free) char *message = map_remove(&a->add_ons, uid);

    if (!message)
        return;
    pass_set_deadline(&a->pass, &a->add_on_end_boot_ms, ADD_ON_GRACE_MS);
    pass_schedule(&a->pass);
}

/* ---- The node's pods ---- */

static void local_pod_free(struct local_pod *pod)
{
    list_remove(&pod->waiting);
    free(pod->uid);
    free(pod->sandbox_id);
    free(pod);
}

/* Other nodes' pods are keyed by their names, which have no slash. */
static void local_pod_plan(struct policy_agent *a, struct local_pod *pod, struct policy_pod *planned)
{
    AUTO(free) char *key = xasprintf("/%s", pod->uid);

    update_missing_peers(a);
    policy_plan_set_pod(a->plan, (planned ? planned : pod->planned)->namespace_, key, planned);
    pod->planned = planned;
    pass_schedule(&a->pass);
}

static void local_pod_remove(struct policy_agent *a, struct local_pod *pod)
{
    const size_t addresses_len = pod->planned->link ? pod->planned->addresses_len : 0;
    struct ip_address addresses[ARRAY_LEN(pod->planned->addresses)];

    memcpy(addresses, pod->planned->addresses, sizeof(addresses));
    local_pod_plan(a, pod, NULL);
    for (size_t i = 0; i < addresses_len; i++) {
        const char *address = IP_ADDRESS_TEXT(&addresses[i]);
        struct rt_policy_generation *generation = NEW(struct rt_policy_generation);

        *generation = rt_policy_generation(a->kernel, RT_POLICY_ALL_CLASSES);
        (void)map_remove(&a->addresses, address);
        free(map_put(&a->released, address, generation));
    }
    local_pod_free(map_remove(&a->pods, pod->uid));
}

static void forget_released_addresses(struct policy_agent *a, bool has_table)
{
    const struct rt_policy_generation *generation;
    const char *address;

    map_each_entry(address, generation, &a->released)
        if (!has_table || rt_policy_is_installed(a->kernel, *generation))
            free(map_remove(&a->released, address));
}

static bool has_released_address(const struct policy_agent *a, const struct policy_pod *pod)
{
    for (size_t i = 0; i < pod->addresses_len; i++) {
        const struct rt_policy_generation *generation = map_get(&a->released, IP_ADDRESS_TEXT(&pod->addresses[i]));

        if (generation && !rt_policy_is_installed(a->kernel, *generation))
            return true;
    }
    return false;
}

/* The last owner of an address may not have reported the end of its sandbox yet. */
static struct local_pod *local_pod_add(struct policy_agent *a, const struct rt_sandbox *sandbox,
                                       const struct policy_pod *planned)
{
    struct local_pod *pod = NEW(struct local_pod);

    pod->uid = xstrdup(sandbox->uid);
    pod->sandbox_id = xstrdup(sandbox->id);
    (void)map_put(&a->pods, pod->uid, pod);
    if (!planned->link)
        return pod;
    for (size_t i = 0; i < planned->addresses_len; i++) {
        const char *address = IP_ADDRESS_TEXT(&planned->addresses[i]);
        struct local_pod *owner = map_get(&a->addresses, address);

        if (owner && owner != pod)
            local_pod_remove(a, owner);
        (void)map_put(&a->addresses, address, pod);
    }
    return pod;
}

/* An orphaned or quarantined pod has no object, but its sandbox has the labels that it was created with. */
static struct k8s_object *object_from_sandbox(const struct rt_sandbox *sandbox)
{
    const struct k8s_pod pod = {
        .metadata = { .name = sandbox->name, .namespace = sandbox->namespace_, .labels = sandbox->labels }
    };
    struct k8s_object *object = NULL;

    if (k8s_object_new(&k8s_pod_type, &pod, NULL, &object, NULL) < 0)
        out_of_memory(); /* The labels have fitted into an object before. */
    return object;
}

/* A sandbox that is not ready can still have running containers, so a pod counts until its port is gone. */
static void policy_agent_set_pod(struct pod_network_policy *port, const char *uid, struct k8s_object *object,
                                 const struct rt_sandbox *sandbox)
{
    struct policy_agent *a = container_of(port, struct policy_agent, port);
    const char *link = sandbox ? rt_policy_link(a->kernel, sandbox->id) : NULL;
    const bool has_addresses = sandbox && sandbox->ips.len;
    const bool is_attached = has_addresses && (link || sandbox->state == RT_SANDBOX_READY);
    struct local_pod *pod = map_get(&a->pods, uid);

    if (!object && !sandbox) {
        forget_add_on(a, uid);
        policy_remedy_events_forget(&a->remedies, uid);
    }
    if (pod && !(is_attached && str_eq(pod->sandbox_id, sandbox->id) && str_eq(pod->planned->link, link)))
        local_pod_remove(a, TAKE_PTR(pod));
    if (!is_attached)
        return;
    if (pod && (!object || object == pod->planned->object))
        return;
    AUTO(k8s_object_unref) struct k8s_object *known = object ? k8s_object_ref(object) : object_from_sandbox(sandbox);
    struct policy_pod *planned = policy_pod_new_local(known, sandbox->ips, link);

    if (!pod)
        pod = local_pod_add(a, sandbox, planned);
    pod->has_revision = false;
    pod->has_generation = false;
    local_pod_plan(a, pod, planned);
}

/* Sets the pod's targets if it has none, and returns how far it has come. */
static struct policy_start local_pod_observe(const struct policy_agent *a, struct local_pod *pod,
                                             const struct policy_state *node)
{
    const struct policy_pod *planned = pod->planned;
    const bool has_table = node->kernel.has_table;
    unsigned classes = planned->classes;

    if (!pod->has_revision) {
        pod->revision = policy_plan_revision(a->plan, planned->namespace_);
        pod->checkpoint = policy_plan_checkpoint(a->plan);
    }
    enum policy_pod_state state = policy_plan_pod_state(a->plan, planned->namespace_, planned, pod->revision);

    if (policy_checks_both_ends(node) && state != POLICY_POD_WAITING) {
        const bool has_rules = policy_plan_has_reached(a->plan, pod->checkpoint, planned, &classes);

        state = has_rules ? POLICY_POD_PLANNED : POLICY_POD_WAITING;
    }
    struct policy_start start = { .is_isolated = state != POLICY_POD_UNSELECTED,
                                  .is_on_bridge = planned->link,
                                  .reuses_address = has_table && has_released_address(a, planned) };

    if (!pod->has_generation)
        pod->generation = rt_policy_generation(a->kernel, classes);
    pod->has_revision = true;
    pod->has_generation = state == POLICY_POD_PLANNED;
    start.is_installed = state != POLICY_POD_WAITING && !start.reuses_address &&
                         rt_policy_is_installed(a->kernel, pod->generation);
    return start;
}

static bool policy_agent_may_start(struct pod_network_policy *port, const char *uid, int64_t arrival_boot_ns,
                                   const char **ret_warning)
{
    struct policy_agent *a = container_of(port, struct policy_agent, port);
    struct local_pod *pod = map_get(&a->pods, uid);

    if (!pod)
        return true;
    const struct policy_state state = policy_agent_observe(a, POLICY_UPDATE_SMALL);
    struct policy_start start = local_pod_observe(a, pod, &state);
    struct k8s_watch *policies = &a->sources[WATCH_POLICIES].watch;

    start.arrival_boot_ns = arrival_boot_ns;
    start.has_unsaved_policies = k8s_watch_is_unsaved(policies, pod->planned->namespace_);
    /* To the next agent this is an old pod, which would start behind policies that are older than itself. */
    if (arrival_boot_ns && state.sources[WATCH_POLICIES].failed_boot_ns &&
        !policy_is_current_for(&state, arrival_boot_ns))
        k8s_watch_mark_unsaved(policies, pod->planned->namespace_);
    const bool has_failure = policy_has_failing_watch(&state) || state.kernel.error;
    if (state.kernel.is_inherited && !start.is_isolated && policy_is_current_for(&state, arrival_boot_ns) &&
        has_failure)
        start.is_new_to_inherited =
            rt_policy_lacks_addresses(a->kernel, pod->planned->addresses, pod->planned->addresses_len);
    const bool may_start = policy_may_start(&state, &start, ret_warning);

    if (may_start || state.add_on || start.has_unsaved_policies || !policy_is_current_for(&state, arrival_boot_ns)) {
        pod->has_revision = false;
        pod->has_generation = false;
    }
    list_remove(&pod->waiting);
    if (!may_start)
        list_push_back(&a->waiting, &pod->waiting);
    if (!may_start && state.awaits_filter)
        pass_schedule_at(&a->pass, clock_boot_ms() + FILTER_POLL_MS);
    return may_start;
}

static bool policy_agent_is_selected_as_client(struct pod_network_policy *port, const char *uid)
{
    struct policy_agent *a = container_of(port, struct policy_agent, port);
    const struct local_pod *pod = map_get(&a->pods, uid);

    return pod && policy_plan_may_admit_client(a->plan, pod->planned);
}

/* ---- The pass ---- */

/* The rules do not wait for the disk. */
static void update_marker(struct policy_agent *a, bool is_wanted)
{
    a->has_marker = is_wanted;
    stored_file_set(a->marker, is_wanted ? "" : NULL);
}

static void update_policy_condition(struct policy_agent *a, const struct policy_state *state)
{
    const struct policy_condition c = policy_condition_of(state);

    if (!c.reason || str_eq(c.message, a->message)) {
        free(c.message);
        return;
    }
    free(TAKE(a->message, c.message));
    a->condition = (struct k8s_node_condition){ .status = c.is_unavailable ? "True" : "False",
                                                .reason = c.reason,
                                                .message = a->message };
    if (c.is_unavailable)
        log_warn("policy", "cannot enforce NetworkPolicies", "reason=" LOG_Q, LOG_QUOTE(a->message));
    a->opts.condition_changed(a->opts.user);
}

/* The scheduler must not send pods to a node that would start none. This follows the update of the condition. */
static void update_blocker(struct policy_agent *a, const struct policy_state *state)
{
    const char *blocker = a->add_on;

    if (!blocker && state->sources[WATCH_POLICIES].stays_forbidden)
        blocker = a->message;
    if (str_eq(str_or(blocker, ""), str_or(a->blocker, "")))
        return;
    free(TAKE(a->blocker, xstrdup(blocker)));
    a->opts.blocker_changed(a->opts.user, a->blocker);
}

/* The event is about a policy, so that the owner of the namespace sees it. */
static void report_oversized_namespaces(struct policy_agent *a)
{
    struct policy_warning warning;

    while (policy_plan_next_warning(a->plan, &warning)) {
        const struct k8s_object_id id = k8s_object_id(warning.policy);
        const struct k8s_object_reference policy = { .api_version = "networking.k8s.io/v1",
                                                     .kind = "NetworkPolicy",
                                                     .namespace = warning.namespace_,
                                                     .name = id.name,
                                                     .uid = id.uid };

        events_record(a->opts.events, &policy, EVENT_WARNING, "TooManyRules", "On node %s: %s", a->node_name,
                      warning.message);
    }
}

static void suspend_or_resume_namespaces(struct policy_agent *a, const struct rt_policy_status *kernel)
{
    if (pass_is_due(&a->pass, &a->resume_boot_ms))
        policy_plan_resume_all(a->plan);
    if (!policy_blame_is_due(&a->blame, kernel))
        return;
    if (!policy_plan_suspend_largest(a->plan)) {
        policy_blame_acquit(&a->blame);
        policy_plan_resume_all(a->plan);
        a->resume_boot_ms = 0;
        backoff_reset(&a->suspension);
    } else if (!a->resume_boot_ms) {
        pass_set_deadline(&a->pass, &a->resume_boot_ms, backoff_next_ms(&a->suspension, 0));
    }
}

static void policy_agent_on_pass(struct pass *pass)
{
    struct policy_agent *a = container_of(pass, struct policy_agent, pass);
    const struct rt_policy_status kernel = rt_policy_status(a->kernel);
    const struct local_pod *pod;

    update_add_on(a);
    suspend_or_resume_namespaces(a, &kernel);
    struct policy_state state =
        policy_agent_observe(a, kernel.awaits_whole_commit ? POLICY_UPDATE_WHOLE : POLICY_UPDATE_PACED);

    if (state.has_policies)
        update_marker(a, true);
    if (policy_may_commit(&state)) {
        rt_policy_commit(a->kernel);
        state.kernel = rt_policy_status(a->kernel);
        update_marker(a, state.has_policies || (a->has_marker && state.kernel.has_table));
    }
    forget_released_addresses(a, state.kernel.has_table);
    report_oversized_namespaces(a);
    if (state.has_policies && map_len(&a->pods))
        policy_remedy_events_schedule(&a->remedies);
    update_policy_condition(a, &state);
    update_blocker(a, &state);
    list_each(pod, &a->waiting, struct local_pod, waiting)
        a->opts.wake_pod(a->opts.user, pod->uid);
}

static void policy_agent_on_kernel(void *user)
{
    struct policy_agent *a = user;

    pass_schedule(&a->pass);
}

/* ---- Diagnosis and metrics ---- */

static const char *kernel_trouble(const struct policy_agent *a, const struct rt_policy_status *kernel)
{
    if (kernel->is_inherited)
        return "The kernel still has the rules of the previous agent.";
    if (kernel->error || str_eq(a->condition.reason, "KernelModuleMissing"))
        return str_or(a->message, kernel->error);
    return NULL;
}

struct policy_inquiry *policy_agent_inquire(struct policy_agent *a)
{
    const struct policy_state state = { .sources[WATCH_POLICIES] = a->sources[WATCH_POLICIES].state,
                                        .kernel = rt_policy_status(a->kernel),
                                        .has_policies = k8s_watch_len(&a->sources[WATCH_POLICIES].watch),
                                        .had_policies = a->has_marker };
    const struct rt_policy_generation generation = rt_policy_generation(a->kernel, RT_POLICY_ALL_CLASSES);

    return policy_inquiry_new(
        &(struct policy_inquiry_opts){ .plan = a->plan,
                                       .stand_ins = &a->remedies.stand_ins,
                                       .pods = &a->sources[WATCH_PEER_PODS],
                                       .namespaces = &a->sources[WATCH_NAMESPACES],
                                       .knows_policies = policy_knows_policies(&state),
                                       .has_policies = state.has_policies,
                                       .is_installed = rt_policy_is_installed(a->kernel, generation),
                                       .kernel_trouble = kernel_trouble(a, &state.kernel) });
}

void policy_agent_write_metrics(struct policy_agent *a, struct buf *out)
{
    static const char name[] = "oarsman_network_policy_dropped_packets_total";

    if (!a)
        return;
    metric_head(out, name, "counter", "Packets that NetworkPolicies have dropped.");
    buf_printf(out, "%s %" PRIu64 "\n", name, rt_policy_dropped_packets(a->kernel));
}

/* ---- Lifetime ---- */

static bool host_has_run_directory(const char *host_process, const char *name)
{
    AUTO(free) char *path = xasprintf("%s/root/run/%s", host_process, name);

    return path_presence(path, NULL) == PATH_PRESENT;
}

/* Their agents have these directories on each host, also where the plugin is chained to another. */
static enum policy_host_plugin find_host_plugin(const char *host_process)
{
    if (host_process && host_has_run_directory(host_process, "cilium/state"))
        return HOST_PLUGIN_CILIUM;
    if (host_process && host_has_run_directory(host_process, "calico"))
        return HOST_PLUGIN_CALICO;
    return HOST_PLUGIN_OTHER;
}

static struct policy_stand_ins choose_stand_ins(const char *outer_address, enum policy_host_plugin host_plugin)
{
    if (outer_address)
        return (struct policy_stand_ins){ .outer_address = ip_address_parse(outer_address) };
    return (struct policy_stand_ins){ .are_placeholders = host_plugin == HOST_PLUGIN_CILIUM };
}

int policy_agent_new(const struct policy_agent_opts *opts, struct policy_agent **ret, struct err *err)
{
    struct policy_agent *a = NEW(struct policy_agent);
    const enum policy_host_plugin host_plugin = find_host_plugin(opts->host_process);

    a->opts = *opts;
    a->port = (struct pod_network_policy){
        .set_pod = policy_agent_set_pod,
        .may_start = policy_agent_may_start,
        .set_add_on = policy_agent_set_add_on,
        .is_selected_as_client = policy_agent_is_selected_as_client,
    };
    a->table = rt_policy_table_new();
    a->plan = policy_plan_new(a->table);
    if (opts->is_virtual_node)
        policy_plan_cover_cluster(a->plan);
    a->node_name = xstrdup(opts->node_name);
    a->marker_path = policy_marker_path(opts->state_dir);
    a->suspension = (struct backoff){ .first_ms = SUSPENSION_FIRST_MS, .max_ms = SUSPENSION_MAX_MS };
    a->remedies = (struct policy_remedy_events){ .plan = a->plan,
                                                 .events = opts->events,
                                                 .stand_ins = choose_stand_ins(opts->outer_address, host_plugin) };
    policy_remedy_events_init(&a->remedies, k8s_client_loop(opts->client));
    list_init(&a->waiting);
    pass_init(&a->pass, k8s_client_loop(opts->client), "network policies", policy_agent_on_pass);
    for (enum policy_source_id id = 0; id < POLICY_SOURCE_NR; id++)
        a->sources[id] = (struct policy_source){
            .id = id,
            .client = opts->client,
            .node_name = a->node_name,
            .plan = a->plan,
            .host_plugin = host_plugin,
            .pass = &a->pass,
        };
    const int marker = path_presence(a->marker_path, err);
    int r = marker;

    if (r >= 0)
        r = rt_policy_new(opts->network, a->table, policy_agent_on_kernel, a, &a->kernel, err);
    if (r < 0) {
        policy_agent_free(a);
        return err_wrap(err, "NetworkPolicies");
    }
    a->has_marker = marker != PATH_ABSENT;
    a->marker = stored_file_new(
        k8s_client_loop(opts->client),
        &(struct stored_file_opts){
            .path = a->marker_path, .mode = 0600, .subject = "policy marker", .content = a->has_marker ? "" : NULL });
    if (opts->logs_drops)
        policy_drops_start(&a->drops, k8s_client_loop(opts->client), a->plan, a->table);
    *ret = a;
    return 0;
}

void policy_agent_start(struct policy_agent *a)
{
    if (a->opts.is_disabled)
        policy_source_set_empty(&a->sources[WATCH_POLICIES]);
    else
        policy_source_set_needed(&a->sources[WATCH_POLICIES], true);
}

struct policy_agent *policy_agent_free(struct policy_agent *a)
{
    if (!a)
        return NULL;
    pass_stop(&a->pass);
    for (size_t i = 0; i < POLICY_SOURCE_NR; i++)
        policy_source_stop(&a->sources[i]);
    policy_drops_stop(&a->drops);
    policy_remedy_events_done(&a->remedies);
    map_destroy(&a->pods, local_pod_free);
    map_done(&a->addresses);
    map_destroy(&a->released, free);
    map_destroy(&a->add_ons, free);
    free(a->add_on);
    free(a->blocker);
    rt_policy_free(a->kernel);
    policy_plan_free(a->plan);
    rt_policy_table_free(a->table);
    free(a->node_name);
    stored_file_free(a->marker);
    free(a->marker_path);
    free(a->message);
    free(a);
    return NULL;
}

struct pod_network_policy *policy_agent_port(struct policy_agent *a)
{
    return a ? &a->port : NULL;
}

const struct k8s_node_condition *policy_agent_condition(const struct policy_agent *a)
{
    return a ? &a->condition : NULL;
}

int policy_agent_uninstall(const struct rt_network *network, const char *state_dir, struct err *err)
{
    AUTO(free) char *path = policy_marker_path(state_dir);
    const int marker = path_presence(path, err);

    if (marker == PATH_ABSENT)
        return 0;
    if (marker < 0)
        return err->code;
    if (network) {
        if (rt_policy_uninstall(network, err) < 0)
            return err->code;
    }
    return path_unlink(path, err);
}
