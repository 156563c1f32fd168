/* SPDX-License-Identifier: Apache-2.0 */
#include "stored.h"

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/network_policy.h"

enum { DECODED_BYTES_MAX = 24 * MIB }; /* The agent keeps each policy for as long as it exists. */

JSON_TYPE(stored_metadata, STORED_METADATA_FIELDS);
JSON_TYPE(stored_policy, STORED_POLICY_FIELDS);

struct k8s_object *stored_policy_decode(const struct k8s_object *stored)
{
    const struct stored_policy *policy = K8S_OBJECT_AS(stored, stored_policy);
    AUTO(free) char *json = xasprintf("{\"spec\":%s}", str_or(policy->spec.text, "{}"));
    struct k8s_object *decoded = NULL;
    struct err err = ERR_INIT;

    if (k8s_decode(&k8s_network_policy_type, json, strlen(json), &decoded, &err) < 0)
        return NULL;
    if (k8s_object_bytes(decoded) > DECODED_BYTES_MAX)
        return k8s_object_unref(decoded);
    return decoded;
}
