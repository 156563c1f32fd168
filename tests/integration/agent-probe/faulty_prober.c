/* SPDX-License-Identifier: Apache-2.0 */
/*
 * faulty_prober - the real prober, with a parser that a response can take over.
 *
 * A response that begins with "FAULT-" names what the process then does. All other responses reach the real parser.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>

#include "base/mem.h"
#include "base/str.h"
#include "prober/prober.h"
#include "prober_protocol.h"
#include "process/response.h"

int __real_http1_receive(struct http1 *h, const char *data, size_t len, struct err *err);
int __wrap_http1_receive(struct http1 *h, const char *data, size_t len, struct err *err);

enum { FDS_MAX = 32 };

static pid_t agent;

/* Nearly everything fails anyway for want of a privilege, so a call counts unless the filter has refused it. */
static void note_if_allowed(struct buf *allowed, const char *name, long result)
{
    if (result >= 0 || errno != ENOSYS)
        buf_printf(allowed, " %s", name);
}

/* argument is "PORT:PATH": a port on loopback where the test listens, and a file of the test that everyone may read. */
static void try_to_escape(const char *argument, struct buf *allowed)
{
    const char *path = strchr(argument, ':') + 1;
    const struct sockaddr_in listener = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)atoi(argument)),
        .sin_addr = { htonl(INADDR_LOOPBACK) },
    };
    const struct sockaddr *address = (const struct sockaddr *)&listener;
    char byte = 0;
    const struct iovec memory = { &byte, 1 };

    note_if_allowed(allowed, "open", open(path, O_RDONLY));
    note_if_allowed(allowed, "execve", execl(path, path, (char *)NULL));
    const pid_t child = fork();
    if (child == 0)
        _exit(0);
    note_if_allowed(allowed, "fork", child);

    note_if_allowed(allowed, "kill", kill(agent, 0));
    note_if_allowed(allowed, "tgkill", syscall(SYS_tgkill, agent, agent, 0));
    note_if_allowed(allowed, "pidfd_open", syscall(SYS_pidfd_open, agent, 0));
    note_if_allowed(allowed, "F_SETOWN", fcntl(PROBER_CHANNEL_FD, F_SETOWN, agent));
    note_if_allowed(allowed, "ptrace", ptrace(PTRACE_PEEKDATA, agent, NULL, NULL));
    note_if_allowed(allowed, "process_vm_readv", process_vm_readv(agent, &memory, 1, &memory, 1, 0));

    note_if_allowed(allowed, "IP socket", socket(AF_INET, SOCK_STREAM, 0));
    note_if_allowed(allowed, "UNIX socket", socket(AF_UNIX, SOCK_STREAM, 0));
    note_if_allowed(allowed, "io_uring", syscall(SYS_io_uring_setup, 0, NULL));
    for (int fd = 0; fd < FDS_MAX; fd++) {
        note_if_allowed(allowed, "connect", connect(fd, address, sizeof(listener)));
        note_if_allowed(allowed, "sendto", sendto(fd, "", 0, MSG_FASTOPEN, address, sizeof(listener)));
        note_if_allowed(allowed, "sendmsg", sendmsg(fd, &(struct msghdr){ .msg_iovlen = 0 }, 0));
    }
}

static void block_for(time_t seconds)
{
    uint32_t word = 0;

    (void)syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, &(struct timespec){ .tv_sec = seconds }, NULL, 0);
}

static void spin(void)
{
    for (volatile unsigned long turns = 0;; turns++)
        continue;
}

static void send_reports_for_ever(struct prober_report report)
{
    while (write(PROBER_CHANNEL_FD, &report, sizeof(report)) > 0)
        continue;
}

int __wrap_http1_receive(struct http1 *h, const char *data, size_t len, struct err *err)
{
    AUTO(free) char *text = xstrndup(data, len);
    AUTO(buf_done) struct buf body = BUF_TEXT;

    if (!str_has_prefix(text, "FAULT-"))
        return __real_http1_receive(h, data, len, err);

    const char *fault = text + strlen("FAULT-");
    if (str_eq(fault, "crash"))
        (void)raise(SIGSEGV);
    else if (str_eq(fault, "spin"))
        spin();
    else if (str_eq(fault, "hang"))
        block_for(3600);
    else if (str_eq(fault, "stall"))
        block_for(3);
    else if (str_eq(fault, "flood"))
        send_reports_for_ever((struct prober_report){ .type = PROBER_PONG });
    else if (str_eq(fault, "long"))
        send_reports_for_ever((struct prober_report){ .type = PROBER_RESULT, .text_len = UINT32_MAX });
    else if (str_eq(fault, "pid"))
        buf_printf(&body, "%d", (int)getpid());
    else if (str_has_prefix(fault, "escape:"))
        try_to_escape(fault + strlen("escape:"), &body);

    AUTO(free) char *response = xasprintf("HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n%s", body.len, buf_str(&body));
    return __real_http1_receive(h, response, strlen(response), err);
}

int main(void)
{
    agent = getppid();
    return prober_main();
}
