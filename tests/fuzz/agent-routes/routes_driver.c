/* SPDX-License-Identifier: Apache-2.0 */
#include "routes_driver.h"

#include "base/err.h"
#include "base/mem.h"

const struct ip_endpoint routes_driver_api_server = { { 4, { 10, 9, 0, 1 } }, 6443 };

struct k8s_object *routes_driver_decode(const char *json, size_t len)
{
    struct k8s_object *node = NULL;
    struct err err = ERR_INIT;

    return k8s_decode(&route_node_type, json, len, &node, &err) < 0 ? NULL : node;
}

struct route_plan routes_driver_plan(struct k8s_object *const *nodes, size_t len, const struct routes_setting *setting)
{
    struct local_address addresses[] = { { AF_INET, 2, 24, { 192, 0, 2, 1 } },
                                         { AF_INET6, 2, 128, { 0xfd, [15] = 1 } } };
    struct cidr connected[] = { { { 192, 0, 2 }, 4, 24 }, { { 0xfd }, 16, 64 } };
    const struct rt_underlay underlay = { .addresses = { .items = addresses, .len = ARRAY_LEN(addresses) },
                                          .connected = connected,
                                          .connected_len = ARRAY_LEN(connected),
                                          .foreign_link = { setting->has_foreign_link ? 'f' : '\0' } };
    char cluster[] = "10.1.0.0/16";
    char *const routed[] = { setting->is_routed ? cluster : NULL, NULL };
    AUTO(free) const struct route_node **values = xcalloc(len + 1, sizeof(const struct route_node *));

    for (size_t i = 0; i < len; i++)
        values[i] = k8s_object_get(nodes[i]);
    return route_plan(&(struct route_plan_input){ .nodes = values,
                                                  .nodes_len = len,
                                                  .node_name = "here",
                                                  .underlay = &underlay,
                                                  .mode = setting->mode,
                                                  .port = 8472,
                                                  .tunnel_failed = { setting->tunnel_failed },
                                                  .routed_cidrs = routed,
                                                  .api_servers = &routes_driver_api_server,
                                                  .encryption = { .is_on = setting->encrypts,
                                                                  .mode = (enum wireguard_mode)setting->mode,
                                                                  .port = 51820,
                                                                  .has_key = true },
                                                  .api_servers_len = 1 });
}
