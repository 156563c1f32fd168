/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy.c - commits the NetworkPolicy tables, as a difference if the kernel's content is known, and otherwise whole.
 *
 * Replacing a table is not atomic for a packet in flight: it can pass the new hook before the commit and the old one
 * after it, and find both empty. A standby copy therefore filters while an existing table is replaced.
 */
#include "network/policy.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "network_internal.h"
#include "nft_transaction.h"
#include "policy_internal.h"

#define STANDBY_SUFFIX "-standby"

enum { COMMIT_STEPS_MAX = 3 };

struct rt_policy {
    struct rt_network *network;
    struct rt_policy_table *table;
    char *name, *standby_name;
    rt_network_changed_fn changed;
    void *user;

    bool has_table, is_inherited;
    bool is_outdated;            /* The kernel's content is unknown, so a difference will not do. */
    bool was_changed;            /* Another program has changed the tables since the last commit began. */
    uint64_t started, installed; /* generations */
    char *error;
    struct backoff backoff;
    struct loop_timer retry;

    int socket; /* -1 before the first change of elements, and while a job has it */
    struct elements_job *job;
    struct nft_watch watch;
    struct nft_runner runner;
    struct nft_batch batch;
    char *steps[COMMIT_STEPS_MAX]; /* the input for each run of nft in the current commit */
    size_t steps_len, next_step;   /* steps_len is 0 between commits. */
    bool is_deleting;
};

struct elements_job {
    struct work work;
    struct rt_policy *policy; /* NULL if that has been freed */
    struct nft_transaction inet, bridge;
    int socket;
};

/* ---- The kernel's state ---- */

static void policy_on_object(void *user, enum nft_object_kind kind, const char *name)
{
    (void)kind;
    (void)name;
    *(bool *)user = true;
}

static int policy_find_table(struct rt_policy *p, struct err *err)
{
    bool found = false;

    if (nft_list_objects(NFPROTO_INET, p->name, policy_on_object, &found, err) < 0)
        return err->code;
    p->has_table = found;
    p->is_inherited &= found;
    return 0;
}

struct address_search {
    const struct ip_address *address;
    bool is_found;
};

static void policy_on_set(void *user, enum nft_object_kind kind, const char *name)
{
    if (kind == NFT_KIND_SET)
        strv_push(user, name);
}

static void policy_on_element(void *user, const struct nft_set_element *e)
{
    struct address_search *s = user;

    s->is_found |= e->key_len >= s->address->len && memcmp(e->key, s->address->bytes, s->address->len) == 0;
}

bool rt_policy_lacks_addresses(const struct rt_policy *p, const struct ip_address *addresses, size_t len)
{
    AUTO(strv_free) char **sets = strv_new();
    struct err err = ERR_INIT;

    if (nft_list_objects(NFPROTO_INET, p->name, policy_on_set, &sets, &err) < 0)
        return false;
    for (size_t i = 0; i < len; i++) {
        struct address_search search = { .address = &addresses[i] };

        for (char **set = sets; *set; set++)
            if (str_has_suffix(*set, addresses[i].len == 4 ? "-v4" : "-v6") &&
                (nft_list_elements(NFPROTO_INET, p->name, *set, policy_on_element, &search, &err) < 0 ||
                 search.is_found))
                return false;
    }
    return true;
}

/* A commit in progress may have come before the change, so it does not count. */
static void policy_on_table_changed(struct nft_watch *w)
{
    struct rt_policy *p = container_of(w, struct rt_policy, watch);

    p->is_outdated = p->was_changed = true;
    p->is_inherited = false;
    if (!p->steps_len && policy_find_table(p, &(struct err)ERR_INIT) < 0)
        p->has_table = true; /* It may exist. */
    p->changed(p->user);
}

/* The watch also runs without a table, because a saved firewall can bring one back. */
static int policy_watch_table(struct rt_policy *p, struct err *err)
{
    const struct nft_watch_opts opts = { .tables = { p->name, p->standby_name },
                                         .on_changed = policy_on_table_changed };

    return nft_watch_start(&p->watch, p->network->loop, &opts, err);
}

/* ---- Commits through nft ---- */

static void policy_drop_steps(struct rt_policy *p)
{
    for (size_t i = 0; i < COMMIT_STEPS_MAX; i++)
        free(TAKE_PTR(p->steps[i]));
    p->steps_len = p->next_step = 0;
}

static void policy_end_commit(struct rt_policy *p, const struct err *err)
{
    policy_drop_steps(p);
    free(TAKE_PTR(p->error));
    p->is_outdated = err || p->was_changed;
    if (err) {
        p->error = xstrdup(err->msg);
        loop_timer_start(&p->retry, backoff_next_ms(&p->backoff, 0));
        return;
    }
    backoff_reset(&p->backoff);
    p->installed = p->started;
    p->is_inherited = false;
}

static void policy_run_step(struct rt_policy *p);

static void policy_on_step(struct nft_batch *b, const struct err *err)
{
    struct rt_policy *p = container_of(b, struct rt_policy, batch);
    struct err check = ERR_INIT;

    if (!err && p->next_step < p->steps_len) {
        policy_run_step(p);
        return;
    }
    if (policy_find_table(p, &check) < 0)
        p->has_table = true; /* It may exist. */
    else if (!p->has_table && !p->is_deleting)
        (void)err_set(&check, -ENOENT, "another program has removed the nftables table %s", p->name);
    policy_end_commit(p, err ? err : check.code ? &check : NULL);
    p->changed(p->user);
}

static void policy_run_step(struct rt_policy *p)
{
    const size_t step = p->next_step++;

    nft_run(&p->runner, &p->batch, TAKE_PTR(p->steps[step]), policy_on_step);
}

static void policy_plan_steps(struct rt_policy *p)
{
    const char *bridge = p->network->bridge.name;
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (p->is_deleting) {
        policy_table_write_deletion(p->standby_name, &text);
        policy_table_write_deletion(p->name, &text);
    } else if (!p->has_table) {
        policy_table_write_deletion(p->standby_name, &text);
        policy_table_write(p->table, p->name, bridge, &text);
    } else if (p->is_outdated) {
        policy_table_write(p->table, p->standby_name, bridge, &text);
        p->steps[p->steps_len++] = buf_take(&text);
        policy_table_write(p->table, p->name, bridge, &text);
        p->steps[p->steps_len++] = buf_take(&text);
        policy_table_write_deletion(p->standby_name, &text);
    } else {
        policy_table_write_changes(p->table, p->name, &text);
    }
    p->steps[p->steps_len++] = buf_take(&text);
}

static void policy_commit_with_nft(struct rt_policy *p)
{
    struct err err = ERR_INIT;

    policy_plan_steps(p);
    if (strlen(p->steps[0]) > LIMIT_NFT_BYTES)
        (void)err_set(&err, -E2BIG, "the rules are too large");
    if (err.code)
        policy_end_commit(p, &err);
    else
        policy_run_step(p);
}

/* ---- Commits of elements. They block while any other commit on the machine is in progress. ---- */

static int elements_job_run(void *request, struct err *err)
{
    struct elements_job *job = request;

    if (job->socket < 0)
        job->socket = nft_socket_open(err);
    if (job->socket < 0 || nft_transaction_commit(&job->inet, job->socket, err) < 0)
        return err->code;
    return nft_transaction_commit(&job->bridge, job->socket, err);
}

/* After a failure, nft replaces the table and reports any error that persists. */
static void elements_job_done(void *user, const struct err *err)
{
    struct elements_job *job = user;
    struct rt_policy *p = job->policy;
    AUTO(close) int fd = job->socket;

    nft_transaction_done(&job->inet);
    nft_transaction_done(&job->bridge);
    if (!p)
        return;
    p->job = NULL;
    p->socket = TAKE_FD(fd);
    p->is_outdated |= err != NULL;
    if (!p->is_outdated)
        policy_end_commit(p, NULL);
    p->changed(p->user);
}

/* Returns false if nft must do it. */
static bool policy_commit_elements(struct rt_policy *p)
{
    struct nft_transaction inet = NFT_TRANSACTION_INIT(NFPROTO_INET, p->name);
    struct nft_transaction bridge = NFT_TRANSACTION_INIT(NFPROTO_BRIDGE, p->name);

    if (p->is_outdated || !policy_table_encode_changes(p->table, &inet, &bridge))
        return false;
    struct elements_job *job = p->job = work_new(sizeof(*job));

    inet.table = bridge.table = arena_strdup(job->work.arena, p->name);
    job->policy = p;
    job->inet = inet;
    job->bridge = bridge;
    job->socket = TAKE_FD(p->socket);
    work_start(&job->work, p->network->loop, WORKER_RUNTIME, elements_job_run, elements_job_done, job);
    return true;
}

/* ---- The interface ---- */

void rt_policy_commit(struct rt_policy *p)
{
    if (p->steps_len || p->job || loop_timer_running(&p->retry) ||
        !(p->is_outdated || policy_table_has_changes(p->table)))
        return;
    p->started++;
    p->is_deleting = policy_table_is_empty(p->table);
    const bool may_have_tables = p->has_table || p->was_changed || p->error;

    p->was_changed = false;
    if (p->is_deleting && !may_have_tables)
        policy_end_commit(p, NULL);
    else if (!policy_commit_elements(p))
        policy_commit_with_nft(p);
    policy_table_mark_committed(p->table);
}

uint64_t rt_policy_generation(const struct rt_policy *p)
{
    return p->started + policy_table_has_changes(p->table);
}

/* A generation whose changes were undone is never committed. */
bool rt_policy_is_installed(const struct rt_policy *p, uint64_t generation)
{
    return !p->is_outdated && (p->installed >= generation || p->installed == rt_policy_generation(p));
}

struct rt_policy_status rt_policy_status(const struct rt_policy *p)
{
    return (struct rt_policy_status){ .has_table = p->has_table || p->steps_len,
                                      .is_inherited = p->is_inherited,
                                      .error = p->error };
}

const char *rt_policy_link(const struct rt_policy *p, const char *sandbox_id)
{
    const struct network_record *r = network_record_get(&p->network->records, sandbox_id);

    return r && str_eq(r->mode, network_bridge.name) ? r->link : NULL;
}

static void policy_on_retry(struct loop_timer *t)
{
    struct rt_policy *p = container_of(t, struct rt_policy, retry);

    p->changed(p->user);
}

int rt_policy_new(struct rt_network *n, struct rt_policy_table *table, rt_network_changed_fn changed, void *user,
                  struct rt_policy **ret, struct err *err)
{
    struct rt_policy *p = NEW(struct rt_policy);

    *p = (struct rt_policy){ .network = n,
                             .table = table,
                             .name = xasprintf("%s" RT_NETWORK_POLICIES_TABLE, n->bridge.table),
                             .changed = changed,
                             .user = user,
                             .started = 1,
                             .installed = 1,
                             .backoff = { .first_ms = 50, .max_ms = 10000 },
                             .socket = -1 };
    p->standby_name = xasprintf("%s" STANDBY_SUFFIX, p->name);
    loop_timer_init(&p->retry, n->loop, "policy rules", policy_on_retry);
    nft_runner_init(&p->runner, n->loop, n->bridge.nft.program, &p->watch);
    if (policy_watch_table(p, err) < 0 || policy_find_table(p, err) < 0) {
        rt_policy_free(p);
        return err->code;
    }
    p->is_outdated = p->has_table;
    p->is_inherited = p->has_table && !nft_chain_is_empty(NFPROTO_INET, p->name, POLICY_WATCHED_CHAIN);
    *ret = p;
    return 0;
}

struct rt_policy *rt_policy_free(struct rt_policy *p)
{
    if (!p)
        return NULL;
    if (p->job)
        p->job->policy = NULL;
    loop_timer_stop(&p->retry);
    nft_watch_stop(&p->watch);
    nft_runner_done(&p->runner);
    policy_drop_steps(p);
    if (p->socket >= 0)
        (void)close(p->socket);
    free(p->batch.text);
    free(p->error);
    free(p->name);
    free(p->standby_name);
    free(p);
    return NULL;
}

/* The main inet table goes last, so the others can exist only while it does. */
int rt_policy_uninstall(const struct rt_network *n, struct err *err)
{
    AUTO(free) char *name = xasprintf("%s" RT_NETWORK_POLICIES_TABLE, n->bridge.table);
    AUTO(free) char *standby = xasprintf("%s" STANDBY_SUFFIX, name);
    const char *const names[] = { standby, name };
    bool found = false;

    if (nft_list_objects(NFPROTO_INET, name, policy_on_object, &found, err) < 0)
        return err->code;
    for (size_t i = 0; found && i < ARRAY_LEN(names); i++) {
        int r = nft_delete_table(NFPROTO_BRIDGE, names[i]);

        if (r == 0)
            r = nft_delete_table(NFPROTO_INET, names[i]);
        if (r < 0)
            return err_errno(err, -r, "delete the nftables table %s", names[i]);
    }
    return 0;
}
