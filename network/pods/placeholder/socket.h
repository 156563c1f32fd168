/* SPDX-License-Identifier: Apache-2.0 */
/* socket.h - both ends of a placeholder's socket (network/placeholder.h). No function blocks. Errors are -errno. */
#pragma once

/* Both return the socket. */
int placeholder_socket_listen(int dir_fd, const char *name);
int placeholder_socket_connect(int dir_fd, const char *name);

int placeholder_socket_send(int socket_fd, int netns_fd);
/* Returns the descriptor of the namespace. -ECONNRESET: the stream has ended. */
int placeholder_socket_receive(int socket_fd);
