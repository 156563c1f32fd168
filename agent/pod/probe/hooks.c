/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hooks.c - postStart and preStop: a check whose result ends the hook, or a sleep.
 *
 * A check that fails because of a shortage on the node, or because the prober has failed, is retried until it runs or
 * is cancelled. Kubernetes allows that, because it delivers a hook at least once.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "decide/containers.h"
#include "probe/probes.h"

enum {
    SHORTAGE_RETRY_MS = 1000,
    /* A postStart hook often calls its own container, which a kubelet reaches later after its start than we do. */
    POST_START_LISTEN_MS = 2000,
};

struct hooks {
    struct loop *loop;
    struct checks *checks;
    struct pod_cluster *cluster;
    struct list running;
};

struct hook {
    struct list node;
    struct hooks *all;
    struct k8s_object *pod;
    const struct k8s_container *spec; /* this and the next point into pod */
    const struct k8s_lifecycle_handler *handler;
    char *id, *address;
    pod_done_fn done;
    void *user;
    struct check *check;      /* NULL: it sleeps, waits for a retry, or is over */
    struct loop_timer timer;  /* of a sleep or a retry */
    struct loop_defer ending; /* cancelled, or not to be run */
    struct err err;
};

static void hook_free(struct hook *h)
{
    if (h->check)
        check_cancel(h->check);
    loop_timer_stop(&h->timer);
    loop_defer_stop(&h->ending);
    list_remove(&h->node);
    k8s_object_unref(h->pod);
    free(h->id);
    free(h->address);
    free(h);
}

static void hook_end(struct hook *h)
{
    list_remove(&h->node);
    h->done(h->user, h->err.code ? &h->err : NULL);
    hook_free(h);
}

/* Errors are the kubelet's: `HTTP lifecycle hook (/bye) for Container "c" in Pod "p_ns(uid)" failed - error: …`. */
static void hook_answered(void *user, enum check_answer answer, const char *text)
{
    struct hook *h = user;
    const struct k8s_object_meta *meta = k8s_object_metadata(h->pod);
    const struct k8s_exec_action *exec = h->handler->exec;
    AUTO(buf_done) struct buf name = BUF_TEXT;

    h->check = NULL;
    if (answer == CHECK_SHORTAGE) {
        if (log_is_news(clock_boot_ms(), "hook shortage %s", h->id))
            log_warn("pod", "cannot start a lifecycle hook, retrying", "pod=%s/%s container=%s error=" LOG_Q,
                     meta->namespace, meta->name, h->spec->name, LOG_QUOTE(text));
        loop_timer_start(&h->timer, SHORTAGE_RETRY_MS);
        return;
    }
    if (answer == CHECK_WARNING) {
        const struct pod_event event = { .reason_id = REASON_HOOK_FALLBACK, .message = text };
        h->all->cluster->ops->event(h->all->cluster, K8S_OBJECT_AS(h->pod, k8s_pod), &event);
    } else if (answer != CHECK_GOOD) {
        buf_puts(&name, exec ? "Exec lifecycle hook ([" : "HTTP lifecycle hook (");
        for (size_t i = 0; exec && i < exec->command.len; i++)
            buf_printf(&name, i ? " %s" : "%s", exec->command.items[i]);
        buf_puts(&name, exec ? "]" : str_or(h->handler->http_get->path, ""));
        (void)err_set(&h->err, -EIO, "%s) for Container \"%s\" in Pod \"%s_%s(%s)\" failed - error: %s", buf_str(&name),
                      h->spec->name, meta->name, meta->namespace, meta->uid, text);
    }
    hook_end(h);
}

static bool hook_has_check(const struct hook *h)
{
    return h->handler->exec || h->handler->http_get;
}

static void hook_start_check(struct hook *h)
{
    const struct check_question question = {
        .exec = h->handler->exec,
        .http_get = h->handler->http_get,
        .container = h->spec,
        .id = h->id,
        .address = h->address,
        .owner = subject_of(k8s_object_metadata(h->pod)->uid),
        .hook = true,
        .listen_wait_ms = h->handler == h->spec->lifecycle->post_start ? POST_START_LISTEN_MS : 0,
    };

    h->check = check_start(h->all->checks, &question, hook_answered, h);
}

static void hook_on_timer(struct loop_timer *t)
{
    struct hook *h = container_of(t, struct hook, timer);

    if (hook_has_check(h))
        hook_start_check(h);
    else
        hook_end(h);
}

static void hook_on_ending(struct loop_defer *d)
{
    hook_end(container_of(d, struct hook, ending));
}

/* ---- run and cancel ---- */

void hooks_run(struct hooks *all, struct k8s_object *pod, const struct pod_hook *hook, pod_done_fn done, void *user)
{
    struct hook *h = NEW(struct hook);

    h->all = all;
    h->pod = k8s_object_ref(pod);
    h->spec = hook->spec;
    h->handler = hook->handler;
    h->id = xstrdup(hook->id);
    h->address = xstrdup(hook->address);
    h->done = done;
    h->user = user;
    loop_timer_init(&h->timer, h->all->loop, "hook", hook_on_timer);
    loop_defer_init(&h->ending, h->all->loop, "hook", hook_on_ending);
    list_push_back(&h->all->running, &h->node);
    if (hook_has_check(h)) {
        hook_start_check(h);
    } else if (hook->handler->sleep) {
        loop_timer_start(&h->timer, grace_period_ms(hook->handler->sleep->seconds));
    } else {
        (void)err_set(&h->err, -EINVAL, "Cannot run handler: invalid handler"); /* tcpSocket was never run */
        loop_defer_start(&h->ending);
    }
}

void hooks_cancel(struct hooks *all, void *user)
{
    struct hook *h;

    list_each(h, &all->running, struct hook, node) {
        if (h->user != user || h->err.code)
            continue;
        if (h->check)
            check_cancel(TAKE_PTR(h->check));
        loop_timer_stop(&h->timer);
        (void)err_set(&h->err, -ECANCELED, "container terminated before the hook finished");
        loop_defer_start(&h->ending);
    }
}

struct hooks *hooks_new(struct loop *loop, struct checks *checks, struct pod_cluster *cluster)
{
    struct hooks *h = NEW(struct hooks);

    h->loop = loop;
    h->checks = checks;
    h->cluster = cluster;
    list_init(&h->running);
    return h;
}

struct hooks *hooks_free(struct hooks *h)
{
    struct hook *hook;

    if (!h)
        return NULL;
    list_each(hook, &h->running, struct hook, node)
        hook_free(hook);
    free(h);
    return NULL;
}
