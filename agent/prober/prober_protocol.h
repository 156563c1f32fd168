/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prober_protocol.h - the channel between the agent and a prober: a stream socket.
 *
 * The agent sends commands, each a length of 32 bits and a protobuf message. The prober sends reports, each a fixed
 * header and a text, because the agent does not trust them. Both ends are the same program on the same machine.
 *
 * A prober cannot create or connect sockets. Each connection comes with a command, as a descriptor that is sent no
 * later than the command's first byte.
 */
#pragma once

#include "base/limits.h"
#include "base/protobuf.h"

enum {
    PROBER_CHANNEL_FD = 3,
    PROBER_SUSPECT_FD = 4, /* a file of 8 bytes, in which the prober keeps the owner of the input that it read last */
    PROBER_FDS_PER_SEND = 64,
};

#define PROBER_TEXT_BYTES (12 * KIB) /* enough for the 10 KiB of a body, with a message around them */
#define PROBER_READ_BYTES (32 * KIB)

enum prober_command_type {
    PROBER_HTTP,          /* starts a check; comes with a connection */
    PROBER_GRPC,          /* likewise */
    PROBER_CONNECTION,    /* the response to PROBER_CONNECT; comes with a connection */
    PROBER_NO_CONNECTION, /* the other response to it */
    PROBER_CANCEL,
    PROBER_PING,
};

#define PROBER_HEADER_FIELDS(F)     \
    F(1, value, const char *, name) \
    F(2, value, const char *, value)
PROTOBUF_DECLARE(prober_header, PROBER_HEADER_FIELDS);

#define PROBER_COMMAND_FIELDS(F)                                                     \
    F(1, value, int32_t, type)                                                       \
    F(2, value, uint64_t, id)            /* of the check */                          \
    F(3, value, uint64_t, owner)         /* the subject of its pod */                \
    F(4, value, int64_t, timeout_ms)     /* what is left of it; 0: none */           \
    F(5, value, const char *, authority) /* "10.0.0.1:80" */                         \
    F(6, value, bool, hook)              /* for HTTP */                              \
    F(7, value, const char *, scheme)    /* "https": with TLS, also for gRPC */      \
    F(8, value, const char *, path)      /* This and the next two are for HTTP. */   \
    F(9, objects, prober_header, headers)                                            \
    F(10, value, const char *, protocol)                                             \
    F(11, value, const char *, service) /* for gRPC */                               \
    F(12, value, int64_t, timeout_s)    /* for gRPC's messages: the whole timeout */ \
    F(13, value, int32_t, error)        /* PROBER_NO_CONNECTION: a negative errno */ \
    F(14, value, const char *, message) /* and its text */
PROTOBUF_DECLARE(prober_command, PROBER_COMMAND_FIELDS);

enum prober_report_type {
    PROBER_RESULT,  /* ends a check; value is an enum check_answer */
    PROBER_CONNECT, /* requests another connection to the check's host, as for a redirect; value is the port */
    PROBER_PONG,
    PROBER_THROTTLED, /* ends a check as CHECK_BAD; see struct check_trace */
};

struct prober_report { /* The text follows. */
    uint64_t id;
    uint16_t type;
    uint16_t value;
    uint32_t text_len;
};
