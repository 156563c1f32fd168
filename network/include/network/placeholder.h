/* SPDX-License-Identifier: Apache-2.0 */
/*
 * placeholder.h - the program of a placeholder pod, which lends its place in the host's pod network to a virtual node.
 *
 * A placeholder listens on a SOCK_SEQPACKET socket in a directory of the host. The socket is named POD@RUN, where RUN
 * differs for each process, so a socket that refuses a connection is dead for good. The agent connects, and receives
 * one message with a descriptor of the placeholder's network namespace.
 *
 * The end of the stream tells the agent that the address is about to go. The agent closes the connection when no pod
 * uses the address any more. A terminating placeholder waits for that, so that the pod has a network while it stops.
 */
#pragma once

struct err;

#define RT_PLACEHOLDER_RUN_SEPARATOR "@"

/* Serves the agent until SIGTERM or SIGINT. It needs no privilege but write access to dir. Blocking. */
int rt_placeholder_run(const char *dir, const char *pod_name, struct err *err);
