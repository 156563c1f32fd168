/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_policy.c - follows the policies, and remembers for each pod which one may select it.
 *
 *   APIServices ──▶ a watch for each kind and version that exists ──▶ match.h ──▶ a pod's verdict
 *                   Namespaces, from the first policy on ────────────────┘
 *
 * A cluster without these kinds thus costs one idle watch, and no request for a pod.
 */
#include "foreign_policy/foreign_policy.h"

#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/pod.h"
#include "match.h"
#include "source.h"

#define REMEDY                                                                                       \
    "Run the pod on another node, or accept that such policies do not apply: set the chart's value " \
    "\"ignoreForeignPolicies: true\", or pass --network-ignore-foreign-policies"

enum { SELECTOR_BYTES_MAX = 2 * MIB }; /* of all policies that are evaluated for one pod */

#define NAMESPACE_META_FIELDS(F)                                   \
    F(value, const char *, name, "name", 0)                        \
    F(value, const char *, uid, "uid", 0)                          \
    F(value, const char *, resource_version, "resourceVersion", 0) \
    F(value, struct json_map, labels, "labels", 0)
JSON_DEFINE(foreign_namespace_meta, NAMESPACE_META_FIELDS);
#define FOREIGN_NAMESPACE_FIELDS(F) F(embed, foreign_namespace_meta, metadata, "metadata", 0)
JSON_DEFINE(foreign_namespace, FOREIGN_NAMESPACE_FIELDS);

struct kind_source {
    struct foreign_source source;
    const struct foreign_kind *kind;
    char *api_version;
};

struct checked_pod {
    struct k8s_object *object;
    bool is_evaluated;
    bool has_policies; /* Some policy covers its namespace. */
    char *selection;   /* the message about a policy that may select it, or NULL */
};

struct foreign_policies {
    struct pod_foreign_policies port;
    struct foreign_policies_opts opts;
    struct foreign_source api_services, namespaces;
    struct map kinds; /* struct kind_source, by "APISERVICE/GROUP/PLURAL" */
    struct map pods;  /* struct checked_pod, by UID */
};

static const struct k8s_pod *checked_spec(const struct checked_pod *pod)
{
    return K8S_OBJECT_AS(pod->object, k8s_pod);
}

/* ---- The watches ---- */

/* namespace_ is NULL for all pods. */
static void recheck_pods(struct foreign_policies *f, const char *namespace_)
{
    struct checked_pod *pod;
    const char *uid;

    map_each_entry(uid, pod, &f->pods) {
        if (!str_empty(namespace_) && !str_eq(namespace_, checked_spec(pod)->metadata.namespace))
            continue;
        pod->is_evaluated = false;
        f->opts.wake_pod(f->opts.user, uid);
    }
}

static void on_namespace(struct foreign_source *s, struct k8s_object *object)
{
    recheck_pods(s->user, object ? k8s_object_id(object).name : NULL);
}

static void on_foreign_policy(struct foreign_source *s, struct k8s_object *object)
{
    struct foreign_policies *f = s->user;

    if (object && !f->namespaces.started_boot_ns)
        foreign_source_start(&f->namespaces);
    recheck_pods(f, object ? k8s_object_id(object).namespace : NULL);
}

static struct kind_source *kind_source_new(struct foreign_policies *f, const struct foreign_kind *kind,
                                           const char *version)
{
    struct kind_source *k = NEW(struct kind_source);

    k->kind = kind;
    k->api_version = xasprintf("%s/%s", kind->group, version);
    k->source = (struct foreign_source){
        .client = f->opts.client,
        .kind = { .api_version = k->api_version,
                  .kind = kind->kind,
                  .plural = kind->plural,
                  .type = &foreign_policy_type },
        .may_be_absent = true,
        .on_change = on_foreign_policy,
        .user = f,
    };
    foreign_source_start(&k->source);
    return k;
}

static void kind_source_free(struct kind_source *k)
{
    foreign_source_stop(&k->source);
    free(k->api_version);
    free(k);
}

/* service is NULL if the APIService of this name has gone. */
static void follow_kind(struct foreign_policies *f, const struct foreign_kind *kind, const char *name,
                        const struct api_service *service)
{
    AUTO(free) char *key = xasprintf("%s/%s/%s", name, kind->group, kind->plural);
    const bool is_needed = service && api_service_may_have(&service->spec, kind);
    const bool is_watched = map_get(&f->kinds, key);

    if (is_needed == is_watched)
        return;
    if (is_needed)
        (void)map_put(&f->kinds, key, kind_source_new(f, kind, service->spec.version));
    else
        kind_source_free(map_remove(&f->kinds, key));
    recheck_pods(f, NULL);
}

static void on_api_service(struct foreign_source *s, struct k8s_object *object)
{
    if (!object) {
        recheck_pods(s->user, NULL);
        return;
    }
    const char *name = str_or(k8s_object_id(object).name, "");
    const struct api_service *current = K8S_OBJECT_AS(k8s_watch_get(&s->watch, NULL, name), api_service);

    for (size_t i = 0; i < FOREIGN_KIND_NR; i++)
        follow_kind(s->user, &foreign_kinds[i], name, current);
}

/* ---- The verdict about a pod ---- */

/* Returns NULL while the namespace is not known. */
static const struct json_map *namespace_labels_of(const struct foreign_policies *f, const struct k8s_pod *pod)
{
    const struct k8s_object *object = k8s_watch_get(&f->namespaces.watch, NULL, str_or(pod->metadata.namespace, ""));

    return object ? &K8S_OBJECT_AS(object, foreign_namespace)->metadata.labels : NULL;
}

static char *describe_selection(const struct foreign_kind *kind, const struct foreign_policy *policy)
{
    return xasprintf("the %s \"%s\" (%s) may select it, and a virtual node cannot enforce that kind. " REMEDY,
                     kind->kind, str_or(policy->metadata.name, ""), kind->group);
}

static void evaluate_kind(struct checked_pod *pod, const struct foreign_pod *facts, const struct kind_source *k,
                          size_t *spent_bytes)
{
    struct k8s_object *object;

    for (size_t i = 0; !pod->selection && k8s_watch_next(&k->source.watch, &i, &object);) {
        const struct foreign_policy *policy = K8S_OBJECT_AS(object, foreign_policy);

        if (!foreign_policy_covers(policy, facts->namespace))
            continue;
        pod->has_policies = true;
        if (!facts->namespace_labels)
            return;
        *spent_bytes += k8s_object_bytes(object);
        if (*spent_bytes > SELECTOR_BYTES_MAX)
            pod->selection = xasprintf("the selectors of the %s objects (%s) that may select it are too large. " REMEDY,
                                       k->kind->kind, k->kind->group);
        else if (foreign_policy_may_select(policy, k->kind->dialect, facts))
            pod->selection = describe_selection(k->kind, policy);
    }
}

static void evaluate_pod(const struct foreign_policies *f, struct checked_pod *pod)
{
    const struct k8s_pod *spec = checked_spec(pod);
    const struct foreign_pod facts = { .namespace = spec->metadata.namespace,
                                       .service_account = spec->spec.service_account_name,
                                       .labels = &spec->metadata.labels,
                                       .namespace_labels = namespace_labels_of(f, spec) };
    const struct kind_source *k;
    size_t spent_bytes = 0;

    pod->is_evaluated = true;
    pod->has_policies = false;
    free(TAKE_PTR(pod->selection));
    map_each(k, &f->kinds)
        if (!k->source.is_absent)
            evaluate_kind(pod, &facts, k, &spent_bytes);
}

static void require_source(struct foreign_source *s, int64_t arrival_boot_ns, struct foreign_check *check)
{
    if (foreign_source_require(s, arrival_boot_ns))
        return;
    check->verdict = FOREIGN_UNKNOWN;
    if (!check->message)
        check->message = s->failure;
}

static struct checked_pod *remember_pod(struct foreign_policies *f, struct k8s_object *object)
{
    const char *uid = K8S_OBJECT_AS(object, k8s_pod)->metadata.uid;
    struct checked_pod *pod = map_get(&f->pods, uid);

    if (!pod) {
        pod = NEW(struct checked_pod);
        (void)map_put(&f->pods, uid, pod);
    }
    if (pod->object != object) {
        k8s_object_unref(pod->object);
        pod->object = k8s_object_ref(object);
        pod->is_evaluated = false;
    }
    return pod;
}

static struct foreign_check foreign_policies_check(struct pod_foreign_policies *port, struct k8s_object *object,
                                                   int64_t arrival_boot_ns)
{
    struct foreign_policies *f = container_of(port, struct foreign_policies, port);
    struct checked_pod *pod = remember_pod(f, object);
    struct foreign_check check = { .verdict = FOREIGN_CLEAR };
    struct kind_source *k;

    if (!pod->is_evaluated)
        evaluate_pod(f, pod);
    if (pod->selection)
        return (struct foreign_check){ FOREIGN_SELECTED, pod->selection };

    require_source(&f->api_services, arrival_boot_ns, &check);
    map_each(k, &f->kinds)
        require_source(&k->source, arrival_boot_ns, &check);
    if (!pod->has_policies)
        return check;
    require_source(&f->namespaces, arrival_boot_ns, &check);
    if (!namespace_labels_of(f, checked_spec(pod)))
        check.verdict = FOREIGN_UNKNOWN;
    return check;
}

static void foreign_policies_forget(struct pod_foreign_policies *port, const char *uid)
{
    struct foreign_policies *f = container_of(port, struct foreign_policies, port);
    struct checked_pod *pod = map_remove(&f->pods, uid);

    if (!pod)
        return;
    k8s_object_unref(pod->object);
    free(pod->selection);
    free(pod);
}

struct pod_foreign_policies *foreign_policies_start(const struct foreign_policies_opts *opts)
{
    struct foreign_policies *f = NEW(struct foreign_policies);

    f->port = (struct pod_foreign_policies){ .check = foreign_policies_check, .forget = foreign_policies_forget };
    f->opts = *opts;
    f->namespaces = (struct foreign_source){
        .client = opts->client,
        .kind = { .api_version = "v1", .kind = "Namespace", .plural = "namespaces", .type = &foreign_namespace_type },
        .on_change = on_namespace,
        .user = f,
    };
    f->api_services = (struct foreign_source){
        .client = opts->client,
        .kind = { .api_version = "apiregistration.k8s.io/v1",
                  .kind = "APIService",
                  .plural = "apiservices",
                  .type = &api_service_type },
        .on_change = on_api_service,
        .user = f,
    };
    foreign_source_start(&f->api_services);
    return &f->port;
}
