/* SPDX-License-Identifier: Apache-2.0 */
/*
 * puller.h - runs oarsman-pull for one pull, and makes calls to it. wire/puller_protocol.h describes the channel.
 *
 * The process may be taken over by a registry, so nothing that it sends is trusted. Its reports are checked here, and
 * its content by the callers. If it breaks the protocol, exits or hangs, all its calls fail. After a hang, their error
 * is -ETIME the first few times, and the next call starts a new process.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/err.h"
#include "base/fiber.h"
#include "base/list.h"
#include "base/loop.h"
#include "download_budget.h"
#include "images/ref.h"
#include "rt/runtime.h"

struct http_system_cas;
struct puller;

struct puller_opts { /* The reference, the credentials and the strings are copied. The rest must outlive the puller. */
    struct loop *loop;
    const char *program;
    const char *user_agent;
    const struct rt_image_ref *ref;
    const struct rt_auths *auths; /* It may be NULL. */
    bool plain_http;              /* It applies to the registry itself, unless hosts.toml names a server. */
    char *const *hosts_dirs;      /* This and the next field are those of struct hosts_query. */
    const char *certs_dir;
    const char *content_dir; /* containerd's content store, or NULL */
    struct http_system_cas *system_cas;
    struct download_budget *budget;    /* Without it, no download uses several connections. */
    int64_t progress_timeout_ms;       /* See struct rt_image_limits. 0 selects the default. */
    void (*warn)(const char *message); /* It may be NULL. */
};

/* The process starts with the first call. */
struct puller *puller_new(const struct puller_opts *opts);
/* Kills the process. All calls must have been released. Accepts and returns NULL. */
struct puller *puller_free(struct puller *p);

const char *puller_content_dir(const struct puller *p);
/* Returns the first credential with which a manifest was served, or NULL. It lives as long as the puller. */
const struct rt_auth *puller_accepted_auth(const struct puller *p);

/* Returns whether a failed pull can succeed in another attempt, with another credential or a longer timeout. */
bool puller_may_retry(const struct puller *p);
void puller_prepare_retry(struct puller *p); /* All calls must have been released. */

/* ---- calls ---- */

struct puller_result {
    struct err err;
    size_t host; /* It is not before the host of the command, and for a PULLER_BLAME behind it. */
    bool has_wrong_content;
    char digest[PULLER_DIGEST_BYTES]; /* It is empty, or valid and for a PULLER_GET_DIGEST. */
};

struct puller_call {             /* It is a variable of one fiber. */
    struct puller_result result; /* It is complete when puller_call_read() has returned 0. */
    /* private */
    struct puller *puller;
    struct list node;
    uint32_t id, type;
    struct fiber *fiber;
    bool has_result, is_watching;
    int pipe_fd;
    struct loop_fd pipe;
    struct download_account account;
};

/* The command needs no ID. In a cancelled fiber, nothing is sent, and the read fails. */
void puller_call_start(struct puller_call *c, struct puller *p, const struct puller_command *command);
/* Waits once. Returns the number of bytes, 0 at the end of the call, -ECANCELED, or -EAGAIN if the fiber was woken
 * without content. len is not 0. */
ssize_t puller_call_read(struct puller_call *c, void *data, size_t len);
/* Until the next read, content does not wake the fiber. That must precede any other wait. */
void puller_call_pause(struct puller_call *c);
/* Releases a call, and cancels it unless it has ended. It may be zeroed. The result stays. */
void puller_call_done(struct puller_call *c);
DEFINE_CLEANUP_DONE(struct puller_call, puller_call_done)
/* Sends a PULLER_BLAME whose result is of no interest. */
void puller_blame(struct puller *p, const struct puller_command *command);
