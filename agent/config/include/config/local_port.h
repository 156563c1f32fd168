/* SPDX-License-Identifier: Apache-2.0 */
/* local_port.h - an entry of apiServer.localPorts. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct config_local_port {
    uint16_t local;
    uint16_t remote; /* 0: the API server's own port */
};

bool config_parse_local_port(const char *text, struct config_local_port *ret); /* "7443", "7132:8132" */
