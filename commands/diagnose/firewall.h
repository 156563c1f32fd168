/* SPDX-License-Identifier: Apache-2.0 */
/* firewall.h - finds out whether a firewall blocks the port of the kubelet API, or the built-in network. */
#pragma once

#include <stdint.h>

#include "ruleset.h"

/* Returns a warning with the command that opens the TCP port, which the caller frees. Returns NULL if neither firewall
 * blocks it, or if they cannot be queried, as without root. It blocks while their programs run. */
char *firewall_port_warning(int64_t port);
/* Returns a strv with a warning and its commands for each thing that blocks the built-in network. It blocks, too. */
char **firewall_network_warnings(const struct firewall_needs *needs);
/* Adds the machine's addresses, and the bridge's ranges with their families. Without a range, it assumes IPv4. */
void firewall_add_addresses(struct firewall_needs *needs);
void firewall_add_cluster_dns(struct firewall_needs *needs, char *const *addresses); /* It skips what is no address. */
/* Each adds the tunnels that exist on this machine, or with is_planned those that the node's families may need. Call
 * only one of them. mode is the value of network.wireguard.mode. */
void firewall_add_vxlan(struct firewall_needs *needs, int64_t port, bool is_planned);
void firewall_add_wireguard(struct firewall_needs *needs, int64_t port, const char *mode, bool is_planned);

/* These are pure. Each returns the command that opens the port, or NULL if some rule may accept the API server. */
char *firewalld_command_to_open(const char *all_zones, const char *default_zone, int64_t port);
char *ufw_command_to_open(const char *verbose_status, int64_t port);
/* Returns the commands for the built-in network, or NULL. It leaves out what the zones or policies already name. */
char *firewalld_commands_for_network(const char *zones, const char *policies, const struct firewall_needs *needs);
