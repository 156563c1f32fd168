/* SPDX-License-Identifier: Apache-2.0 */
/* What the oracle remembers, and what the agent hears and writes down. */
#include "oracle_private.h"

#include "base/mem.h"

/* ---- memory ---- */

struct oracle *oracle_new(oracle_broke_fn broke, void *user)
{
    struct oracle *o = NEW(struct oracle);
    o->broke = broke;
    o->user = user;
    return o;
}

static void run_done(struct oracle_run *r)
{
    free(r->id);
    free(r->image);
}

static void life_free(struct life *l)
{
    for (size_t i = 0; i < l->len; i++) {
        for (size_t n = 0; n < l->containers[i].len; n++)
            run_done(&l->containers[i].runs[n]);
        free(l->containers[i].runs);
        free(l->containers[i].name);
    }
    k8s_object_unref(l->heard);
    free(l->sandbox_id);
    free(l->containers);
    free(l);
}

struct oracle *oracle_free(struct oracle *o)
{
    const char *uid;
    void *value;
    for (size_t n = 0; o && map_next(&o->lives, &n, &uid, &value);)
        life_free(value);
    if (o)
        map_done(&o->lives);
    free(o);
    return NULL;
}

struct life *life_of(struct oracle *o, const char *uid)
{
    struct life *l = map_get(&o->lives, uid);
    if (l)
        return l;
    l = NEW(struct life);
    l->oracle = o;
    l->evicted_grace_ms = -1;
    l->knows = l->saving = l->saved = (struct memory){ .stop_heard_ms = -1, .grace_ms = -1 };
    (void)map_put(&o->lives, uid, l);
    return l;
}

struct known *known_find(const struct life *l, const char *name)
{
    for (size_t i = 0; l && i < l->len; i++)
        if (str_eq(l->containers[i].name, name))
            return &l->containers[i];
    return NULL;
}

struct known *known_of(struct life *l, const char *name)
{
    struct known *c = known_find(l, name);
    if (c)
        return c;
    l->containers = xgrow(l->containers, &l->cap, l->len + 1, sizeof(*l->containers));
    c = &l->containers[l->len++];
    *c = (struct known){ .name = xstrdup(name) };
    return c;
}

const struct oracle_run *oracle_run(const struct oracle *o, const char *uid, const char *container, size_t n)
{
    const struct known *c = known_find(map_get(&o->lives, uid), container);
    return c && n < c->len ? &c->runs[n] : NULL;
}

struct oracle_run *run_last(const struct known *c)
{
    return c && c->len ? &c->runs[c->len - 1] : NULL;
}

struct oracle_run *run_of(const struct known *c, uint32_t attempt)
{
    for (size_t i = c ? c->len : 0; i-- > 0;)
        if (c->runs[i].attempt == attempt)
            return &c->runs[i];
    return NULL;
}

bool run_lives(const struct oracle_run *r)
{
    return r && r->started_ms >= 0 && r->ended_ms < 0;
}

const struct k8s_pod *pod_heard(const struct life *l)
{
    return K8S_OBJECT_AS(l->heard, k8s_pod);
}

bool runs_from_old_record(const struct life *l)
{
    return l->knows.rolled_back && sim_now_ms() >= l->power_cut_ms + FIRST_LIST_WAIT_MS;
}

void breach(const struct life *l, const char *container, const char *what)
{
    static const struct k8s_pod nobody = { .metadata = { .name = "?" } };
    l->oracle->broke(l->oracle->user, l->heard ? pod_heard(l) : &nobody, container, what);
}

/* ---- hearing ---- */

bool oracle_is_over(const char *phase)
{
    return str_eq(phase, "Succeeded") || str_eq(phase, "Failed");
}

/* Who has asked for another image, and then for the old one again, need not wait as before. */
static void see_images(struct life *l, const struct k8s_pod *now)
{
    bool init;
    for (size_t i = 0; i < l->len; i++) {
        struct known *c = &l->containers[i];
        const struct k8s_container *was = spec_find(pod_heard(l), c->name, &init), *is = spec_find(now, c->name, &init);
        if (was && is && !str_eq(was->image, is->image)) {
            c->wait = c->saving = c->saved = (struct wait){ .ms = 0 };
            c->changed = true;
        }
    }
}

/* What was made again, or was due, before a new agent heard of its pod waits anew. */
static void see_first_word(struct life *l)
{
    for (size_t i = 0; i < l->len; i++) {
        struct known *c = &l->containers[i];
        const struct oracle_run *r = run_last(c);
        if (r && (r->created_ms >= l->unheard_ms || r->again ||
                  (r->ended_ms >= 0 && sim_now_ms() >= r->ended_ms + wait_needed_ms(&c->wait, r, r->image))))
            c->wait = c->saving = c->saved = (struct wait){ .ms = 0 };
    }
    l->unheard_ms = 0;
}

void oracle_hears(struct oracle *o, struct k8s_object *object)
{
    struct life *l = life_of(o, k8s_object_metadata(object)->uid);
    if (!l->heard)
        l->heard_ms = sim_now_ms();
    if (l->unheard_ms)
        see_first_word(l);
    l->knows.rolled_back = false;
    if (l->heard)
        see_images(l, K8S_OBJECT_AS(object, k8s_pod));
    k8s_object_unref(l->heard);
    l->heard = k8s_object_ref(object);
    l->knows.over = l->knows.over || oracle_is_over(pod_heard(l)->status.phase);
    int64_t grace_ms = k8s_object_metadata(object)->deletion_grace_period_seconds.value * 1000;
    if (k8s_object_metadata(object)->deletion_timestamp.has && l->knows.grace_ms != grace_ms) {
        l->knows.grace_ms = grace_ms;
        l->knows.grace_heard_ms = sim_now_ms();
    }
    if (k8s_object_metadata(object)->deletion_timestamp.has && l->knows.stop_heard_ms < 0)
        l->knows.stop_heard_ms = sim_now_ms();
}

void oracle_hears_gone(struct oracle *o, const char *uid)
{
    struct life *l = life_of(o, uid);
    l->knows.rolled_back = false;
    l->is_gone = true;
    if (l->knows.stop_heard_ms < 0)
        l->knows.stop_heard_ms = sim_now_ms();
}

void oracle_evicts(struct oracle *o, const char *uid, int64_t grace_ms)
{
    life_of(o, uid)->evicted_grace_ms = grace_ms;
}

void oracle_save_begins(struct oracle *o, const char *uid)
{
    struct life *l = life_of(o, uid);
    mark_interrupted_runs(l);
    l->saving = l->knows;
    l->saving_learnt = l->learnt;
    l->is_saving = true;
    for (size_t i = 0; i < l->len; i++)
        l->containers[i].saving = l->containers[i].wait;
}

void oracle_save_ends(struct oracle *o, const char *uid)
{
    struct life *l = life_of(o, uid);
    l->saved = l->saving;
    l->saved_learnt = l->saving_learnt;
    for (size_t i = 0; i < l->len; i++)
        l->containers[i].saved = l->containers[i].saving;
}

void oracle_save_is_told(struct oracle *o, const char *uid, bool failed)
{
    struct life *l = life_of(o, uid);
    l->disk_fails = failed;
    l->is_saving = false;
}

static void run_forget(const struct life *l, struct oracle_run *r)
{
    if (r->again > l->saved_learnt)
        r->again = 0;
    r->pre_stopped = false;
    for (int kind = 0; kind < PROBE_KIND_NR; kind++) {
        r->probes[kind].in_a_row = 0;
        r->probes[kind].probed = false;
        r->probes[kind].succeeded = false;
        r->probes[kind].ignored = 0;
        r->probes[kind].verdict = PROBE_UNDECIDED;
    }
}

void oracle_rebooted(struct oracle *o)
{
    const char *uid;
    void *value;
    for (size_t n = 0; map_next(&o->lives, &n, &uid, &value);) {
        struct life *l = value;
        for (struct known *c = l->containers; c && c < l->containers + l->len; c++)
            c->wait = c->saving = c->saved = (struct wait){ .ms = 0 };
    }
}

void oracle_power_cut(struct oracle *o)
{
    const char *uid;
    void *value;
    oracle_rebooted(o);
    for (size_t n = 0; map_next(&o->lives, &n, &uid, &value);) {
        struct life *l = value;
        l->forgot = true;
        l->power_cut_ms = sim_now_ms();
        if (l->is_saving || l->disk_fails)
            oracle_rolled_back(o, uid);
        for (size_t i = 0; i < l->len; i++)
            for (size_t k = 0; k < l->containers[i].len; k++)
                l->containers[i].runs[k].end_lost = !l->containers[i].runs[k].end_reported;
    }
}

void oracle_rolled_back(struct oracle *o, const char *uid)
{
    struct life *l = life_of(o, uid);
    l->knows.rolled_back = l->saved.rolled_back = true;
}

void oracle_agent_died(struct oracle *o)
{
    const char *uid;
    void *value;
    for (size_t n = 0; map_next(&o->lives, &n, &uid, &value);) {
        struct life *l = value;
        l->knows = l->saved;
        l->agent_died_ms = sim_now_ms();
        l->unheard_ms = sim_now_ms();
        l->forgot = l->forgot || l->is_saving || l->disk_fails;
        for (size_t i = 0; i < l->len; i++) {
            struct known *c = &l->containers[i];
            c->wait = c->changed ? (struct wait){ .ms = 0 } : c->saved;
            if (c->len)
                run_forget(l, run_last(c));
        }
    }
}
