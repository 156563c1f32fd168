/* SPDX-License-Identifier: Apache-2.0 */
/* subject.h - a kind of API object, and all that the agent does with one. */
#pragma once

#include <stdbool.h>

#include "fill.h"
#include "k8s/object.h"

/* An object that the tables cannot describe, such as one with a document in a string. Its text is written like a hint's
 * value, and each part of it between `<<<` and `>>>` is repeated. */
struct shape {
    const char *name;
    const char *text;
};

struct subject {
    const char *kind;
    const struct json_type *type;
    const struct fill_hint *hints;
    const struct shape *shapes; /* up to one without a name; may be NULL */
    /* Runs in a process of its own, whose root directory is an empty tmpfs. It calls counter_end_step() wherever the
     * agent would return to its event loop. It returns true if the object has taken effect, as when a pod has run. */
    bool (*run)(const char *json, size_t len);
};

extern const struct subject pod_subject;
extern const struct subject config_map_subject;
extern const struct subject secret_subject;
extern const struct subject service_subject;
extern const struct subject slice_subject;
extern const struct subject node_subject;
extern const struct subject policy_subject;

/* Decodes an object as one step. It aborts on an error. */
struct k8s_object *subject_decode(const struct json_type *type, const char *json, size_t len);
