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

struct component_names {
    const char *const *items;
    size_t len;
};

/* A component of a Spin application has only the stores, models and variables that its manifest names. */
struct component_manifest {
    const char *id;
    struct component_names stores, databases, models, variables;
};

struct component_application {
    const char *cwd;
    struct component_names env;                 /* the container's environment */
    struct component_names variables, assigned; /* as in struct wasm_application */
    const void *user;
    /* Returns true if the host may reach a remote service. Any thread may call it, until the process ends. */
    bool (*may_connect)(const void *user, const char *scheme, const char *host, uint16_t port);
};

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
    bool may_listen;       /* wasi:sockets may bind and listen. */
    bool may_resolve;      /* wasi:sockets may look up names. */
    bool may_call_self;    /* The component may send requests to the routes of its own application. */
    bool private_stores;   /* "/.spin" is in memory, and is deleted with the container. */
    uint32_t outbound_max; /* outbound HTTP requests at a time, others wait; 0: no limit */
    const struct component_manifest *manifest; /* NULL outside a Spin application */
    void *user;
    /* Returns true if the guest may reach a host. The scheme is "tcp" or "udp" for sockets. Any thread may call the
     * function. NULL allows all hosts. */
    bool (*may_send)(void *user, const char *scheme, const char *host, uint16_t port);
    /* A variable's value, or a Spin component's template, borrowed for good. NULL: there is none of that name. */
    const char *(*variable)(void *user, const char *name);
    /* Right before the first instruction of the guest; below 0: do not run it. Of several, only the first one's. */
    int (*before)(void *user);
};

struct component_socket {   /* all taken */
    int listen_fd;          /* -1: the application has no HTTP trigger */
    const int *connections; /* accepted before */
    size_t connections_len;
};

struct component_subscription {
    const char *id, *address, *username, *password, *topic; /* None of them is NULL. */
    size_t component;
    uint16_t keep_alive_s;
    uint8_t qos;
    bool mqtt; /* Otherwise the topic is a Redis channel. */
};

/* A server runs these beside HTTP. They need component_enable_databases(). */
struct component_triggers {
    const struct component_subscription *subscriptions;
    size_t subscriptions_len;
    int command; /* This component runs once, and the server then stops with its exit code. -1: none */
    const void *user;
    bool (*may_connect)(const void *user, const char *scheme, const char *host, uint16_t port);
};

struct component_serve_limits {
    uint32_t requests;    /* handled at a time, each in an instance of its own; others wait */
    uint32_t connections; /* served at a time; others wait */
    uint32_t grace_ms;    /* for a handler whose request has ended, or whose upload has stalled, to keep its instance */
    uint32_t header_ms;   /* for a client to send the head of a request */
    uint32_t threads;     /* that serve; at least 1 */
    uint32_t idle_ms;     /* without a request, then it ends; probes of a kubelet do not count. 0: it never does */
    bool chaining;        /* Components can call each other, which needs additional instances. */
};

struct component_request {
    const char *host, *target, *client; /* The target is the path and the query. */
    bool chained;                       /* A component has sent the request to NAME.spin.internal. */
    /* Adds a header to the request, or to the static response. */
    void (*add_header)(void *headers, const char *name, const char *value);
    void *headers;
};

/* A route selects a component or a static response. Its strings live as long as the process. */
struct component_route {
    size_t component;
    const char *wagi_argv; /* NULL unless the component is a Wagi program */
    uint16_t status;       /* 0 unless the response is static */
    const char *body;
};

#define COMPONENT_IDLE 75 /* A server ends with this code after idle_ms. */

struct component_end {
    int code;           /* exit code of the guest; 134: it trapped; of a server 0 after SIGTERM */
    char message[4096]; /* of a trap, with the backtrace; "" else */
};

/* limits: those that component_serve() will get; NULL for component_run(), which needs exactly one path.
 * memory_bytes: the largest limit of linear memory to come; 0: none. -EINVAL: end says why it cannot be loaded. */
int component_load(const char *const *paths, size_t paths_len, const struct component_serve_limits *limits,
                   uint64_t memory_bytes, struct component **ret, struct component_end *end);
/* Enables the clients for databases and remote services. Only a program that calls this contains them. */
void component_enable_databases(void);
/* Reads a Spin application's runtime configuration. Call it as the guest's user, in the guest's root. -EINVAL: end has
 * the message. */
int component_configure(const struct component_application *application, struct component_config *configs,
                        size_t configs_len, struct component_end *end);
/* Replaces each "{{ name }}" after component_configure(), which may wait for Vault. *ret is never freed. */
int component_expand(const char *text, const char **ret, struct component_end *end);
/* Calls wasi:cli/run, or the export called function. 0 and end; below 0: it was not run, message in end. */
int component_run(struct component *c, const char *function, const struct component_config *config,
                  struct component_end *end);
/*
 * component_serve() - answers requests on a listening TCP socket until SIGTERM, then lets those under way finish.
 *
 * The caller may block SIGTERM; the function unblocks it when it can handle it. Exit the process afterwards.
 *
 * triggers: NULL if there is only HTTP
 * configs: one for each path that was loaded, and at least one
 * route:   of several components the one for a request, with the user of the first one's configuration; NULL: the first
 *
 * Returns 0 and end; below 0: message in end.
 */
typedef void (*component_route_fn)(void *user, const struct component_request *request, struct component_route *ret);
int component_serve(struct component *c, const struct component_socket *socket,
                    const struct component_triggers *triggers, const struct component_config *configs,
                    component_route_fn route, const struct component_serve_limits *limits, struct component_end *end);
/* Does it ask for stores, which are files below "/.spin"? */
bool component_has_stores(const struct component *c);
