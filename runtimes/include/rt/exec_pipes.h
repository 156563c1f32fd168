/* SPDX-License-Identifier: Apache-2.0 */
/*
 * exec_pipes.h - how the agent shares the output pipes of a command with the container's supervisor.
 *
 * A command can leave background jobs that write to its pipes. The agent discards that output, but without another
 * reader the jobs would get SIGPIPE when the agent ends. It therefore sends a datagram for each pipe to a socket in the
 * bundle. conmon and older supervisors have no such socket.
 *
 * The supervisor also discards the output of a pipe that has the flag PROC_PIPE_ABANDONED, whose writers would block.
 */
#pragma once

#define RT_EXEC_PIPES_SOCKET "exec-pipes"

/* The descriptors of a datagram. Both are the read ends of pipes. */
enum {
    RT_EXEC_PIPE_OUTPUT,
    RT_EXEC_PIPE_AGENT, /* Only the agent has its write end. After its hangup, the supervisor discards the output. */
    RT_EXEC_PIPE_FDS,
};
