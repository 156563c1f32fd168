/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_certificates.h - requests and refreshes the certificates of podCertificate projections.
 *
 * Private keys exist only in memory and in the pod's tmpfs volume. After a restart the agent requests new certificates,
 * as the kubelet does.
 */
#pragma once

#include "base/list.h"
#include "environment/reference.h"
#include "refs/refs.h"

enum { LIMIT_POD_CERTIFICATES = 128 }; /* A pod's further podCertificate sources fail. */

struct pod_certificate;
struct pod_certificates;

/* The client and the events are borrowed. */
struct pod_certificates *pod_certificates_new(struct k8s_client *client, const struct refs_events *events);
struct pod_certificates *pod_certificates_free(struct pod_certificates *all); /* All lists must have been freed. */
/* Writes the samples of the gauge with this name. */
void pod_certificates_write_states(const struct pod_certificates *all, const char *name, struct buf *out);

/* Adds one projection to its pod's list. ref borrows from pod. events->changed() reports new content. */
struct pod_certificate *pod_certificate_new(struct pod_certificates *all, struct list *list, struct k8s_object *pod,
                                            const struct reference *ref);
void pod_certificate_list_free(struct list *list);

/* Returns a borrowed projected_pem: the key and its chain, or the reason why there is none. */
struct k8s_object *pod_certificate_content(const struct pod_certificate *c);
/* Returns true while the first certificate can be expected soon. */
bool pod_certificate_is_pending(const struct pod_certificate *c);
