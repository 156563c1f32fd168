/* SPDX-License-Identifier: Apache-2.0 */
/* wireguard_key.h - key files, in the format of "wg genkey" and "wg genpsk". */
#pragma once

#include "network/wireguard.h"

int wireguard_key_load_private(const char *state_dir, struct rt_wireguard_key *ret, struct err *err);
int wireguard_key_load_preshared(const char *path, struct rt_wireguard_key *ret, struct err *err);
struct rt_wireguard_key wireguard_key_public(const struct rt_wireguard_key *private_key); /* Pure. */
