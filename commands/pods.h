/* SPDX-License-Identifier: Apache-2.0 */
/* pods.h - helpers for commands that work on local pods: common flags, pod lookup and diagnosis. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "command.h"
#include "k8s/node.h"
#include "k8s/pod.h"

struct err;

struct pod_arguments {
    const char *namespace_, *container, *run_dir; /* NULL: not given */
    const char *tail, *since, *limit, *previous, *deleted;
    bool in, tty, follow, timestamps, list_deleted, firewall;
    struct command_line line; /* line.names has the pod's name and the arguments after it. */
};

/* Rows for a command's table of options. */
#define POD_OPTION(LETTER, WORD, VALUE, MEMBER, HELP)                     \
    {                                                                     \
        LETTER, WORD, VALUE, HELP, offsetof(struct pod_arguments, MEMBER) \
    }
#define POD_OPTION_STDIN POD_OPTION('i', "stdin", NULL, in, "pass standard input to the container")
#define POD_OPTION_TTY   POD_OPTION('t', "tty", NULL, tty, "allocate a terminal")
#define POD_OPTION_NAMESPACE \
    POD_OPTION('n', "namespace", "NAMESPACE", namespace_, "namespace of the pod (default \"default\")")
#define POD_OPTION_CONTAINER \
    POD_OPTION('c', "container", "CONTAINER", container, "container of the pod (default: the first one)")
#define POD_OPTION_RUN_DIR \
    POD_OPTION('r', "run-dir", "DIR", run_dir, "query only the agent or play process with this run directory")

/* Returns false if the command should exit at once with a->line.code. */
bool pod_arguments_parse(struct pod_arguments *a, const struct command *c, int argc, char **argv);
void pod_arguments_done(struct pod_arguments *a);
DEFINE_CLEANUP_DONE(struct pod_arguments, pod_arguments_done)

/* Calls each() for the pods of all local agents and play processes until it returns false. If run_dir is not NULL,
 * only that instance is queried. pod and socket are borrowed during the call. Returns -ENOENT if no process
 * responds. */
typedef bool (*machine_pod_fn)(void *user, const char *socket, const struct k8s_pod *pod);
int machine_pods_each(const char *run_dir, machine_pod_fn each, void *user, struct err *err);

struct pod_sleeps { /* All zero at first. It caches the page of one agent. */
    char *socket;
    char **lines;
};
void pod_sleeps_done(struct pod_sleeps *s);
DEFINE_CLEANUP_DONE(struct pod_sleeps, pod_sleeps_done)
/* Returns the pod's stage of sleep, a space and a sentence, or NULL if it requests no sleep. It is borrowed from s. */
const char *pod_sleeps_find(struct pod_sleeps *s, const char *socket, const struct k8s_pod *pod);

struct pod_location {
    char *socket;
    char *container; /* the requested container, or kubectl's default */
};
void pod_location_done(struct pod_location *p);
DEFINE_CLEANUP_DONE(struct pod_location, pod_location_done)

/* Finds the pod that the arguments name. */
int pod_location_find(const struct pod_arguments *a, struct pod_location *ret, struct err *err);

/* ---- deleted_pods.c ---- */

int deleted_pods_print(const char *run_dir, struct err *err);
enum { DELETED_POD_NOT_FOUND = 1 };
/* Prints the log of the nth most recently deleted pod with the name in the arguments. since is a time, or "". */
int deleted_pod_print_log(const struct pod_arguments *a, uint64_t nth, const char *since, struct err *err);

/* ---- diagnose_connection.c ---- */

/* The names are "connection", FROM and TO. Returns the exit code. */
int diagnose_connection(const struct pod_arguments *a);

/* ---- causes.c: problems and their remedies ----
 *
 * Each function appends one paragraph per problem, and returns the number of problems. Pure. */

size_t check_pod(const struct k8s_pod *pod, struct buf *out);
size_t check_node(const struct k8s_node *node, struct buf *out);
/* trouble lists the agent's problems with the API server, one per line. */
size_t check_cluster(const char *trouble, struct buf *out);
const char *cluster_problem_remedy(const char *line); /* for one line of that text */
