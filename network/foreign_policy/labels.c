/* SPDX-License-Identifier: Apache-2.0 */
/* labels.c - a derived label always overrules a pod's own label of that name, so that no pod can pose as another. */
#include "labels.h"

#include "base/str.h"

#define CILIUM_NAMESPACE        "io.kubernetes.pod.namespace"
#define CILIUM_NAMESPACE_LABELS "io.cilium.k8s.namespace.labels."
#define CALICO_NAME             "projectcalico.org/name"

static const struct foreign_label unknown_label = { .is_unknown = true };

enum truth truth_not(enum truth t)
{
    return (enum truth)(TRUTH_YES - t);
}

enum truth truth_and(enum truth a, enum truth b)
{
    return a < b ? a : b;
}

enum truth truth_or(enum truth a, enum truth b)
{
    return a > b ? a : b;
}

enum truth truth_about(struct foreign_label label, bool holds)
{
    if (label.is_unknown)
        return TRUTH_MAYBE;
    return holds || label.is_common ? TRUTH_YES : TRUTH_NO;
}

static struct foreign_label known_label(const char *value)
{
    return (struct foreign_label){ .value = value };
}

static struct foreign_label account_name(const struct foreign_pod *pod)
{
    return str_empty(pod->service_account) ? unknown_label : known_label(pod->service_account);
}

/* Returns NULL if the key lacks the prefix. */
static const char *key_after(const char *key, const char *prefix)
{
    return str_has_prefix(key, prefix) ? key + strlen(prefix) : NULL;
}

struct foreign_label label_of_pod(const struct foreign_pod *pod, const char *key)
{
    return known_label(json_sorted_map_get(pod->labels, key));
}

struct foreign_label label_of_namespace(const struct foreign_pod *pod, const char *key)
{
    return known_label(json_sorted_map_get(pod->namespace_labels, key));
}

/* ---- Cilium. A key may begin with its source, as in "k8s:app". ---- */

static const char *cilium_key_without_source(const char *key)
{
    const bool has_pod_source = str_has_prefix(key, "k8s:") || str_has_prefix(key, "any:");

    return has_pod_source ? strchr(key, ':') + 1 : key;
}

bool cilium_key_is_about_cluster(const char *key)
{
    return str_eq(cilium_key_without_source(key), "io.cilium.k8s.policy.cluster");
}

struct foreign_label cilium_label(const struct foreign_pod *pod, const char *key)
{
    const char *name = cilium_key_without_source(key);
    const char *namespace_key = key_after(name, CILIUM_NAMESPACE_LABELS);

    if (str_has_prefix(key, "reserved:"))
        return known_label(NULL);
    if (strpbrk(name, ":$"))
        return unknown_label;
    if (namespace_key)
        return label_of_namespace(pod, namespace_key);
    if (str_eq(name, CILIUM_NAMESPACE))
        return known_label(pod->namespace);
    if (str_eq(name, "io.cilium.k8s.policy.serviceaccount"))
        return account_name(pod);
    if (cilium_key_is_about_cluster(key))
        return (struct foreign_label){ .is_common = true };
    if (str_has_prefix(name, "io.cilium.k8s"))
        return unknown_label;
    return label_of_pod(pod, name);
}

struct foreign_label cilium_namespaced_label(const struct foreign_pod *pod, const char *key)
{
    if (str_eq(cilium_key_without_source(key), CILIUM_NAMESPACE))
        return unknown_label;
    return cilium_label(pod, key);
}

bool cilium_key_is_about_namespace(const char *key)
{
    const char *name = cilium_key_without_source(key);

    return str_eq(name, CILIUM_NAMESPACE) || str_has_prefix(name, CILIUM_NAMESPACE_LABELS);
}

/* ---- Calico ---- */

struct foreign_label calico_namespace_label(const struct foreign_pod *pod, const char *key)
{
    return str_eq(key, CALICO_NAME) ? known_label(pod->namespace) : label_of_namespace(pod, key);
}

/* The node may not read the labels of service accounts. */
struct foreign_label calico_account_label(const struct foreign_pod *pod, const char *key)
{
    return str_eq(key, CALICO_NAME) ? account_name(pod) : unknown_label;
}

struct foreign_label calico_label(const struct foreign_pod *pod, const char *key)
{
    const char *namespace_key = key_after(key, "pcns.");
    const char *account_key = key_after(key, "pcsa.");

    if (namespace_key)
        return calico_namespace_label(pod, namespace_key);
    if (account_key)
        return calico_account_label(pod, account_key);
    if (str_eq(key, "projectcalico.org/namespace"))
        return known_label(pod->namespace);
    if (str_eq(key, "projectcalico.org/serviceaccount"))
        return account_name(pod);
    if (str_eq(key, "projectcalico.org/orchestrator"))
        return known_label("k8s");
    if (str_eq(key, "projectcalico.org/network"))
        return unknown_label;
    return label_of_pod(pod, key);
}
