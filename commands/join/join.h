/* SPDX-License-Identifier: Apache-2.0 */
/* join.h - the state of "oarsman join", and what each kind of cluster implements. All functions block. */
#pragma once

#include "base/certificate.h"
#include "base/ip.h"
#include "command.h"
#include "convert/former_options.h"
#include "convert/registries.h"
#include "join/network.h"
#include "join/preflight.h"
#include "join/settings.h"
#include "join/token.h"
#include "k8s/rest.h"
#include "k8s/watch.h"

struct join;

/* The steps run in this order. Only the last one changes the machine or the cluster. */
struct join_kind {
    const char *token_command; /* It prints a new token. */
    /* Checks the arguments, and sets target.server. */
    int (*parse)(struct join *j, struct err *err);
    /* Returns whether the arguments prove that the cluster has another CA than this one, which is in PEM. */
    bool (*is_other_cluster)(struct join *j, const char *authority);
    /* Verifies the server, and completes the target. It is optional. */
    int (*discover)(struct join *j, struct err *err);
    int (*read_settings)(struct join *j, struct err *err);
    /* Stores the node's certificates, and writes a kubeconfig that names them. */
    int (*enroll)(struct join *j, const char *kubeconfig, struct err *err);
};
extern const struct join_kind join_kubeadm, join_k0s, join_k3s;

/* A program that may have made this machine a node. */
struct former_agent {
    const char *service;        /* its usual name */
    const char *server_service; /* It runs the control plane instead. */
    const char *variable_prefix;
    const char *config_dir; /* It has config.yaml and registries.yaml. NULL for other programs than k3s and RKE2. */
    const char *data_dir;
    const char *variable_file; /* besides those that are named after the service */
};
enum { FORMER_K3S, FORMER_RKE2, FORMER_K0S, FORMER_KUBELET, FORMER_AGENT_NR };
extern const struct former_agent former_agents[FORMER_AGENT_NR];

struct join {
    /* These are the options. */
    const char *address, *token, *token_file;
    const char *discovery_file, *discovery_token, *bootstrap_token;
    char **hashes, **ignored_checks;
    const char *profile, *timeout;
    const char *kubeconfig, *config, *node_name;
    const char *cri_socket;
    bool any_authority, skip_if_joined, replaces, is_confirmed;
    struct command_line line; /* Its settings are the agent's. */

    struct arena *arena;
    struct loop *loop;
    const struct join_kind *kind;
    const char *token_source; /* the option, file or variable, for messages */
    struct join_target target;
    const char *target_dir;        /* Relative paths in target.user start here. */
    const char *client_authority;  /* PEM; NULL if the server's CA also signs the clients */
    const char *advertised_server; /* the URL in cluster-info, or NULL */
    struct {
        struct k3s_token token;
        const char *url;
        struct k3s_config config;
        struct certificate former_identity; /* It replaces the token if it is set. */
    } k3s;
    struct {
        char **files;           /* that were read */
        char **kubelet_configs; /* files with a KubeletConfiguration, in their order */
        struct former_settings settings;
        struct registry_files registries;
    } former;
    struct {
        const struct former_agent *agent; /* NULL if the machine has no sign of one */
        const char *service;              /* It is stopped, and started again after a failure. NULL: none. */
        bool resumes;                     /* An earlier command was interrupted. */
        bool has_set_addresses;           /* It has added --node-ip. */
        struct map pods;                  /* a pod's UID → struct replace_pod */
    } replace;
    struct {
        const char *config; /* the text of the configuration; NULL unless this join only renews the credentials */
        char **flags;       /* those of the service; NULL if none are stored */
    } renewal;
    struct machine_facts facts;
    char *cert_dir;
    struct join_settings settings;
    struct network_evidence network;
    bool has_node;          /* The cluster already has a Node of this name. */
    bool name_is_unchecked; /* The token may not read Nodes. */
    bool is_k0s;            /* It is also set if kubeadm's arguments have joined k0s. */
    int64_t timeout_ns, waits_since_ns;
    bool tries_once; /* join_http() does not retry. */
    struct ip_address server_ip;
    int64_t ahead_s; /* how far this machine's clock is ahead of the cluster's */
};

/* ---- join.c ---- */

/* Returns the arguments for config_parse() that the agent gets with these flags, which may be NULL. The caller owns
 * them. */
char **join_agent_argv(const struct join *j, char *const *flags);

/* ---- renewal.c: the steps of a second join, in their order ---- */

int join_find_earlier_join(struct join *j, struct err *err); /* Fills j->renewal and j->network.earlier. */
int join_keep_flags(struct join *j, struct err *err);
/* Fails if the verified server is of another cluster. If it is another server of k3s, it adds the flags for that. */
int join_check_renewal(struct join *j, const struct config *c, bool has_identity, struct err *err);
int join_keep_config(const struct join *j, struct err *err);

/* ---- input.c ---- */

/* Takes the address and the token from the arguments, a file or the environment, and recognizes the kind of cluster. */
int join_read_input(struct join *j, struct err *err);

/* ---- former_service.c ---- */

struct former_service {
    const char *name;
    struct arena *arena;
    const char *command_line, *command_source; /* NULL if no file defines the service */
    struct map variables, sources;             /* a name → its value, and the file that sets it */
    char **files;                              /* that were read */
    char **named_files;                        /* by EnvironmentFile= */
};
void former_service_done(struct former_service *s);
DEFINE_CLEANUP_DONE(struct former_service, former_service_done)
/* The caller ends *ret, also after an error. */
int former_service_read(const struct former_agent *agent, const char *name, struct arena *arena,
                        struct former_service *ret, struct err *err);
bool former_service_is_of(const struct former_agent *agent, const char *name); /* Pure */

struct former_services {
    char **workers, **servers;
};
void former_services_done(struct former_services *s);
DEFINE_CLEANUP_DONE(struct former_services, former_services_done)
/* Lists the installed services, whether they run or not. The caller ends *ret, also after an error. */
int former_services_list(const struct former_agent *agent, struct former_services *ret, struct err *err);

/* Appends the files of dir that have one of the extensions, in their order. Without extensions, it appends all. */
int former_list_files(const char *dir, const char *extension, const char *other_extension, char ***paths,
                      struct err *err);

/* ---- former_files.c ---- */

/* Fills j->former. Files that do not exist are no error. */
int join_read_former_files(struct join *j, const struct former_agent *agent, struct err *err);
/* Adds the flags that the command does not have itself, and prints which files and keys count. */
int join_apply_former_files(struct join *j, struct err *err);
int join_take_former_kubelet_config(struct join *j, struct err *err);
int join_write_registries(const struct join *j, struct err *err);
void join_add_default_flag(struct join *j, const char *flag); /* "--NAME=VALUE", unless that flag is set */

/* ---- replace.c: the steps of --replace, in their order ---- */

int replace_find_agent(struct join *j, struct err *err); /* It also reads that agent's files. */
void replace_use_former_identity(struct join *j);        /* in place of a token */
int replace_add_flags(struct join *j, struct err *err);
int replace_load_k3s_identity(const struct join *j, struct certificate *ret, struct err *err);
void replace_keep_addresses(struct join *j, const struct k8s_node *node);
/* Prints the plan, asks, and records the conversion. After that, replace_finish() or replace_undo() must follow. */
int replace_begin(struct join *j, const struct config *c, struct err *err);
/* node has the node's new identity. */
int replace_stop_former(struct join *j, const struct config *c, const struct join_target *node, struct err *err);
int replace_finish(const struct join *j, struct err *err);
void replace_undo(const struct join *j, const struct config *c); /* It prints the outcome. */

/* For a join without --replace: complains if a former agent would start again at the next boot. */
void replace_check_services(const struct config *c, struct complaints *out);

/* ---- replace_containers.c, replace_network.c ---- */

int replace_read_pods(struct join *j, const struct join_target *node, struct err *err);
int replace_stop_containers(struct join *j, const struct config *c, struct err *err);
int replace_remove_network(const char *data_dir, struct err *err); /* data_dir may be NULL. */

/* ---- requests.c ---- */

struct k8s_access *join_access(const struct join *j, const struct join_target *target, struct err *err);
/* Gets an object, or the server's version if request is NULL. ret_outcome may be NULL. */
struct k8s_object *join_read(struct join *j, const struct join_target *target, const struct k8s_request *request,
                             enum k8s_outcome *ret_outcome, struct err *err);
/* Lists objects, and calls fn for each. It does not retry. */
int join_list(struct join *j, const struct join_target *target, const struct k8s_watch_opts *opts,
              void (*fn)(void *user, const struct k8s_object *object), void *user, struct err *err);
#define JOIN_CONFIG_MAP(namespace_, name_) \
    (&(struct k8s_request){ .kind = K8S_KIND_CONFIG_MAP, .namespace = (namespace_), .name = (name_) })
const char *join_config_map_value(const struct k8s_object *o, const char *key); /* o may be NULL. */

typedef int (*join_send_fn)(struct http_call *call, struct http_pool *pool, const void *user, struct err *err);
/* Returns the errors of k3s_check_status(), or -ECOMM without a response. It retries while the server is busy
 * or unreachable. The body is in the arena. */
int join_http(struct join *j, join_send_fn start, const void *user, const char **ret_body, struct err *err);
int join_http_get(struct join *j, const struct http_request *request, const char **ret_body, struct err *err);
void join_pause(struct join *j, int64_t ms);
/* Pauses before a retry, or returns false once --discovery-timeout has passed since the first failure. */
bool join_wait_for_server(struct join *j, const struct err *cause);

/* ---- kubeadm.c, also for k0s ---- */

int join_take_kubelet_config(struct join *j, const char *name, const char *text, struct err *err);
bool join_names_other_authority(struct join *j, const char *authority);
int join_enroll_by_request(struct join *j, const char *kubeconfig, struct err *err);

/* ---- k3s.c ---- */

/* Removes from the Node what k3s's agent has published about itself. node has the node's identity. */
void join_clear_marks_of_k3s(struct join *j, const struct join_target *node);
void join_describe_k3s_upgrades(struct join *j, struct buf *out);

/* ---- service.c ---- */

void join_check_service_flags(const struct join *j, struct complaints *out);
int join_configure_service(const struct join *j, struct err *err);
enum { JOIN_NO_SERVICE = 1 }; /* The command that starts the agent has been printed instead. */
int join_start_service(const struct join *j, struct err *err);

/* ---- verify.c: these print warnings, because the machine has joined by then ---- */

void join_verify_network(const struct join *j, const struct config *c);
/* Waits for the agent that the service has started. Returns whether it has registered the node. */
bool join_verify_agent(struct join *j, const struct config *c);
