/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroups/pods_unit.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "cgroup/slice.h"
#include "units.h"

enum {
    COALESCE_MS = 1000, /* Memory protection changes with each pod, and pods that start together cause one call. */
    SYSTEMCTL_MS = 30 * 1000,
    RETRY_MS = 60 * 1000,
};

struct pods_unit {
    char *name;
    struct rt_resources wanted, sent;
    struct loop_timer timer;
    struct proc systemctl;
    bool busy;
};

static void pods_unit_schedule(struct pods_unit *u)
{
    if (!u->busy && !loop_timer_running(&u->timer) && !json_equal(&rt_resources_type, &u->wanted, &u->sent))
        loop_timer_start(&u->timer, COALESCE_MS);
}

static void pods_unit_retry(struct pods_unit *u, const char *error)
{
    if (log_is_news(clock_boot_ms(), "limit the pods' unit"))
        log_warn("host", "cannot set the properties of the pods' unit, retrying", "unit=" LOG_Q " error=" LOG_Q,
                 LOG_QUOTE(u->name), LOG_QUOTE(error));
    loop_timer_start(&u->timer, RETRY_MS);
}

static void pods_unit_on_exit(struct proc *p, const struct proc_exit *exit)
{
    struct pods_unit *u = container_of(p, struct pods_unit, systemctl);

    u->busy = false;
    if (exit->code)
        pods_unit_retry(u, exit->timed_out ? "systemctl timed out" : buf_str(&p->error_out));
    else
        pods_unit_schedule(u);
}

static void pods_unit_on_timer(struct loop_timer *t)
{
    struct pods_unit *u = container_of(t, struct pods_unit, timer);
    AUTO(strv_free) char **argv = rt_unit_limits_command(u->name, &u->wanted, 2);
    const struct proc_spec spec = { .path = argv[0], .argv = (const char *const *)argv };
    const struct proc_opts opts = { .deadline_ms = SYSTEMCTL_MS, .capture_error = true };
    struct err err = ERR_INIT;

    u->sent = u->wanted;
    u->busy = proc_start(&u->systemctl, &spec, &opts, &err) == 0;
    if (!u->busy)
        pods_unit_retry(u, err.msg);
}

struct pods_unit *pods_unit_new(struct loop *loop, const char *root)
{
    char *name = unit_of_root(root);

    if (!name)
        return NULL;
    struct pods_unit *u = NEW(struct pods_unit);
    u->name = name;
    loop_timer_init(&u->timer, loop, "pods' unit", pods_unit_on_timer);
    proc_init(&u->systemctl, loop, "systemctl", pods_unit_on_exit);
    return u;
}

void pods_unit_set_limits(struct pods_unit *u, const struct rt_resources *limits)
{
    if (!u)
        return;
    u->wanted = *limits;
    pods_unit_schedule(u);
}
