/* SPDX-License-Identifier: Apache-2.0 */
/*
 * access.h - which pods may use an image that is already on the node. All functions are pure.
 *
 * Each image has a list of grants, which the index stores. A grant is a repository and a principal, separated by a
 * space: "docker.io/library/busybox all". The principals are:
 *
 *   all                      A pod pulled the image anonymously, or with the node's credentials.
 *   preloaded                The administrator loaded, pulled or tagged the image.
 *   secret:NS/NAME/UID       A pod pulled the image with this Secret.
 *   credential:sha256:HEX    The credential in that Secret had this hash.
 *   account:NS/NAME/UID      A credential provider exchanged a token of this service account for the credential.
 *
 * An image without grants was stored by a release that recorded none, and counts as preloaded.
 *
 * Spec: KEP-2535, "Ensure secret pulled images"
 */
#pragma once

#include <stdbool.h>

#include "rt/runtime.h"

struct err;

#define RT_ACCESS_ALL "all"

/* The values of imagePullCredentialsVerificationPolicy. The first one is the default. */
enum rt_access_mode {
    RT_ACCESS_NEVER_VERIFY_PRELOADED,
    RT_ACCESS_NEVER_VERIFY,
    RT_ACCESS_NEVER_VERIFY_ALLOWLISTED,
    RT_ACCESS_ALWAYS_VERIFY,
};
struct rt_access_policy {
    enum rt_access_mode mode;
    const char *const *allowlist; /* It is NULL-terminated, or NULL. */
};
enum rt_access_mode rt_access_mode_from_name(const char *name); /* An unknown name gives the default. */
/* Checks one entry of preloadedImagesVerificationAllowlist. Returns 0 or -EINVAL. */
int rt_access_pattern_check(const char *pattern, struct err *err);

/* These return a value for rt_auth.owner, which the caller frees. */
char *rt_access_secret_owner(const char *namespace_, const char *name, const char *uid);
char *rt_access_account_owner(const char *namespace_, const char *name, const char *uid);

enum rt_access_verdict {
    RT_ACCESS_DENIED, /* The pod must pull the image, as if it were absent. */
    RT_ACCESS_ALLOWED,
    RT_ACCESS_NEEDS_CREDENTIALS, /* The verdict depends on the pod's credentials, and auths was NULL. */
};
/* image is the reference as the pod has it. If a Secret matches by only its name or only its content, the other half is
 * appended to *new_grants, so that later rotations and copies match too. new_grants may be NULL. */
enum rt_access_verdict rt_access_decide(const struct rt_access_policy *policy, const struct rt_strings *grants,
                                        const char *image, const struct rt_auths *auths, char ***new_grants);

/* Returns the grants that a pod's pull from a repository earns. auth is the credential, or NULL for an anonymous pull.
 * The caller frees the list. */
char **rt_access_grants_of_pull(const char *repository, const struct rt_auth *auth);

/* Returns the grants of an image after the one in `added` has been stored over `stored`, which may be NULL. A name in
 * `added` whose repository has no grant is preloaded. The caller frees the list. */
char **rt_access_grants_merge(const struct rt_image *stored, const struct rt_image *added);
