/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroups/unit_memory.h"

#include <fcntl.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "delegation.h"

enum {
    COALESCE_MS = 1000, /* Pods that start together cause one call. */
    SYSTEMCTL_MS = 30 * 1000,
    RETRY_MS = 60 * 1000,
    NUMBER_BYTES = 32,
};

struct protection {
    int64_t min_bytes, low_bytes; /* -1: unknown */
};

struct unit_memory {
    struct protection wanted, sent, applied;
    struct loop_timer timer;
    struct proc systemctl;
    bool busy;
};

static int64_t read_protection(const char *cgroup, const char *file)
{
    AUTO(free) char *path = xasprintf("/sys/fs/cgroup%s/%s", cgroup, file);
    AUTO(buf_done) struct buf text = BUF_INIT(NUMBER_BYTES);

    return file_read(AT_FDCWD, path, &text, NULL) == 0 && str_eq(buf_str(&text), "0\n") ? 0 : -1;
}

static void unit_memory_schedule(struct unit_memory *u)
{
    if (!u->busy && !loop_timer_running(&u->timer) &&
        (u->wanted.min_bytes != u->applied.min_bytes || u->wanted.low_bytes != u->applied.low_bytes))
        loop_timer_start(&u->timer, COALESCE_MS);
}

static void unit_memory_retry(struct unit_memory *u, const char *error)
{
    if (log_is_news(clock_boot_ms(), "protect " DELEGATION_UNIT))
        log_warn("host", "cannot set the memory protection of the pods' unit, retrying",
                 "unit=" DELEGATION_UNIT " error=" LOG_Q, LOG_QUOTE(error));
    u->applied = (struct protection){ -1, -1 };
    loop_timer_start(&u->timer, RETRY_MS);
}

static void unit_memory_on_exit(struct proc *p, const struct proc_exit *exit)
{
    struct unit_memory *u = container_of(p, struct unit_memory, systemctl);

    u->busy = false;
    if (exit->code) {
        unit_memory_retry(u, exit->timed_out ? "systemctl timed out" : buf_str(&p->error_out));
        return;
    }
    u->applied = u->sent;
    unit_memory_schedule(u);
}

static void unit_memory_on_timer(struct loop_timer *t)
{
    struct unit_memory *u = container_of(t, struct unit_memory, timer);
    AUTO(free) char *min = xasprintf("MemoryMin=%lld", (long long)u->wanted.min_bytes);
    AUTO(free) char *low = xasprintf("MemoryLow=%lld", (long long)u->wanted.low_bytes);
    const char *const argv[] = { "systemctl", "set-property", "--runtime", DELEGATION_UNIT, min, low, NULL };
    const struct proc_opts opts = { .deadline_ms = SYSTEMCTL_MS, .capture_error = true };
    struct err err = ERR_INIT;

    u->sent = u->wanted;
    u->busy = proc_start(&u->systemctl, &(struct proc_spec){ .path = argv[0], .argv = argv }, &opts, &err) == 0;
    if (!u->busy)
        unit_memory_retry(u, err.msg);
}

struct unit_memory *unit_memory_new(struct loop *loop, const char *cgroup)
{
    if (!str_has_suffix(str_or(cgroup, ""), "/" DELEGATION_UNIT))
        return NULL;
    struct unit_memory *u = NEW(struct unit_memory);

    u->applied = (struct protection){ read_protection(cgroup, "memory.min"), read_protection(cgroup, "memory.low") };
    loop_timer_init(&u->timer, loop, "unit memory", unit_memory_on_timer);
    proc_init(&u->systemctl, loop, "systemctl", unit_memory_on_exit);
    return u;
}

struct unit_memory *unit_memory_free(struct unit_memory *u)
{
    if (!u)
        return NULL;
    loop_timer_stop(&u->timer);
    proc_done(&u->systemctl);
    free(u);
    return NULL;
}

void unit_memory_set(struct unit_memory *u, int64_t min_bytes, int64_t low_bytes)
{
    if (!u)
        return;
    u->wanted = (struct protection){ min_bytes, low_bytes };
    unit_memory_schedule(u);
}
