/* SPDX-License-Identifier: Apache-2.0 */
/* firewall.h - finds out whether firewalld or ufw blocks the port of the kubelet API. */
#pragma once

#include <stdint.h>

/* Returns a warning with the command that opens the TCP port, which the caller frees. Returns NULL if neither firewall
 * blocks it, or if they cannot be queried, as without root. It blocks while their programs run. */
char *firewall_port_warning(int64_t port);
/* Does the same for the traffic of the built-in bridge and its overlay. */
char *firewall_bridge_warning(const char *bridge, int64_t overlay_port);

/* These are pure. Each returns the command that opens the port, or NULL if some rule may accept the API server. */
char *firewalld_command_to_open(const char *all_zones, const char *default_zone, int64_t port);
char *ufw_command_to_open(const char *verbose_status, int64_t port);
/* These return the commands for the bridge and for the UDP port, leaving out each that some rule already names. */
char *firewalld_commands_for_bridge(const char *all_zones, const char *bridge, int64_t overlay_port);
char *ufw_commands_for_bridge(const char *verbose_status, const char *bridge, int64_t overlay_port);
