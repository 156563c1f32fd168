/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rotation.h - starts the rotation of a client certificate that the kubeconfig does not keep in one file.
 *
 * "kubeadm init" embeds the node's first certificate in kubelet.conf. At its end it points the kubeconfig to
 * kubelet-client-current.pem, but only if the node has created that file by then. The node therefore copies the
 * certificate there before it sends any request, as the kubelet does.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct certificate;
struct err;

enum pki_stored_identity {
    PKI_STORED_NONE,   /* The file holds no certificate that the node can use. */
    PKI_STORED_COPY,   /* It holds the kubeconfig's certificate. */
    PKI_STORED_ISSUED, /* It holds a certificate that replaces the kubeconfig's. */
    PKI_STORED_STALE,  /* The kubeconfig's certificate must be copied to it. */
};

/* Either certificate is NULL if there is none. Pure. */
enum pki_stored_identity pki_compare_identities(const struct certificate *configured, const struct certificate *stored,
                                                const char *node_name, int64_t now_s);
/* Compares the file at path with the kubeconfig's certificate. Returns an enum pki_stored_identity, or the I/O error or
 * shortage that prevents reading the file. Blocking (small files). */
int pki_check_stored_identity(const struct certificate *configured, const char *path, const char *node_name,
                              int64_t now_s, struct err *err);
/* Writes the kubeconfig's certificate to path, and creates its directory. Blocking (small files). */
int pki_copy_identity(const struct certificate *configured, const char *path, struct err *err);
