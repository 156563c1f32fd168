/* SPDX-License-Identifier: Apache-2.0 */
/* metadata_validate.c - the rules for metadata and label selectors. */
#include <string.h>

#include "base/limits.h"
#include "base/str.h"
#include "create.h"
#include "k8s/meta.h"
#include "k8s/service.h"
#include "k8s/workload.h"
#include "validate.h"

void check_label_map(const struct validation *v, const char *field, const struct json_map *labels)
{
    for (size_t i = 0; i < labels->len; i++) {
        const char *path = FIELD("%s[%s]", field, labels->items[i].key);
        check_format(v, path, labels->items[i].key, &qualified_name_format);
        check_format(v, path, labels->items[i].value, &label_text_format);
    }
}

void check_annotations(const struct validation *v, const char *field, const struct json_map *annotations)
{
    size_t size = 0;

    for (size_t i = 0; i < annotations->len; i++) {
        const struct json_pair *a = &annotations->items[i];
        check_format(v, FIELD("%s[%s]", field, a->key), a->key, &annotation_key_format);
        size += strlen(a->key) + strlen(a->value);
    }
    if (size > 256 * KIB)
        refuse(v, field, "Too long: may not be more than %llu bytes", 256 * KIB);
}

static void check_object_name(const struct validation *v, const struct k8s_object_meta *meta)
{
    const struct json_type *kind = v->parent->type;
    const bool is_label = kind == &k8s_service_type || kind == &k8s_stateful_set_type;
    /* The name of a static pod continues with that of the node. */
    const bool valid_as_prefix = v->creation->is_static && meta->name &&
                                 dns_subdomain_format.matches(FIELD("%s-a", meta->name));

    require_if(str_empty(meta->name), v, "name", "name or generateName is required");
    if (!valid_as_prefix)
        check_format(v, "name", meta->name, is_label ? &dns_label_format : &dns_subdomain_format);
    check_format(v, "generateName", str_or(meta->generate_name, NULL), &dns_subdomain_prefix_format);
    check_format(v, "namespace", meta->namespace, &dns_label_format);
}

static void check_owners(const struct validation *v, const struct k8s_object_meta *meta)
{
    const struct k8s_owner_reference *controller = NULL;

    for (size_t i = 0; i < meta->owner_references.len; i++) {
        const struct k8s_owner_reference *owner = &meta->owner_references.items[i];
        const char *version = str_or(owner->api_version, ""), *slash = strchr(version, '/');
        const char *field = FIELD("ownerReferences[%zu]", i);
        version = slash ? slash + 1 : version;
        invalid_if(!*version || strchr(version, '/'), v, field, "apiVersion must have a version");
        require_if(str_empty(owner->kind) || str_empty(owner->name) || str_empty(owner->uid), v, field,
                   "kind, name and uid must not be empty");
        invalid_if(str_eq(owner->api_version, "v1") && str_eq(owner->kind, "Event"), v, field,
                   "an Event cannot be an owner");
        if (!opt_is_true(owner->controller))
            continue;
        /* The API server drops exact duplicates. */
        invalid_if(controller && !json_equal(&k8s_owner_reference_type, controller, owner), v, field,
                   "only one reference can have controller set to true");
        controller = owner;
    }
}

static void check_finalizers(const struct validation *v, const struct k8s_object_meta *meta)
{
    for (size_t i = 0; i < meta->finalizers.len; i++) {
        const char *name = meta->finalizers.items[i], *field = FIELD("finalizers[%zu]", i);
        check_format(v, field, name, &qualified_name_format);
        if (!strchr(name, '/') && !is_in_choices(name, "kubernetes|orphan|foregroundDeletion"))
            refuse_value(v, field, name, "name is neither a standard finalizer name nor is it fully qualified");
    }
    invalid_if(STRINGS_HAVE(meta->finalizers, "orphan") && STRINGS_HAVE(meta->finalizers, "foregroundDeletion"), v,
               "finalizers", "finalizer orphan and foregroundDeletion cannot be both set");
}

static void check_metadata(const struct validation *v)
{
    const struct k8s_object_meta *meta = v->value;
    const struct json_type *owner = v->parent->type;

    if (owner == &k8s_job_template_type || owner == &k8s_stateful_set_claim_type)
        return; /* The API server checks it only when a controller uses the template. */
    check_label_map(v, "labels", &meta->labels);
    check_annotations(v, "annotations", &meta->annotations);
    if (owner == &k8s_persistent_volume_claim_template_type)
        forbid_fields(v, "name|generateName|namespace|uid|resourceVersion|generation|ownerReferences|finalizers",
                      "cannot be set");
    if (v->parent->parent)
        return;
    check_object_name(v, meta);
    check_owners(v, meta);
    check_finalizers(v, meta);
}

/* ---- selectors ---- */

static void check_requirement(const struct validation *v)
{
    const struct k8s_label_selector_requirement *r = v->value;

    check_selector_values(v, r->operator, r->values.len);
}

void check_selector_values(const struct validation *v, const char *op, size_t values)
{
    require_if(is_in_choices(op, "In|NotIn") && !values, v, "values",
               "must be specified when `operator` is 'In' or 'NotIn'");
    forbid_if(is_in_choices(op, "Exists|DoesNotExist") && values, v, "values",
              "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
}

bool selector_matches(const struct k8s_label_selector *selector, const struct json_map *labels)
{
    for (size_t i = 0; i < selector->match_labels.len; i++)
        if (!str_eq(json_map_get(labels, selector->match_labels.items[i].key), selector->match_labels.items[i].value))
            return false;
    for (size_t i = 0; i < selector->match_expressions.len; i++) {
        const struct k8s_label_selector_requirement *r = &selector->match_expressions.items[i];
        const char *value = json_map_get(labels, str_or(r->key, ""));
        const bool found = value && (!r->values.len || STRINGS_HAVE(r->values, value));
        if (found != is_in_choices(r->operator, "In|Exists"))
            return false;
    }
    return true;
}

const struct rule metadata_rules[] = {
    CHECK(k8s_object_meta, check_metadata),
    LABELS(k8s_label_selector, "matchLabels"),
    FORMAT(k8s_label_selector_requirement, "key", REQUIRED, qualified_name),
    CHOICE(k8s_label_selector_requirement, "operator", REQUIRED, "In|NotIn|Exists|DoesNotExist"),
    FORMAT(k8s_label_selector_requirement, "values", OPTIONAL, label_text),
    CHECK(k8s_label_selector_requirement, check_requirement),
    { .type = NULL },
};
