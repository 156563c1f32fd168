/* SPDX-License-Identifier: Apache-2.0 */
/* What runs, and when: kuberuntime_manager.go (computePodActions, doBackOff), container/helpers.go. */
#include "oracle_private.h"

#include "base/clock.h"
#include "base/mem.h"

/* ---- the spec ---- */

const struct k8s_container *spec_find(const struct k8s_pod *pod, const char *name, bool *ret_init)
{
    const struct k8s_pod_spec *s = &pod->spec;
    *ret_init = false;
    for (size_t i = 0; i < s->containers.len; i++)
        if (str_eq(s->containers.items[i].name, name))
            return &s->containers.items[i];
    *ret_init = true;
    for (size_t i = 0; i < s->init_containers.len; i++)
        if (str_eq(s->init_containers.items[i].name, name))
            return &s->init_containers.items[i];
    return NULL;
}

static bool is_sidecar(const struct k8s_container *c, bool init)
{
    return init && str_eq(c->restart_policy, "Always");
}

static bool rules_say_restart(const struct k8s_container *c, int exit_code)
{
    for (size_t i = 0; i < c->restart_policy_rules.len; i++) {
        const struct k8s_container_restart_rule *rule = &c->restart_policy_rules.items[i];
        bool in = false;
        for (size_t n = 0; rule->exit_codes && n < rule->exit_codes->values.len; n++)
            in = in || rule->exit_codes->values.items[n] == exit_code;
        if (rule->exit_codes && str_eq(rule->action, "Restart") && in == str_eq(rule->exit_codes->operator, "In"))
            return true;
    }
    return false;
}

const char *policy_of(const struct k8s_pod *pod, const struct k8s_container *c)
{
    return str_or(c->restart_policy, str_or(pod->spec.restart_policy, "Always"));
}

bool oracle_restarts(const struct k8s_pod *pod, const char *container, int exit_code)
{
    bool init;
    const struct k8s_container *c = spec_find(pod, container, &init);
    if (!c || rules_say_restart(c, exit_code))
        return c;
    const char *policy = policy_of(pod, c);
    if (str_eq(policy, "Always") && (!init || is_sidecar(c, init)))
        return true;
    return !str_eq(policy, "Never") && exit_code != 0;
}

/* All of its containers may begin anew at any time, without grace and without a wait. */
static bool restarts_all(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->spec.containers.len; i++)
        for (size_t n = 0; n < pod->spec.containers.items[i].restart_policy_rules.len; n++)
            if (str_eq(pod->spec.containers.items[i].restart_policy_rules.items[n].action, "RestartAllContainers"))
                return true;
    return false;
}

/* ---- starts ---- */

static bool deadline_is_over(const struct k8s_pod *pod)
{
    struct opt_i64 deadline_s = pod->spec.active_deadline_seconds;
    return deadline_s.has && pod->status.start_time.has &&
           clock_wall_ns() - pod->status.start_time.unix_ns >= deadline_s.value * NS_PER_S;
}

/* It may not have been told yet since when the pod is here. */
static bool deadline_may_be_over(const struct life *l)
{
    struct opt_i64 deadline_s = pod_heard(l)->spec.active_deadline_seconds;
    return deadline_s.has && sim_now_ms() - l->heard_ms + SLACK_MS >= deadline_s.value * 1000;
}

static bool is_wanted(const struct life *l)
{
    return l->heard && l->knows.stop_heard_ms < 0 && !l->knows.over && l->evicted_grace_ms < 0 &&
           !deadline_is_over(pod_heard(l));
}

/* A new sandbox begins with its init containers, whatever they did in the one before. */
static bool begins_anew(const struct life *l, const struct known *c, const struct oracle_run *before)
{
    bool init;
    return spec_find(pod_heard(l), c->name, &init) && init && before->sandbox != l->sandboxes;
}

static bool may_run_again(const struct life *l, const struct known *c, const struct oracle_run *before,
                          const char *image)
{
    bool changed = !str_eq(before->image, image);
    /* Without its exit code, a run counts as killed by the reboot. */
    if ((before->end_lost || runs_from_old_record(l)) && oracle_restarts(pod_heard(l), c->name, 255))
        return true;
    return begins_anew(l, c, before) || before->again || before->restart_reported ||
           (before->interrupted &&
            (before->stop_ms >= 0 || before->pre_stop_ms >= 0 || l->agent_died_ms > before->created_ms)) ||
           (before->stop_ms >= 0 && changed) || oracle_restarts(pod_heard(l), c->name, before->exit_code);
}

/* How long after its end a run is followed by the next. */
int64_t wait_needed_ms(const struct wait *wait, const struct oracle_run *before, const char *image)
{
    bool forgotten = before->ended_ms - wait->grew_ms > WAIT_FORGOTTEN_MS - SLACK_MS;
    return forgotten || !str_eq(before->image, image) ? 0 : wait->ms;
}

/* at_ms: when the next run was tried for the first time. */
static void wait_grow(struct wait *wait, const struct oracle_run *before, const char *image, int64_t at_ms)
{
    int64_t waited_ms = wait_needed_ms(wait, before, image);
    int64_t twice_ms = 2 * waited_ms < WAIT_MAX_MS ? 2 * waited_ms : WAIT_MAX_MS;
    *wait = (struct wait){ .ms = waited_ms ? twice_ms : WAIT_FIRST_MS, .grew_ms = at_ms };
}

/* Whoever is killed for a probe is replaced in the same breath, and what has to be waited for is the newest end before
 * that (doBackOff): how long ago it was, or -1 when there was none. Of all others it is their own. */
static int64_t waited_already_ms(const struct known *c, const struct oracle_run *before)
{
    bool killed = before->again && (before->probes[PROBE_STARTUP].failed || before->probes[PROBE_LIVENESS].failed);
    for (const struct oracle_run *r = before; killed && r-- > c->runs;)
        if (r->ended_ms >= 0)
            return r->end_lost ? -1 : before->ended_ms - r->ended_ms;
    return killed ? -1 : 0;
}

static void see_created(struct life *l, const struct rt_container *rt)
{
    struct known *c = known_of(l, rt->name);
    struct oracle_run *before = run_last(c);
    if (before && l->heard && !restarts_all(pod_heard(l))) {
        int64_t needed_ms = begins_anew(l, c, before) ? 0 : wait_needed_ms(&c->wait, before, rt->image);
        int64_t waited_ms = waited_already_ms(c, before);
        if (waited_ms < 0 || waited_ms >= needed_ms)
            needed_ms = 0;
        if (run_lives(before))
            breach(l, rt->name, "a container is made while it runs");
        else if (before->ended_ms >= 0 && !may_run_again(l, c, before, rt->image))
            breach(l, rt->name, "a container that has ended for good is made again");
        else if (before->ended_ms >= 0 && sim_now_ms() < before->ended_ms + needed_ms)
            breach(l, rt->name, "a container does not wait before it is made again");
        bool may_be_unknown = before->end_lost || before->unconfirmed || runs_from_old_record(l);
        if (before->ended_ms >= 0 && waited_ms >= 0 && !may_be_unknown)
            wait_grow(&c->wait, before, rt->image, before->ended_ms + needed_ms);
        /* What could not be started has ended, too; and a wait may be remembered from before another image. */
        wait_grow(&c->longest, before, before->image, sim_now_ms());
    }
    c->runs = xgrow(c->runs, &c->cap, c->len + 1, sizeof(*c->runs));
    c->runs[c->len++] = (struct oracle_run){ .id = xstrdup(rt->id),
                                             .attempt = rt->attempt,
                                             .created_ms = sim_now_ms(),
                                             .started_ms = -1,
                                             .ended_ms = -1,
                                             .stop_ms = -1,
                                             .pre_stop_ms = -1,
                                             .sandbox = l->sandboxes,
                                             .unconfirmed = runs_from_old_record(l),
                                             .image = xstrdup(rt->image) };
}

/* From the first main container that was made in a sandbox on nobody waits for a turn there. */
static bool is_initialized(const struct life *l)
{
    const struct k8s_pod *pod = pod_heard(l);
    for (size_t i = 0; i < pod->spec.containers.len; i++) {
        const struct known *c = known_find(l, pod->spec.containers.items[i].name);
        for (size_t n = 0; c && n < c->len; n++)
            if (c->runs[n].sandbox == l->sandboxes)
                return true;
    }
    return false;
}

/* It has been up in this sandbox: who was sent for an image then goes on, whatever the sidecar does meanwhile. */
static bool has_been_up(const struct life *l, const struct k8s_container *c)
{
    const struct known *k = known_find(l, c->name);
    for (size_t n = 0; k && n < k->len; n++)
        if (k->runs[n].sandbox == l->sandboxes && health_started(c, &k->runs[n]))
            return true;
    return false;
}

/* Init containers one after the other, each sidecar when it is started (which its startup probe says), then the others.
 * Whoever has begun in this sandbox has had its turn, and alone decides about the next. */
bool is_its_turn(const struct life *l, const char *name)
{
    const struct k8s_pod *pod = pod_heard(l);
    bool open = true;
    for (size_t i = 0; i < pod->spec.init_containers.len && !is_initialized(l); i++) {
        const struct k8s_container *c = &pod->spec.init_containers.items[i];
        const struct oracle_run *r = run_last(known_find(l, c->name));
        bool begun = r && r->sandbox == l->sandboxes;
        if (str_eq(c->name, name))
            return open || begun;
        open = begun && (is_sidecar(c, true) ? has_been_up(l, c) : r->ended_ms >= 0 && r->exit_code == 0);
    }
    return open;
}

/* Until then a main container that was not sent for its image waits as long as a sidecar is down, and may still be on
 * its way when one has come up. */
bool is_held_up(const struct life *l)
{
    const struct k8s_pod *pod = pod_heard(l);
    for (size_t i = 0; i < pod->spec.init_containers.len && !is_initialized(l); i++) {
        const struct k8s_container *c = &pod->spec.init_containers.items[i];
        const struct oracle_run *r = run_last(known_find(l, c->name));
        if (is_sidecar(c, true) &&
            (!run_lives(r) || !health_started(c, r) || r->started_ms + CALM_SLACK_MS > sim_now_ms() ||
             r->probes[PROBE_STARTUP].since_ms + CALM_SLACK_MS > sim_now_ms()))
            return true;
    }
    return false;
}

static void see_start_asked(const struct life *l, const struct rt_container *rt)
{
    if (!is_wanted(l) && !runs_from_old_record(l))
        breach(l, rt->name, "a container is started for a pod that is to go");
    else if (!is_its_turn(l, rt->name))
        breach(l, rt->name, "a container is started before its turn");
}

static void see_started(struct life *l, const struct rt_container *rt)
{
    struct known *c = known_of(l, rt->name);
    for (size_t i = 0; i < c->len; i++)
        if (run_lives(&c->runs[i]))
            breach(l, rt->name, "a container runs twice");
    struct oracle_run *r = run_of(c, rt->attempt);
    if (r)
        r->started_ms = sim_now_ms();
    else
        breach(l, rt->name, "a container runs that was never made");
}

/* ---- ends ---- */

static bool mains_live(const struct life *l)
{
    const struct k8s_pod *pod = pod_heard(l);
    for (size_t i = 0; i < pod->spec.containers.len; i++)
        if (run_lives(run_last(known_find(l, pod->spec.containers.items[i].name))))
            return true;
    return false;
}

/* A pod ends for good, and its sidecars with it: its main containers have, or an init container has failed. */
static bool mains_are_done(const struct life *l)
{
    const struct k8s_pod *pod = pod_heard(l);
    for (size_t i = 0; i < pod->spec.init_containers.len; i++) {
        const char *name = pod->spec.init_containers.items[i].name;
        const struct oracle_run *r = run_last(known_find(l, name));
        if (r && r->ended_ms >= 0 && r->exit_code != 0 && !oracle_restarts(pod, name, r->exit_code))
            return true;
    }
    for (size_t i = 0; i < pod->spec.containers.len; i++) {
        const char *name = pod->spec.containers.items[i].name;
        const struct oracle_run *r = run_last(known_find(l, name));
        if (!r || r->ended_ms < 0 || oracle_restarts(pod, name, r->exit_code))
            return false;
    }
    return true;
}

/* The last exit of a container other than a sidecar. */
static int64_t work_ended_ms(const struct life *l)
{
    int64_t last_ms = 0;
    bool init;
    for (size_t i = 0; i < l->len; i++) {
        const struct k8s_container *c = spec_find(pod_heard(l), l->containers[i].name, &init);
        const struct oracle_run *r = run_last(&l->containers[i]);
        if (c && r && !is_sidecar(c, init) && r->ended_ms > last_ms)
            last_ms = r->ended_ms;
    }
    return last_ms;
}

/* The earliest time at which the grace period of this run may have begun. A new agent restarts it, unless the pod has
 * left its source. */
static int64_t stop_known_ms(const struct life *l, const struct oracle_run *r)
{
    int64_t since_ms = r->pre_stop_ms >= 0 ? r->pre_stop_ms : r->stop_ms >= 0 ? r->stop_ms : sim_now_ms();
    if (l->knows.stop_heard_ms >= 0 && l->knows.stop_heard_ms < since_ms)
        since_ms = l->knows.stop_heard_ms;
    if (mains_are_done(l) && work_ended_ms(l) < since_ms)
        since_ms = work_ended_ms(l);
    if (!l->sandbox_ready && l->sandbox_lost_ms < since_ms)
        since_ms = l->sandbox_lost_ms;
    int64_t deadline_ms = l->heard_ms + pod_heard(l)->spec.active_deadline_seconds.value * 1000;
    if (deadline_may_be_over(l) && deadline_ms < since_ms)
        since_ms = deadline_ms;
    return since_ms > l->agent_died_ms || l->is_gone ? since_ms : l->agent_died_ms;
}

static void check_grace(const struct life *l, const char *name, const struct oracle_run *r, int64_t grace_ms)
{
    const struct k8s_pod *pod = pod_heard(l);
    struct opt_i64 spec_s = pod->spec.termination_grace_period_seconds;
    int64_t spec_ms = (spec_s.has ? spec_s.value : GRACE_DEFAULT_S) * 1000;
    int64_t told_ms = l->knows.grace_ms >= 0 ? l->knows.grace_ms : spec_ms;
    if (l->evicted_grace_ms >= 0)
        spec_ms = told_ms = l->evicted_grace_ms;
    /* A pod that ended by itself before it was deleted has the grace of its spec. */
    int64_t most_ms = spec_ms > told_ms ? spec_ms : told_ms, least_ms = spec_ms < told_ms ? spec_ms : told_ms;
    if (grace_ms < GRACE_MIN_MS)
        breach(l, name, "a container gets less than the least grace");
    else if (grace_ms + r->hook_took_ms > most_ms + SLACK_MS && grace_ms > GRACE_MIN_MS &&
             (r->pre_stop_ms < 0 || r->pre_stop_ms >= l->knows.grace_heard_ms)) /* else another stop follows at once */
        breach(l, name, "a container gets more grace than it was given");
    else if (grace_ms < least_ms - (sim_now_ms() - stop_known_ms(l, r)) - SLACK_MS)
        breach(l, name, "a container gets less grace than it was given");
}

bool hook_has_time(const struct life *l)
{
    struct opt_i64 grace_s = pod_heard(l)->spec.termination_grace_period_seconds;
    return !grace_s.has || grace_s.value > 0 || !is_wanted(l) || deadline_may_be_over(l);
}

void learn_again(struct life *l, struct oracle_run *r)
{
    if (!r->again)
        r->again = ++l->learnt;
}

void mark_interrupted_runs(struct life *l)
{
    bool init;
    for (size_t i = 0; l->heard && i < l->len; i++) {
        struct oracle_run *r = run_last(&l->containers[i]);
        const struct k8s_container *c = spec_find(pod_heard(l), l->containers[i].name, &init);
        if (c && run_lives(r) && (!str_eq(c->image, r->image) || !l->sandbox_ready))
            r->interrupted = true;
    }
}

void stop_begins(struct life *l, struct oracle_run *r, const struct k8s_container *c)
{
    if (c && !r->start_failed && is_wanted(l) && !str_eq(c->image, r->image))
        learn_again(l, r);
}

static void see_stop_asked(struct life *l, const struct rt_container *rt)
{
    struct oracle_run *r = run_of(known_find(l, rt->name), rt->attempt);
    bool init;
    const struct k8s_container *c = l->heard ? spec_find(pod_heard(l), rt->name, &init) : NULL;
    bool by_itself = l->heard && l->knows.stop_heard_ms < 0 && mains_are_done(l); /* it has promised nobody a time */
    if (r) { /* the hook has had a part of the grace; who is asked again, as the first time failed, has all */
        int64_t since_ms = r->pre_stop_ms > l->knows.grace_heard_ms ? r->pre_stop_ms : l->knows.grace_heard_ms;
        if (mains_are_done(l) && l->knows.stop_heard_ms > since_ms) /* until then it had promised nobody a time */
            since_ms = l->knows.stop_heard_ms;
        r->hook_took_ms = r->pre_stopped && r->stop_ms < 0 && !by_itself ? sim_now_ms() - since_ms : 0;
        if (!r->pre_stopped || r->stop_ms >= 0) /* else it was decided when its hook began */
            stop_begins(l, r, c);
        r->stop_ms = r->stop_ms < 0 ? sim_now_ms() : r->stop_ms;
    }
}

/* It has another part of the processors than it asks for, and wants to be started anew for that. */
static bool is_outgrown(const struct k8s_pod *pod, const struct k8s_container *c, const struct rt_container *rt)
{
    const struct k8s_quantity *cpu = k8s_resource_list_get(&c->resources.requests, "cpu");
    if (!cpu && pod->spec.resources) /* it has the limit of the pod, and asks for that */
        cpu = k8s_resource_list_get(&pod->spec.resources->limits, "cpu");
    return c->resize_policy.len && cpu && rt->resources.cpu_shares != (uint64_t)k8s_quantity_milli(cpu) * 1024 / 1000;
}

static void see_signalled(const struct life *l, const struct rt_container *rt, int64_t grace_ms)
{
    bool init;
    if (!l->heard || restarts_all(pod_heard(l)))
        return;
    const struct k8s_container *c = spec_find(pod_heard(l), rt->name, &init);
    bool lost = !l->sandbox_ready || !str_eq(rt->sandbox_id, l->sandbox_id);
    const struct oracle_run *r = run_of(known_find(l, rt->name), rt->attempt);
    if (is_wanted(l) && !deadline_may_be_over(l) && c && str_eq(c->image, rt->image) && !lost &&
        !is_outgrown(pod_heard(l), c, rt) && !(is_sidecar(c, init) && mains_are_done(l)) && !health_is_bad(r) &&
        !r->again && !r->interrupted && !r->unconfirmed)
        breach(l, rt->name, "a container is stopped without a reason");
    const bool has_visible_hook = c && c->lifecycle && c->lifecycle->pre_stop && !c->lifecycle->pre_stop->sleep;
    if (has_visible_hook && r->pre_stop_ms < 0 && grace_ms > GRACE_MIN_MS)
        breach(l, rt->name, "a container is stopped without its preStop hook");
    /* Once the grace period is over, it has the least grace and waits for nobody. */
    if (c && is_sidecar(c, init) && (!is_wanted(l) || lost) && mains_live(l) && !health_is_bad(r) &&
        grace_ms > GRACE_MIN_MS)
        breach(l, rt->name, "a sidecar is stopped before the main containers have ended");
    check_grace(l, rt->name, r, grace_ms);
}

static void see_ended(struct life *l, const struct rt_fake_fact *fact)
{
    struct oracle_run *r = run_of(known_of(l, fact->container->name), fact->container->attempt);
    if (!r)
        return;
    r->ended_ms = sim_now_ms();
    r->exit_code = fact->container->exit_code;
    r->asked = fact->asked;
}

void oracle_fact(struct oracle *o, const struct rt_fake_fact *fact)
{
    if (!fact->sandbox)
        return;
    struct life *l = life_of(o, fact->sandbox->uid);
    switch (fact->kind) {
    case RT_FAKE_SANDBOX_MADE:
        free(l->sandbox_id);
        l->sandbox_id = xstrdup(fact->sandbox->id);
        l->sandbox_ready = true;
        l->sandboxes++;
        break;
    case RT_FAKE_SANDBOX_ENDED:
    case RT_FAKE_SANDBOX_GONE:
        if (str_eq(l->sandbox_id, fact->sandbox->id) && TAKE(l->sandbox_ready, false))
            l->sandbox_lost_ms = sim_now_ms();
        break;
    case RT_FAKE_CREATED:
        see_created(l, fact->container);
        break;
    case RT_FAKE_START_ASKED:
        see_start_asked(l, fact->container);
        break;
    case RT_FAKE_STARTED:
        see_started(l, fact->container);
        break;
    case RT_FAKE_STOP_ASKED:
        see_stop_asked(l, fact->container);
        break;
    case RT_FAKE_SIGNALLED:
        see_signalled(l, fact->container, fact->grace_ms);
        break;
    case RT_FAKE_ENDED:
        see_ended(l, fact);
        break;
    case RT_FAKE_GONE:
        break;
    }
}
