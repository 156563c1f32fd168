/* SPDX-License-Identifier: Apache-2.0 */
/*
 * validate.h - the API server's validation of a new object, as tables of rules. Private to sources/. Pure.
 *
 * validate() visits each record of a decoded object. It applies the rules for the fields of the record's type, visits
 * the records below it, and then calls the type's check functions, which relate several fields. Defaults are not yet
 * applied. tests/cluster/manifests compares the result with a real API server.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/json.h"

struct creation;
struct k8s_container;
struct k8s_label_selector;
struct k8s_pod_spec;
struct k8s_resource_list;

struct validation { /* one record */
    const struct creation *creation;
    const struct validation *parent; /* NULL: the object itself */
    const struct json_type *type;
    const void *value;
    const char *path; /* "spec.containers[0]"; "": the object itself */
};

void validate(const struct validation *v);
/* Validates a record that validate() does not reach, as the given field of v. */
void validate_field(const struct validation *v, const char *field, const struct json_type *type, const void *value);
/* The nearest record of a type at or above v. NULL: none. */
const void *validation_enclosing(const struct validation *v, const struct json_type *type);
#define ENCLOSING(v, stem) ((const struct stem *)validation_enclosing((v), &stem##_type))

/* ---- formats.c ---- */

struct format {
    bool (*matches)(const char *s);
    const char *requirement;
};
extern const struct format dns_label_format, dns_subdomain_format, dns_subdomain_prefix_format, dns_search_format,
    driver_name_format, qualified_name_format, annotation_key_format, label_text_format, port_name_format,
    variable_name_format, header_name_format, config_key_format, sysctl_name_format, signer_name_format,
    domain_path_format, any_ip_format, external_ip_format, cidr_format, absolute_path_format, no_backsteps_format,
    descending_path_format, volume_file_path_format, unpadded_format, cron_schedule_format, time_zone_format;

/* Reads a decimal number and advances *s. Large ones are not exact. -1: there is no digit. */
int64_t read_digits(const char **s);

/* ---- rules ---- */

enum rule_kind { RULE_PRESENT, RULE_STRING, RULE_RANGE, RULE_LABELS, RULE_UNIQUE, RULE_LENGTH, RULE_UNION, RULE_CHECK };

enum presence {
    OPTIONAL, /* "" and 0 mean that the field is absent */
    NULLABLE, /* it may be absent, but "" and 0 are values */
    REQUIRED,
};

struct rule {
    const struct json_type *type; /* NULL ends a table */
    const char *fields;           /* JSON keys: "a|b" */
    enum rule_kind kind;
    enum presence presence;
    const struct format *format;
    const char *text;
    int64_t min, max;
    void (*check)(const struct validation *v);
};

#define RULE_(stem, keys, rule_kind, ...)                                        \
    {                                                                            \
        .type = &stem##_type, .fields = (keys), .kind = (rule_kind), __VA_ARGS__ \
    }
/* Each of these applies to each of the keys. FORMAT, CHOICE and RANGE apply to each element of a list. */
#define PRESENT(stem, keys)            RULE_(stem, keys, RULE_PRESENT, .presence = REQUIRED)
#define FORMAT(stem, keys, p, f)       RULE_(stem, keys, RULE_STRING, .presence = (p), .format = &f##_format)
#define CHOICE(stem, keys, p, choices) RULE_(stem, keys, RULE_STRING, .presence = (p), .text = (choices))
/* Of an int-or-string, it checks only a number. */
#define RANGE(stem, keys, p, from, to) RULE_(stem, keys, RULE_RANGE, .presence = (p), .min = (from), .max = (to))
#define NONNEGATIVE(stem, keys)        RANGE(stem, keys, OPTIONAL, 0, INT64_MAX)
#define LABELS(stem, keys)             RULE_(stem, keys, RULE_LABELS, .presence = OPTIONAL)
#define MAX_ITEMS(stem, keys, n)       RULE_(stem, keys, RULE_LENGTH, .max = (n))
/* No two elements of the list agree in all of the fields by ("a|b"). by "": it is a list of strings. */
#define UNIQUE(stem, keys, by) RULE_(stem, keys, RULE_UNIQUE, .text = (by))
/* At most one of the keys is set; exactly one if it is REQUIRED. keys NULL: all optional records. */
#define UNION(stem, keys, p, noun) RULE_(stem, keys, RULE_UNION, .presence = (p), .text = (noun))
#define CHECK(stem, function)      RULE_(stem, NULL, RULE_CHECK, .check = (function))

extern const struct rule metadata_rules[], pod_rules[], container_rules[], resource_rules[], security_rules[],
    scheduling_rules[], volume_rules[], workload_rules[], service_rules[], data_rules[];

/* ---- for check functions. field: a path below v, such as "ports[0].name" or "data[key]"; "": v itself ---- */

void refuse(const struct validation *v, const char *field, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
void warn_about(const struct validation *v, const char *field, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void refuse_value(const struct validation *v, const char *field, const char *value, const char *reason);
void forbid_if(bool condition, const struct validation *v, const char *field, const char *reason);
void require_if(bool missing, const struct validation *v, const char *field, const char *reason); /* reason may be "" */
void invalid_if(bool condition, const struct validation *v, const char *field, const char *reason);
/* Forbids each field of v that is set and is among keys ("a|b"). */
void forbid_fields(const struct validation *v, const char *keys, const char *reason);
/* These accept NULL. */
void check_format(const struct validation *v, const char *field, const char *value, const struct format *format);
void check_choice(const struct validation *v, const char *field, const char *value, const char *choices);
void check_range(const struct validation *v, const char *field, int64_t value, int64_t min, int64_t max);
/* A path for the functions above. It is valid until the end of the enclosing block. */
#define FIELD(...) field_path((char[FIELD_BYTES]){ 0 }, __VA_ARGS__)
enum { FIELD_BYTES = 512 };
const char *field_path(char out[FIELD_BYTES], const char *fmt, ...) __attribute__((format(printf, 2, 3)));

bool is_in_choices(const char *s, const char *choices); /* "A|B"; NULL is not */
static inline bool opt_is_true(struct opt_bool b)
{
    return b.has && b.value;
}

/* ---- shared between the tables ---- */

#define PROTOCOLS     "TCP|UDP|SCTP"
#define PULL_POLICIES "Always|IfNotPresent|Never"

/* The init containers come first. */
size_t pod_containers_len(const struct k8s_pod_spec *spec);
const struct k8s_container *pod_container_at(const struct k8s_pod_spec *spec, size_t i);
bool pod_has_container(const struct k8s_pod_spec *spec, const char *name);

void check_overhead(const struct validation *v, const char *field, const struct k8s_resource_list *overhead);
/* v: a pod or a template. */
void check_profile_annotations(const struct validation *v, const struct json_map *annotations,
                               const struct k8s_pod_spec *spec);
void check_selector_values(const struct validation *v, const char *op, size_t values);
void check_label_map(const struct validation *v, const char *field, const struct json_map *labels);
void check_annotations(const struct validation *v, const char *field, const struct json_map *annotations);
bool selector_matches(const struct k8s_label_selector *selector, const struct json_map *labels);
