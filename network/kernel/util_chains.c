/* SPDX-License-Identifier: Apache-2.0 */
/* util_chains.c - runs the machine's own iptables, because only that program knows which backend the machine uses. */
#include "network/util_chains.h"

#include <errno.h>
#include <signal.h>

#include "base/loop.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"

enum { CHECK_MS = 60000, COMMAND_MS = 30000, RULE_ARGS_MAX = 16, NOT_FOUND_EXIT_CODE = 1 };

/* kube-proxy creates the same rules, and finds ours only if they are identical. */
static const struct chain_item {
    const char *table, *chain;
    const char *check, *create;
    const char *rule[RULE_ARGS_MAX];
} chain_items[] = {
    { "mangle", "KUBE-IPTABLES-HINT", "-S", "-N", { NULL } },
    { "filter", "KUBE-FIREWALL", "-S", "-N", { NULL } },
    { "filter", "OUTPUT", "-C", "-I", { "-j", "KUBE-FIREWALL" } },
    { "filter", "INPUT", "-C", "-I", { "-j", "KUBE-FIREWALL" } },
    { "filter",
      "KUBE-FIREWALL",
      "-C",
      "-A",
      { "-m", "comment", "--comment", "block incoming localnet connections", "--dst", "127.0.0.0/8", "!", "--src",
        "127.0.0.0/8", "-m", "conntrack", "!", "--ctstate", "RELATED,ESTABLISHED,DNAT", "-j", "DROP" } },
};

struct chain_family {
    const struct rt_util_chains_opts *opts;
    const char *program;
    size_t items_len; /* The family needs this many of chain_items. */
    size_t item;
    bool creating; /* The check has not found the item. */
    bool complete; /* All items existed after the last round, so a check of the first one is enough. */
    int reported;  /* the code of the last result; 1 before the first */
    struct proc proc;
    struct loop_timer timer;
};

struct rt_util_chains {
    struct rt_util_chains_opts opts;
    struct chain_family families[2];
};

static void family_end_round(struct chain_family *f, const struct err *err)
{
    const int code = err ? err->code : 0;

    f->complete = !err;
    f->item = 0;
    f->creating = false;
    loop_timer_start(&f->timer, f->opts->check_ms);
    if (f->reported == code)
        return;
    f->reported = code;
    f->opts->changed(f->opts->user, f->program, err);
}

static void family_on_exit(struct proc *p, const struct proc_exit *exit);

static void family_run(struct chain_family *f)
{
    const struct chain_item *item = &chain_items[f->item];
    const char *argv[8 + RULE_ARGS_MAX] = { f->program, "-w",        "5",
                                            "-t",       item->table, f->creating ? item->create : item->check,
                                            item->chain };
    const struct proc_spec spec = { .path = f->program, .argv = argv, .death_signal = SIGKILL };
    const struct proc_opts opts = { .deadline_ms = COMMAND_MS, .capture_error = true };
    struct err err = ERR_INIT;

    for (size_t i = 0; i < RULE_ARGS_MAX; i++)
        argv[7 + i] = item->rule[i];
    proc_init(&f->proc, f->timer.loop, "iptables", family_on_exit);
    if (proc_start(&f->proc, &spec, &opts, &err) == 0)
        return;
    proc_done(&f->proc);
    family_end_round(f, &err);
}

static void family_on_exit(struct proc *p, const struct proc_exit *exit)
{
    struct chain_family *f = container_of(p, struct chain_family, proc);
    const struct chain_item *item = &chain_items[f->item];
    const bool is_missing = !f->creating && exit->code == NOT_FOUND_EXIT_CODE;
    const char *message = buf_str(&p->error_out);
    struct err err = ERR_INIT;

    if (exit->code != 0 && !is_missing)
        (void)err_set(&err, -EIO, "%s -t %s %s %s: exit code %d: %.*s", f->program, item->table,
                      f->creating ? item->create : item->check, item->chain, exit->code, (int)strcspn(message, "\n"),
                      message);
    proc_done(p);
    f->creating = is_missing;
    if (is_missing)
        f->complete = false;
    else
        f->item++;
    if (err.code || f->complete || f->item == f->items_len)
        family_end_round(f, err.code ? &err : NULL);
    else
        family_run(f);
}

static void family_on_timer(struct loop_timer *timer)
{
    family_run(container_of(timer, struct chain_family, timer));
}

struct rt_util_chains *rt_util_chains_new(struct loop *loop, const struct rt_util_chains_opts *opts)
{
    struct rt_util_chains *u = NEW(struct rt_util_chains);

    u->opts = *opts;
    if (u->opts.check_ms <= 0)
        u->opts.check_ms = CHECK_MS;
    u->families[0] = (struct chain_family){ .program = "iptables", .items_len = ARRAY_LEN(chain_items) };
    u->families[1] = (struct chain_family){ .program = "ip6tables", .items_len = 1 }; /* It has no route_localnet. */
    for (size_t i = 0; i < ARRAY_LEN(u->families); i++) {
        struct chain_family *f = &u->families[i];
        f->opts = &u->opts;
        f->reported = 1;
        proc_init(&f->proc, loop, "iptables", family_on_exit);
        loop_timer_init(&f->timer, loop, "iptables", family_on_timer);
        loop_timer_start(&f->timer, 0);
    }
    return u;
}

struct rt_util_chains *rt_util_chains_free(struct rt_util_chains *u)
{
    if (!u)
        return NULL;
    for (size_t i = 0; i < ARRAY_LEN(u->families); i++) {
        proc_done(&u->families[i].proc);
        loop_timer_stop(&u->families[i].timer);
    }
    free(u);
    return NULL;
}
