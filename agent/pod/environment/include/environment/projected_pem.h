/* SPDX-License-Identifier: Apache-2.0 */
/*
 * projected_pem.h - the content of a clusterTrustBundle or podCertificate source of a projected volume.
 *
 * The node builds these objects itself. Either certificates or error is set. The error travels in the object so that it
 * fails only its own volume. metadata.resourceVersion is a hash of the certificates and the error.
 */
#pragma once

#include "k8s/meta.h"

#define PROJECTED_PEM_FIELDS(F)                             \
    F(embed, k8s_object_meta, metadata, "metadata", 0)      \
    F(value, const char *, private_key, "privateKey", 0)    \
    F(value, const char *, certificates, "certificates", 0) \
    F(value, const char *, error, "error", 0)
JSON_STRUCT(projected_pem, PROJECTED_PEM_FIELDS);
