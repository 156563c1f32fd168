/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mirrors.h - the copies of static pods in the API server.
 *
 * It sends a static pod's status to its mirror (see pod/providers.h). It creates a mirror again that is
 * missing, is being deleted or was made from another text, and deletes one whose pod has gone.
 */
#pragma once

#include "base/cleanup.h"
#include "k8s/client.h"
#include "pod/cluster.h"

struct mirrors;

/* Both borrowed until mirrors_free(). */
struct mirrors *mirrors_new(struct k8s_client *client, struct pod_cluster *cluster);
struct mirrors *mirrors_free(struct mirrors *m); /* after cluster was freed, which may still call back. NULL */
DEFINE_CLEANUP(struct mirrors *, mirrors_free)
struct pod_cluster *mirrors_port(struct mirrors *m); /* borrowed */

/* The Node's UID: it owns the mirrors, so none is created before. NULL or "": not known. */
void mirrors_node(struct mirrors *m, const char *uid);
void mirrors_set(struct mirrors *m, struct k8s_object *pod); /* a static pod, or the next of its name */
void mirrors_remove(struct mirrors *m, const char *uid);     /* of a static pod that has gone */
/* The mirror that the API server has under a name; object NULL: it has gone. */
void mirrors_seen(struct mirrors *m, const char *namespace_, const char *name, struct k8s_object *object);
void mirrors_ready(struct mirrors *m); /* all static pods are known: mirrors of others are deleted */
