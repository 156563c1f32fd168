/* SPDX-License-Identifier: Apache-2.0 */
#include "certificates_watch.h"

#include <errno.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/subject.h"
#include "k8s/interest.h"

const char *certificates_watch_api_version(const struct certificates_watch *w)
{
    static const char *const names[CERTIFICATES_VERSION_NR] = {
        [CERTIFICATES_V1] = "certificates.k8s.io/v1",
        [CERTIFICATES_V1BETA1] = "certificates.k8s.io/v1beta1",
        [CERTIFICATES_V1ALPHA1] = "certificates.k8s.io/v1alpha1",
    };

    return names[w->version];
}

static void certificates_watch_start(struct certificates_watch *w, enum certificates_version version)
{
    k8s_watch_stop(&w->watch);
    w->version = version;
    SUBJECT_SCOPE(0); /* All pods share the watch. */
    k8s_watch_start(&w->watch, w->client,
                    &(struct k8s_watch_opts){ .kind = w->kind,
                                              .api_version = certificates_watch_api_version(w),
                                              .field_selector = w->field_selector });
}

static void certificates_watch_stop(struct certificates_watch *w)
{
    k8s_watch_stop(&w->watch);
    loop_timer_stop(&w->restart);
    loop_timer_stop(&w->linger);
    free(TAKE_PTR(w->error));
    w->active = false;
}

static void certificates_watch_set_error(struct certificates_watch *w, const struct err *error)
{
    if (w->error && w->error->code == error->code) /* The messages of network errors differ with each attempt. */
        return;
    if (!w->error)
        w->error = NEW(struct err);
    err_copy(w->error, error);
    w->changed(w, NULL, NULL);
}

static void certificates_watch_on_trouble(struct k8s_watch *watch, enum k8s_outcome outcome, const struct err *err,
                                          int64_t retry_ms)
{
    struct certificates_watch *w = container_of(watch, struct certificates_watch, watch);
    const bool listed = k8s_watch_listed(watch);
    struct err unserved = ERR_INIT;

    (void)retry_ms;
    if (outcome != K8S_NOT_FOUND) {
        if (!listed)
            certificates_watch_set_error(w, err);
        return;
    }
    if (!listed && w->version + 1 < CERTIFICATES_VERSION_NR) {
        certificates_watch_start(w, w->version + 1);
        return;
    }
    k8s_watch_stop(watch);
    loop_timer_start(&w->restart, backoff_next_ms(&w->backoff, backoff_chance(k8s_kinds[w->kind].kind)));
    if (listed) /* The server was upgraded, and has dropped this version. */
        return;
    err_set(&unserved, -ENOTSUP, "the API server does not serve %s in certificates.k8s.io/v1, v1beta1 or v1alpha1",
            k8s_kinds[w->kind].plural);
    certificates_watch_set_error(w, &unserved);
}

static void certificates_watch_on_change(struct k8s_watch *watch, struct k8s_object *before, struct k8s_object *after,
                                         struct k8s_object *last)
{
    struct certificates_watch *w = container_of(watch, struct certificates_watch, watch);

    if (k8s_watch_listed(watch))
        w->changed(w, after ? before : last, after);
}

static void certificates_watch_on_listed(struct k8s_watch *watch, bool first)
{
    struct certificates_watch *w = container_of(watch, struct certificates_watch, watch);

    if (!first)
        return;
    free(TAKE_PTR(w->error));
    w->changed(w, NULL, NULL);
}

static void certificates_watch_on_restart(struct loop_timer *t)
{
    certificates_watch_start(container_of(t, struct certificates_watch, restart), CERTIFICATES_V1);
}

static void certificates_watch_on_linger(struct loop_timer *t)
{
    certificates_watch_stop(container_of(t, struct certificates_watch, linger));
}

void certificates_watch_acquire(struct certificates_watch *w)
{
    w->users++;
    loop_timer_stop(&w->linger);
    if (w->active)
        return;
    w->active = true;
    backoff_reset(&w->backoff);
    certificates_watch_start(w, CERTIFICATES_V1);
}

void certificates_watch_release(struct certificates_watch *w)
{
    w->users--;
    if (w->users == 0)
        loop_timer_start(&w->linger, K8S_INTEREST_LINGER_MS);
}

void certificates_watch_init(struct certificates_watch *w, struct k8s_client *client, enum k8s_kind_id kind,
                             const char *field_selector, certificates_watch_fn changed)
{
    *w = (struct certificates_watch){ .client = client,
                                      .kind = kind,
                                      .field_selector = xstrdup(field_selector),
                                      .changed = changed,
                                      .backoff = { .first_ms = 1000, .max_ms = 60000, .jitter_percent = 20 } };
    k8s_watch_init(&w->watch, certificates_watch_on_change, certificates_watch_on_listed,
                   certificates_watch_on_trouble);
    loop_timer_init(&w->restart, k8s_client_loop(client), "certificates watch", certificates_watch_on_restart);
    loop_timer_init(&w->linger, k8s_client_loop(client), "certificates watch", certificates_watch_on_linger);
}

void certificates_watch_done(struct certificates_watch *w)
{
    certificates_watch_stop(w);
    free(w->field_selector);
}
