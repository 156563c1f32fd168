/* SPDX-License-Identifier: Apache-2.0 */
/*
 * services.c - keeps the table of services as it was last set.
 *
 * A batch is the difference to the state after the one before it. If one fails (somebody has changed our table), or the
 * kernel reports that the table has gone, it is made anew as a whole.
 */
#include "network/services.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "conntrack.h"
#include "nft_rules.h"

struct rt_services {
    struct loop *loop;
    char *table, *bridge, *nft;
    bool loopback;
    uint64_t swept; /* hash of the allowed flows at the last sweep, which reads all entries of the machine */
    struct nft_runner runner;
    struct nft_watch watch;
    struct service_rules rules; /* wanted; all of them are there or on their way, if ready */
    bool ready;
    bool may_block;      /* The table may still have the reject rules of an earlier process. */
    struct list changes; /* on their way */
};

struct service_change {
    struct nft_batch batch;
    struct list node;
    struct rt_services *services;
    struct conntrack_flows fit; /* over UDP, once it is made */
    void (*done)(void *user, const struct err *err);
    void *user;
};

struct rt_services *rt_services_new(struct loop *loop, const struct rt_services_config *c)
{
    struct rt_services *s = NEW(struct rt_services);

    s->loop = loop;
    s->table = xstrdup(c->table);
    s->bridge = xstrdup(c->bridge);
    s->nft = xstrdup(str_or(c->nft, "nft"));
    s->loopback = c->loopback;
    s->may_block = true;
    list_init(&s->changes);
    nft_runner_init(&s->runner, loop, s->nft);
    return s;
}

int rt_services_unblock(struct rt_services *s, struct err *err)
{
    /* Release 0.2.0 rejects all traffic to the set "addresses", which includes external addresses. */
    static const char *const sets[] = { "addresses", SERVICE_UNSERVED_PORTS };

    for (size_t i = 0; s->may_block && i < ARRAY_LEN(sets); i++) {
        const int r = nft_flush_set(s->table, sets[i]);

        if (r < 0)
            return err_errno(err, -r, "flush the set %s of the nftables table %s", sets[i], s->table);
    }
    s->may_block = false;
    return 0;
}

static void services_on_change(struct nft_batch *b, const struct err *err);

/* While nft runs, later changes wait for it, in order. */
static bool services_rename(const struct rt_services *s, const struct service_rules *rules)
{
    struct nft_element names[NFT_ELEMENTS_MAX];
    size_t len;

    return s->ready && list_empty(&s->runner.running) && list_empty(&s->runner.waiting) &&
           service_rules_renamed(&s->rules, rules, names, &len) &&
           (!len || nft_change_elements(s->table, SERVICE_NAMES, names, len) == 0);
}

/* Takes rules. Nothing to do: done at once. */
static void services_submit(struct service_change *c, struct service_rules rules)
{
    struct rt_services *s = c->services;
    const struct rt_services_config config = { .table = s->table, .bridge = s->bridge, .loopback = s->loopback };
    struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
    struct err err = ERR_INIT;

    s->may_block = false;
    c->batch.whole = !s->ready;
    if (!services_rename(s, &rules))
        service_rules_change(&config, s->ready ? &s->rules : NULL, &rules, &text);
    service_rules_done(&s->rules);
    s->rules = rules;
    s->ready = !buf_too_large(&text);
    if (s->ready && text.len > 0) {
        nft_run(&s->runner, &c->batch, buf_take(&text), services_on_change);
        return;
    }
    if (!s->ready)
        (void)err_set(&err, -E2BIG, "there are too many services");
    buf_done(&text);
    c->batch.whole = true;
    services_on_change(&c->batch, err.code ? &err : NULL);
}

static void services_on_lost(struct nft_watch *w)
{
    struct rt_services *s = container_of(w, struct rt_services, watch);

    if (!TAKE(s->ready, false))
        return;
    struct service_change *c = NEW(struct service_change);
    c->services = s;
    list_push_back(&s->changes, &c->node);
    services_submit(c, TAKE(s->rules, (struct service_rules){ 0 }));
}

static void services_on_change(struct nft_batch *b, const struct err *err)
{
    struct service_change *c = container_of(b, struct service_change, batch);
    struct rt_services *s = c->services;

    if (err && !c->batch.whole) {
        s->ready = false;
        services_submit(c, TAKE(s->rules, (struct service_rules){ 0 }));
        return;
    }
    s->ready &= !err;
    uint64_t swept = str_hash(c->fit.items, c->fit.len * sizeof(*c->fit.items));
    if (!err && c->fit.len && swept != s->swept)
        conntrack_sweep(s->loop, TAKE(c->fit, (struct conntrack_flows){ 0 }));
    s->swept = err ? s->swept : swept;
    conntrack_flows_done(&c->fit);
    if (!err && !s->watch.socket) /* unwatched, the next change finds out */
        (void)nft_watch_start(&s->watch, s->loop, s->table, "find", services_on_lost, NULL);
    void (*done)(void *user, const struct err *err) = c->done;
    void *user = c->user;
    list_remove(&c->node);
    free(c);
    if (done)
        done(user, err);
}

void rt_services_set(struct rt_services *s, const struct rt_service *services, size_t len,
                     void (*done)(void *user, const struct err *err), void *user)
{
    const struct rt_services_config config = { .table = s->table, .bridge = s->bridge, .loopback = s->loopback };
    struct service_rules rules = { 0 };
    struct err err = ERR_INIT;

    if (service_rules_make(&config, services, len, &rules, &err) < 0) {
        if (done)
            done(user, &err);
        return;
    }
    struct service_change *c = NEW(struct service_change);
    *c = (struct service_change){ .services = s, .done = done, .user = user };
    for (const struct rt_service *v = services; v < services + len; v++) {
        const struct ip_endpoint at = { ip_address_parse(str_or(v->address, "0.0.0.0")), (uint16_t)v->port };
        if (v->protocol != RT_UDP || !v->port)
            continue;
        conntrack_flows_add(&c->fit, at, NULL, 0);
        for (size_t k = 0; k < v->targets_len; k++)
            conntrack_flows_add(
                &c->fit, at,
                &(struct ip_endpoint){ ip_address_parse(v->targets[k].address), (uint16_t)v->targets[k].port }, 1);
    }
    list_push_back(&s->changes, &c->node);
    services_submit(c, rules);
}

struct rt_services *rt_services_free(struct rt_services *s, bool keep)
{
    struct service_change *c;

    if (!s)
        return NULL;
    nft_watch_stop(&s->watch);
    list_each(c, &s->changes, struct service_change, node) {
        free(c->batch.text);
        conntrack_flows_done(&c->fit);
        free(c);
    }
    nft_runner_done(&s->runner);
    if (!keep)
        (void)nft_delete_table(NFPROTO_INET, s->table); /* a table that stays has no effect: the bridge is gone */
    service_rules_done(&s->rules);
    free(s->table);
    free(s->bridge);
    free(s->nft);
    free(s);
    return NULL;
}
