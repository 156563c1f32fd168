/* SPDX-License-Identifier: Apache-2.0 */
/* refs.h - the objects that a pod refers to, such as ConfigMaps, tokens and claims.
 * agent/sources/refs provides them. */
#pragma once

#include "decide/observed.h"
#include "environment/reference.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "pod/callback.h"
#include "rt/runtime.h"

struct pod_refs {
    const struct pod_refs_ops *ops;
};
struct pod_refs_ops {
    /* Returns which of the pod's references have been resolved. The first call starts to watch them, until release().
     * The provider calls pods_refs_changed() when the result or an object changes. */
    enum refs_known (*known)(struct pod_refs *r, struct k8s_object *pod);
    /* Returns true while a missing pull secret may still be created. It may be NULL. */
    bool (*awaits_pull_secret)(struct pod_refs *r, struct k8s_object *pod);
    void (*release)(struct pod_refs *r, const char *uid);
    /* Returns the current versions of resolved objects. An object that does not exist is left out. An error means that
     * access was denied, or that the API server has not responded. The caller releases ret. */
    int (*get)(struct pod_refs *r, struct k8s_object *pod, const struct references *want, struct fetched_set *ret,
               struct err *err);
    /* Reads the pod's PersistentVolumes again, because a node cannot watch them. It may be NULL. */
    void (*reread_claims)(struct pod_refs *r, const char *uid);
    /* Finds out whether the pod's service account asks for its token to be mounted. The error is -EACCES if the API
     * server lets no node read service accounts. pod must stay valid until done(). It may be NULL. */
    void (*requests_token)(struct pod_refs *r, const struct k8s_pod *pod,
                           void (*done)(void *user, const struct err *err, bool is_requested), void *user);
    /* Finds the credentials for an image, first those of the pull secrets in set. An error names a Secret that cannot
     * be parsed. pod must stay valid until done(). It is NULL if the provider has no credentials at all. */
    struct rt_op *(*auths)(struct pod_refs *r, const struct k8s_pod *pod, const char *image,
                           const struct fetched_set *set,
                           void (*done)(void *user, const struct err *err, const struct rt_auths *auths), void *user);
};
