/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status.c - polls the plugins of a configuration of version 1.1.0 or later with STATUS.
 *
 * The last result stands until the next one arrives, so neither a new configuration nor a restart of the agent makes a
 * working node NotReady.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/mem.h"
#include "pods/network_internal.h"

enum {
    READY_POLL_MS = 10000,
    NOT_READY_POLL_MS = 2000,
    PLUGIN_MS = 30000,
    FIRST_WAIT_MS = 2000, /* The start of the agent waits this long for the first result. */
};

static struct rt_network *network_of_status(struct cni_status *s)
{
    return container_of(s, struct rt_network, cni.status);
}

static void cni_status_set_unknown(struct cni_status *s)
{
    (void)err_set(&s->failure, -EINPROGRESS, "the CNI plugins have not responded to STATUS yet");
}

/* These errors are the agent's own, or come from a plugin that is being replaced. They say nothing about readiness. */
static bool is_inconclusive(const struct err *err)
{
    return err->code == -ENOMEM || err->code == -EMFILE || err->code == -ENFILE || err->code == -EAGAIN ||
           err->code == -ETXTBSY;
}

static void cni_status_query_plugins(void *user)
{
    static const struct network_record no_pod;
    struct rt_network *n = user;
    struct cni_status *s = &n->cni.status;
    AUTO(cni_found_done) struct cni_found active = cni_found_ref(&n->cni.watch.found);
    AUTO(cni_chain_done) struct cni_chain chain = cni_chain_prepare(n, CNI_STATUS, active.config, &no_pod);
    struct err err = ERR_INIT;

    if (chain.timeout_ms > PLUGIN_MS)
        chain.timeout_ms = PLUGIN_MS;
    const int r = cni_chain_run(&chain, &err);
    if (fiber_is_cancelled())
        return;

    const int before = s->failure.code;
    if (r == 0)
        err_clear(&s->failure);
    else if (!is_inconclusive(&err))
        err_copy(&s->failure, &err);
    loop_timer_start(&s->timer, s->failure.code ? NOT_READY_POLL_MS : READY_POLL_MS);
    if (s->failure.code != before) /* The message alone may differ at each poll. */
        network_changed(n);
}

static void cni_status_poll(struct cni_status *s, struct loop *loop)
{
    struct rt_network *n = network_of_status(s);
    const struct cni_found *found = &n->cni.watch.found;

    fiber_group_cancel_now(&s->poll);
    loop_timer_stop(&s->timer);
    if (!found->arena)
        cni_status_set_unknown(s);
    else if (cni_version_compare(found->config->version, "1.1.0") < 0)
        err_clear(&s->failure);
    else
        fiber_spawn(&s->poll, loop, "cni status", cni_status_query_plugins, n);
}

static void cni_status_on_timer(struct loop_timer *timer)
{
    cni_status_poll(container_of(timer, struct cni_status, timer), timer->loop);
}

/* The caller's loop must not run yet, so the first poll has a loop of its own. */
static int cni_status_poll_first(struct cni_status *s, struct err *err)
{
    AUTO(loop_free) struct loop *loop = NULL;
    const int64_t end_ms = clock_boot_ms() + FIRST_WAIT_MS;

    if (loop_new(&loop, err) < 0)
        return err->code;
    cni_status_poll(s, loop);
    while (!fiber_group_is_empty(&s->poll)) {
        const int64_t left_ms = end_ms - clock_boot_ms();

        if (left_ms > 0) {
            (void)loop_once(loop, (int)left_ms);
        } else {
            fiber_group_cancel_now(&s->poll);
            loop_timer_start(&s->timer, 0);
        }
    }
    return 0;
}

int cni_status_start(struct rt_network *n, struct err *err)
{
    loop_timer_init(&n->cni.status.timer, n->loop, "cni status", cni_status_on_timer);
    cni_status_set_unknown(&n->cni.status);
    return cni_status_poll_first(&n->cni.status, err);
}

void cni_status_refresh(struct rt_network *n)
{
    cni_status_poll(&n->cni.status, n->loop);
}

void cni_status_stop(struct rt_network *n)
{
    loop_timer_stop(&n->cni.status.timer);
    fiber_group_cancel_now(&n->cni.status.poll);
}
