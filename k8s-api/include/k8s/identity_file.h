/* SPDX-License-Identifier: Apache-2.0 */
/* identity_file.h - replaces the client certificate of a kubeconfig with one that the node keeps in a file. */
#pragma once

#include "k8s/client.h"

struct certificate;

/* Returns true if the kubeconfig has the certificate's data in it, as kubeadm writes it. */
bool k8s_access_embeds_certificate(const struct k8s_access *a);
bool k8s_access_has_plugin(const struct k8s_access *a); /* An exec plugin supplies the credentials. */
/* Copies the client certificate and its key. It returns -ENOENT if there is none. Blocking (small files). */
int k8s_access_get_certificate(const struct k8s_access *a, struct certificate *ret, struct err *err);

/* From now on the certificate and key are read from this file, also when it changes. A token is still sent. After a
 * failure the previous certificate stays in use. Blocking (small files). */
int k8s_access_use_identity_file(struct k8s_access *a, const char *path, struct err *err);
/* The same for a client. Running requests finish on their old connections. */
int k8s_client_use_identity_file(struct k8s_client *c, const char *path, struct err *err);

/* This is for a new client whose node has no certificate yet. Watches wait, and so do requests until their timeout. */
void k8s_client_suspend(struct k8s_client *c, const char *reason);
/* Sends the waiting requests with access, which is taken and must name the same server. */
void k8s_client_resume(struct k8s_client *c, struct k8s_access *access);
