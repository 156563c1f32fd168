/* SPDX-License-Identifier: Apache-2.0 */
/* create.h - the work of an API server when an object is created. Private to sources/. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "sources/manifest.h"

struct json_type;
struct k8s_container;
struct k8s_object;
struct k8s_object_meta;
struct k8s_pod_spec;
struct k8s_resource_field_selector;
struct k8s_volume;
struct yaml_node;

/*
 * The object as it would be stored: without fields that only a server sets, with a name and a namespace, validated,
 * with defaults. faults: of the text and its meaning. Returns an object in spite of faults if possible, else NULL.
 * unknown receives the unknown fields, and may be the same list as faults.
 */
struct k8s_object *object_create(const struct yaml_node *typed, const struct json_type *type, bool has_namespace,
                                 struct faults *faults, struct faults *unknown);

/* ---- strict.c: unknown fields and values of a wrong type ----
 *
 * An API server accepts unknown fields, which newer clients send; kubectl asks it to be strict with people. The answers
 * suggest the nearest field, the place that has one of this name, or the way round a trap of YAML. */
void strict_check(const struct yaml_node *root, const struct json_type *type, struct faults *faults,
                  struct faults *unknown);

/* ---- validate.c, container_validate.c, pod_validate.c: what an API server would refuse, in its words, as far as a
 * node cares. Pure. at: the path of the object, field: what follows it (".name"). ---- */

/* How many sources a volume names: one is right, none means emptyDir. */
unsigned volume_sources(const struct k8s_volume *v);
void container_validate(const struct k8s_pod_spec *spec, const struct k8s_container *c, const char *at, bool init,
                        struct faults *faults);
void pod_security_validate(const struct k8s_pod_spec *spec, const char *at, struct faults *faults);
void resource_field_validate(const struct k8s_resource_field_selector *s, const char *at, struct faults *faults);
/* Labels and annotations. */
void metadata_validate(const struct k8s_object_meta *meta, const char *at, struct faults *faults);

/* "PATH: message". Only the first fault of a path is kept. */
void faults_add(struct faults *f, const char *at, const char *field, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/* The same for a value that is then read as absent. Takes text, which is the whole sentence. */
void faults_take(struct faults *f, const char *path, char *text, const struct yaml_node *node);

extern const char subdomain_rule[]; /* why a name is invalid */
void value_required(struct faults *f, const char *at, const char *field);
void value_invalid(struct faults *f, const char *at, const char *field, const char *value, const char *why);
/* choices: "A|B"; an empty value is valid, too. */
void value_check_choice(struct faults *f, const char *at, const char *field, const char *value, const char *choices);
void value_check_range(struct faults *f, const char *at, const char *field, int64_t value, int64_t min, int64_t max);
/* A file mode; 420 and 0644 are one, 644 is none. */
void value_check_mode(struct faults *f, const char *at, const char *field, int32_t mode);
void value_check_label(struct faults *f, const char *at, const char *field, const char *value); /* RFC 1123 */
bool value_is_dns_name(const char *s, size_t max, bool dots);
/* A path within a volume: relative, without "..". */
void value_check_inner_path(struct faults *f, const char *at, const char *field, const char *path);
