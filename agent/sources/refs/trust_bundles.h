/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trust_bundles.h - keeps the content of clusterTrustBundle projections up to date.
 *
 * One watch serves the whole node. Projections that select the same bundles share one copy of their content.
 */
#pragma once

#include "base/list.h"
#include "environment/reference.h"

struct err;
struct k8s_client;
struct trust_bundle_user;
struct trust_bundles;

struct trust_bundles *trust_bundles_new(struct k8s_client *client);
struct trust_bundles *trust_bundles_free(struct trust_bundles *all); /* All users must have been freed. */

/* Adds one projection of a pod to that pod's list. changed() is never called from within these functions. */
struct trust_bundle_user *trust_bundle_user_new(struct trust_bundles *all, struct list *users,
                                                const struct reference *ref, void (*changed)(void *context),
                                                void *context);
void trust_bundle_users_free(struct list *users);

/* Returns a borrowed projected_pem, or NULL before the bundles have been listed. */
struct k8s_object *trust_bundle_content(const struct trust_bundle_user *user);
/* Returns the reason why the bundles cannot be listed, or NULL. */
const struct err *trust_bundle_error(const struct trust_bundle_user *user);
