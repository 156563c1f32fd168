/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy.c - commits the NetworkPolicy tables, as a difference if the kernel's content is known, and otherwise whole.
 *
 * Each partition has its own queue of differences. Those of the larger classes pause between their steps, which leaves
 * the lock of nftables and the CPU to others. A whole table waits for all queues, and then uses the first.
 *
 * Replacing a table is not atomic for a packet in flight: it can pass the new hook before the commit and the old one
 * after it, and find both empty. A standby copy therefore filters while an existing table is replaced.
 */
#include "network/policy.h"

#include <errno.h>
#include <linux/netfilter.h>

#include "base/backoff.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "pods/network_internal.h"
#include "policy/kernel/commit.h"
#include "policy/kernel/counter.h"
#include "policy/kernel/queue.h"
#include "policy/kernel/rules.h"

#define STANDBY_SUFFIX "-standby"

static const unsigned pause_factors[RT_POLICY_CLASS_NR] = { [RT_POLICY_MEDIUM] = 1, [RT_POLICY_LARGE] = 2 };

struct partition_queue {
    struct rt_policy *policy;
    struct rt_policy_partition *partition;
    struct policy_queue queue;
};

struct rt_policy {
    struct rt_network *network;
    struct rt_policy_table *table;
    char *name, *standby_name;
    rt_network_changed_fn changed;
    void *user;

    bool has_table, is_inherited;
    bool is_outdated; /* The kernel's content is unknown, so a difference will not do. */
    bool was_changed; /* Another program has changed the tables since the last whole commit began. */
    bool is_in_whole_commit, is_deleting;
    char *error;
    unsigned failures;
    bool is_overloaded;
    struct backoff backoff;
    struct loop_timer retry;

    struct policy_counter dropped;
    struct nft_watch watch;
    struct partition_queue queues[RT_POLICY_CLASS_NR];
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

        for (char **set = sets; *set; set++) {
            if (str_has_suffix(*set, addresses[i].len == 4 ? "-v4" : "-v6")) {
                if (nft_list_elements(NFPROTO_INET, p->name, *set, policy_on_element, &search, &err) < 0 ||
                    search.is_found)
                    return false;
            }
        }
    }
    return true;
}

/* A commit in progress may have come before the change, so it does not count. */
static void policy_on_table_changed(struct nft_watch *w)
{
    struct rt_policy *p = container_of(w, struct rt_policy, watch);

    p->is_outdated = p->was_changed = true;
    p->is_inherited = false;
    if (!p->is_in_whole_commit && policy_find_table(p, &(struct err)ERR_INIT) < 0)
        p->has_table = true; /* It may exist. */
    policy_counter_rebase(&p->dropped, p->name);
    p->changed(p->user);
}

/* The watch also runs without a table, because a saved firewall can bring one back. */
static int policy_watch_table(struct rt_policy *p, struct err *err)
{
    const struct nft_watch_opts opts = { .tables = { p->name, p->standby_name },
                                         .on_changed = policy_on_table_changed };

    return nft_watch_start(&p->watch, p->network->loop, &opts, err);
}

/* ---- The end of a commit ---- */

static void policy_record_failure(struct rt_policy *p, const struct err *err)
{
    free(p->error);
    p->error = xstrdup(err->msg);
    p->failures++;
    p->is_overloaded = err->code == -ETIMEDOUT || err->code == -E2BIG;
    loop_timer_start(&p->retry, backoff_next_ms(&p->backoff, 0));
}

static void policy_end_whole_commit(struct rt_policy *p, const struct err *err)
{
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        policy_partition_end_commit(p->queues[c].partition, !err);
    p->is_in_whole_commit = false;
    p->is_outdated = err || p->was_changed;
    if (p->is_outdated)
        policy_counter_rebase(&p->dropped, p->name);
    else
        policy_counter_restart(&p->dropped);
    if (err) {
        policy_record_failure(p, err);
        return;
    }
    free(TAKE_PTR(p->error));
    backoff_reset(&p->backoff);
    p->failures = 0;
    p->is_overloaded = false;
    p->is_inherited = false;
}

static void policy_check_whole_commit(struct rt_policy *p, const struct err *err)
{
    struct err check = ERR_INIT;

    if (policy_find_table(p, &check) < 0)
        p->has_table = true; /* It may exist. */
    else if (!p->has_table && !p->is_deleting)
        (void)err_set(&check, -ENOENT, "another program has removed the nftables table %s", p->name);
    if (!err && check.code)
        err = &check;
    policy_end_whole_commit(p, err);
}

/* After a failure over netlink, nft replaces the table at once, and reports any error that persists. */
static void policy_end_difference(struct partition_queue *q, const struct err *err)
{
    struct rt_policy *p = q->policy;

    policy_partition_end_commit(q->partition, !err);
    if (!err)
        return;
    p->is_outdated = true;
    if (q->queue.is_in_nft)
        policy_record_failure(p, err);
}

static void policy_on_queue_done(struct policy_queue *queue, const struct err *err)
{
    struct partition_queue *q = container_of(queue, struct partition_queue, queue);
    struct rt_policy *p = q->policy;

    if (p->is_in_whole_commit)
        policy_check_whole_commit(p, err);
    else if (queue->is_cancelled && !err)
        policy_partition_end_commit(q->partition, false);
    else
        policy_end_difference(q, err);
    p->changed(p->user);
}

/* ---- Whole tables ---- */

static void write_partitions(const struct rt_policy *p, const char *name, enum rt_policy_class first,
                             enum rt_policy_class last, struct buf *out)
{
    for (enum rt_policy_class c = first; c <= last; c++)
        policy_write_partition(p->queues[c].partition, name, out);
}

static void plan_replacement(const struct rt_policy *p, struct policy_steps *steps)
{
    const char *const names[] = { p->standby_name, p->name };
    struct buf text = BUF_TEXT;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        policy_write_base(p->table, names[i], rt_network_pod_links(p->network), &text);
        write_partitions(p, names[i], RT_POLICY_SMALL, RT_POLICY_LARGE, &text);
        policy_steps_add_text(steps, &text, 1);
    }
    policy_write_deletion(p->table, p->standby_name, &text);
    policy_steps_add_text(steps, &text, 1);
}

/* Small namespaces come first. The others follow as differences, unless they have lost their rules. A standby table may
 * be all that filters until then. */
static void plan_creation(const struct rt_policy *p, struct policy_steps *steps)
{
    struct buf text = BUF_TEXT;

    policy_write_base(p->table, p->name, rt_network_pod_links(p->network), &text);
    write_partitions(p, p->name, RT_POLICY_SMALL, RT_POLICY_SMALL, &text);
    if (p->is_outdated) {
        AUTO(buf_done) struct buf rest = BUF_TEXT;

        write_partitions(p, p->name, RT_POLICY_MEDIUM, RT_POLICY_LARGE, &rest);
        if (rest.len)
            policy_steps_add_text(steps, &text, 1);
        buf_puts(&text, buf_str(&rest));
    }
    policy_write_deletion(p->table, p->standby_name, &text);
    policy_steps_add_text(steps, &text, 1);
}

static void plan_deletion(const struct rt_policy *p, struct policy_steps *steps)
{
    struct buf text = BUF_TEXT;

    policy_write_deletion(p->table, p->standby_name, &text);
    policy_write_deletion(p->table, p->name, &text);
    policy_steps_add_text(steps, &text, 1);
}

static int check_sizes(const struct policy_steps *steps, struct err *err)
{
    const struct policy_step *step;

    list_each(step, &steps->list, struct policy_step, node)
        if (step->text.len > LIMIT_NFT_BYTES)
            return err_set(err, -E2BIG, "the rules are too large");
    return 0;
}

static void policy_commit_whole(struct rt_policy *p)
{
    struct policy_queue *queue = &p->queues[RT_POLICY_SMALL].queue;
    const bool may_have_tables = p->has_table || p->was_changed || p->error;
    struct err err = ERR_INIT;

    policy_counter_update(&p->dropped, p->name);
    p->is_deleting = policy_table_is_empty(p->table);
    p->was_changed = false;
    queue->steps.max_weight = 0;
    if (p->is_deleting && may_have_tables)
        plan_deletion(p, &queue->steps);
    else if (!p->is_deleting && p->has_table)
        plan_replacement(p, &queue->steps);
    else if (!p->is_deleting)
        plan_creation(p, &queue->steps);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        if (c == RT_POLICY_SMALL || p->is_outdated || p->is_deleting)
            policy_partition_begin_commit(p->queues[c].partition);

    if (list_empty(&queue->steps.list)) {
        policy_end_whole_commit(p, NULL);
    } else if (check_sizes(&queue->steps, &err) < 0) {
        policy_steps_clear(&queue->steps);
        policy_end_whole_commit(p, &err);
    } else {
        p->is_in_whole_commit = true;
        policy_queue_start(queue, 0);
    }
}

/* ---- Differences ---- */

static void policy_commit_difference(struct partition_queue *q)
{
    if (q->queue.is_running || !policy_partition_has_changes(q->partition))
        return;
    policy_add_changes(q->partition, &q->queue.steps);
    policy_partition_begin_commit(q->partition);
    if (!list_empty(&q->queue.steps.list)) {
        policy_queue_start(&q->queue, pause_factors[q->partition->class_]);
        return;
    }
    policy_partition_end_commit(q->partition, true);
    q->policy->changed(q->policy->user);
}

static void policy_cancel_differences(struct rt_policy *p)
{
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++) {
        policy_queue_cancel(&p->queues[c].queue);
        if (!p->queues[c].queue.is_running)
            policy_partition_end_commit(p->queues[c].partition, false);
    }
}

/* ---- The interface ---- */

void rt_policy_commit(struct rt_policy *p)
{
    bool is_running = false;
    bool has_changes = false;

    if (p->is_in_whole_commit || loop_timer_running(&p->retry))
        return;
    if (p->is_outdated)
        policy_cancel_differences(p);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++) {
        is_running |= p->queues[c].queue.is_running;
        has_changes |= policy_partition_has_changes(p->queues[c].partition);
    }
    const bool must_create = !p->has_table && has_changes;
    const bool must_delete = p->has_table && policy_table_is_empty(p->table);

    const bool needs_whole_table = p->is_outdated || must_create || must_delete;
    if (!is_running && needs_whole_table) {
        policy_commit_whole(p);
        return;
    }
    for (enum rt_policy_class c = 0; !p->is_outdated && c < RT_POLICY_CLASS_NR; c++)
        policy_commit_difference(&p->queues[c]);
}

struct rt_policy_generation rt_policy_generation(const struct rt_policy *p, unsigned classes)
{
    struct rt_policy_generation generation = { .of = { 0 } };

    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        if (classes & (1U << c))
            generation.of[c] = rt_policy_partition_generation(p->queues[c].partition);
    return generation;
}

bool rt_policy_is_installed(const struct rt_policy *p, struct rt_policy_generation generation)
{
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        if (!rt_policy_partition_is_installed(p->queues[c].partition, generation.of[c]))
            return false;
    return !p->is_outdated;
}

struct rt_policy_status rt_policy_status(const struct rt_policy *p)
{
    return (struct rt_policy_status){ .has_table = p->has_table || p->is_in_whole_commit,
                                      .is_inherited = p->is_inherited,
                                      .awaits_whole_commit = p->is_outdated && !p->is_in_whole_commit,
                                      .error = p->error,
                                      .failures = p->failures,
                                      .is_overloaded = p->is_overloaded };
}

/* During a whole commit, a reading could be that of the old table or of the new one. */
uint64_t rt_policy_dropped_packets(struct rt_policy *p)
{
    if (p->has_table && !p->is_in_whole_commit)
        policy_counter_update(&p->dropped, p->name);
    return p->dropped.total;
}

const char *rt_policy_link(const struct rt_policy *p, const char *sandbox_id)
{
    const struct network_record *r = network_record_get(&p->network->records, sandbox_id);

    return r ? r->link : NULL;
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
                             .dropped.socket = -1,
                             .backoff = { .first_ms = 50, .max_ms = 10000 } };
    table->is_routed = network_has_transit(n);
    p->standby_name = xasprintf("%s" STANDBY_SUFFIX, p->name);
    loop_timer_init(&p->retry, n->loop, "policy rules", policy_on_retry);
    const struct policy_queue_opts queue_opts = { .loop = n->loop,
                                                  .table = p->name,
                                                  .program = n->bridge.nft.program,
                                                  .watch = &p->watch,
                                                  .done = policy_on_queue_done };

    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++) {
        p->queues[c].policy = p;
        p->queues[c].partition = rt_policy_table_partition(table, c);
        policy_queue_init(&p->queues[c].queue, &queue_opts);
        if (c != RT_POLICY_SMALL)
            p->queues[c].queue.yields_to = &p->queues[RT_POLICY_SMALL].queue;
    }
    if (policy_watch_table(p, err) < 0 || policy_find_table(p, err) < 0) {
        rt_policy_free(p);
        return err->code;
    }
    p->is_outdated = p->has_table;
    if (p->has_table)
        policy_counter_rebase(&p->dropped, p->name);
    p->is_inherited = p->has_table && !nft_chain_is_empty(NFPROTO_INET, p->name, POLICY_WATCHED_CHAIN);
    *ret = p;
    return 0;
}

struct rt_policy *rt_policy_free(struct rt_policy *p)
{
    if (!p)
        return NULL;
    loop_timer_stop(&p->retry);
    nft_watch_stop(&p->watch);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        policy_queue_done(&p->queues[c].queue);
    policy_counter_done(&p->dropped);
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
    if (found) {
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
            int r = nft_delete_table(NFPROTO_BRIDGE, names[i]);

            if (r == 0)
                r = nft_delete_table(NFPROTO_INET, names[i]);
            if (r < 0)
                return err_errno(err, -r, "delete the nftables table %s", names[i]);
        }
    }
    return 0;
}
