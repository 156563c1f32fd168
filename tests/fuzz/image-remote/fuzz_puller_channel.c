/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_puller_channel.c - the store's side of the channel from oarsman-pull, while it fetches a manifest and a blob.
 *
 * The fuzzer plays the process. Each section begins with a letter:
 *
 *   r  A report. Single bytes give its type, ID, chunks, flags, negated code, host and credential. The digest follows
 *      up to a line break, and then the text.
 *   p  A packet with the rest of the section as it is.
 *   w  A byte with a call's ID, and then data for that call's pipe.
 *   c  A byte with the ID of a call whose pipe is closed.
 *
 * The process exits after the last section. Both fetches end. What they accept has the right digest, and their errors
 * and warnings have no control characters. A blob that is fetched again makes progress through the hosts.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/http_system_cas.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/worker.h"
#include "fuzz.h"
#include "input.h"
#include "registry/fetch.h"

#define BLOB     "the content of a layer"
#define MANIFEST "{}"

enum { CALLS_MAX = 16, ROUNDS = 3 };

struct run {
    struct puller *puller;
    struct proc *proc;
    int socket_fd;
    int pipe_fds[CALLS_MAX]; /* by the call's ID */
    bool is_configured, is_killed;
    bool digest_only;
    int blob_fd;
    unsigned running;
};

static struct loop *loop;
static struct run *run;

/* ---- the process ---- */

int __wrap_proc_start(struct proc *p, const struct proc_spec *spec, const struct proc_opts *opts, struct err *err);
int __wrap_proc_start(struct proc *p, const struct proc_spec *spec, const struct proc_opts *opts, struct err *err)
{
    (void)opts;
    (void)err;
    run->proc = p;
    run->socket_fd = fcntl(spec->fds[0].fd, F_DUPFD_CLOEXEC, 3);
    return 0;
}

void __wrap_proc_kill(struct proc *p, int signum);
void __wrap_proc_kill(struct proc *p, int signum)
{
    (void)p;
    (void)signum;
    run->is_killed = true;
}

static struct http_system_cas system_cas = { .fd = -1 };

int __wrap_http_system_cas_open(struct http_system_cas *cas, struct err *err);
int __wrap_http_system_cas_open(struct http_system_cas *cas, struct err *err)
{
    (void)err;
    http_system_cas_done(cas);
    cas->fd = dup(run->blob_fd);
    return cas->fd;
}

static void receive_commands(void)
{
    for (;;) {
        _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
        struct puller_command command;
        struct iovec data = { &command, sizeof(command) };
        struct msghdr message = {
            .msg_iov = &data, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof(control)
        };
        AUTO(close) int fd = -1;

        if (recvmsg(run->socket_fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) <= 0)
            return;
        if (CMSG_FIRSTHDR(&message))
            memcpy(&fd, CMSG_DATA(CMSG_FIRSTHDR(&message)), sizeof(fd));
        if (command.type == PULLER_CONFIGURE)
            run->is_configured = true;
        if (fd >= 0 && command.id > 0 && command.id < CALLS_MAX)
            run->pipe_fds[command.id] = TAKE_FD(fd);
    }
}

static void settle(void)
{
    for (int i = 0; i < ROUNDS; i++) {
        (void)loop_once(loop, 0);
        worker_drain(loop);
    }
    receive_commands();
}

static void copy_unterminated(char *to, size_t capacity, struct input from)
{
    memcpy(to, from.data, from.len < capacity ? from.len : capacity);
}

static void send_report(struct input section)
{
    struct puller_report report = { .type = input_take_byte(&section) };

    report.id = input_take_byte(&section);
    report.chunks = input_take_byte(&section);
    report.flags = input_take_byte(&section);
    report.code = -(int8_t)input_take_byte(&section);
    report.host = input_take_byte(&section);
    report.credential = input_take_byte(&section);
    copy_unterminated(report.digest, sizeof(report.digest), input_take(&section, "\n"));
    copy_unterminated(report.text, sizeof(report.text), section);
    (void)send(run->socket_fd, &report, sizeof(report), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void play_section(struct input section)
{
    const uint8_t letter = input_take_byte(&section);

    if (letter == 'r') {
        send_report(section);
    } else if (letter == 'p') {
        (void)send(run->socket_fd, section.data, section.len, MSG_DONTWAIT | MSG_NOSIGNAL);
    } else if (letter == 'w') {
        const int fd = run->pipe_fds[input_take_byte(&section) % CALLS_MAX];

        (void)!write(fd, section.data, section.len);
    } else if (letter == 'c') {
        cleanup_close(&run->pipe_fds[input_take_byte(&section) % CALLS_MAX]);
    }
}

/* ---- the store ---- */

static void check_text(const char *text)
{
    for (; *text; text++)
        assert((unsigned char)*text >= ' ');
}

static void check_error(const struct err *err)
{
    assert(err->code < 0 && err->code != -ENOSPC && err->code != -ECANCELED);
    check_text(err->msg);
}

static void fetch_manifest(void *user)
{
    char digest[DIGEST_TEXT_MAX];
    const struct doc_opts opts = {
        .puller = run->puller,
        .source = "manifests/x",
        .digest = digest,
        .digest_only = run->digest_only,
        .max_bytes = 64,
    };
    AUTO(doc_done) struct doc d = { .arena = NULL };
    struct err err = ERR_INIT;

    (void)user;
    digest_of(NULL, MANIFEST, strlen(MANIFEST), digest);
    if (doc_fetch(&d, &opts, &err) < 0)
        check_error(&err);
    else if (d.digest_only)
        assert(digest_check(d.digest, NULL) == 0);
    else
        assert(str_eq(buf_str(&d.data), MANIFEST));
    run->running--;
}

/* Returns the next source, or 0. */
static size_t fetch_blob_from(size_t first_source)
{
    char digest[DIGEST_TEXT_MAX];
    char content[2 * sizeof(BLOB)] = "";
    struct fetch_result result;
    struct err err = ERR_INIT;
    int fds[2];

    if (pipe2(fds, O_NONBLOCK | O_CLOEXEC) < 0)
        abort();
    cleanup_close(&run->blob_fd);
    run->blob_fd = fds[0];
    digest_of(NULL, BLOB, strlen(BLOB), digest);

    const struct fetch_opts opts = {
        .puller = run->puller,
        .source = "blobs/x",
        .sink_fd = fds[1],
        .first_source = first_source,
        .digest = digest,
        .size_bytes = strlen(BLOB),
    };
    const int r = blob_fetch(&opts, &result, &err);

    (void)!read(run->blob_fd, content, sizeof(content) - 1);
    if (r < 0)
        check_error(&err);
    else
        assert(str_eq(content, BLOB));
    return result.next_source;
}

static void fetch_blob(void *user)
{
    (void)user;
    for (size_t source = 0, next; (next = fetch_blob_from(source)); source = next)
        assert(next > source && next <= LIMIT_HOSTS);
    run->running--;
}

static struct puller *create_puller(struct download_budget *budget)
{
    static const struct rt_auth credential = { .username = "user" };
    static const struct rt_image_ref ref = { .domain = "registry.test", .path = "app", .tag = "latest" };
    static const struct rt_auths auths = { .items = &credential, .len = 1 };
    const struct puller_opts opts = {
        .loop = loop, .ref = &ref, .auths = &auths, .system_cas = &system_cas, .budget = budget, .warn = check_text
    };

    return puller_new(&opts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct input input = { (const char *)data, len };
    struct download_budget *budget = download_budget_new(16 * MIB);
    struct run state = { .socket_fd = -1, .blob_fd = -1 };

    if (!loop && loop_new(&loop, NULL) < 0)
        abort();
    for (size_t i = 0; i < CALLS_MAX; i++)
        state.pipe_fds[i] = -1;
    run = &state;
    state.puller = create_puller(budget);

    state.digest_only = input_take_byte(&input) & 1;
    state.running = 2;
    fiber_spawn(NULL, loop, "manifest", fetch_manifest, NULL);
    fiber_spawn(NULL, loop, "blob", fetch_blob, NULL);
    while (!state.is_configured)
        settle();
    while (input.len > 0 && !state.is_killed) {
        play_section(input_take(&input, INPUT_SECTION_END));
        settle();
    }

    const struct rt_auth *accepted = puller_accepted_auth(state.puller);
    assert(!accepted || str_eq(accepted->username, "user"));
    state.proc->fn(state.proc, &(struct proc_exit){ .code = 1 });
    while (state.running > 0)
        settle();
    assert(!puller_may_retry(state.puller));

    (void)puller_free(state.puller);
    worker_drain(loop);
    http_system_cas_done(&system_cas);
    (void)download_budget_free(budget);
    for (size_t i = 0; i < CALLS_MAX; i++)
        cleanup_close(&state.pipe_fds[i]);
    cleanup_close(&state.socket_fd);
    cleanup_close(&state.blob_fd);
    run = NULL;
    return 0;
}
