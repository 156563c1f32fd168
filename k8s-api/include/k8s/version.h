/* SPDX-License-Identifier: Apache-2.0 */
/* version.h - the version of an API server, and the versions that this library supports. */
#pragma once

#include "base/json.h"

/* Minor versions of Kubernetes 1. The types have the fields of the newest one. */
enum { K8S_MINOR_OLDEST = 32, K8S_MINOR_NEWEST = 37 };
#define KUBERNETES_VERSION "v1.37.0" /* K8S_MINOR_NEWEST as the agent and its packages report it */

#define K8S_VERSION_FIELDS(F)                 \
    F(value, const char *, major, "major", 0) \
    F(value, const char *, minor, "minor", 0) \
    F(value, const char *, emulation_minor, "emulationMinor", 0)
JSON_STRUCT(k8s_version, K8S_VERSION_FIELDS);

/* Returns the minor version whose API the server provides, or -1 if it names none of Kubernetes 1. Pure. */
int k8s_version_minor(const struct k8s_version *version);
/* Returns the minor version in a text such as "v1.33.4-eks-1", or -1. text may be NULL. Pure. */
int k8s_version_parse_minor(const char *text);

struct k8s_call;
struct k8s_client;
/* Requests /version, like k8s_call_start(). The result's object is a k8s_version. */
int k8s_call_for_version(struct k8s_call *c, struct k8s_client *client, struct err *err);
