/* SPDX-License-Identifier: Apache-2.0 */
/* protocol.h - the descriptors, messages and exit codes that unpacker.c shares with its helper programs. */
#pragma once

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

enum {
    UNPACK_BELOW_FD = 3,   /* The lower layers arrive on this SOCK_SEQPACKET socket. */
    UNPACK_IMAGE_FD = 4,   /* The EROFS file is open for writing. */
    UNPACK_ENTRIES_FD = 5, /* The unpacker writes the list of entries to this file, and oarsman-erofs reads it. */
    /* With --memory-fd, a helper sends the memory that it needs in all, as a uint64_t, on this SOCK_SEQPACKET socket.
     * Unless that is 0, it then waits for one byte. */
    UNPACK_MEMORY_FD = 6,
};

/* The list of entries stays in layers/HEX, for stored_layer.h. Its attribute holds its CRC-32. The attribute's name
 * must change with the list's format. */
#define UNPACK_ENTRIES_FILE  "entries"
#define UNPACK_ENTRIES_XATTR "trusted.oarsman.entries.1"

/* A message consists of one of these bytes, and carries up to UNPACK_BELOW_BATCH directories, nearest first. */
enum { UNPACK_BELOW_MORE = 'm', UNPACK_BELOW_LAST = 'l' };
enum { UNPACK_BELOW_BATCH = 64 };

enum {
    UNPACK_EXIT_FAILED = 1,
    UNPACK_EXIT_NO_SPACE = 2,
    UNPACK_EXIT_TRY_ZLIB = 3, /* The input seems invalid, but ISA-L has inflated it and may be at fault. */
};

static inline int unpack_exit_code(int error)
{
    if (error == -ENOSPC || error == -EDQUOT)
        return UNPACK_EXIT_NO_SPACE;
    return error ? UNPACK_EXIT_FAILED : 0;
}

/* Returns 0 or a negative errno. It does not block, because the socket's buffer holds all messages. */
static inline int unpack_send_below(int socket_fd, const int *fds, size_t len)
{
    for (size_t sent = 0;;) {
        _Alignas(struct cmsghdr) char control[CMSG_SPACE(UNPACK_BELOW_BATCH * sizeof(int))] = { 0 };
        size_t n = len - sent < UNPACK_BELOW_BATCH ? len - sent : UNPACK_BELOW_BATCH;
        char type = sent + n < len ? UNPACK_BELOW_MORE : UNPACK_BELOW_LAST;
        struct iovec data = { &type, 1 };
        struct msghdr message = { .msg_iov = &data, .msg_iovlen = 1 };
        if (n) {
            const struct cmsghdr header = { .cmsg_len = CMSG_LEN(n * sizeof(int)),
                                            .cmsg_level = SOL_SOCKET,
                                            .cmsg_type = SCM_RIGHTS };
            memcpy(control, &header, sizeof(header));
            memcpy(control + CMSG_LEN(0), fds + sent, n * sizeof(int));
            message.msg_control = control;
            message.msg_controllen = CMSG_SPACE(n * sizeof(int));
        }
        if (sendmsg(socket_fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
            return -errno;
        sent += n;
        if (sent == len)
            return 0;
    }
}
