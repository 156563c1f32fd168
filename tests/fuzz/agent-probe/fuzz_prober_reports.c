/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_prober_reports.c - what a prober that has been taken over sends to the agent.
 *
 * The first byte is the size of the pieces in which the rest arrives. Each call ends at most once, with a valid result
 * and a bounded text, and the agent connects only to the call's own host, a bounded number of times.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/log.h"
#include "base/proc.h"
#include "base/str.h"
#include "prober_call.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int __wrap_proc_start(struct proc *p, const struct proc_spec *spec, const struct proc_opts *opts, struct err *err);
void __wrap_dial_start(struct dial *d, struct loop *loop, const char *host, int port, dial_fn fn);
void __wrap_dial_stop(struct dial *d);

enum { CALLS = 4, CONNECTIONS_MAX = 20, PIECES_MAX = 256, OWNER = 7 };

struct tracked_call {
    struct prober_call call;
    char host[2];
    int results, connections;
};

static struct tracked_call calls[CALLS];
static int channel = -1; /* the first prober's end */

int __wrap_proc_start(struct proc *p, const struct proc_spec *spec, const struct proc_opts *opts, struct err *err)
{
    const uint64_t suspect = OWNER;

    (void)p;
    (void)opts;
    (void)err;
    if (channel < 0)
        channel = dup(spec->fds[0].fd);
    if (pwrite(spec->fds[1].fd, &suspect, sizeof(suspect), 0) < 0)
        abort();
    return 0;
}

void __wrap_dial_start(struct dial *d, struct loop *loop, const char *host, int port, dial_fn fn)
{
    struct tracked_call *tracked = container_of(d, struct tracked_call, call.dial);

    (void)loop;
    tracked->connections++;
    if (d->fn || !str_eq(host, tracked->host) || tracked->results || tracked->connections > CONNECTIONS_MAX)
        abort();
    d->fn = fn;
    d->port = port;
}

void __wrap_dial_stop(struct dial *d)
{
    d->fn = NULL;
}

static int new_socket(void)
{
    return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
}

/* Even ports accept the connection. */
static void finish_dial(struct dial *d)
{
    const dial_fn fn = TAKE_PTR(d->fn);

    if (fn && d->port % 2 == 0)
        fn(d, new_socket(), NULL);
    else if (fn)
        fn(d, -1, &(struct err){ .code = -ECONNREFUSED, .msg = "connection refused" });
}

/* The end of the first call stops the last one, as the removal of a pod's probes does. */
static void on_result(struct prober_call *call, enum check_answer answer, const char *text)
{
    struct tracked_call *tracked = container_of(call, struct tracked_call, call);

    tracked->results++;
    if (tracked->results > 1 || answer > CHECK_SHORTAGE || strlen(text) > PROBER_TEXT_BYTES)
        abort();
    if (tracked == &calls[0]) {
        prober_call_stop(&calls[CALLS - 1].call);
        calls[CALLS - 1].results = 1;
    }
}

static void start_calls(struct probers *probers)
{
    for (int i = 0; i < CALLS; i++) {
        struct prober_command command = { .type = i == 1 ? PROBER_GRPC : PROBER_HTTP, .timeout_ms = 3600000 };
        struct err err = ERR_INIT;

        calls[i] = (struct tracked_call){ .host = { (char)('a' + i) } };
        const struct prober_target target = { .owner = OWNER + i, .host = calls[i].host };
        prober_call_init(&calls[i].call, probers, &target, on_result);
        if (prober_call_start(&calls[i].call, &command, new_socket(), &err) < 0)
            abort();
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct loop *loop;

    if (size == 0)
        return 0;
    if (!loop && loop_new(&loop, NULL) < 0)
        abort();
    log_set_level(LOG_LEVEL_ERROR);
    struct probers *probers = probers_new(loop);
    start_calls(probers);

    const size_t piece = 1 + data[0] + size / PIECES_MAX;
    for (size_t at = 1; at < size; at += piece) {
        const size_t len = size - at < piece ? size - at : piece;

        if (send(channel, data + at, len, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
            break;
        (void)loop_once(loop, 0);
        for (int i = 0; i < CALLS; i++)
            finish_dial(&calls[i].call.dial);
    }
    cleanup_close(&channel);
    (void)loop_once(loop, 0);

    for (int i = 0; i < CALLS; i++)
        prober_call_stop(&calls[i].call);
    probers_free(probers);
    return 0;
}
