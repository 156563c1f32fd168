/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pki.h - certificates that the cluster's authority signs for this node, requested with a CertificateSigningRequest and
 * renewed between 70 and 90 % of their life.
 *
 * One file has key and certificate, and is replaced by a rename. The key of a pending request is saved beside it
 * (PATH.next) before the request is sent, and the request's name follows from the key: after a kill, the next start
 * finds the same request again.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/cleanup.h"
#include "base/metrics.h"

struct certificate;
struct err;
struct http_call;
struct k8s_access;
struct k8s_client;
struct loop;

enum pki_use {
    PKI_CLIENT,
    PKI_SERVING,
    PKI_K3S_PROXY,      /* system:kube-proxy, which may read EndpointSlices and Nodes */
    PKI_K3S_CONTROLLER, /* system:k3s-controller, which may read what NetworkPolicies need */
    PKI_USE_NR,
};

struct pki_subject {
    enum pki_use use;
    const char *node_name;
    const char *const *addresses; /* further IP addresses and DNS names of a serving certificate; NULL-terminated */
    const char *k3s_program;      /* It is set if a k3s or RKE2 server signs; see k3s.h. */
};

struct pki_opts {
    struct k8s_client *client;
    struct pki_subject subject; /* its pointers are borrowed until pki_free() */
    const char *path;           /* copied */
    bool renew_at_once;         /* The certificate that is in the file now is replaced without delay. */
    bool ignore_stored;         /* That certificate is also not reported as usable. */
    bool sends_no_request;      /* The addresses are not known yet, so only the stored certificate is reported. */
    bool tries_approval;        /* It approves its own requests if the cluster permits that. */
    /* With subject.k3s_program, it must start the call with k3s_request_certificate(). */
    int (*send_to_k3s)(void *user, struct http_call *call, const struct pki_subject *subject, const char *key,
                       struct err *err);
    /* On the loop: the file holds a usable certificate, the first or a new one. May call pki_free(). */
    void (*usable)(void *user, const struct certificate *c);
    void *user;
};

struct pki;
extern struct metric pki_failures[]; /* by enum pki_use: requests that brought no certificate */
struct pki *pki_new(const struct pki_opts *opts);
bool pki_has_renewed(const struct pki *p); /* It has received a certificate since pki_new(). */
void pki_renew_now(struct pki *p);         /* NULL */
struct pki *pki_free(struct pki *p);       /* NULL */
DEFINE_CLEANUP(struct pki *, pki_free)

/* ---- bootstrap.c: the first identity of a node ---- */

struct pki_bootstrap_opts {
    struct k8s_access *credentials; /* taken, also on failure */
    const char *kubeconfig, *pem_path;
    const char *node_name; /* borrowed until pki_bootstrapper_free() */
    bool ignore_stored;    /* A valid certificate in pem_path is replaced, too. */
    /* It is called once, when the cluster has signed. err: the kubeconfig cannot be written. It may free the object. */
    void (*done)(void *user, const struct err *err);
    void *user;
};

/* Requests the identity with other credentials, and then writes a kubeconfig that names pem_path. */
struct pki_bootstrapper;
int pki_bootstrapper_new(struct loop *loop, const struct pki_bootstrap_opts *opts, struct pki_bootstrapper **ret,
                         struct err *err);
struct pki_bootstrapper *pki_bootstrapper_free(struct pki_bootstrapper *b); /* NULL */
/* Does the same, and blocks until the cluster has signed. It ignores a stored certificate, which may be from
 * another cluster. */
int pki_bootstrap(struct k8s_access *credentials, const char *kubeconfig, const char *pem_path, const char *node_name,
                  struct err *err);
/* Returns 1 if kubeconfig exists and the certificate that it names, if any, is valid for this node today, and otherwise
 * 0. An I/O error or a shortage leaves that unknown, and is returned. Blocking (small files). */
int pki_is_bootstrapped(const char *kubeconfig, const char *node_name, struct err *err);

/* Returns NAME if the certificate is for system:node:NAME, and otherwise NULL. The caller frees it. Pure. */
char *pki_node_of_certificate(const char *pem);

/* Verification of a cluster by bootstrap token and hash, as kubeadm does it. Pure. */
bool discovery_is_token(const char *token); /* "abcdef.0123456789abcdef" */
/* jws: a detached signature of text, "HEADER..SIGNATURE". -EKEYREJECTED: it was not made with this token. */
int discovery_check_signature(const char *token, const char *text, size_t len, const char *jws, struct err *err);
int discovery_check_hash(const char *hash, struct err *err); /* -EINVAL: wrong format, and why */
/* hashes: "sha256:HEX" of public keys; a certificate in pem must have one of them. -EKEYREJECTED. */
int discovery_check_authority(const char *pem, const char *const *hashes, struct err *err);

/* ---- store.c: a certificate and its key in one file, as the kubelet keeps them. Blocking (small files) ----
 *
 * PREFIX-current.pem is a link to the newest PREFIX-DATE.pem; a kubelet would not renew a plain file. */

char *pki_store_path(const char *cert_dir, enum pki_use use); /* The caller frees it. */
/* Readers see the old pair or the new one. A path with another name is a plain file, and stays one. */
int pki_store_keep(const char *path, const struct certificate *c, struct err *err);
/* Completes the work of a kubelet that was killed before it renamed the link to the newest pair. */
void pki_store_mend(const char *path);
/* Restores a damaged pair from its backup, or sets it aside. Only an I/O error is an error. */
int pki_store_check(const char *path, struct err *err);
/* Removes the link, its target, and all older pairs. */
int pki_store_forget(const char *path, struct err *err);
