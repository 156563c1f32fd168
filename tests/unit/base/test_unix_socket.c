/* SPDX-License-Identifier: Apache-2.0 */
#include "base/unix_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "fact.h"

static char directory[32];
static int ends[2];

static void set_up(void)
{
    (void)snprintf(directory, sizeof(directory), "/tmp/unix_socket.XXXXXX");
    assert_non_null(mkdtemp(directory));
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
}

static void tear_down(void)
{
    cleanup_close(&ends[0]);
    cleanup_close(&ends[1]);
    assert_int_equal(path_remove_tree(directory, NULL), 0);
}
EACH_FACT(set_up, tear_down);

FACT(a_long_path_and_a_relative_one_reach_the_same_socket)
{
    AUTO(free) char *parent = xasprintf("%s/%0200d", directory, 0);
    AUTO(free) char *path = xasprintf("%s/s", parent);
    struct stat file;

    assert_int_equal(mkdir(parent, 0700), 0);
    AUTO(close) int parent_fd = open(parent, O_PATH | O_CLOEXEC);
    AUTO(close) int listener = unix_listen_at(AT_FDCWD, path, SOCK_STREAM, 0600, NULL);
    AUTO(close) int by_path = unix_connect_at(AT_FDCWD, path, SOCK_STREAM, NULL);
    AUTO(close) int by_name = unix_connect_at(parent_fd, "s", SOCK_STREAM, NULL);

    assert_true(listener >= 0);
    assert_true(by_path >= 0);
    assert_true(by_name >= 0);
    assert_int_equal(stat(path, &file), 0);
    assert_int_equal(file.st_mode, S_IFSOCK | 0600);
    assert_int_equal(unix_listen_at(parent_fd, "s", SOCK_STREAM, 0600, NULL), -EADDRINUSE);
}

FACT(an_error_names_the_path)
{
    struct err err = ERR_INIT;

    assert_int_equal(unix_connect_at(AT_FDCWD, "/nonexistent/s", SOCK_STREAM, &err), -ENOENT);
    assert_non_null(strstr(err.msg, "connect to /nonexistent/s"));
}

FACT(descriptors_arrive_with_their_message)
{
    AUTO(close) int sent = open(directory, O_RDONLY | O_CLOEXEC);
    struct stat file;
    char text[4];
    int fds[2];

    assert_int_equal(unix_send(ends[0], "ab", 2, &sent, 1, 0), 2);
    assert_int_equal(unix_receive(ends[1], text, sizeof(text), fds, 2, 0), 2);
    assert_int_equal(fstat(fds[0], &file), 0);
    assert_true(S_ISDIR(file.st_mode));
    assert_int_equal(fcntl(fds[0], F_GETFD), FD_CLOEXEC);
    assert_int_equal(fds[1], -1);
    cleanup_close(&fds[0]);
}

FACT(a_message_that_does_not_fit_leaves_no_descriptor)
{
    const int two[] = { ends[0], ends[0] };
    const int first_free = dup(ends[0]);
    char text[2];
    int fd;

    (void)close(first_free);
    assert_int_equal(unix_send(ends[0], "a", 1, two, 2, 0), 1);
    assert_int_equal(unix_receive(ends[1], text, sizeof(text), &fd, 1, 0), -EMSGSIZE);
    assert_int_equal(unix_send(ends[0], "abc", 3, two, 1, 0), 3);
    assert_int_equal(unix_receive(ends[1], text, sizeof(text), &fd, 1, 0), -EMSGSIZE);
    assert_int_equal(fd, -1);
    assert_int_equal(fcntl(first_free, F_GETFD), -1);
}

FACT(a_closed_peer_is_an_error_and_no_signal)
{
    cleanup_close(&ends[1]);
    assert_int_equal(unix_send(ends[0], "a", 1, NULL, 0, 0), -EPIPE);
}
