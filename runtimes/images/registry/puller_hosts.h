/* SPDX-License-Identifier: Apache-2.0 */
/* puller_hosts.h - decides what a puller learns about the hosts, and which credentials it gets. No I/O. */
#pragma once

#include "hosts.h"
#include "images/ref.h"
#include "rt/runtime.h"
#include "wire/puller_protocol.h"

/* Fills the hosts and the credentials of the configuration. Returns the originals of those credentials, in the same
 * order. Everything is borrowed from the arguments, or is in the arena, which has no maximum. */
const struct rt_auth *puller_config_add_hosts(struct puller_config *config, const struct hosts *hosts,
                                              const struct rt_image_ref *ref, const struct rt_auths *auths,
                                              bool plain_http, struct arena *arena);
