/* SPDX-License-Identifier: Apache-2.0 */
/* token.c - requests a service account token. Unlike other requests, it is posted to a resource of a different kind
 * than its response. */
#include "k8s/rest.h"
#include "k8s/token_request.h"

int k8s_call_for_token(struct k8s_call *call, struct k8s_client *client, const struct k8s_token_want *want,
                       struct err *err)
{
    const struct k8s_bound_object_reference bound = {
        .kind = "Pod", .api_version = "v1", .name = want->pod_name, .uid = want->pod_uid
    };
    const char *const audiences[] = { want->audience };
    const struct k8s_token_request object = {
        .api_version = "authentication.k8s.io/v1",
        .kind = "TokenRequest",
        .metadata = { .uid = want->account_uid },
        .spec = { .audiences = { .items = audiences, .len = want->audience ? 1 : 0 },
                  .expiration_seconds = { .has = want->expiration_s > 0, .value = want->expiration_s },
                  .bound_object_ref = &bound },
    };
    const struct k8s_request request = {
        .verb = K8S_CREATE,
        .kind = K8S_KIND_TOKEN_REQUEST,
        .api_version = "v1",
        .resource = "serviceaccounts",
        .namespace = want->namespace,
        .name = want->account,
        .subresource = "token",
        .object = &object,
    };

    return k8s_call_start(call, client, &request, err);
}
