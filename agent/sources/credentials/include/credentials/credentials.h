/* SPDX-License-Identifier: Apache-2.0 */
/*
 * credentials.h - registry credentials for a pod's image: from pull secrets, the node's own files, and the
 * administrator's credential provider plugins.
 *
 * Spec: kubernetes.io, "Images", "Configure a kubelet image credential provider"
 */
#pragma once

#include "base/cleanup.h"
#include "environment/reference.h"
#include "rt/runtime.h"

struct err;
struct loop;
struct credentials;

struct credentials_account { /* the service account of a pod */
    const char *uid;
    const struct json_map *annotations;
    const char *token;       /* for the audience, bound to the pod */
    bool requests_automount; /* automountServiceAccountToken is set, and true. */
};
struct credentials_accounts {
    /* Fetches the pod's service account. done is called once, asynchronously. pod is borrowed until then.
     * Without an audience, no token is fetched. */
    void (*fetch)(struct credentials_accounts *a, const struct k8s_pod *pod, const char *audience,
                  void (*done)(void *user, const struct err *err, const struct credentials_account *account),
                  void *user);
    void (*forget)(struct credentials_accounts *a, void *user); /* Cancels the request without calling done. */
};

struct credentials_opts { /* All members are copied, except for loop and accounts, which are borrowed. */
    struct loop *loop;
    const char *root_dir;                  /* searched first for the credentials file; NULL: no file is read */
    const char *providers, *providers_dir; /* a CredentialProviderConfig file or directory; the plugin directory */
    struct credentials_accounts *accounts; /* NULL: there are no service accounts */
};
/* Returns -EINVAL or -ENOENT if the providers' configuration is invalid. */
int credentials_new(const struct credentials_opts *opts, struct credentials **ret, struct err *err);
struct credentials *credentials_free(struct credentials *c); /* Returns NULL. Pending searches get no callback. */
DEFINE_CLEANUP(struct credentials *, credentials_free)

/* Finds all credentials that match an image, in the order in which to try them. set contains the pod's pull secrets.
 * done is called once, asynchronously, and borrows the result. An unreadable secret is an error: as with the
 * kubelet, the pull then fails, whether or not it needs that secret. The operation can be cancelled. */
typedef void (*credentials_done_fn)(void *user, const struct err *err, const struct rt_auths *auths);
struct rt_op *credentials_find(struct credentials *c, const struct k8s_pod *pod, const char *image,
                               const struct fetched_set *set, credentials_done_fn done, void *user);
