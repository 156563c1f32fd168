/* SPDX-License-Identifier: Apache-2.0 */
#include "trust_bundles.h"

#include <errno.h>
#include <stdlib.h>

#include "base/map.h"
#include "base/str.h"
#include "certificates_watch.h"
#include "pem_certificates.h"
#include "trust_anchors.h"

enum { TRUST_BUNDLE_MERGE_DELAY_MS = 100 }; /* A burst of changes is merged once. */

struct trust_bundles {
    struct certificates_watch watch;
    struct map selections; /* It maps trust_anchors_key() to a struct trust_selection. */
};

struct trust_selection {
    struct trust_bundles *all;
    char *key;
    struct k8s_object *source;  /* a copy of the projection */
    struct k8s_object *content; /* It stays while the watch restarts. */
    struct loop_timer merge;
    struct list users;
};

struct trust_bundle_user {
    struct list in_pod, in_selection;
    struct trust_selection *selection;
    void (*changed)(void *context);
    void *context;
};

static bool trust_selection_has(const struct trust_selection *s, const struct k8s_object *bundle)
{
    return bundle && trust_anchors_selects(K8S_OBJECT_AS(s->source, k8s_cluster_trust_bundle_projection),
                                           K8S_OBJECT_AS(bundle, k8s_cluster_trust_bundle));
}

/* Returns a new projected_pem, or NULL if the server's bundles are unknown. */
static struct k8s_object *trust_selection_build(const struct trust_selection *s)
{
    const struct certificates_watch *w = &s->all->watch;
    struct k8s_object *bundle;
    size_t len = 0;

    if (!k8s_watch_listed(&w->watch))
        return w->error && w->error->code == -ENOTSUP ? projected_pem_failed("%s", w->error->msg) : NULL;
    AUTO(free)
    const struct k8s_cluster_trust_bundle **selected = xcalloc(k8s_watch_len(&w->watch) + 1, sizeof(*selected));
    for (size_t i = 0; k8s_watch_next(&w->watch, &i, &bundle);)
        if (trust_selection_has(s, bundle))
            selected[len++] = K8S_OBJECT_AS(bundle, k8s_cluster_trust_bundle);
    return trust_anchors_merge(K8S_OBJECT_AS(s->source, k8s_cluster_trust_bundle_projection), selected, len);
}

static void trust_selection_on_merge(struct loop_timer *t)
{
    struct trust_selection *s = container_of(t, struct trust_selection, merge);
    AUTO(k8s_object_unref) struct k8s_object *content = trust_selection_build(s);
    const struct trust_bundle_user *user;

    if (s->content &&
        (!content || str_eq(k8s_object_id(content).resource_version, k8s_object_id(s->content).resource_version)))
        return;
    k8s_object_unref(s->content);
    s->content = TAKE_PTR(content);
    list_each(user, &s->users, struct trust_bundle_user, in_selection)
        user->changed(user->context);
}

static void trust_bundles_on_change(struct certificates_watch *w, struct k8s_object *before, struct k8s_object *after)
{
    const struct trust_bundles *all = container_of(w, struct trust_bundles, watch);
    struct trust_selection *s;

    map_each(s, &all->selections) {
        if (!before && !after)
            loop_timer_start(&s->merge, 0);
        else if (!loop_timer_running(&s->merge) && (trust_selection_has(s, before) || trust_selection_has(s, after)))
            loop_timer_start(&s->merge, TRUST_BUNDLE_MERGE_DELAY_MS);
    }
}

static struct trust_selection *trust_selection_get(struct trust_bundles *all,
                                                   const struct k8s_cluster_trust_bundle_projection *source)
{
    AUTO(free) char *key = trust_anchors_key(source);
    struct trust_selection *s = map_get(&all->selections, key);

    if (s)
        return s;
    s = NEW(struct trust_selection);
    *s = (struct trust_selection){ .all = all, .key = TAKE_PTR(key) };
    if (k8s_object_new(&k8s_cluster_trust_bundle_projection_type, source, NULL, &s->source, NULL) < 0)
        out_of_memory(); /* The source is a part of a pod, which fits into an object. */
    list_init(&s->users);
    (void)map_put(&all->selections, s->key, s);
    certificates_watch_acquire(&all->watch);
    loop_timer_init(&s->merge, k8s_client_loop(all->watch.client), "trust bundles", trust_selection_on_merge);
    if (k8s_watch_listed(&all->watch.watch) || all->watch.error)
        loop_timer_start(&s->merge, 0);
    return s;
}

static void trust_selection_free(struct trust_selection *s)
{
    (void)map_remove(&s->all->selections, s->key);
    certificates_watch_release(&s->all->watch);
    loop_timer_stop(&s->merge);
    k8s_object_unref(s->source);
    k8s_object_unref(s->content);
    free(s->key);
    free(s);
}

struct trust_bundle_user *trust_bundle_user_new(struct trust_bundles *all, struct list *users,
                                                const struct reference *ref, void (*changed)(void *context),
                                                void *context)
{
    struct trust_bundle_user *user = NEW(struct trust_bundle_user);

    *user = (struct trust_bundle_user){ .selection = trust_selection_get(all, ref->projection->cluster_trust_bundle),
                                        .changed = changed,
                                        .context = context };
    list_push_back(users, &user->in_pod);
    list_push_back(&user->selection->users, &user->in_selection);
    return user;
}

void trust_bundle_users_free(struct list *users)
{
    struct trust_bundle_user *user;

    list_each(user, users, struct trust_bundle_user, in_pod) {
        list_remove(&user->in_pod);
        list_remove(&user->in_selection);
        if (list_empty(&user->selection->users))
            trust_selection_free(user->selection);
        free(user);
    }
}

struct k8s_object *trust_bundle_content(const struct trust_bundle_user *user)
{
    return user->selection->content;
}

const struct err *trust_bundle_error(const struct trust_bundle_user *user)
{
    const struct trust_selection *s = user->selection;

    return loop_timer_running(&s->merge) ? NULL : s->all->watch.error;
}

struct trust_bundles *trust_bundles_new(struct k8s_client *client)
{
    struct trust_bundles *all = NEW(struct trust_bundles);

    certificates_watch_init(&all->watch, client, K8S_KIND_CLUSTER_TRUST_BUNDLE, NULL, trust_bundles_on_change);
    return all;
}

struct trust_bundles *trust_bundles_free(struct trust_bundles *all)
{
    if (!all)
        return NULL;
    certificates_watch_done(&all->watch);
    map_done(&all->selections);
    free(all);
    return NULL;
}
