/* SPDX-License-Identifier: Apache-2.0 */
/* create.h - the work of an API server when an object is created. Private to sources/. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "manifest/manifest.h"

struct buf;
struct json_type;
struct k8s_pod_spec;
struct k8s_quantity;
struct k8s_volume;
struct yaml_node;

/* ---- faults.c ---- */

enum { FAULTS_MAX = 100 }; /* of one object */

struct fault {
    char *path;      /* "spec.containers[0].name"; "": the object */
    char *text;      /* the whole sentence, with the path where it belongs */
    bool unreadable; /* The value is read as absent, so faults below it are not reported. */
};
struct faults {
    struct fault *items;
    size_t len, cap, more;
};
void faults_done(struct faults *f);
DEFINE_CLEANUP_DONE(struct faults, faults_done)
/* "PATH: message". Only the first fault of a path is kept. */
void faults_add(struct faults *f, const char *path, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* The same, but it takes text, which is the whole sentence. */
void faults_take(struct faults *f, const char *path, char *text, bool unreadable);

/* ---- create.c ---- */

struct creation {
    const struct json_type *type;
    bool has_namespace;
    bool is_old_version; /* of its API, in which a selector was optional */
    bool is_static;      /* a pod as a kubelet reads it: unknown fields are ignored, and it gets the node's name */
    struct faults *faults, *warnings;
};

/*
 * The object as it would be stored: without fields that only a server sets, with a name and a namespace, validated,
 * with defaults. Returns an object in spite of faults if possible, else NULL.
 */
struct k8s_object *object_create(const struct yaml_node *root, const struct creation *c);

/* ---- strict.c: unknown fields and values of a wrong type ----
 *
 * An API server accepts unknown fields, which newer clients send; kubectl asks it to be strict with people. The
 * messages suggest the nearest field, the place that has one of this name, or the way round a trap of YAML.
 * Appends the object as the JSON that kubectl would send, with null for each value that cannot be read. */
void strict_convert(const struct yaml_node *root, const struct creation *c, struct buf *ret_json);
/* The type of a Job's policy, which k8s/workload.h keeps as JSON text. NULL: the key names none. */
const struct json_type *job_policy_type(const char *key);

/* ---- pod_defaults.c ---- */

/* How many sources a volume names: one is right, none means emptyDir. */
unsigned volume_sources(const struct k8s_volume *v);
/* In seconds. A negative period means one second. */
int64_t pod_grace_period(const struct k8s_pod_spec *spec);
/* The API server stores the amount of a resource in thousandths, rounded up. */
struct k8s_quantity resource_rounded(const struct k8s_quantity *q);
