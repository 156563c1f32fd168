/* SPDX-License-Identifier: Apache-2.0 */
/* sockets.h - samples the sockets of a pod's network namespace. */
#pragma once

#include "pod/traffic.h"

struct loop;
struct rt_sandboxes;

struct pod_sockets *pod_sockets_new(struct loop *loop, struct rt_sandboxes *sandboxes); /* Both are borrowed. */
/* Samples in progress end without their callbacks. s may be NULL. */
struct pod_sockets *pod_sockets_free(struct pod_sockets *s);

/* Each of these adds what one line of a file in /proc/net says to the sample, and ignores other lines. Pure. */
void socket_sample_add_snmp(struct socket_sample *sample, const char *line);
void socket_sample_add_link(struct socket_sample *sample, const char *line);   /* dev */
void socket_sample_add_socket(struct socket_sample *sample, const char *line); /* tcp and tcp6 */
