/* SPDX-License-Identifier: Apache-2.0 */
/* These functions handle the files that "oarsman join" writes and "oarsman reset" removes. The caller frees every
 * returned string. */
#pragma once

#include <stdint.h>

struct err;

#define JOIN_CONFIG           "/etc/oarsman/config.yaml"
#define JOIN_FLAGS_FILE       "/etc/default/oarsman"
#define JOIN_PENDING_SUFFIX   ".joining"   /* The kubeconfig has this suffix until the network mode is chosen. */
#define JOIN_REPLACING_SUFFIX ".replacing" /* Beside the configuration, this file records an unfinished conversion. */

#define JOIN_REPLACED_MARK   "# Replaces the service " /* a line of the configuration, followed by the name */
#define JOIN_UNFINISHED_MARK "# The join has not finished, so the next one replaces this file.\n"

/* Returns the comments that start the configuration. They tell join_undo() where the other files are. */
char *join_config_header(const char *node, const char *kubeconfig, const char *cert_dir);
const char *join_config_body(const char *text); /* Returns the part of text that follows them. */
char *join_authority_path(const char *kubeconfig);
char *join_client_authority_path(const char *cert_dir);
char *join_registries_dir(const char *config); /* for the hosts.toml files from registries.yaml */

/* The agent would serve another cluster's certificate until it expires. One of this cluster stays, because a new one
 * may need a manual approval. */
int join_remove_foreign_serving_certificate(const char *cert_dir, const char *authority_path, const char *node,
                                            int64_t now_s, struct err *err);

/* Creates the parent directories, and atomically writes a file that only its owner can read. */
int join_write_file(const char *path, const char *text, struct err *err);
/* If flags is NULL, the assignment is removed, and so is a file that holds nothing else. */
int join_write_service_flags(const char *flags, struct err *err);

/* Sets *ret to the name of the node, or to NULL if "oarsman join" has not written config. */
int join_node_name(const char *config, char **ret, struct err *err);
/* Returns the kubeconfig that config names, or NULL. */
char *join_recorded_kubeconfig(const char *config);
/* Returns the service that "oarsman join --replace" has turned off, or NULL. */
char *join_replaced_service(const char *config);
/* Removes the keys, the kubeconfig and the configuration, and disables the service. Missing files are ignored. */
int join_undo(const char *config, struct err *err);
/* Does the same for a join that has not touched the service. */
int join_remove_files(const char *config, struct err *err);
