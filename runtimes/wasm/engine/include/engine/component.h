/* SPDX-License-Identifier: Apache-2.0 */
/*
 * component.h - components that end with exact codes, speak HTTP outbound under an allow-list, and answer HTTP
 * requests, which the engine's C interface cannot do. Implemented in Rust (host/src), without any policy: the caller
 * sets all permissions and limits.
 *
 * Until component_run() or component_serve() no thread is made, so that the caller may change namespaces, credentials
 * and filters of its own single thread after component_load().
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct component; /* compiled code, mapped, and everything that it may import: of one component, or of several that
                     are served together */

enum component_store { COMPONENT_KEY_VALUE, COMPONENT_SQLITE };

struct component_dir {
    const char *host_path, *guest_path;
    bool writable;
};

struct component_config {    /* all borrowed for good: a thread may read it until the process ends */
    const char *const *args; /* UTF-8, as all text here */
    size_t args_len;
    const char *const *env; /* "NAME=value" */
    size_t env_len;
    const struct component_dir *dirs;
    size_t dirs_len;
    const char *cwd;       /* the guest's working directory; NULL: none is set */
    uint64_t memory_bytes; /* of linear memory, of one instance; 0: no limit but the engine's */
    bool may_connect;      /* wasi:sockets may bind, listen, connect, send, and look up names */
    uint32_t outbound_max; /* outbound HTTP requests at a time, others wait; 0: no limit */
    void *user;
    /* May a request go to this host? Called on the thread that serves. NULL: to any. */
    bool (*may_send)(void *user, const char *host, uint16_t port, bool https);
    /* May it open this store? NULL: any. */
    bool (*may_open)(void *user, enum component_store kind, const char *label);
    /* The value of a variable, borrowed for good. NULL: there is none of that name. */
    const char *(*variable)(void *user, const char *name);
    /* Right before the first instruction of the guest; below 0: do not run it. Of several, only the first one's. */
    int (*before)(void *user);
};

struct component_socket { /* all taken */
    int listen_fd;
    const int *connections; /* accepted before */
    size_t connections_len;
};

struct component_serve_limits {
    uint32_t requests;    /* handled at a time, each in an instance of its own; others wait */
    uint32_t connections; /* open at a time; others wait to be accepted */
    uint32_t cpu_ms;      /* computing of one request, then it is ended */
    uint32_t answer_ms; /* until the handler must have begun to answer, then 504; and for it to end after the answer */
    uint32_t header_ms; /* for a client to send the head of a request */
    uint32_t threads;   /* that serve; at least 1 */
    uint32_t idle_ms;   /* without a request, then it ends; probes of a kubelet do not count. 0: it never does */
};

/* Who answers a request. */
struct component_route {
    size_t component;   /* the one that does, if there is no status */
    uint16_t status;    /* else this is the answer, with body */
    const char *body;   /* borrowed for good */
    char headers[8192]; /* "name: value" lines, added to the request, or to this answer */
};

struct component_end {
    int code;           /* exit code of the guest; 134: it trapped; of a server 143 after SIGTERM, 0 after idle_ms */
    char message[4096]; /* of a trap, with the backtrace; "" else */
};

/* paths: at least one. requests: as in struct component_serve_limits for what will be served; 0: it will be run.
 * memory_bytes: the largest limit of linear memory to come; 0: none. -EINVAL: end says why it cannot be loaded. */
int component_load(const char *const *paths, size_t paths_len, uint32_t requests, uint64_t memory_bytes,
                   struct component **ret, struct component_end *end);
/* Calls wasi:cli/run, or the export called function. 0 and end; below 0: it was not run, message in end. */
int component_run(struct component *c, const char *function, const struct component_config *config,
                  struct component_end *end);
/*
 * component_serve() - answers requests on a listening TCP socket until SIGTERM, then lets those under way finish.
 *
 * configs: one for each path that was loaded
 * route:   of several components the one for a request, with the user of the first one's configuration; NULL: the first
 *
 * Returns 0 and end; below 0: message in end.
 */
typedef void (*component_route_fn)(void *user, const char *host, const char *target, const char *client,
                                   struct component_route *ret); /* target: path and query; client: its address */
int component_serve(struct component *c, const struct component_socket *socket, const struct component_config *configs,
                    component_route_fn route, const struct component_serve_limits *limits, struct component_end *end);
/* Does it ask for stores, which are files below "/.spin"? */
bool component_has_stores(const struct component *c);
