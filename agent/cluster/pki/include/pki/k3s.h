/* SPDX-License-Identifier: Apache-2.0 */
/*
 * k3s.h - certificates from a k3s or RKE2 server, which signs them at once and without a CertificateSigningRequest.
 *
 * The first request is authenticated by the join token, and a renewal by the node's client certificate. The server ties
 * each node name to the password of the first request, so that a token cannot take over another node.
 */
#pragma once

#include "base/http.h"
#include "pki/pki.h"

/* Both are in the certificate directory. */
#define K3S_PASSWORD_FILE  "k3s-node-password"
#define K3S_CLIENT_CA_FILE "k3s-client-ca.crt"

struct k3s_server {
    const char *url; /* "https://HOST:PORT/v1-k3s" */
    struct http_tls *tls;
    const char *authorization; /* NULL if tls has the node's certificate */
    const char *node_password; /* Only PKI_CLIENT and PKI_SERVING need it. */
};

/* Returns "k3s" or "rke2", or NULL if url is NULL or has another form. Pure. */
const char *k3s_program(const char *url);
/* Returns 0, PATH_ABSENT or an error. The caller frees *ret. */
int k3s_password_read(const char *path, char **ret, struct err *err);

/* Requests a certificate for the private key, like http_call_start(). */
int k3s_request_certificate(struct http_call *call, struct http_pool *pool, const struct k3s_server *server,
                            const struct pki_subject *subject, const char *key, struct err *err);
/* Returns 0 for the status 200, -EKEYREJECTED for 401, -EACCES for 403, -ENOENT for 404, -EAGAIN if the server is busy
 * or starting, and otherwise -EPROTO. Pure. */
int k3s_check_status(int status, const char *body, struct err *err);
/* Pairs the response with the request's key, or with the key that an older server sends. Pure. */
int k3s_parse_certificate(const char *body, const char *key, struct certificate *ret, struct err *err);
/* Returns the part of the server's CA bundle that the hash from a token vouches for. The caller frees *ret. Pure. */
int k3s_pinned_authorities(const char *bundle, const char *hash, char **ret, struct err *err);
/* Returns the program whose name starts the CA's common name, or NULL. Pure. */
const char *k3s_program_of_authority(const char *bundle);
/* Returns a kubeconfig of k8s_kubeconfig_write() with a file in place of its embedded CA, or NULL if it embeds none.
 * The caller frees it. Pure. */
char *k3s_kubeconfig_name_authority(const char *kubeconfig, const char *path);
