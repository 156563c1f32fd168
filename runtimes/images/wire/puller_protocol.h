/* SPDX-License-Identifier: Apache-2.0 */
/*
 * puller_protocol.h - the channel between the image store and oarsman-pull.
 *
 * The channel is a SOCK_SEQPACKET socket. The store sends commands, and the puller sends reports. Each has a fixed
 * size. Only commands carry descriptors.
 *
 * A call is a command with an ID that the store has not used before, and ends with one PULLER_RESULT or with
 * PULLER_CANCEL. Several calls run at once. Content does not cross the socket: a call brings the write end of a pipe,
 * and the puller has written all content to that pipe before it sends the result.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/limits.h"

struct arena;
struct buf;

/* This is the program's only argument. It must change with this file, because an upgrade can replace the program under
 * a running agent. */
#define PULLER_PROTOCOL "--protocol=1"

enum { PULLER_CHANNEL_FD = 3 };
enum { PULLER_HEARTBEAT_MS = 5000 };

/* The memory of a download is counted in chunks. */
#define DOWNLOAD_CHUNK_BYTES ((size_t)(256 * KIB))
#define DOWNLOAD_MIN_CHUNKS  4 /* A download gets these without a reservation. */
#define DOWNLOAD_MAX_CHUNKS  128
#define PULLER_PIPE_CHUNKS   2 /* No pipe of a call holds more. */

enum puller_command_type {
    PULLER_CONFIGURE = 1, /* The descriptor is a file with the struct puller_config. Calls wait for it. */
    PULLER_GET_DOCUMENT,  /* A call for a manifest or a configuration. */
    PULLER_GET_DIGEST,    /* The same, but the result has only the digest if the host reports that. */
    PULLER_GET_BLOB,      /* A call for a layer. */
    PULLER_BLAME,         /* A call that records the failure of a source. The result names the next host. */
    PULLER_CANCEL,
    PULLER_RETRY,      /* The pull starts again, with the next credentials or longer timeouts. No call is running. */
    PULLER_GRANT,      /* The response to PULLER_RESERVE. code is 0 or -ENOMEM. */
    PULLER_SYSTEM_CAS, /* The response to PULLER_WANT_SYSTEM_CAS. The descriptor is a sealed file in PEM format. */
};

#define PULLER_DIGEST_BYTES   136
#define PULLER_HOST_IS_A_FILE UINT32_MAX

struct puller_command {
    uint32_t type, id;
    uint32_t host; /* the first host for a blob, or the one to blame, which may be PULLER_HOST_IS_A_FILE */
    int32_t code;
    uint64_t offset;                     /* The store already has this many bytes of the blob. */
    int64_t size_bytes;                  /* of the blob; negative if it is not known */
    uint64_t max_bytes;                  /* of a document, or of a blob of unknown size */
    char path[PULLER_DIGEST_BYTES + 16]; /* "manifests/latest", "blobs/sha256:…" */
    char text[ERR_MSG_MAX];              /* the message of the failure */
};

enum puller_report_type {
    PULLER_RESULT = 1,
    PULLER_RESERVE, /* The call wants to hold this many chunks from now on. */
    PULLER_WANT_SYSTEM_CAS,
    PULLER_WARNING,
    PULLER_HEARTBEAT,
};

enum {
    PULLER_MAY_RETRY = 1 << 0,     /* PULLER_RETRY would change something. */
    PULLER_WRONG_CONTENT = 1 << 1, /* The bytes of the blob that are in the pipe are wrong. */
};

struct puller_report {
    uint32_t type, id;
    uint32_t chunks;
    /* The rest is for a result. A warning has only the text. */
    uint32_t flags;
    int32_t code;                     /* 0 or a negative errno */
    uint32_t host;                    /* the one that has sent the first bytes of a blob, or the next one */
    uint32_t credential;              /* the first with which a manifest was served; 0 means none */
    char digest[PULLER_DIGEST_BYTES]; /* If it is not empty, it replaces the document. */
    char text[ERR_MSG_MAX];
};

/* ---- the configuration ---- */

struct puller_credential {
    const char *username, *password, *identity_token, *registry_token;
};

struct puller_client_certificate {
    const char *path; /* for messages */
    const char *cert, *key;
};

struct puller_header {
    const char *name, *value;
};

/* See struct hosts_entry. */
struct puller_host {
    const char *name; /* for messages */
    const char *host, *path, *repository;
    bool plain_http, may_fall_back; /* from TLS to plain HTTP */
    bool implicit, is_mirror, can_pull, can_resolve, skip_verify, ca_exclusive;
    int64_t dial_timeout_ms;
    const char *ca, *ca_name;
    const struct puller_client_certificate *clients;
    size_t clients_len;
    const struct puller_header *headers;
    size_t headers_len;
    /* The numbers of the credentials to try, at least one. They count from 1, and 0 is the anonymous attempt. */
    const int64_t *credentials;
    size_t credentials_len;
};

struct puller_config {
    const char *image, *domain, *user_agent;
    const char *content_dir; /* the name of the source PULLER_HOST_IS_A_FILE */
    int64_t progress_timeout_ms;
    const struct puller_credential *credentials; /* only those that one of the hosts gets */
    size_t credentials_len;
    const struct puller_host *hosts; /* the mirrors, and then the server */
    size_t hosts_len;
};

void puller_config_encode(const struct puller_config *config, struct buf *out);
/* Returns 0 or a negative errno. It does not check the values, because the store is trusted. */
int puller_config_decode(const void *data, size_t len, struct arena *arena, struct puller_config *ret);
