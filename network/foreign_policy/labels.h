/* SPDX-License-Identifier: Apache-2.0 */
/* labels.h - the labels that each plugin gives a pod, including those that it derives from other objects. Pure. */
#pragma once

#include "base/json.h"

struct foreign_pod {
    const char *namespace;
    const char *service_account;                      /* NULL if it is not known */
    const struct json_map *labels, *namespace_labels; /* sorted by key */
};

enum truth { TRUTH_NO, TRUTH_MAYBE, TRUTH_YES }; /* In this order, "and" is the minimum and "or" the maximum. */

enum truth truth_not(enum truth t);
enum truth truth_and(enum truth a, enum truth b);
enum truth truth_or(enum truth a, enum truth b);

struct foreign_label {
    bool is_unknown;
    bool is_common;    /* It is the same for all pods of the cluster. Any requirement on it counts as met. */
    const char *value; /* NULL if the label is absent or unknown */
};

/* holds is what a requirement says about the label's value. */
enum truth truth_about(struct foreign_label label, bool holds);

typedef struct foreign_label (*foreign_label_fn)(const struct foreign_pod *pod, const char *key);

struct foreign_label label_of_pod(const struct foreign_pod *pod, const char *key);
struct foreign_label label_of_namespace(const struct foreign_pod *pod, const char *key);

struct foreign_label cilium_label(const struct foreign_pod *pod, const char *key);
/* For a policy in the pod's namespace, where Cilium may overwrite a requirement on the namespace's name. */
struct foreign_label cilium_namespaced_label(const struct foreign_pod *pod, const char *key);
bool cilium_key_is_about_namespace(const char *key);
bool cilium_key_is_about_cluster(const char *key);

struct foreign_label calico_label(const struct foreign_pod *pod, const char *key);
struct foreign_label calico_namespace_label(const struct foreign_pod *pod, const char *key);
struct foreign_label calico_account_label(const struct foreign_pod *pod, const char *key);
