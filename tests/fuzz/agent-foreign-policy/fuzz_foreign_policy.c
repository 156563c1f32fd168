/* SPDX-License-Identifier: Apache-2.0 */
/* The input is a policy of a foreign kind. Knowing less about a pod never frees it from a policy. */
#include "base/mem.h"
#include "fuzz.h"
#include "k8s/object.h"
#include "match.h"
#include "peers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct json_pair pairs[] = { { "app", "web" }, { "team", "" } };
    static const struct json_map labels = { pairs, ARRAY_LEN(pairs) };
    static const struct foreign_pod with_account = { "shop", "front", &labels, &labels };
    static const struct foreign_pod without_account = { "shop", NULL, &labels, &labels };
    static const struct json_map no_labels = { NULL, 0 };
    static const struct foreign_pod stand_in = { "oarsman", "default", &no_labels, &no_labels };
    static const enum foreign_dialect dialects[] = { DIALECT_CILIUM, DIALECT_CALICO, DIALECT_SUBJECT };
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    struct err err = ERR_INIT;

    if (k8s_decode(&foreign_policy_type, (const char *)data, len, &object, &err) < 0)
        return 0;
    const struct foreign_policy *policy = K8S_OBJECT_AS(object, foreign_policy);

    for (size_t i = 0; i < ARRAY_LEN(dialects); i++) {
        if (foreign_policy_may_favour(policy, dialects[i], &stand_in, &with_account))
            assert(foreign_policy_may_favour(policy, dialects[i], &stand_in, &without_account));
        if (foreign_policy_may_select(policy, dialects[i], &with_account))
            assert(foreign_policy_may_select(policy, dialects[i], &without_account));
    }
    return 0;
}
