/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hosts.h - the hosts that serve a registry's images, from containerd's hosts.toml and Docker's certificate files.
 *
 * hosts_file.c is pure and interprets one file. hosts_dir.c finds the file and reads the certificates that it names.
 *
 * Spec: containerd, docs/hosts.md
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/http.h"
#include "base/limits.h"

enum hosts_scheme {
    HOSTS_HTTPS,
    HOSTS_HTTP,
    HOSTS_HTTPS_OR_HTTP, /* HTTP is used if the host does not speak TLS. */
};

struct hosts_client {
    const char *cert_path, *key_path; /* They are equal if one file holds both. */
    const char *cert, *key;           /* hosts_load() reads these PEM texts. */
};

struct hosts_rewrite { /* See image/rewrite.h. */
    const char *pattern, *replacement;
};

struct hosts_entry {
    enum hosts_scheme scheme;
    const char *host; /* It may have a port. */
    const char *path; /* This is the root of the API, usually "/v2". It has no trailing slash and may be empty. */
    bool implicit;    /* The file does not name this host: it is the image's own registry. */
    bool is_mirror;   /* The host is not the image's own registry. */
    bool can_pull, can_resolve;
    bool skip_verify;
    int64_t dial_timeout_ms; /* 0 means the default. */
    const char *ca_paths[LIMIT_HOSTS_CAS];
    size_t ca_paths_len;
    const char *ca;    /* hosts_load() joins the PEM texts of all CA files. It is NULL if there are none. */
    bool ca_exclusive; /* The system's CAs are not trusted for this host. */
    struct hosts_client clients[LIMIT_HOSTS_CLIENTS];
    size_t clients_len;
    struct http_header headers[LIMIT_HOSTS_HEADERS];
    size_t headers_len;
    struct hosts_rewrite rewrites[LIMIT_HOSTS_REWRITES]; /* The first that changes the repository counts. */
    size_t rewrites_len;
};

/* Everything in it lives in the arena that was given to the function that filled it. The arena has no maximum. */
struct hosts {
    struct hosts_entry *items[LIMIT_HOSTS]; /* They are tried in this order. The last one is the server. */
    size_t len;
    const char *warnings[LIMIT_HOSTS_WARNINGS];
    size_t warnings_len;
};

/* Interprets the text of DIRECTORY/hosts.toml for the images of domain. An empty text gives the registry itself. Errors
 * and warnings name the file and the line. Pure. */
int hosts_parse(const char *directory, const char *text, size_t len, const char *domain, struct arena *arena,
                struct hosts *ret, struct err *err);

struct hosts_query {
    const char *domain;
    char *const *hosts_dirs; /* The list ends with NULL, and may be NULL. */
    const char *certs_dir;   /* Its HOST/ca.crt replaces the system's CAs. It may be NULL. */
};

/* Finds and reads the configuration for a domain. It blocks. */
int hosts_load(const struct hosts_query *query, struct arena *arena, struct hosts *ret, struct err *err);
