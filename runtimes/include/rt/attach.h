/* SPDX-License-Identifier: Apache-2.0 */
/*
 * attach.h - the protocol of a supervisor's attach socket, which is conmon's with two additions.
 *
 * The socket is of type SOCK_SEQPACKET. A packet from the client is data for stdin. The first byte of a packet from the
 * supervisor is its type. conmon and older supervisors know neither addition:
 *   - RT_PACKET_ERROR is the last packet for a client that is disconnected before it has got all output.
 *   - A client whose socket is bound to an address only reads, and never ends the container's stdin.
 */
#pragma once

enum { RT_PACKET_BYTES = 8192 }; /* the most data in one packet */

enum rt_packet_type {
    RT_PACKET_STDOUT = 2,
    RT_PACKET_STDERR = 3,
    RT_PACKET_END = 4,     /* The session has succeeded, even if the container still runs. No supervisor sends it. */
    RT_PACKET_ERROR = 'E', /* The data is a message. */
};
