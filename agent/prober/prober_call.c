/* SPDX-License-Identifier: Apache-2.0 */
#include "prober_call.h"

#include <errno.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "prober_process.h"

enum {
    CONNECTIONS_MAX = 20,   /* after the first: 9 redirects, a hook's retry without TLS, 9 more, and a refused stream */
    OVERDUE_MS = 15 * 1000, /* beyond the time that the prober may take. The watchdog finds a hang sooner. */

    /* A shared prober stops after this long without a check. A pod stays isolated for this long after a failure. */
    EXPIRY_MS = 10 * 60 * 1000,
    ISOLATED_MAX = 4096, /* A prober that has been taken over can name any number of suspects. */

    /* The first restart is immediate, and so is the next one after a process has run for STABLE_MS. */
    RESTART_FIRST_MS = 1000,
    RESTART_MAX_MS = 30 * 1000,
    STABLE_MS = 60 * 1000,
};

struct prober {
    struct probers *all;
    uint64_t owner;                 /* of an isolated prober; 0: shared */
    struct prober_process *process; /* NULL: not running */
    struct map calls;               /* id → struct prober_call */
    int64_t started_ms, restart_at_ms;
    unsigned failures;
    char *failure; /* the last one, as a sentence */
    struct loop_timer expiry;
};

struct probers {
    struct loop *loop;
    const char *program;
    struct prober *for_pods, *for_hosts;
    struct map isolated; /* owner → struct prober */
    uint64_t last_id;
};

static void prober_call_end(struct prober_call *call, enum check_answer answer, const char *text);

/* ---- one prober ---- */

static void prober_free(struct prober *prober)
{
    loop_timer_stop(&prober->expiry);
    prober_process_free(prober->process);
    map_done(&prober->calls);
    free(prober->failure);
    free(prober);
}

static void prober_on_expiry(struct loop_timer *t)
{
    struct prober *prober = container_of(t, struct prober, expiry);

    if (map_len(&prober->calls) > 0) {
        loop_timer_start(t, STABLE_MS);
    } else if (prober->owner) {
        (void)map_remove(&prober->all->isolated, subject_key(prober->owner).text);
        prober_free(prober);
    } else {
        prober->process = prober_process_free(prober->process);
    }
}

static struct prober *prober_new(struct probers *all, uint64_t owner)
{
    struct prober *prober = NEW(struct prober);
    SUBJECT_SCOPE(0);

    prober->all = all;
    prober->owner = owner;
    loop_timer_init(&prober->expiry, all->loop, "prober", prober_on_expiry);
    return prober;
}

/* Returns true if the pod was not isolated before. */
static bool probers_isolate(struct probers *all, uint64_t owner)
{
    const struct subject_key key = subject_key(owner);

    if (!owner || map_get(&all->isolated, key.text) || map_len(&all->isolated) >= ISOLATED_MAX)
        return false;

    struct prober *prober = prober_new(all, owner);
    (void)map_put(&all->isolated, key.text, prober);
    loop_timer_start(&prober->expiry, EXPIRY_MS);
    return true;
}

static void prober_record_failure(struct prober *prober, const char *reason)
{
    free(prober->failure);
    prober->failure = xasprintf("the prober %s", reason);
    if (log_is_news(clock_boot_ms(), "prober %.20s", reason))
        log_warn("pod", "the prober has failed, restarting it", "error=" LOG_Q, LOG_QUOTE(prober->failure));
}

static void prober_delay_restart(struct prober *prober)
{
    const int64_t now_ms = clock_boot_ms();

    if (now_ms - prober->started_ms >= STABLE_MS)
        prober->failures = 0;
    if (prober->failures > 0)
        prober->restart_at_ms = now_ms + backoff_delay_ms(RESTART_FIRST_MS, RESTART_MAX_MS, prober->failures - 1);
    prober->failures++;
    if (prober->owner)
        loop_timer_start(&prober->expiry, EXPIRY_MS);
}

static void prober_on_failure(void *user, const char *reason, uint64_t suspect)
{
    struct prober *prober = user;
    const uint64_t last_id = prober->all->last_id;
    struct prober_call *call;

    prober_record_failure(prober, reason);
    prober->process = prober_process_free(prober->process);
    /* A shared prober needs no delay once the cause has been removed from it. */
    bool has_found_cause = false;
    if (!prober->owner)
        has_found_cause = probers_isolate(prober->all, suspect);
    if (!has_found_cause)
        prober_delay_restart(prober);

    /* The callbacks may stop any call, and start new ones. Those come last in the map. */
    AUTO(free) char *text = xstrdup(prober->failure);
    for (;;) {
        size_t first = 0;

        call = map_next_value(&prober->calls, &first, NULL);
        if (!call || call->id > last_id)
            break;
        prober_call_end(call, CHECK_SHORTAGE, text);
    }
}

static bool prober_on_report(void *user, const struct prober_report *report, const char *text);

static int prober_ensure_process(struct prober *prober, struct err *err)
{
    const struct prober_process_owner owner = { prober_on_report, prober_on_failure, prober };
    const int64_t now_ms = clock_boot_ms();
    SUBJECT_SCOPE(0); /* The process outlives the pod that needs it first. */

    if (!prober->owner)
        loop_timer_start(&prober->expiry, EXPIRY_MS);
    if (prober->process)
        return 0;
    if (now_ms < prober->restart_at_ms)
        return err_set(err, -EAGAIN, "%s", prober->failure);

    prober->started_ms = now_ms;
    if (prober_process_start(prober->all->loop, prober->all->program, &owner, &prober->process, err) >= 0)
        return 0;
    AUTO(free) char *reason = xasprintf("cannot start: %s", err->msg);
    prober_record_failure(prober, reason);
    prober->restart_at_ms = now_ms + RESTART_FIRST_MS;
    return err_set(err, err->code, "%s", prober->failure);
}

/* ---- all probers ---- */

static struct prober *probers_select(const struct probers *all, const struct prober_target *target)
{
    struct prober *isolated = map_get(&all->isolated, subject_key(target->owner).text);

    if (isolated)
        return isolated;
    return target->names_host ? all->for_hosts : all->for_pods;
}

struct probers *probers_new(struct loop *loop)
{
    struct probers *all = NEW(struct probers);

    all->loop = loop;
    all->program = "/proc/self/exe"; /* This is still the running version after an upgrade has replaced the file. */
    all->for_pods = prober_new(all, 0);
    all->for_hosts = prober_new(all, 0);
    return all;
}

struct probers *probers_free(struct probers *all)
{
    if (!all)
        return NULL;
    prober_free(all->for_pods);
    prober_free(all->for_hosts);
    map_destroy(&all->isolated, prober_free);
    free(all);
    return NULL;
}

void probers_set_program(struct probers *all, const char *path)
{
    all->program = path;
}

/* ---- calls ---- */

static void prober_call_detach(struct prober_call *call)
{
    struct prober *prober = TAKE_PTR(call->prober);

    dial_stop(&call->dial);
    loop_timer_stop(&call->overdue);
    (void)map_remove(&prober->calls, subject_key(call->id).text);
    if (prober->process)
        prober_process_set_busy(prober->process, map_len(&prober->calls) > 0);
}

static void prober_call_end(struct prober_call *call, enum check_answer answer, const char *text)
{
    SUBJECT_SCOPE(call->overdue.subject);

    prober_call_detach(call);
    call->fn(call, answer, text);
}

void prober_call_stop(struct prober_call *call)
{
    const struct prober_command cancel = { .type = PROBER_CANCEL, .id = call->id };

    if (!call->prober)
        return;
    if (call->prober->process)
        prober_process_send(call->prober->process, &cancel, -1);
    prober_call_detach(call);
}

static void prober_call_on_overdue(struct loop_timer *t)
{
    struct prober_call *call = container_of(t, struct prober_call, overdue);

    prober_call_stop(call);
    call->fn(call, CHECK_SHORTAGE, "the prober has not reported a result");
}

static void prober_call_on_connected(struct dial *d, int fd, const struct err *err)
{
    struct prober_call *call = container_of(d, struct prober_call, dial);
    struct prober_command command = { .type = PROBER_CONNECTION, .id = call->id };

    if (err) {
        command.type = PROBER_NO_CONNECTION;
        command.error = err->code;
        command.message = err->msg;
    }
    prober_process_send(call->prober->process, &command, fd);
}

/* The prober chooses only the port, as the target of a redirect does. */
static bool prober_call_connect(struct prober_call *call, int port)
{
    SUBJECT_SCOPE(call->overdue.subject);

    if (call->connections_left == 0 || call->dial.fn)
        return false;
    call->connections_left--;
    prober_process_invite(call->prober->process); /* The check may time out before it has the connection. */
    call->dial.ttl = call->target.ttl;
    call->dial.keeps_alive = call->target.keeps_alive;
    dial_start(&call->dial, call->all->loop, call->target.host, port, prober_call_on_connected);
    return true;
}

static void prober_call_end_throttled(struct prober_call *call, const char *text)
{
    if (call->target.trace)
        call->target.trace->is_throttled = true;
    prober_call_end(call, CHECK_BAD, text);
}

static bool prober_on_report(void *user, const struct prober_report *report, const char *text)
{
    struct prober *prober = user;
    struct prober_call *call = map_get(&prober->calls, subject_key(report->id).text);

    if (report->type == PROBER_CONNECT)
        return !call || prober_call_connect(call, report->value);
    if (report->type == PROBER_THROTTLED) {
        if (call)
            prober_call_end_throttled(call, text);
        return true;
    }
    if (report->type != PROBER_RESULT || report->value > CHECK_SHORTAGE)
        return false;
    if (call) /* Otherwise it has been stopped meanwhile. */
        prober_call_end(call, (enum check_answer)report->value, text);
    return true;
}

void prober_call_init(struct prober_call *call, struct probers *all, const struct prober_target *target,
                      prober_call_fn fn)
{
    struct err err = ERR_INIT;

    call->all = all;
    call->target = *target;
    call->fn = fn;
    loop_timer_init(&call->overdue, all->loop, "probe", prober_call_on_overdue);
    (void)prober_ensure_process(probers_select(all, target), &err); /* prober_call_start() reports a failure. */
}

int prober_call_start(struct prober_call *call, struct prober_command *command, int fd, struct err *err)
{
    struct prober *prober = probers_select(call->all, &call->target);

    if (call->target.trace)
        call->target.trace->has_connected = true;
    if (prober_ensure_process(prober, err) < 0) {
        (void)close(fd);
        return err->code;
    }
    call->prober = prober;
    call->id = ++call->all->last_id;
    call->connections_left = command->type == PROBER_HTTP ? CONNECTIONS_MAX : 0;
    (void)map_put(&prober->calls, subject_key(call->id).text, call);
    if (command->timeout_ms) /* The prober extends a timeout after a stall. */
        loop_timer_start(&call->overdue, 2 * command->timeout_ms + OVERDUE_MS);

    command->id = call->id;
    command->owner = call->target.owner;
    prober_process_send(prober->process, command, fd);
    prober_process_set_busy(prober->process, true);
    return 0;
}
