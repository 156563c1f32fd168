/* SPDX-License-Identifier: Apache-2.0 */
/* resolver.h - recognizes the nameservers that answer only in the node's own network namespace. Pure. */
#pragma once

#include <stdbool.h>

#include "base/ip.h"
#include "base/str.h"

static inline bool resolver_is_local(const char *server)
{
    const struct ip_address address = ip_address_parse(server);

    return (address.len == 4 && (address.bytes[0] == 127 || address.bytes[0] == 0)) || str_eq(server, "::1");
}

/* These files are written for the machine itself. Any other one was chosen for pods, and is taken at its word. */
static inline bool resolver_file_is_machines(const char *path)
{
    return str_eq(path, "/etc/resolv.conf") || str_eq(path, "/run/systemd/resolve/resolv.conf");
}
