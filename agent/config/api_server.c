/* SPDX-License-Identifier: Apache-2.0 */
/* api_server.c - checks the settings below apiServer. */
#include "base/host_port.h"
#include "base/mem.h"
#include "base/str.h"
#include "config/local_port.h"
#include "setting.h"

bool config_parse_local_port(const char *text, struct config_local_port *ret)
{
    AUTO(strv_free) char **parts = strv_split(text, ':');
    int64_t ports[2] = { 0, 0 };

    for (size_t i = 0; i < strv_len(parts); i++)
        if (i == ARRAY_LEN(ports) || str_to_i64(parts[i], 1, UINT16_MAX, &ports[i]) < 0)
            return false;
    *ret = (struct config_local_port){ (uint16_t)ports[0], (uint16_t)ports[1] };
    return ret->local != 0;
}

static void check_local_ports(const struct config *c, struct findings *findings)
{
    for (char **text = c->api_server_local_ports; text && *text; text++) {
        struct config_local_port port, earlier;

        if (!config_parse_local_port(*text, &port)) {
            findings_refuse_value(findings, c, &c->api_server_local_ports,
                                  "expected PORT or PORT:REMOTE_PORT, got \"%s\"", *text);
            continue;
        }
        bool is_taken = port.local == c->port || port.local == c->healthz_port;
        for (char **other = c->api_server_local_ports; other < text; other++)
            if (config_parse_local_port(*other, &earlier) && earlier.local == port.local)
                is_taken = true;
        if (is_taken)
            findings_refuse_value(findings, c, &c->api_server_local_ports, "port %u is used twice", port.local);
    }
}

void api_server_settings_check(const struct config *c, struct findings *findings)
{
    const char *url = c->api_server_tunnel_url;
    struct host_port server;

    for (char **text = c->api_server_addresses; text && *text; text++)
        if (!host_port_parse(*text, &server))
            findings_refuse_value(findings, c, &c->api_server_addresses, "expected HOST:PORT, got \"%s\"", *text);
    check_local_ports(c, findings);
    if (str_empty(url))
        return;
    if (!str_has_prefix(url, "https://") || strlen(str_or(host_port_from_url(url, &server), "")) <= 1)
        findings_refuse_value(findings, c, &c->api_server_tunnel_url,
                              "expected a URL such as https://HOST:6443/v1-k3s/connect, got \"%s\"", url);
    else if (!c->enable_server)
        findings_refuse_value(findings, c, &c->api_server_tunnel_url, "the tunnel needs enableServer");
}
