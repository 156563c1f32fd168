/* SPDX-License-Identifier: Apache-2.0 */
/* operand.h - one end of a connection, as it is written on the command line. Pure. */
#pragma once

#include "base/err.h"
#include "base/ip.h"
#include "rt/runtime.h"

enum operand_kind { OPERAND_NAME, OPERAND_POD, OPERAND_SERVICE, OPERAND_ADDRESS, OPERAND_NODE };

enum { OPERAND_NAME_BYTES = 254 };

struct operand {
    enum operand_kind kind;
    char namespace_[OPERAND_NAME_BYTES], name[OPERAND_NAME_BYTES]; /* "" if it has none */
    struct ip_address address;
    uint16_t port;                      /* 0 if it has no number */
    char port_name[OPERAND_NAME_BYTES]; /* "" if it has none */
    bool has_protocol;
    enum rt_protocol protocol;
};

/* Parses HOST[:PORT[/PROTOCOL]]. HOST is "node", an address, or [NAMESPACE/][pod/|service/]NAME. -EINVAL */
int operand_parse(const char *text, struct operand *ret, struct err *err);

extern const char *const connection_protocol_names[RT_SCTP + 1]; /* as in API objects */
/* Ignores the case. Returns false if it is not one of those names. */
bool connection_protocol_parse(const char *name, enum rt_protocol *ret);
