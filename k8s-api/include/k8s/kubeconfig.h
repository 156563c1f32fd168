/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubeconfig.h - how a cluster is reached, from a kubeconfig file.
 *
 * Files (read again as they change) and inline data, client certificates, tokens, token files, programs that return
 * credentials (exec), impersonation, a chosen context. What is not supported (auth-provider, basic authentication) is
 * refused by name. Every error is one line: "kubeconfig FILE: users[0].user.exec: reason".
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/http.h"

struct err;

struct k8s_identity;

struct k8s_access {
    char *server; /* "https://10.0.0.1:6443", without a slash at its end */
    struct http_tls *tls;
    char *proxy;                   /* NULL: from the environment */
    char *namespace;               /* of the context; NULL: none named */
    char *context;                 /* its name, for messages */
    char *authorization;           /* value of the header; NULL: none (authentication by certificate) */
    char **impersonation;          /* the Impersonate-* headers, as alternating names and values; NULL: none */
    struct k8s_identity *identity; /* where tls and authorization come from: files (followed), texts, a program */
};

/* context: NULL: the file's current-context. Blocking (small files): at start, not on a busy loop. Caller owns. */
int k8s_kubeconfig_load(const char *path, const char *context, struct k8s_access **ret_access, struct err *err);
/* The same from memory. name: for messages. dir: the base of relative paths in it. */
int k8s_kubeconfig_parse(const char *name, const char *dir, const void *data, size_t len, const char *context,
                         struct k8s_access **ret_access, struct err *err);
/* The file that holds both the client certificate and its key, as of a node that renews them; NULL: there is none. */
const char *k8s_access_identity_file(const struct k8s_access *a);
/* Finds that file in the kubeconfig at path, even if the credentials are missing or damaged. The caller frees
 * *ret_file. err must not be NULL. */
int k8s_kubeconfig_identity_file(const char *path, char **ret_file, struct err *err);
bool k8s_access_has_certificate(const struct k8s_access *a);
/* "the identity in FILE has expired on DATE" by now_s; caller frees. NULL: it is valid, or there is none. */
char *k8s_access_expired(const struct k8s_access *a, int64_t now_s);
/* Appends a kubeconfig for the same cluster and the certificate and key in identity_file. Failure: buf_too_large(). */
void k8s_kubeconfig_write(const struct k8s_access *cluster, const char *identity_file, struct buf *out);
struct k8s_access *k8s_access_free(struct k8s_access *a); /* NULL */
DEFINE_CLEANUP(struct k8s_access *, k8s_access_free)
