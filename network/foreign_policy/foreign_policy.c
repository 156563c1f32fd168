/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_policy.c - follows the policies, and remembers for each pod which one may select it.
 *
 *   APIServices ──▶ a watch for each kind and version that exists ──▶ match.h ──▶ a pod's verdict
 *                   Namespaces and the stand-in, from the first policy on ┘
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
#include "peers.h"
#include "source.h"

#define REMEDY                                                                                       \
    "Run the pod on another node, or accept that such policies do not apply: set the chart's value " \
    "\"ignoreForeignPolicies: true\", or pass --network-ignore-foreign-policies"

#define NO_STAND_IN                                                                                         \
    "the node finds neither its placeholders nor its outer pod by the chart's labels, so it does not know " \
    "how other nodes' policies treat the pod. " REMEDY

/* The size of the policies whose subjects, and whose peers, are evaluated for one pod. */
enum { SUBJECT_BYTES_MAX = 2 * MIB, PEER_BYTES_MAX = 32 * MIB };

/* A Namespace or a stand-in's Pod. */
#define LABELLED_META_FIELDS(F) \
    FOREIGN_METADATA_FIELDS(F)  \
    F(value, struct json_map, labels, "labels", 0)
JSON_DEFINE(labelled_meta, LABELLED_META_FIELDS);
#define LABELLED_SPEC_FIELDS(F) F(value, const char *, service_account, "serviceAccountName", 0)
JSON_DEFINE(labelled_spec, LABELLED_SPEC_FIELDS);
#define LABELLED_FIELDS(F)                           \
    F(embed, labelled_meta, metadata, "metadata", 0) \
    F(embed, labelled_spec, spec, "spec", 0)
JSON_DEFINE(labelled, LABELLED_FIELDS);

struct kind_source {
    struct foreign_source source;
    const struct foreign_kind *kind;
    char *api_version;
};

struct checked_pod {
    struct k8s_object *object;
    bool is_evaluated;
    bool needs_labels; /* Some policy covers its namespace, or may have it as a peer. */
    bool lacks_labels; /* Those of a namespace or of the stand-in are not known. */
    char *selection;   /* the message about a policy that may select it, or NULL */
};

struct foreign_policies {
    struct pod_foreign_policies port;
    struct foreign_policies_opts opts;
    struct foreign_source api_services, namespaces, stand_ins;
    bool has_istio;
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
    struct foreign_policies *f = s->user;
    const char *name = object ? k8s_object_id(object).name : NULL;

    recheck_pods(f, str_eq(name, f->opts.stand_in_namespace) ? NULL : name);
}

static void on_stand_in(struct foreign_source *s, struct k8s_object *object)
{
    (void)object;
    recheck_pods(s->user, NULL);
}

static void watch_labels(struct foreign_policies *f)
{
    if (f->namespaces.started_boot_ns)
        return;
    foreign_source_start(&f->namespaces);
    if (f->opts.stand_in_name)
        foreign_source_start(&f->stand_ins);
}

static void on_foreign_policy(struct foreign_source *s, struct k8s_object *object)
{
    struct foreign_policies *f = s->user;
    const bool has_stand_in = f->opts.stand_in_name;

    if (object)
        watch_labels(f);
    recheck_pods(f, object && !has_stand_in ? k8s_object_id(object).namespace : NULL);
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

static void follow_istio(struct foreign_policies *f, bool is_installed)
{
    f->has_istio = is_installed;
    if (is_installed)
        watch_labels(f);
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

    if (str_eq(name, "v1.security.istio.io"))
        follow_istio(s->user, current != NULL);
    for (size_t i = 0; i < FOREIGN_KIND_NR; i++)
        follow_kind(s->user, &foreign_kinds[i], name, current);
}

/* ---- The verdict about a pod ---- */

/* Returns NULL while the namespace is not known. */
static const struct json_map *namespace_labels_of(const struct foreign_policies *f, const char *name)
{
    const struct k8s_object *object = k8s_watch_get(&f->namespaces.watch, NULL, str_or(name, ""));

    return object ? &K8S_OBJECT_AS(object, labelled)->metadata.labels : NULL;
}

/* All placeholders of a node have the same labels. The result has no namespace labels while it is not known. */
static struct foreign_pod stand_in_facts(const struct foreign_policies *f)
{
    struct k8s_object *object;
    size_t position = 0;

    if (!k8s_watch_next(&f->stand_ins.watch, &position, &object))
        return (struct foreign_pod){ .namespace_labels = NULL };
    const struct labelled *pod = K8S_OBJECT_AS(object, labelled);

    return (struct foreign_pod){ .namespace = f->opts.stand_in_namespace,
                                 .service_account = pod->spec.service_account,
                                 .labels = &pod->metadata.labels,
                                 .namespace_labels = namespace_labels_of(f, f->opts.stand_in_namespace) };
}

struct evaluation {
    struct checked_pod *result;
    struct foreign_pod pod, stand_in;
    const struct foreign_kind *kind;
    size_t subject_bytes, peer_bytes;
};

static char *describe_excess(const struct foreign_kind *kind)
{
    return xasprintf("the %s objects (%s) that may select it are too large. " REMEDY, kind->kind, kind->group);
}

static void evaluate_subjects(struct evaluation *e, const struct k8s_object *object)
{
    const struct foreign_policy *policy = K8S_OBJECT_AS(object, foreign_policy);

    if (!foreign_policy_covers(policy, e->pod.namespace))
        return;
    e->result->needs_labels = true;
    e->subject_bytes += k8s_object_bytes(object);
    if (!e->pod.namespace_labels)
        e->result->lacks_labels = true;
    else if (e->subject_bytes > SUBJECT_BYTES_MAX)
        e->result->selection = describe_excess(e->kind);
    else if (foreign_policy_may_select(policy, e->kind->dialect, &e->pod))
        e->result->selection =
            xasprintf("the %s \"%s\" (%s) may select it, and a virtual node cannot enforce that kind. " REMEDY,
                      e->kind->kind, str_or(policy->metadata.name, ""), e->kind->group);
}

static char *describe_mistake(const struct evaluation *e, const struct foreign_policy *policy)
{
    const char *namespace_ = str_or(policy->metadata.namespace, "");

    return xasprintf(
        "the %s \"%s%s%s\" (%s) may deny it a connection, but other nodes take it for a pod of the "
        "namespace \"%s\", which they would let pass. If a rule admits that namespace, make it a NetworkPolicy. " REMEDY,
        e->kind->kind, namespace_, *namespace_ ? "/" : "", str_or(policy->metadata.name, ""), e->kind->group,
        e->stand_in.namespace);
}

static void evaluate_peers(struct evaluation *e, const struct k8s_object *object)
{
    const struct foreign_policy *policy = K8S_OBJECT_AS(object, foreign_policy);

    e->result->needs_labels = true;
    e->peer_bytes += k8s_object_bytes(object);
    if (!e->pod.namespace_labels || !e->stand_in.namespace_labels)
        e->result->lacks_labels = true;
    else if (e->peer_bytes > PEER_BYTES_MAX)
        e->result->selection = describe_excess(e->kind);
    else if (foreign_policy_may_favour(policy, e->kind->dialect, &e->stand_in, &e->pod))
        e->result->selection = describe_mistake(e, policy);
}

/* The mesh enforces its AuthorizationPolicies in an agent on each node, which does not see a virtual node's pods. */
static void evaluate_mesh(struct evaluation *e)
{
    e->result->needs_labels = true;
    if (!e->pod.namespace_labels)
        e->result->lacks_labels = true;
    else if (pod_joins_ambient_mesh(&e->pod))
        e->result->selection =
            xstrdup("it belongs to Istio's ambient mesh, whose policies a virtual node cannot enforce. " REMEDY);
}

static void evaluate_pod(const struct foreign_policies *f, struct checked_pod *pod)
{
    const struct k8s_pod *spec = checked_spec(pod);
    struct evaluation e = { .result = pod,
                            .pod = { .namespace = spec->metadata.namespace,
                                     .service_account = spec->spec.service_account_name,
                                     .labels = &spec->metadata.labels,
                                     .namespace_labels = namespace_labels_of(f, spec->metadata.namespace) },
                            .stand_in = stand_in_facts(f) };
    const struct kind_source *k;
    struct k8s_object *object;

    free(pod->selection);
    *pod = (struct checked_pod){ .object = pod->object, .is_evaluated = true };
    if (f->has_istio)
        evaluate_mesh(&e);
    map_each(k, &f->kinds) {
        if (k->source.is_absent)
            continue;
        e.kind = k->kind;
        for (size_t i = 0; !pod->selection && k8s_watch_next(&k->source.watch, &i, &object);) {
            evaluate_subjects(&e, object);
            if (!pod->selection && f->opts.stand_in_name)
                evaluate_peers(&e, object);
        }
    }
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
    if (!pod->needs_labels)
        return check;
    require_source(&f->namespaces, arrival_boot_ns, &check);
    if (f->opts.stand_in_name)
        require_source(&f->stand_ins, arrival_boot_ns, &check);
    if (pod->lacks_labels && k8s_watch_listed(&f->stand_ins.watch) && !k8s_watch_len(&f->stand_ins.watch))
        check.message = NO_STAND_IN;
    if (pod->lacks_labels)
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
        .kind = { .api_version = "v1", .kind = "Namespace", .plural = "namespaces", .type = &labelled_type },
        .on_change = on_namespace,
        .user = f,
    };
    f->stand_ins = (struct foreign_source){
        .client = opts->client,
        .kind = { .api_version = "v1", .kind = "Pod", .plural = "pods", .namespaced = true, .type = &labelled_type },
        .namespace_ = opts->stand_in_namespace,
        .label_selector = xasprintf("app.kubernetes.io/name=%s,app.kubernetes.io/instance=%s",
                                    str_or(opts->stand_in_name, ""), opts->node_name),
        .on_change = on_stand_in,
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
