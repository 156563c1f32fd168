/* SPDX-License-Identifier: Apache-2.0 */
/* punycode.h - the ASCII form of an international host name (RFC 3492). Pure. */
#pragma once

struct arena;

/* Encodes each label that is not ASCII. A port may follow the name. A label that is too long for DNS or is not UTF-8
 * stays as it is. Letters are neither folded nor normalized, which would need Unicode's tables. */
const char *punycode_host(struct arena *arena, const char *host);
