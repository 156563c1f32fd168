/* SPDX-License-Identifier: Apache-2.0 */
/*
 * services.c - applies the changes of services/table.h, one at a time.
 *
 *   read the table ─▶ define the hooks (nft) ─▶ define new chains (nft) ─▶ commit elements ─▶ delete stale UDP flows
 *
 * The last three steps repeat for each change. The first two run at the start, after any failure, when another program
 * has changed the table, and once an hour if the table cannot be watched. No change is applied while the table is read,
 * and the kernel's time for listing a set grows with the square of its size.
 */
#include "network/services.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/netfilter.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/fiber.h"
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/metrics.h"
#include "base/pass.h"
#include "base/str.h"
#include "kernel/nft.h"
#include "services/kernel/rules.h"
#include "services/kernel/table.h"

enum { RETRY_FIRST_MS = 100, RETRY_MAX_MS = 10000, SILENT_FAILURES = 2, RESYNC_MS = 3600 * 1000 };
enum { ADOPTIONS_PER_ROUND = 16384 };

struct listed_element {
    struct service_key key;
    struct service_element element;
};

struct rt_services {
    struct loop *loop;
    struct arena *arena; /* for the strings of config */
    struct rt_services_config config;
    struct service_table table;
    struct pass pass;
    struct backoff retry;
    int64_t retry_boot_ms;
    int64_t resync_boot_ms; /* The table is read again at this time. INT64_MAX: never. */
    bool busy;
    struct fiber_group step; /* Its fiber is cancelled when this object is freed. */
    uint64_t failures;
    int socket;
    int counter_socket;
    struct nft_runner runner;
    struct nft_watch watch;
    struct service_change change;
};

struct services_job { /* It borrows nothing, because the services may be freed while a worker has it. */
    char *table;
    struct nft_transaction transaction;
    struct conntrack_flows flows;
    int socket;
    /* The rest is for reading the table. */
    struct buf names[2]; /* by enum nft_object_kind; each name ends with a NUL */
    struct service_set set;
    bool set_has_unknown_element;
    struct listed_element *elements;
    size_t len, cap;
};

#define names_each(name, names) for (const char *name = buf_str(names); *(name); (name) += strlen(name) + 1)

static void services_drop_change(struct rt_services *s)
{
    buf_done(&s->change.commands);
    nft_transaction_done(&s->change.transaction);
    conntrack_flows_done(&s->change.flows);
}

/* A failure that has been reported ends only with on_sync(). */
static void services_report_progress(const struct rt_services *s)
{
    if (s->config.on_progress && s->retry.failures <= SILENT_FAILURES && service_table_has_caught_up(&s->table))
        s->config.on_progress(s->config.user);
}

/* A single failure usually means that someone has changed the table, which the retry repairs. */
static void services_end_step(struct rt_services *s, const struct err *err)
{
    services_drop_change(s);
    s->busy = false;
    pass_schedule(&s->pass);
    if (!err) {
        services_report_progress(s);
        return;
    }
    s->failures++;
    s->resync_boot_ms = 0;
    s->retry_boot_ms = clock_boot_ms() + backoff_next_ms(&s->retry, 0);
    if (s->table.complete && s->retry.failures > SILENT_FAILURES)
        s->config.on_sync(s->config.user, err);
}

/* ---- a worker's job ---- */

static void services_job_done(struct services_job *job)
{
    cleanup_close(&job->socket);
    nft_transaction_done(&job->transaction);
    conntrack_flows_done(&job->flows);
    buf_done(&job->names[NFT_KIND_SET]);
    buf_done(&job->names[NFT_KIND_CHAIN]);
    free(job->elements);
    free(job->table);
}
DEFINE_CLEANUP_DONE(struct services_job, services_job_done)

/* Takes the socket, and the transaction and the flows of the current change. */
static struct services_job services_prepare_job(struct rt_services *s)
{
    const struct nft_transaction empty = NFT_TRANSACTION_INIT(NFPROTO_INET, s->config.table);
    struct services_job job = { .table = xstrdup(s->config.table), .names = { BUF_TEXT, BUF_TEXT } };

    job.transaction = TAKE(s->change.transaction, empty);
    job.transaction.table = job.table;
    job.flows = TAKE(s->change.flows, (struct conntrack_flows){ .len = 0 });
    job.socket = TAKE_FD(s->socket);
    return job;
}

static int services_run_job(struct rt_services *s, fiber_worker_fn run, struct services_job *job, struct err *err)
{
    const int r = fiber_run_on_worker(WORKER_RUNTIME, run, job, err);

    if (fiber_is_cancelled())
        return -ECANCELED;
    s->socket = TAKE_FD(job->socket);
    return r;
}

/* ---- a change ---- */

static int commit_on_worker(void *request, struct err *err)
{
    struct services_job *job = request;

    const int r = nft_transaction_commit_on(&job->socket, &job->transaction, err);
    if (r < 0)
        return r;
    if (job->flows.len)
        conntrack_sweep_now(&job->flows);
    return 0;
}

static int services_run_commands(struct rt_services *s, struct err *err)
{
    const int r = nft_apply(&s->runner, buf_take(&s->change.commands), false, err);

    return fiber_is_cancelled() ? -ECANCELED : r;
}

static int services_apply_change(struct rt_services *s, struct err *err)
{
    if (s->change.commands.len) {
        const int r = services_run_commands(s, err);
        if (r < 0)
            return r;
    }
    if (!s->change.transaction.len && !s->change.flows.len)
        return 0;

    AUTO(services_job_done) struct services_job job = services_prepare_job(s);
    return services_run_job(s, commit_on_worker, &job, err);
}

/* ---- reading the table ---- */

static void list_object(void *user, enum nft_object_kind kind, const char *name)
{
    struct services_job *job = user;

    buf_add(&job->names[kind], name, strlen(name) + 1);
}

static void list_element(void *user, const struct nft_set_element *e)
{
    struct services_job *job = user;

    job->elements = xgrow(job->elements, &job->cap, job->len + 1, sizeof(*job->elements));
    if (service_element_parse(&job->set, e, &job->elements[job->len].key, &job->elements[job->len].element))
        job->len++;
    else
        job->set_has_unknown_element = true;
}

/* No difference would remove an element that we cannot have written, so its set is filled anew. */
static int read_set(struct services_job *job, const char *name, struct err *err)
{
    const size_t len_before = job->len;

    job->set_has_unknown_element = false;
    if (nft_list_elements(NFPROTO_INET, job->table, name, list_element, job, err) < 0)
        return err->code;
    if (job->set_has_unknown_element) {
        nft_transaction_flush(&job->transaction, NFT_KIND_SET, name);
        job->len = len_before;
    }
    return 0;
}

static int read_on_worker(void *request, struct err *err)
{
    struct services_job *job = request;

    if (nft_list_objects(NFPROTO_INET, job->table, list_object, job, err) < 0)
        return err->code;
    names_each(name, &job->names[NFT_KIND_SET]) {
        if (service_set_parse(name, &job->set) && read_set(job, name, err) < 0)
            return err->code;
    }
    return commit_on_worker(job, err);
}

static void services_on_table_changed(struct nft_watch *w)
{
    struct rt_services *s = container_of(w, struct rt_services, watch);

    if (s->config.on_empty)
        s->config.on_empty(s->config.user);
    s->resync_boot_ms = 0;
    pass_schedule(&s->pass);
}

/* A large table takes several rounds, so that the loop is not blocked. */
static int services_adopt_table(struct rt_services *s, const struct services_job *job)
{
    bool has_service = false;

    service_table_reset(&s->table, &s->change.commands);
    for (enum nft_object_kind kind = NFT_KIND_SET; kind <= NFT_KIND_CHAIN; kind++)
        names_each(name, &job->names[kind])
            service_table_adopt_object(&s->table, kind, name);

    for (size_t i = 0; i < job->len; i++) {
        const struct listed_element *e = &job->elements[i];

        if (i > 0 && i % ADOPTIONS_PER_ROUND == 0 && fiber_sleep(0) < 0)
            return -ECANCELED;
        service_table_adopt_element(&s->table, &e->key, &e->element);
        has_service |= e->element.role != ROLE_BYPASS;
    }

    if (!has_service && s->config.on_empty)
        s->config.on_empty(s->config.user);
    return 0;
}

static int services_read_table(struct rt_services *s, struct err *err)
{
    AUTO(services_job_done) struct services_job job = services_prepare_job(s);

    const int r = services_run_job(s, read_on_worker, &job, err);
    if (r < 0)
        return r;
    return services_adopt_table(s, &job);
}

static int services_resync(struct rt_services *s, struct err *err)
{
    const struct nft_watch_opts watch = { .tables = { s->config.table }, .on_changed = services_on_table_changed };

    if (nft_watch_start(&s->watch, s->loop, &watch, NULL) == 0)
        s->resync_boot_ms = INT64_MAX;
    else
        s->resync_boot_ms = clock_boot_ms() + RESYNC_MS;

    int r = services_read_table(s, err);
    if (r < 0)
        return r;

    r = services_run_commands(s, err); /* They define the hooks. */
    if (r != -EIO || !s->table.complete || s->retry.failures == 0)
        return r;

    /* Another version may use one of our names with another type. Then the table has to be replaced. */
    err_clear(err);
    buf_printf(&s->change.commands, "add table inet %s\ndelete table inet %s\n", s->config.table, s->config.table);
    service_table_reset(&s->table, &s->change.commands);
    return services_run_commands(s, err);
}

/* ---- the object ---- */

struct services_step {
    struct rt_services *services;
    int (*run)(struct rt_services *s, struct err *err);
};

static void services_run_step(void *user)
{
    const struct services_step step = *(struct services_step *)user;
    struct err err = ERR_INIT;

    step.services->busy = true;
    const int r = step.run(step.services, &err);
    if (!fiber_is_cancelled())
        services_end_step(step.services, r < 0 ? &err : NULL);
}

static void services_start_step(struct rt_services *s, int (*run)(struct rt_services *s, struct err *err))
{
    fiber_spawn(&s->step, s->loop, "services", services_run_step, &(struct services_step){ s, run });
}

static void services_on_pass(struct pass *pass)
{
    struct rt_services *s = container_of(pass, struct rt_services, pass);

    if (s->busy || pass_is_before(pass, s->retry_boot_ms))
        return;
    if (s->resync_boot_ms != INT64_MAX && !pass_is_before(pass, s->resync_boot_ms)) {
        services_start_step(s, services_resync);
    } else if (service_table_next(&s->table, &s->change)) {
        services_start_step(s, services_apply_change);
    } else {
        backoff_reset(&s->retry);
        if (s->table.complete)
            s->config.on_sync(s->config.user, NULL);
    }
}

void rt_services_set(struct rt_services *s, const char *owner, const struct rt_frontend *frontends, size_t len)
{
    service_table_set(&s->table, owner, frontends, len);
    pass_schedule(&s->pass);
}

void rt_services_set_ranges(struct rt_services *s, const struct cidr *ranges, size_t len)
{
    service_table_set_ranges(&s->table, ranges, len);
    pass_schedule(&s->pass);
}

void rt_services_complete(struct rt_services *s)
{
    service_table_complete(&s->table);
    pass_schedule(&s->pass);
}

uint64_t rt_services_failures(const struct rt_services *s)
{
    return s->failures;
}

void rt_services_write_metrics(struct rt_services *s, struct buf *out)
{
    static const char name[] = "oarsman_network_service_dropped_packets_total";
    static const struct {
        const char *reason, *chain;
    } drops[] = {
        { "no_endpoints", SERVICE_CHAIN_REFUSE },
        { "no_local_endpoints", SERVICE_CHAIN_NO_LOCAL_ENDPOINTS },
        { "source_range", SERVICE_CHAIN_SOURCE_RANGE },
        { "unknown_address", SERVICE_CHAIN_UNKNOWN_ADDRESS },
    };

    metric_head(out, name, "counter", "Packets to Services that the node has dropped or rejected.");
    for (size_t i = 0; i < ARRAY_LEN(drops); i++) {
        uint64_t packets = 0;

        if (nft_chain_packets(&s->counter_socket, NFPROTO_INET, s->config.table, drops[i].chain, &packets) < 0)
            continue;
        metric_series(out, name, "reason", drops[i].reason);
        buf_printf(out, " %" PRIu64 "\n", packets);
    }
}

struct rt_service_claim rt_services_find(const struct rt_services *s, const struct rt_frontend *like)
{
    struct rt_service_claim claim = service_table_find(&s->table, like);

    claim.is_pending |= s->busy;
    return claim;
}

struct rt_services *rt_services_new(struct loop *loop, const struct rt_services_config *config)
{
    struct rt_services *s = NEW(struct rt_services);

    s->loop = loop;
    s->arena = arena_new(SIZE_MAX);
    s->config = *config;
    s->config.table = arena_strdup(s->arena, config->table);
    s->config.bridge = arena_strdup(s->arena, config->bridge);
    s->retry = (struct backoff){ .first_ms = RETRY_FIRST_MS, .max_ms = RETRY_MAX_MS };
    s->socket = -1;
    s->counter_socket = -1;
    s->change = (struct service_change){ .commands = BUF_TEXT,
                                         .transaction = NFT_TRANSACTION_INIT(NFPROTO_INET, s->config.table) };
    service_table_init(&s->table, &s->config);
    nft_runner_init(&s->runner, loop, str_or(config->nft, "nft"), &s->watch);
    pass_init(&s->pass, loop, "services", services_on_pass);
    pass_schedule(&s->pass);
    return s;
}

struct rt_services *rt_services_free(struct rt_services *s, bool keep)
{
    if (!s)
        return NULL;
    pass_stop(&s->pass);
    nft_watch_stop(&s->watch);
    nft_runner_done(&s->runner);
    fiber_group_cancel_now(&s->step); /* Until here, the runner had a batch on the fiber's stack. */
    if (s->socket >= 0)
        (void)close(s->socket);
    if (s->counter_socket >= 0)
        (void)close(s->counter_socket);
    if (!keep)
        (void)nft_delete_table(NFPROTO_INET,
                               s->config.table); /* a table that stays has no effect: the bridge is gone */
    services_drop_change(s);
    service_table_done(&s->table);
    arena_unref(s->arena);
    free(s);
    return NULL;
}
