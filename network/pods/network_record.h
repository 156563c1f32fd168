/* SPDX-License-Identifier: Apache-2.0 */
/*
 * network_record.h - the attachment of a sandbox to the network. As text it stands in the sandbox's own record.
 *
 * All of them are also here, in a map by the sandbox's id: which addresses and host ports are taken is read from it. A
 * record in it is immutable. Loop thread.
 */
#pragma once

#include "base/arena.h"
#include "base/json.h"
#include "base/map.h"
#include "network/network.h"

enum { NETWORK_RECORD_VERSION = 1 };

#define NETWORK_PORT_FIELDS(F)                                      \
    F(value, int32_t, protocol, "protocol", JSON_ALWAYS)            \
    F(value, int32_t, container_port, "containerPort", JSON_ALWAYS) \
    F(value, int32_t, host_port, "hostPort", JSON_ALWAYS)           \
    F(value, const char *, host_ip, "hostIP", 0)
JSON_STRUCT(network_port, NETWORK_PORT_FIELDS); /* protocol: enum rt_protocol; host_ip: NULL or "" all */

#define NETWORK_RECORD_FIELDS(F)                                              \
    F(value, int32_t, version, "version", JSON_REQUIRED)                      \
    F(value, const char *, mode, "mode", JSON_REQUIRED)                       \
    F(value, const char *, sandbox_id, "sandbox", JSON_REQUIRED)              \
    F(value, bool, attached, "attached", JSON_ALWAYS) /* all of it is made */ \
    F(value, const char *, uid, "uid", 0)                                     \
    F(value, const char *, name, "name", 0)                                   \
    F(value, const char *, namespace_, "namespace", 0)                        \
    F(value, const char *, netns_path, "netns", 0)                            \
    F(value, const char *, link, "link", 0)                                   \
    F(value, const char *, placeholder, "placeholder", 0)                     \
    F(values, const char *, addresses, "addresses", 0)                        \
    F(objects, network_port, ports, "ports", 0)                               \
    F(value, uint64_t, ingress_bits, "ingressBits", 0)                        \
    F(value, uint64_t, egress_bits, "egressBits", 0)                          \
    F(value, struct json_raw, cni_config, "cniConfig", 0)                     \
    F(value, struct json_raw, cni_capabilities, "cniCapabilities", 0)         \
    F(value, struct json_raw, cni_result, "cniResult", 0)                     \
    F(value, int32_t, cni_unused_plugins, "cniUnusedPlugins", 0)
JSON_STRUCT(network_record, NETWORK_RECORD_FIELDS); /* cni_unused_plugins: as in struct cni_chain */

/* Checks the protocol and the port numbers. Each mode decides which host addresses it accepts. */
int network_port_check(const struct network_port *p, struct err *err);

/* -ENOTSUP: of a newer version; -EINVAL: damaged, or of another sandbox. */
int network_record_parse(const char *sandbox_id, const struct json_raw *text, struct arena *arena,
                         struct network_record *ret, struct err *err);
int network_record_print(const struct network_record *r, struct arena *arena, struct json_raw *ret, struct err *err);

const struct network_record *network_record_get(const struct map *records, const char *sandbox_id);
/* Keeps a copy. Pointers of network_record_get() for this sandbox end here. */
void network_record_put(struct map *records, const struct network_record *r);
void network_record_drop(struct map *records, const char *sandbox_id); /* absent is fine */
/* for (size_t i = 0; (r = network_record_next(records, &i));) … ; the body may drop the current one. */
const struct network_record *network_record_next(const struct map *records, size_t *i);
