/* SPDX-License-Identifier: Apache-2.0 */
/* no_certificates.c - for test_refs_api, whose pod must not start any work for pod certificates or trust bundles. */
#include "fact.h"
#include "pod_certificates.h"
#include "trust_bundles.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters) */

struct pod_certificates *pod_certificates_new(struct k8s_client *client, const struct refs_events *events)
{
    abort();
}
void pod_certificates_write_states(const struct pod_certificates *all, const char *name, struct buf *out)
{
    abort();
}
struct pod_certificate *pod_certificate_new(struct pod_certificates *all, struct list *list, struct k8s_object *pod,
                                            const struct reference *ref)
{
    abort();
}
struct k8s_object *pod_certificate_content(const struct pod_certificate *c)
{
    abort();
}
bool pod_certificate_is_pending(const struct pod_certificate *c)
{
    abort();
}
void pod_certificate_list_free(struct list *list)
{
    assert_true(list_empty(list));
}
struct pod_certificates *pod_certificates_free(struct pod_certificates *all)
{
    return all;
}
struct trust_bundles *trust_bundles_new(struct k8s_client *client)
{
    abort();
}
struct trust_bundle_user *trust_bundle_user_new(struct trust_bundles *all, struct list *users,
                                                const struct reference *ref, void (*changed)(void *context),
                                                void *context)
{
    abort();
}
struct k8s_object *trust_bundle_content(const struct trust_bundle_user *user)
{
    abort();
}
const struct err *trust_bundle_error(const struct trust_bundle_user *user)
{
    abort();
}
void trust_bundle_users_free(struct list *users)
{
    assert_true(list_empty(users));
}
struct trust_bundles *trust_bundles_free(struct trust_bundles *all)
{
    return all;
}

/* NOLINTEND(misc-unused-parameters) */
