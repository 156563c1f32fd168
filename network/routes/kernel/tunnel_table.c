/* SPDX-License-Identifier: Apache-2.0 */
/* tunnel_table.c - replaces the whole table for each change, because it is small and changes only with the Nodes. */
#include "network/tunnel_table.h"

#include <arpa/inet.h> /* It must precede the kernel's headers. */
#include <errno.h>
#include <linux/netfilter.h>
#include <string.h>

#include "base/effect.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "kernel/nft.h"
#include "kernel/nft_transaction.h"
#include "routes/kernel/tunnel_rules.h"

enum { TABLE_RETRY_MS = 2000, CLOSE_DEADLINE_MS = 20000 };

struct rt_tunnel_table {
    struct loop *loop;
    char *bridge, *name;
    bool encrypts;
    char *clamp, *guard; /* the wanted declarations */
    bool is_inherited;   /* The kernel still has the table of the previous process. */
    bool is_outdated, is_writing;
    unsigned wanted_checks, written_checks, installed_checks; /* a bit for each family whose senders are checked */
    bool cannot_clamp; /* In a user namespace, newer kernels allow no rule that writes to a packet. */
    struct nft_runner nft;
    struct nft_batch batch;
    struct nft_watch watch;
    struct loop_timer retry;
    struct err err;
};

static char *tunnel_table_text(const struct rt_tunnel_table *t)
{
    const char *clamp = t->cannot_clamp ? "" : t->clamp;
    struct buf text = BUF_TEXT;

    buf_printf(&text, "table inet %s\ndelete table inet %s\n", t->name, t->name);
    if (*clamp || *t->guard)
        buf_printf(&text, "table inet %s {\n%s%s}\n", t->name, clamp, t->guard);
    return buf_take(&text);
}

static void tunnel_table_on_written(struct nft_batch *b, const struct err *err);
static void tunnel_table_on_changed(struct nft_watch *w);

static void tunnel_table_watch(struct rt_tunnel_table *t)
{
    const struct nft_watch_opts opts = { .tables = { t->name }, .on_changed = tunnel_table_on_changed };

    if (nft_watch_start(&t->watch, t->loop, &opts, NULL) < 0) /* The table is then written periodically. */
        loop_timer_start(&t->retry, TABLE_RETRY_MS);
}

static void tunnel_table_write(struct rt_tunnel_table *t)
{
    t->is_inherited = false;
    t->is_outdated = t->is_writing;
    if (t->is_writing)
        return;
    if (*t->clamp || *t->guard)
        tunnel_table_watch(t);
    else
        nft_watch_stop(&t->watch);
    t->is_writing = true;
    t->written_checks = t->wanted_checks;
    t->installed_checks &= t->wanted_checks;
    nft_run(&t->nft, &t->batch, tunnel_table_text(t), tunnel_table_on_written);
}

static void tunnel_table_on_written(struct nft_batch *b, const struct err *err)
{
    struct rt_tunnel_table *t = container_of(b, struct rt_tunnel_table, batch);

    t->is_writing = false;
    if (!err) {
        err_clear(&t->err);
        t->installed_checks = t->written_checks;
    } else if (!t->cannot_clamp && *t->clamp && strstr(err->msg, strerror(EPERM))) {
        log_warn("routes", "cannot clamp the TCP MSS on the tunnel, ignoring", "error=" LOG_Q, LOG_QUOTE(err->msg));
        t->cannot_clamp = t->is_outdated = true;
    } else {
        if (!t->err.code)
            log_warn("routes", "cannot write the tunnel's rules, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
        (void)err_set(&t->err, err->code, "write the nftables table %s: %s", t->name, err->msg);
        loop_timer_start(&t->retry, TABLE_RETRY_MS);
    }
    if (t->is_outdated)
        tunnel_table_write(t);
}

static void tunnel_table_on_changed(struct nft_watch *w)
{
    tunnel_table_write(container_of(w, struct rt_tunnel_table, watch));
}

static void tunnel_table_on_retry(struct loop_timer *timer)
{
    tunnel_table_write(container_of(timer, struct rt_tunnel_table, retry));
}

/* The loop does not run yet, so neither a pod nor a Service can come first. */
static bool tunnel_table_write_now(const struct rt_tunnel_table *t)
{
    AUTO(free) char *text = tunnel_table_text(t);
    const char *const argv[] = { "nft", text, NULL };
    struct proc_exit exit = { .code = 0 };

    effect("nft");
    nft_own_commit_begin();
    const int r =
        proc_run(&(struct proc_spec){ .path = argv[0], .argv = argv }, CLOSE_DEADLINE_MS, NULL, NULL, &exit, NULL);
    nft_own_commit_end();
    return r == 0 && exit.code == 0 && !exit.timed_out;
}

static char *tunnel_table_guard(const struct rt_tunnel_table *t, const struct rt_tunnel_rules *rules)
{
    struct buf text = BUF_TEXT;

    if (t->encrypts)
        tunnel_rules_guard(rules, t->bridge, &text);
    tunnel_rules_senders(rules, &text);
    return buf_take(&text);
}

static void note_table_object(void *exists, enum nft_object_kind kind, const char *name)
{
    (void)kind;
    (void)name;
    *(bool *)exists = true;
}

struct rt_tunnel_table *rt_tunnel_table_new(struct loop *loop, const char *bridge, bool encrypts)
{
    struct cidr everywhere[] = { { .address_len = 4 }, { .address_len = 16 } };
    const struct rt_tunnel_rules closed = { .cluster = { everywhere, ARRAY_LEN(everywhere) } };
    struct rt_tunnel_table *t = NEW(struct rt_tunnel_table);
    bool exists = false;

    t->loop = loop;
    t->bridge = xstrdup(bridge);
    t->name = xasprintf("%s" RT_TUNNEL_TABLE, bridge);
    t->encrypts = encrypts;
    t->clamp = xstrdup("");
    t->guard = tunnel_table_guard(t, &closed);
    nft_runner_init(&t->nft, loop, "nft", &t->watch);
    loop_timer_init(&t->retry, loop, "tunnel rules", tunnel_table_on_retry);
    const int r = nft_list_objects(NFPROTO_INET, t->name, note_table_object, &exists, NULL);

    for (enum rt_route_family f = 0; exists && f < RT_ROUTE_FAMILY_NR; f++)
        if (!nft_chain_is_empty(NFPROTO_INET, t->name, tunnel_rules_sender_chain(f)))
            t->installed_checks |= 1u << f;
    if (!encrypts) {
        t->is_inherited = exists || r < 0;
        return t;
    }
    t->is_inherited = r == 0 && exists && !nft_chain_is_empty(NFPROTO_INET, t->name, TUNNEL_GUARD_CHAIN);
    if (t->is_inherited || tunnel_table_write_now(t))
        tunnel_table_watch(t);
    else
        tunnel_table_write(t); /* This reports the error. */
    return t;
}

struct rt_tunnel_table *rt_tunnel_table_free(struct rt_tunnel_table *t)
{
    if (!t)
        return NULL;
    loop_timer_stop(&t->retry);
    nft_runner_done(&t->nft);
    nft_watch_stop(&t->watch);
    free(t->batch.text);
    free(t->bridge);
    free(t->name);
    free(t->clamp);
    free(t->guard);
    free(t);
    return NULL;
}

void rt_tunnel_table_set(struct rt_tunnel_table *t, const struct rt_tunnel_rules *rules, bool may_be_stale)
{
    struct buf clamp = BUF_TEXT;
    char *guard = tunnel_table_guard(t, rules);

    tunnel_rules_clamp(rules, &clamp);
    const bool has_changed = !str_eq(buf_str(&clamp), t->clamp) || !str_eq(guard, t->guard);

    free(t->clamp);
    free(t->guard);
    t->clamp = buf_take(&clamp);
    t->guard = guard;
    t->wanted_checks = 0;
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        if (rules->vxlan_port[f])
            t->wanted_checks |= 1u << f;
    const bool lacks_check = (t->wanted_checks & ~t->installed_checks) != 0;

    if (t->is_inherited && may_be_stale && !lacks_check)
        tunnel_table_watch(t);
    else if (t->is_inherited || has_changed)
        tunnel_table_write(t);
}

bool rt_tunnel_table_is_busy(const struct rt_tunnel_table *t)
{
    return t->is_writing;
}

bool rt_tunnel_table_checks_senders(const struct rt_tunnel_table *t, enum rt_route_family family)
{
    return (t->installed_checks & 1u << family) != 0;
}

const char *rt_tunnel_table_error(const struct rt_tunnel_table *t)
{
    return t->err.code ? t->err.msg : NULL;
}
