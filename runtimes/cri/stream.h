/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stream.h - the client of a CRI runtime's streaming server.
 *
 * Exec, Attach and PortForward return a URL. A session connects to it, and copies between that connection and the
 * descriptors of struct rt_streams. The descriptors exist at once, so a later failure is reported through them:
 *
 *   exec           exited() gets the error
 *   attach         the last packet is RT_PACKET_ERROR instead of RT_PACKET_END
 *   port-forward   stderr_fd has the message by the time that the socket reaches its end
 *
 * A session frees itself when the server has ended it, or when the caller has closed the descriptors.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "rt/runtime.h"

struct cri_streams {
    struct loop *loop;
    struct list sessions;
};
void cri_streams_init(struct cri_streams *streams, struct loop *loop);
void cri_streams_done(struct cri_streams *streams); /* Ends all sessions. Their exited() gets -ECANCELED. */

enum cri_stream_kind { CRI_STREAM_EXEC, CRI_STREAM_ATTACH, CRI_STREAM_PORT_FORWARD };

struct cri_stream_request {
    enum cri_stream_kind kind;
    const char *url;
    /* These must equal the fields of the ExecRequest or AttachRequest, because the server waits for each stream. */
    bool stdin_open, stdout_open, stderr_open, tty;
    uint16_t port; /* for port-forward */
    /* An exec session calls this once, on the loop, unless cri_stream_open() has failed. */
    void (*exited)(void *user, int exit_code, const struct err *err);
    void *user;
};

/* Starts a session without blocking. The request is borrowed during the call, and the caller owns the descriptors. */
int cri_stream_open(struct cri_streams *streams, const struct cri_stream_request *request, struct rt_streams *ret,
                    struct err *err);
