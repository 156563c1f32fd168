/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/app_armor.h"

#include <string.h>

#include "base/str.h"

#define ANNOTATION_PREFIX "container.apparmor.security.beta.kubernetes.io/"
#define LOCALHOST_PREFIX  "localhost/"

static const char *annotation_of(const struct k8s_pod *pod, const char *container)
{
    const struct json_map *all = &pod->metadata.annotations;

    for (size_t i = 0; i < all->len; i++)
        if (str_has_prefix(all->items[i].key, ANNOTATION_PREFIX) &&
            str_eq(all->items[i].key + strlen(ANNOTATION_PREFIX), container))
            return all->items[i].value;
    return "";
}

struct k8s_app_armor_profile container_app_armor(const struct k8s_pod *pod, const struct k8s_container *container)
{
    const struct k8s_security_context *own = container->security_context;
    const struct k8s_pod_security_context *shared = pod->spec.security_context;
    const char *annotation = annotation_of(pod, container->name);

    if (own && own->app_armor_profile)
        return *own->app_armor_profile;
    if (str_eq(annotation, "runtime/default"))
        return (struct k8s_app_armor_profile){ .type = "RuntimeDefault" };
    if (str_eq(annotation, "unconfined"))
        return (struct k8s_app_armor_profile){ .type = "Unconfined" };
    if (str_has_prefix(annotation, LOCALHOST_PREFIX))
        return (struct k8s_app_armor_profile){ .type = "Localhost",
                                               .localhost_profile = annotation + strlen(LOCALHOST_PREFIX) };
    return shared && shared->app_armor_profile ? *shared->app_armor_profile
                                               : (struct k8s_app_armor_profile){ .type = NULL };
}
