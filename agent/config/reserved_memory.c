/* SPDX-License-Identifier: Apache-2.0 */
/* reserved_memory.c - the flag, YAML and JSON forms of reservedMemory, which is stored as a map of "NODE:RESOURCE". */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "config/pinning.h"
#include "k8s/quantity.h"
#include "setting.h"

static int reserved_memory_add(const struct setting *s, struct config *c, const char *node, const char *resource,
                               const char *amount, struct err *err)
{
    struct k8s_quantity quantity;
    int64_t id;

    if (str_to_i64(node, 0, NUMA_NODES_MAX - 1, &id) < 0)
        return err_set(err, -EINVAL, "expected a NUMA node from 0 to %d, got \"%s\"", NUMA_NODES_MAX - 1, node);
    if (k8s_quantity_parse(amount, strlen(amount), &quantity) < 0 || k8s_quantity_value(&quantity) < 0)
        return err_set(err, -EINVAL, "%s: expected a size such as 1Gi, got \"%s\"", resource, amount);
    AUTO(free) char *key = xasprintf("%d:%s", (int)id, resource);
    return setting_add_pair(s, c, key, amount, err);
}

int reserved_memory_parse_flag(const struct setting *s, struct config *c, const char *text, struct err *err)
{
    AUTO(strv_free) char **nodes = strv_split(text, ';');

    for (char **node = nodes; *node; node++) {
        char *colon = strchr(*node, ':');

        if (!colon)
            return err_set(err, -EINVAL, "expected NODE:RESOURCE=SIZE, got \"%s\"", *node);
        *colon = '\0';
        AUTO(strv_free) char **limits = strv_split(colon + 1, ',');
        for (char **limit = limits; *limit; limit++) {
            char *amount = *limit;
            const char *resource = strsep(&amount, "=");

            if (reserved_memory_add(s, c, *node, resource, str_or(amount, ""), err) < 0)
                return -EINVAL;
        }
    }
    return 0;
}

int reserved_memory_parse_yaml(const struct setting *s, struct config *c, const struct yaml_node *list, struct err *err)
{
    if (list->kind != YAML_LIST)
        return err_set(err, -EINVAL, "expected %s", setting_kind_names[s->kind]);
    setting_reset(s, c);
    for (const struct yaml_node *item = list->first; item; item = item->next) {
        const struct yaml_node *limits = item->kind == YAML_MAP ? yaml_get(item, "limits") : NULL;

        if (!limits || limits->kind != YAML_MAP)
            return err_set(err, -EINVAL, "expected %s", setting_kind_names[s->kind]);
        const struct yaml_node *node = yaml_get(item, "numaNode");
        for (const struct yaml_node *member = item->first; member; member = member->next)
            if (member != node && member != limits)
                return err_set(err, -EINVAL, "%s: unknown field", member->key);
        for (const struct yaml_node *limit = limits->first; limit; limit = limit->next)
            if (reserved_memory_add(s, c, node ? str_or(node->text, "") : "0", limit->key, str_or(limit->written, ""),
                                    err) < 0)
                return -EINVAL;
    }
    return 0;
}

int64_t reserved_memory_node(const struct config_pair *entry)
{
    AUTO(free) char *text = xstrndup(entry->key, strcspn(entry->key, ":"));
    int64_t id = 0;

    (void)str_to_i64(text, 0, NUMA_NODES_MAX - 1, &id); /* reserved_memory_add() has checked it. */
    return id;
}

void reserved_memory_print(const struct config_map *reserved, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    json_write_array(&w);
    for (size_t i = 0; i < reserved->len;) {
        const int64_t node = reserved_memory_node(&reserved->items[i]);

        json_write_object(&w);
        json_write_key_int(&w, "numaNode", node);
        json_write_key_object(&w, "limits");
        for (; i < reserved->len && reserved_memory_node(&reserved->items[i]) == node; i++)
            json_write_key_string(&w, strchr(reserved->items[i].key, ':') + 1, reserved->items[i].value);
        json_write_end(&w);
        json_write_end(&w);
    }
    json_write_end(&w);
}
