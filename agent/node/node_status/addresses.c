/* SPDX-License-Identifier: Apache-2.0 */
#include "node_status/addresses.h"

#include "base/ip.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"

char **node_host_ips(const struct k8s_node_status *status)
{
    static const char *const types[] = { "InternalIP", "ExternalIP" };
    char **ips = strv_new();
    size_t first_len = 0;

    for (size_t t = 0; t < ARRAY_LEN(types); t++)
        for (size_t i = 0; i < status->addresses.len && strv_len(ips) < 2; i++) {
            const struct k8s_node_address *a = &status->addresses.items[i];
            unsigned char bytes[16];
            char text[INET6_ADDRSTRLEN];
            const size_t len = str_eq(a->type, types[t]) ? ip_parse(a->address, bytes) : 0;

            if (!len || len == first_len)
                continue;
            first_len = len;
            strv_push(&ips, inet_ntop(len == 4 ? AF_INET : AF_INET6, bytes, text, sizeof(text)));
        }
    return ips;
}

char **node_serving_names(const struct k8s_node_status *status)
{
    AUTO(map_done) struct map seen = MAP_INIT;
    char **names = strv_new();

    for (size_t i = 0; i < status->addresses.len; i++) {
        const struct k8s_node_address *a = &status->addresses.items[i];
        unsigned char bytes[16];
        const bool is_name = str_eq(a->type, "Hostname") || str_eq(a->type, "InternalDNS") ||
                             str_eq(a->type, "ExternalDNS");
        const bool is_ip = str_eq(a->type, "InternalIP") || str_eq(a->type, "ExternalIP");
        const bool is_valid = is_ip ? ip_parse(a->address, bytes) > 0 : is_name && !str_empty(a->address);

        if (!is_valid || map_get(&seen, a->address))
            continue;
        (void)map_put(&seen, a->address, &seen);
        strv_push(&names, a->address);
    }
    strv_sort(names);
    return names;
}
