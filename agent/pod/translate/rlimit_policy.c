/* SPDX-License-Identifier: Apache-2.0 */
#include "pod/rlimit_policy.h"

#include <errno.h>
#include <sys/resource.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"

/* The container's name follows. The second prefix is the plugin's older one. */
static const char *const annotation_prefixes[] = { "ulimits.noderesource.dev/container.",
                                                   "ulimits.nri.containerd.io/container." };

/* The kernel has no unlimited RLIMIT_NOFILE. As for systemd, the word stands for the kernel's maximum. */
static uint64_t effective_limit(const struct rlimit_facts *facts, int resource, uint64_t value)
{
    return resource == RLIMIT_NOFILE && value == RLIMITS_UNLIMITED ? facts->nr_open : value;
}

static int set_grantable(const struct rlimit_facts *facts, int resource, const struct rlimits_entry *wanted,
                         struct rlimits *ret, struct err *err)
{
    const uint64_t hard = effective_limit(facts, resource, wanted->hard);
    char text[RLIMITS_TEXT_BYTES], bound[RLIMITS_TEXT_BYTES];

    if (resource == RLIMIT_NOFILE && (hard > facts->nr_open || effective_limit(facts, resource, wanted->soft) > hard))
        return err_set(err, -ERANGE, "%s: the limit is above the node's fs.nr_open, which is %s",
                       rlimits_name(resource), rlimits_format(facts->nr_open, bound));
    if (!facts->may_raise && hard > facts->own_hard[resource])
        return err_set(
            err, -EPERM,
            "%s: the hard limit %s is above the agent's own, which is %s, and the agent lacks CAP_SYS_RESOURCE",
            rlimits_name(resource), rlimits_format(hard, text), rlimits_format(facts->own_hard[resource], bound));
    ret->of[resource] =
        (struct rlimits_entry){ .set = true, .soft = effective_limit(facts, resource, wanted->soft), .hard = hard };
    return 0;
}

int rlimit_policy_init(struct rlimit_policy *ret, const struct rlimits *defaults, const struct rlimits *maximums,
                       const struct rlimit_facts *facts, struct err *err)
{
    *ret = (struct rlimit_policy){ .facts = *facts };
    for (int i = 0; i < RLIMITS_COUNT; i++) {
        if (defaults->of[i].set) {
            if (set_grantable(facts, i, &defaults->of[i], &ret->defaults, err) < 0)
                return err_wrap(err, "runtime.rlimits");
        }
        if (maximums->of[i].set)
            ret->allowed[i] = effective_limit(facts, i, maximums->of[i].hard);
        else if (defaults->of[i].set)
            ret->allowed[i] = ret->defaults.of[i].hard;
        else
            ret->allowed[i] = i == RLIMIT_NOFILE ? LIMIT_CONTAINER_FILES_HARD : facts->own_hard[i];
    }
    return 0;
}

/* ---- the annotation: a YAML list of {type, soft, hard} ---- */

static int parse_limit_field(const struct yaml_node *entry, const char *key, uint64_t *ret, struct err *err)
{
    const struct yaml_node *node = yaml_get(entry, key);

    if (!node || !node->text)
        return err_set(err, -EINVAL, "\"%s\" is missing, or is not a number", key);
    return rlimits_parse_value(node->text, ret, err) < 0 ? err_wrap(err, "%s", key) : 0;
}

static int parse_limit_entry(const struct yaml_node *entry, struct rlimits *ret, struct err *err)
{
    const struct yaml_node *type = yaml_get(entry, "type");
    uint64_t soft = 0, hard = 0;
    int resource;

    if (!type || !type->text)
        return err_set(err, -EINVAL, "the entry in line %zu has no \"type\"", entry->line);
    resource = rlimits_find(type->text, err);
    if (resource < 0)
        return resource;
    for (const struct yaml_node *field = entry->first; field; field = field->next)
        if (field != type && !str_eq(field->key, "soft") && !str_eq(field->key, "hard"))
            return err_set(err, -EINVAL, "%s: unknown key \"%.64s\"", rlimits_name(resource), field->key);
    if (parse_limit_field(entry, "soft", &soft, err) < 0)
        return err_wrap(err, "%s", rlimits_name(resource));
    if (parse_limit_field(entry, "hard", &hard, err) < 0)
        return err_wrap(err, "%s", rlimits_name(resource));
    return rlimits_add(ret, resource, soft, hard, err);
}

static int parse_limit_list(const char *text, struct rlimits *ret, struct err *err)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new("line", text, strlen(text));
    const struct yaml_node *root = NULL;
    int r = yaml_next_tree(reader, &root, err);

    if (r != 0)
        return r == YAML_END ? 0 : r;
    if (root->kind != YAML_LIST)
        return err_set(err, -EINVAL, "expected a list such as [{type: nofile, soft: 65536, hard: 65536}]");
    for (const struct yaml_node *entry = root->first; entry; entry = entry->next)
        if (parse_limit_entry(entry, ret, err) < 0)
            return err->code;
    return yaml_next_tree(reader, &root, NULL) == YAML_END ? 0 : err_set(err, -EINVAL, "expected one YAML document");
}

static int apply_limit_list(const struct rlimit_policy *policy, const char *text, struct rlimits *ret, struct err *err)
{
    struct rlimits wanted = { 0 };
    char hard[RLIMITS_TEXT_BYTES], bound[RLIMITS_TEXT_BYTES];

    if (parse_limit_list(text, &wanted, err) < 0)
        return err->code;
    for (int i = 0; i < RLIMITS_COUNT; i++) {
        if (!wanted.of[i].set)
            continue;
        if (effective_limit(&policy->facts, i, wanted.of[i].hard) > policy->allowed[i])
            return err_set(
                err, -EPERM, "%s: the hard limit %s is above this node's maximum of %s (setting runtime.maxRlimits)",
                rlimits_name(i), rlimits_format(wanted.of[i].hard, hard), rlimits_format(policy->allowed[i], bound));
        if (set_grantable(&policy->facts, i, &wanted.of[i], ret, err) < 0)
            return err->code;
    }
    return 0;
}

int rlimit_policy_decide(const struct rlimit_policy *policy, const struct json_map *annotations, const char *container,
                         struct rlimits *ret, struct err *err)
{
    *ret = policy->defaults;
    for (size_t i = 0; i < ARRAY_LEN(annotation_prefixes); i++) {
        AUTO(free) char *key = xasprintf("%s%s", annotation_prefixes[i], container);
        const char *text = json_map_get(annotations, key);

        if (text)
            return apply_limit_list(policy, text, ret, err) < 0 ? err_wrap(err, "annotation %s", key) : 0;
    }
    return 0;
}
