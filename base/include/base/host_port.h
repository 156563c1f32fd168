/* SPDX-License-Identifier: Apache-2.0 */
/* host_port.h - the address of a TCP server, as in a URL. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/ip.h"

struct host_port {
    char host[256]; /* A name is in lower case. An IPv6 address is canonical and has brackets. */
    uint16_t port;
};

bool host_port_parse(const char *text, struct host_port *ret); /* "example.org:6443", "[fd00::1]:6443" */
/* Returns the rest of an http or https URL, such as "" or "/path", or NULL if the URL is invalid. */
const char *host_port_from_url(const char *url, struct host_port *ret);
struct host_port host_port_from_ip(const struct ip_address *ip, uint16_t port);
struct ip_address host_port_ip(const struct host_port *h); /* Its length is 0 for a name. */
bool host_port_equal(const struct host_port *a, const struct host_port *b);
char *host_port_url(const struct host_port *h, const char *path); /* The scheme is https. The caller frees it. */
/* The host must be an IP address. Returns the length of *ret. */
socklen_t host_port_to_sockaddr(const struct host_port *h, struct sockaddr_storage *ret);
