/* SPDX-License-Identifier: Apache-2.0 */
/* addresses.h - chooses the addresses at which others reach this machine. */
#pragma once

struct err;

/*
 * Returns the addresses of a node, as a strv that the caller owns. wanted is --node-ip, NULL-terminated. If it is NULL
 * or empty, the result is the source address towards the URL server, which may be NULL, or else the address of the
 * default route's interface. "0.0.0.0" alone selects the latter, and so does "::", which prefers IPv6. Both
 * together select one address of each family, in their order.
 */
int machine_addresses(char *const *wanted, const char *server, char ***ret, struct err *err);

/* Returns the source address of the IPv4 default route, or else that of any interface but loopback, or else 127.0.0.1.
 * The caller frees it. */
char *machine_default_address(void);
