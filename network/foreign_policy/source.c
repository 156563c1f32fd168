/* SPDX-License-Identifier: Apache-2.0 */
#include "source.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

static void foreign_source_on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                                     struct k8s_object *last)
{
    struct foreign_source *s = container_of(w, struct foreign_source, watch);

    (void)last;
    s->on_change(s, after ? after : before);
}

static void foreign_source_on_listed(struct k8s_watch *w, bool first)
{
    struct foreign_source *s = container_of(w, struct foreign_source, watch);

    (void)first;
    s->known_until_boot_ns = INT64_MAX;
    s->is_absent = false;
    free(TAKE_PTR(s->failure));
    s->on_change(s, NULL);
}

static void foreign_source_record_failure(struct foreign_source *s, enum k8s_outcome outcome, const struct err *err)
{
    const char *remedy = outcome == K8S_FORBIDDEN ? "Apply the current chart or manifest, which permits that"
                                                  : "Check the node's log and the API server";

    free(s->failure);
    s->failure = xasprintf("the node cannot watch %s in %s (%s), so it does not know which network policies apply. %s",
                           s->kind.plural, s->kind.api_version, k8s_outcome_str(outcome), remedy);
    if (log_is_news(clock_boot_ms(), "foreign policy watch %s %d %d", s->kind.plural, outcome, err->code))
        log_warn("policy", "a watch failed, retrying", "resource=%s version=%s error=" LOG_Q, s->kind.plural,
                 s->kind.api_version, LOG_QUOTE(err->msg));
}

static void foreign_source_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err,
                                      int64_t retry_ms)
{
    struct foreign_source *s = container_of(w, struct foreign_source, watch);

    (void)retry_ms;
    if (s->known_until_boot_ns == INT64_MAX)
        s->known_until_boot_ns = clock_boot_ns();
    if (outcome == K8S_NOT_FOUND && s->may_be_absent) {
        s->is_absent = true;
        if (s->known_until_boot_ns < s->started_boot_ns)
            s->known_until_boot_ns = s->started_boot_ns;
        free(TAKE_PTR(s->failure));
    } else if (outcome != K8S_GONE) {
        foreign_source_record_failure(s, outcome, err);
    }
    s->on_change(s, NULL);
}

void foreign_source_start(struct foreign_source *s)
{
    const struct k8s_watch_opts opts = { .custom_kind = &s->kind,
                                         .namespace = s->namespace_,
                                         .label_selector = s->label_selector,
                                         .relist_after_trouble = true };

    s->started_boot_ns = clock_boot_ns();
    s->is_absent = false;
    k8s_watch_init(&s->watch, foreign_source_on_change, foreign_source_on_listed, foreign_source_on_trouble);
    k8s_watch_start(&s->watch, s->client, &opts);
}

void foreign_source_stop(struct foreign_source *s)
{
    k8s_watch_stop(&s->watch);
    free(TAKE_PTR(s->failure));
}

bool foreign_source_require(struct foreign_source *s, int64_t boot_ns)
{
    if (s->known_until_boot_ns && s->known_until_boot_ns >= boot_ns)
        return true;
    if (s->is_absent) { /* The CRD may have come since, and the watch's own retry can be a minute away. */
        foreign_source_stop(s);
        foreign_source_start(s);
    }
    return false;
}
