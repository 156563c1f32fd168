/* SPDX-License-Identifier: Apache-2.0 */
/* preflight.h - the checks before a machine becomes a node. */
#pragma once

#include <stdbool.h>

#include "base/cleanup.h"
#include "config/config.h"
#include "k8s/node.h"
#include "machine_info/facts.h"

/* ---- preflight.c: all problems are reported together, before anything is written ---- */

struct complaints {
    char **texts; /* NULL-terminated; NULL: none */
};
void complaints_add(struct complaints *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void complaints_done(struct complaints *c);
DEFINE_CLEANUP_DONE(struct complaints, complaints_done)

struct preflight {
    const struct config *config;
    const struct machine_facts *facts;
    const char *kubeconfig;
    const char *ignored; /* "all", or names of kubeadm's checks, with commas; NULL: none */
    bool joins_again;    /* this machine has joined before; its agent may run */
    bool replaces;       /* The join converts the node of another agent. */
    bool stops_service;  /* That agent runs until then. */
    bool has_identity;   /* The kubeconfig has usable credentials. */
};
/* The name, the cgroups, the kubelet API's port, and whether another program made this machine a node. */
void preflight_machine(const struct preflight *p, struct complaints *out);
/* node: the cluster's Node of this name; NULL: none. Pure. */
void preflight_name(const struct preflight *p, const struct k8s_node *node, struct complaints *out);
