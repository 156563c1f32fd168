/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "fields.h"

#define REQUIRED_PLUGINS "required-plugins.noderesource.dev"

bool nri_policy_requires_plugins(const struct nri_policy *policy, const struct json_map *pod_annotations)
{
    for (size_t i = 0; i < pod_annotations->len; i++)
        if (str_has_prefix(pod_annotations->items[i].key, REQUIRED_PLUGINS))
            return true;
    return policy->required_plugins.len > 0;
}

static const char *effective_annotation(const struct nri_validate_request *r, const char *key)
{
    AUTO(free) char *for_container = xasprintf("%s/container.%s", key, r->container->name);
    AUTO(free) char *for_pod = xasprintf("%s/pod", key);
    const char *const keys[] = { for_container, for_pod, key };
    const char *value = NULL;

    for (size_t i = 0; !value && i < ARRAY_LEN(keys); i++)
        value = json_map_get(&r->pod->annotations, keys[i]);
    return value;
}

static int require_nri_plugin(const struct nri_validate_request *r, const char *name, struct err *err)
{
    for (size_t i = 0; i < r->plugins.len; i++) {
        AUTO(free) char *full_name = xasprintf("%s-%s", r->plugins.items[i].index, r->plugins.items[i].name);

        if (str_eq(name, full_name) || str_eq(name, r->plugins.items[i].name))
            return 0;
    }
    return err_set(err, -EPERM, "required plugin \"%s\" not present", name);
}

static int require_annotated_plugins(const struct nri_validate_request *r, const char *text, struct err *err)
{
    AUTO(yaml_reader_free)
    struct yaml_reader *reader = yaml_reader_new("annotation " REQUIRED_PLUGINS, text, strlen(text));
    const struct yaml_node *list;
    const int code = yaml_next_tree(reader, &list, err);

    if (code != 0)
        return code == YAML_END ? 0 : code;
    if (list->kind != YAML_LIST && list->kind != YAML_NULL)
        return err_set(err, -EINVAL, "annotation " REQUIRED_PLUGINS ": expected a list of names");
    for (const struct yaml_node *name = list->first; name; name = name->next)
        if (require_nri_plugin(r, str_or(name->written, str_or(name->text, "")), err) < 0)
            return err->code;
    return 0;
}

static int validate_required_plugins(const struct nri_policy *policy, const struct nri_validate_request *r,
                                     struct err *err)
{
    static const char *const yes[] = { "1", "t", "T", "true", "True", "TRUE" };
    static const char *const no[] = { "0", "f", "F", "false", "False", "FALSE" };
    const char *tolerates = str_empty(policy->toleration) ? NULL : effective_annotation(r, policy->toleration);
    const char *annotated = effective_annotation(r, REQUIRED_PLUGINS);

    if (tolerates && strings_have(yes, ARRAY_LEN(yes), tolerates))
        return 0;
    if (tolerates && !strings_have(no, ARRAY_LEN(no), tolerates))
        return err_set(err, -EINVAL, "annotation %s: expected true or false, got \"%s\"", policy->toleration,
                       tolerates);
    for (size_t i = 0; i < policy->required_plugins.len; i++)
        if (require_nri_plugin(r, policy->required_plugins.items[i], err) < 0)
            return err->code;
    return annotated ? require_annotated_plugins(r, annotated, err) : 0;
}

static int validate_owned_field(const struct nri_policy *policy, const struct nri_container *c, int32_t field,
                                const char *plugin, struct err *err)
{
    static const char *const seccomp[] = { "runtimeDefaultSeccomp", "unconfinedSeccomp", "customSeccomp" };
    const int32_t profile = c->linux_.seccomp_profile ? c->linux_.seccomp_profile->type : NRI_PROFILE_UNCONFINED;
    const char *kind = NULL;

    if (field == NRI_FIELD_HOOKS)
        kind = "hooks";
    else if (field == NRI_FIELD_NAMESPACE)
        kind = "namespaces";
    else if (field == NRI_FIELD_SYSCTL)
        kind = "sysctls";
    else if (field == NRI_FIELD_SECCOMP)
        kind = seccomp[profile];
    if (kind && STRINGS_HAVE(policy->rejected, kind))
        return err_set(err, -EPERM, "plugin \"%s\" adjusts %s, which nri.rejectedAdjustments forbids", plugin, kind);
    return 0;
}

int nri_validate(const struct nri_policy *policy, const struct nri_validate_request *request, struct err *err)
{
    int r = validate_required_plugins(policy, request, err);

    for (size_t i = 0; i < request->owners.containers.len; i++) {
        const struct nri_field_owners *o = &request->owners.containers.items[i].fields;

        for (size_t k = 0; r == 0 && k < o->simple.len; k++)
            r = validate_owned_field(policy, request->container, o->simple.items[k].field, o->simple.items[k].plugin,
                                     err);
        for (size_t k = 0; r == 0 && k < o->compound.len; k++)
            r = validate_owned_field(policy, request->container, o->compound.items[k].field,
                                     o->compound.items[k].keys.plugins.items[0].value, err);
    }
    return r < 0 ? err_wrap(err, "validation error") : 0;
}
