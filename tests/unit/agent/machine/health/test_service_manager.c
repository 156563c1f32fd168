/* SPDX-License-Identifier: Apache-2.0 */
#include "health/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>

#include "fact.h"

static int listen_as_systemd(void)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", fact_path("notify"));
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(setenv("NOTIFY_SOCKET", address.sun_path, 1), 0);
    return fd;
}

static void expect_notification(int fd, const char *state)
{
    char text[64] = "";

    assert_true(recv(fd, text, sizeof(text) - 1, 0) > 0);
    assert_string_equal(text, state);
}

FACT(children_do_not_inherit_the_variables_and_notifications_still_arrive)
{
    AUTO(close) int fd = listen_as_systemd();

    assert_int_equal(setenv("WATCHDOG_USEC", "30000000", 1) | setenv("WATCHDOG_PID", "2147483647", 1), 0);
    assert_int_equal(service_manager_open(NULL), 0);
    assert_null(getenv("NOTIFY_SOCKET"));
    assert_null(getenv("WATCHDOG_USEC"));
    assert_null(getenv("WATCHDOG_PID"));
    assert_true(service_manager_listens());
    assert_int_equal(service_manager_end_startup(), 0); /* The watchdog is that of another process. */
    assert_int_equal(service_manager_notify("READY=1", NULL), 0);
    expect_notification(fd, "READY=1");
}

FACT(the_watchdog_is_fed_while_the_start_blocks)
{
    AUTO(close) int fd = listen_as_systemd();

    assert_int_equal(setenv("WATCHDOG_USEC", "1002000", 1), 0);
    assert_int_equal(service_manager_open(NULL), 0);
    expect_notification(fd, "WATCHDOG=1");
    expect_notification(fd, "WATCHDOG=1");
    assert_int_equal(service_manager_end_startup(), 501);
}

FACT(without_a_socket_notifications_are_ignored)
{
    assert_int_equal(service_manager_open(NULL), 0);
    assert_false(service_manager_listens());
    assert_int_equal(service_manager_notify("READY=1", NULL), 0);
}
