/* SPDX-License-Identifier: Apache-2.0 */
/*
 * permissions.h - decides what a guest may reach. Pure.
 *
 * Two lists restrict a guest, and both must allow a destination: the pod's annotation, and the allowed_outbound_hosts
 * of a Spin component. The parameter part is NULL outside a Spin application.
 */
#pragma once

#include "bundle.h"

bool permits_connection(const struct bundle *b, const struct wasm_part *part, const char *scheme, const char *host,
                        uint16_t port);
/* Decides about a trigger's broker or a remote service. As in Spin, a component's allowed hosts do not apply. The pod's
 * list does, because the image can choose the address. */
bool permits_service(const void *bundle, const char *scheme, const char *host, uint16_t port);
bool permits_listening(const struct bundle *b, const struct wasm_part *part);
bool permits_name_lookups(const struct bundle *b, const struct wasm_part *part);
bool permits_self_requests(const struct wasm_part *part);

/* The following are needed before the hosts' templates are expanded, so they assume the most permissive values. */

/* Returns true if some component may send a request to its own application. */
bool permits_nested_requests(const struct bundle *b);
/* Returns true if some component may connect to Redis, PostgreSQL or MySQL. */
bool permits_databases(const struct bundle *b);
