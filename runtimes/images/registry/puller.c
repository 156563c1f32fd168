/* SPDX-License-Identifier: Apache-2.0 */
#include "puller.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/http_system_cas.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/proc.h"
#include "base/sealed_file.h"
#include "base/str.h"
#include "base/unix_socket.h"
#include "digest.h"
#include "puller_hosts.h"
#include "wire/wire.h"

#define SILENCE_MAX_MS    (12 * (int64_t)PULLER_HEARTBEAT_MS)
#define SILENCE_MIN_MS    (3 * (int64_t)PULLER_HEARTBEAT_MS)
#define RESTARTS_MAX      3
#define WARNINGS_MAX      64
#define REPORTS_PER_ROUND 16
#define ERRNO_MAX         4095

enum puller_state { PULLER_IS_NEW, PULLER_IS_RUNNING, PULLER_HAS_FAILED };

struct puller {
    struct puller_opts opts; /* Its pointers to copied data lead into this struct and the arena. */
    struct arena *arena;
    struct rt_image_ref ref;
    struct rt_auths auths;

    enum puller_state state;
    struct err err; /* why it has failed */
    struct proc proc;
    int socket_fd;
    struct loop_fd socket;
    struct loop_timer silence;
    struct fiber_group loaders; /* They read files for the process. */
    struct list calls;          /* struct puller_call */
    uint32_t last_id;

    /* The process has received this. Both lengths are 0 before that. */
    size_t hosts_len;
    const struct rt_auth *credentials;
    size_t credentials_len;

    const struct rt_auth *accepted_auth;
    bool may_retry, has_system_cas;
    size_t retries, warnings, restarts;
};

struct hosts_loading {
    struct hosts_query query;
    struct arena *arena;
    struct hosts hosts;
};

/* ---- failing ---- */

static void call_set_result(struct puller_call *c, const struct err *err)
{
    c->result.err = *err;
    c->has_result = true;
    fiber_wake(c->fiber);
}

static void puller_close(struct puller *p)
{
    loop_fd_stop(&p->socket);
    loop_timer_stop(&p->silence);
    fiber_group_cancel(&p->loaders);
    cleanup_close(&p->socket_fd);
}

static void puller_fail(struct puller *p, const struct err *err)
{
    struct puller_call *c;

    if (p->state == PULLER_HAS_FAILED)
        return;
    p->state = PULLER_HAS_FAILED;
    p->err = *err;
    p->may_retry = false;
    puller_close(p);
    proc_kill(&p->proc, SIGKILL);

    list_each(c, &p->calls, struct puller_call, node) {
        if (!c->has_result)
            call_set_result(c, err);
    }
}

static void puller_on_exit(struct proc *proc, const struct proc_exit *ended)
{
    struct puller *p = container_of(proc, struct puller, proc);
    const char *message = buf_str(&proc->error_out);
    struct err err = ERR_INIT;

    if (ended->signal)
        (void)err_set(&err, -EIO, "oarsman-pull was killed by signal %d", ended->signal);
    else
        (void)err_set(&err, -EIO, "oarsman-pull has failed with exit code %d: %s", ended->code, message);
    wire_clean_text(err.msg);
    puller_fail(p, &err);
}

/* ---- commands ---- */

/* The socket's buffer holds more commands than a pull has calls. If the process has gone, its exit has the reason. */
static void puller_send(struct puller *p, const struct puller_command *command, int fd)
{
    struct err err = ERR_INIT;

    if (p->state != PULLER_IS_RUNNING)
        return;

    const ssize_t n = unix_send(p->socket_fd, command, sizeof(*command), &fd, fd >= 0 ? 1 : 0, MSG_DONTWAIT);
    if (n >= 0)
        return;
    if (n == -EPIPE || n == -ECONNRESET) {
        proc_kill(&p->proc, SIGKILL);
        return;
    }
    (void)err_errno(&err, (int)-n, "send a command to oarsman-pull");
    puller_fail(p, &err);
}

/* ---- reports ---- */

static struct puller_call *puller_find_call(const struct puller *p, uint32_t id)
{
    struct puller_call *c;

    list_each(c, &p->calls, struct puller_call, node) {
        if (c->id == id && !c->has_result)
            return c;
    }
    return NULL;
}

/* The store acts on a full disk, on a cancellation and on a stall, so the process cannot claim those. */
static int code_from_report(int32_t code)
{
    if (code > 0 || code < -ERRNO_MAX)
        return -EIO;
    if (code == -ENOSPC || code == -EDQUOT || code == -ECANCELED || code == -EPIPE || code == -ETIME)
        return -EIO;
    return code;
}

/* Returns false if the report breaks the protocol. result.host is the lowest host that it may name. */
static bool call_take_result(struct puller_call *c, const struct puller_report *report)
{
    struct puller *p = c->puller;
    const bool has_wrong_content = report->flags & PULLER_WRONG_CONTENT;
    const bool may_name_host = c->type == PULLER_GET_BLOB || c->type == PULLER_BLAME;
    const bool names_host = may_name_host && (report->code == 0 || has_wrong_content);
    struct err err = ERR_INIT;

    if (report->credential > p->credentials_len)
        return false;
    if (names_host && (report->host < c->result.host || report->host >= p->hosts_len))
        return false;
    if (report->digest[0] && (c->type != PULLER_GET_DIGEST || digest_check(report->digest, NULL) < 0))
        return false;

    if (names_host)
        c->result.host = report->host;
    c->result.has_wrong_content = has_wrong_content;
    memcpy(c->result.digest, report->digest, sizeof(c->result.digest));
    p->may_retry = report->flags & PULLER_MAY_RETRY;
    if (!p->accepted_auth && report->credential > 0)
        p->accepted_auth = &p->credentials[report->credential - 1];

    if (report->code != 0)
        (void)err_set(&err, code_from_report(report->code), "%s", report->text);
    call_set_result(c, &err);
    return true;
}

static bool call_reserve(struct puller_call *c, size_t chunks)
{
    struct puller_command grant = { .type = PULLER_GRANT, .id = c->id };

    if (c->type != PULLER_GET_BLOB)
        return false;
    if (chunks <= c->account.chunks)
        download_account_shrink(&c->account, chunks);
    else if (!download_account_grow(&c->account, chunks))
        grant.code = -ENOMEM;
    puller_send(c->puller, &grant, -1);
    return true;
}

static int system_cas_load(void *cas, struct err *err)
{
    return http_system_cas_open(cas, err);
}

/* Other pulls use the cache meanwhile, so the worker gets a copy. Without a descriptor, it reads the files again. */
static void puller_send_system_cas(void *user)
{
    struct puller *p = user;
    struct http_system_cas *cache = p->opts.system_cas;
    struct http_system_cas copy = *cache;
    struct err err = ERR_INIT;

    if (copy.fd >= 0)
        copy.fd = fcntl(copy.fd, F_DUPFD_CLOEXEC, 3);
    const int r = fiber_run_on_worker(WORKER_READ, system_cas_load, &copy, &err);
    http_system_cas_done(cache);
    *cache = copy;
    if (fiber_is_cancelled()) /* The puller may have been freed. */
        return;

    if (r < 0)
        puller_fail(p, &err);
    else
        puller_send(p, &(struct puller_command){ .type = PULLER_SYSTEM_CAS }, cache->fd);
}

static void puller_warn(struct puller *p, const char *message)
{
    if (p->opts.warn && p->warnings < WARNINGS_MAX)
        p->opts.warn(message);
    p->warnings++;
}

/* Returns false if the report breaks the protocol. A report for an unknown call may have crossed its cancellation. */
static bool puller_take_report(struct puller *p, struct puller_report *report)
{
    struct puller_call *c = puller_find_call(p, report->id);

    if (!memchr(report->digest, '\0', sizeof(report->digest)) || !memchr(report->text, '\0', sizeof(report->text)))
        return false;
    wire_clean_text(report->text);

    switch (report->type) {
    case PULLER_RESULT:
        return !c || call_take_result(c, report);
    case PULLER_RESERVE:
        return !c || call_reserve(c, report->chunks);
    case PULLER_WANT_SYSTEM_CAS:
        if (TAKE(p->has_system_cas, true))
            return false;
        fiber_spawn(&p->loaders, p->opts.loop, "system CAs", puller_send_system_cas, p);
        return true;
    case PULLER_WARNING:
        puller_warn(p, report->text);
        return true;
    case PULLER_HEARTBEAT:
        return true;
    default:
        return false;
    }
}

static int64_t puller_silence_ms(const struct puller *p)
{
    return min_i64(max_i64(p->opts.progress_timeout_ms, SILENCE_MIN_MS), SILENCE_MAX_MS);
}

/* Returns whether there was a report. Without a control buffer, the kernel drops any descriptor that comes with it. */
static bool puller_receive(struct puller *p)
{
    struct puller_report report;
    struct err err = ERR_INIT;
    const ssize_t n = recv(p->socket_fd, &report, sizeof(report), MSG_DONTWAIT | MSG_TRUNC);

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (n == 0 || (n < 0 && errno == ECONNRESET)) { /* The exit follows, and has the reason. */
        loop_fd_stop(&p->socket);
        proc_kill(&p->proc, SIGKILL);
        return false;
    }

    loop_timer_start(&p->silence, puller_silence_ms(p));
    if (n < 0)
        (void)err_errno(&err, errno, "receive from oarsman-pull");
    else if ((size_t)n != sizeof(report) || !puller_take_report(p, &report))
        (void)err_set(&err, -EPROTO, "oarsman-pull has sent an invalid report");
    if (err.code)
        puller_fail(p, &err);
    return true;
}

static void puller_on_readable(struct loop_fd *f, int events)
{
    struct puller *p = container_of(f, struct puller, socket);

    (void)events;
    for (int i = 0; i < REPORTS_PER_ROUND && p->state == PULLER_IS_RUNNING; i++) {
        if (!puller_receive(p))
            return;
    }
}

/* If this process was the one that stood still, a heartbeat is waiting. */
static void puller_on_silence(struct loop_timer *t)
{
    struct puller *p = container_of(t, struct puller, silence);
    struct err err = ERR_INIT;

    if (puller_receive(p))
        return;
    const bool may_restart = p->restarts++ < RESTARTS_MAX;
    (void)err_set(&err, may_restart ? -ETIME : -ETIMEDOUT, "oarsman-pull has not responded for %d s",
                  (int)(puller_silence_ms(p) / 1000));
    puller_fail(p, &err);
    if (!may_restart)
        return;

    puller_warn(p, err.msg);
    proc_done(&p->proc);
    proc_init(&p->proc, p->opts.loop, "oarsman-pull", puller_on_exit);
    p->has_system_cas = false;
    p->state = PULLER_IS_NEW;
}

/* ---- starting ---- */

static char **copy_strings(struct arena *arena, char *const *strings)
{
    const size_t len = strv_len(strings);
    char **copy = arena_alloc(arena, (len + 1) * sizeof(*copy));

    for (size_t i = 0; i < len; i++)
        copy[i] = arena_strdup(arena, strings[i]);
    return copy;
}

static int puller_configure(struct puller *p, const struct hosts *hosts, struct err *err)
{
    AUTO(buf_done) struct buf encoded = BUF_TEXT;
    char image[RT_IMAGE_REF_TEXT_MAX];
    struct puller_config config = {
        .image = image,
        .domain = p->ref.domain,
        .user_agent = p->opts.user_agent,
        .content_dir = p->opts.content_dir,
        .progress_timeout_ms = p->opts.progress_timeout_ms,
    };

    rt_image_ref_text(&p->ref, image);
    p->credentials = puller_config_add_hosts(&config, hosts, &p->ref, &p->auths, p->opts.plain_http, p->arena);
    p->credentials_len = config.credentials_len;
    p->hosts_len = config.hosts_len;
    puller_config_encode(&config, &encoded);

    AUTO(close) int fd = file_seal_in_memory("pull", encoded.data, encoded.len, err);
    if (fd < 0)
        return fd;
    puller_send(p, &(struct puller_command){ .type = PULLER_CONFIGURE }, fd);
    return 0;
}

static int hosts_loading_run(void *job, struct err *err)
{
    struct hosts_loading *l = job;

    return hosts_load(&l->query, l->arena, &l->hosts, err);
}

static void puller_send_hosts(void *user)
{
    struct puller *p = user;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX); /* Each file is limited where it is read. */
    struct hosts_loading l = {
        .query = {
            .domain = arena_strdup(arena, p->ref.domain),
            .hosts_dirs = copy_strings(arena, p->opts.hosts_dirs),
            .certs_dir = arena_strdup(arena, p->opts.certs_dir),
        },
        .arena = arena,
    };
    struct err invalid = ERR_INIT, err = ERR_INIT;

    int r = fiber_run_on_worker(WORKER_READ, hosts_loading_run, &l, &invalid);
    if (fiber_is_cancelled()) /* The puller may have been freed. */
        return;
    for (size_t i = 0; i < l.hosts.warnings_len; i++)
        puller_warn(p, l.hosts.warnings[i]);

    /* The code is fixed, because a missing CA file must not look like a missing image. */
    if (r < 0)
        r = err_set(&err, -EINVAL, "invalid registry configuration: %s", invalid.msg);
    else
        r = puller_configure(p, &l.hosts, &err);
    if (r < 0)
        puller_fail(p, &err);
}

/* The rest of our environment may hold the secrets of credential providers. The caller frees the list. */
static char **puller_environment(void)
{
    static const char *const names[] = {
        "HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy", "NO_PROXY", "no_proxy", "RES_OPTIONS", "LOCALDOMAIN",
    };
    char **environment = strv_new();

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *value = getenv(names[i]);

        if (value)
            strv_pushf(&environment, "%s=%s", names[i], value);
    }
    return environment;
}

static int puller_spawn(struct puller *p, struct err *err)
{
    static const char *const argv[] = { "oarsman-pull", PULLER_PROTOCOL, NULL };
    AUTO(strv_free) char **environment = puller_environment();
    int sockets[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) < 0)
        return err_errno(err, errno, "create the channel to oarsman-pull");
    p->socket_fd = sockets[0];

    AUTO(close) int child_fd = sockets[1];
    const struct proc_fd channel = { child_fd, PULLER_CHANNEL_FD };
    const struct proc_spec spec = {
        .path = p->opts.program,
        .argv = argv,
        .env = (const char *const *)environment,
        .fds = &channel,
        .fds_len = 1,
        .new_session = true,
        .death_signal = SIGKILL,
    };
    const struct proc_opts opts = { .capture_error = true, .capture_max_bytes = ERR_MSG_MAX };

    effect("image.puller");
    if (proc_start(&p->proc, &spec, &opts, err) < 0) {
        if (err->code == -ENOENT) /* A missing program must not look like a missing image. */
            err->code = -EIO;
        return err->code;
    }

    const int r = loop_fd_start(&p->socket, p->socket_fd, LOOP_READ);
    if (r < 0)
        return err_errno(err, -r, "watch the channel to oarsman-pull");
    return 0;
}

/* The hosts are read while the process loads its libraries. */
static void puller_start(struct puller *p)
{
    struct err err = ERR_INIT;

    if (puller_spawn(p, &err) < 0) {
        puller_fail(p, &err);
        return;
    }
    p->state = PULLER_IS_RUNNING;
    loop_timer_start(&p->silence, puller_silence_ms(p));
    fiber_spawn(&p->loaders, p->opts.loop, "registry hosts", puller_send_hosts, p);
}

/* ---- the object ---- */

static const struct rt_auth *copy_auths(struct arena *arena, const struct rt_auth *items, size_t len)
{
    struct rt_auth *copy = arena_alloc(arena, (len + 1) * sizeof(*copy));

    for (size_t i = 0; i < len; i++)
        copy[i] = rt_auth_copy(arena, &items[i]);
    return copy;
}

struct puller *puller_new(const struct puller_opts *opts)
{
    struct puller *p = NEW(struct puller);

    p->arena = arena_new(SIZE_MAX); /* The keyring has limited the credentials. */
    p->ref = *opts->ref;
    if (opts->auths) {
        p->auths = *opts->auths;
        p->auths.items = copy_auths(p->arena, p->auths.items, p->auths.len);
        p->auths.others = copy_auths(p->arena, p->auths.others, p->auths.others_len);
    }

    p->opts = *opts;
    p->opts.ref = &p->ref;
    p->opts.auths = &p->auths;
    p->opts.program = arena_strdup(p->arena, opts->program);
    p->opts.user_agent = arena_strdup(p->arena, opts->user_agent);
    p->opts.hosts_dirs = copy_strings(p->arena, opts->hosts_dirs);
    p->opts.certs_dir = arena_strdup(p->arena, opts->certs_dir);
    p->opts.content_dir = arena_strdup(p->arena, opts->content_dir);
    if (!opts->progress_timeout_ms)
        p->opts.progress_timeout_ms = LIMIT_IMAGE_PROGRESS_TIMEOUT_MS;

    p->socket_fd = -1;
    proc_init(&p->proc, opts->loop, "oarsman-pull", puller_on_exit);
    loop_fd_init(&p->socket, opts->loop, "image puller", puller_on_readable);
    loop_timer_init(&p->silence, opts->loop, "image puller", puller_on_silence);
    list_init(&p->calls);
    return p;
}

struct puller *puller_free(struct puller *p)
{
    if (!p)
        return NULL;
    puller_close(p);
    proc_done(&p->proc);
    (void)arena_unref(p->arena);
    free(p);
    return NULL;
}

const char *puller_content_dir(const struct puller *p)
{
    return p->opts.content_dir;
}

const struct rt_auth *puller_accepted_auth(const struct puller *p)
{
    return p->accepted_auth;
}

/* An honest process uses up a credential or a host's short timeout with each attempt. */
bool puller_may_retry(const struct puller *p)
{
    return p->may_retry && p->retries < p->hosts_len * (p->credentials_len + 1);
}

void puller_prepare_retry(struct puller *p)
{
    p->retries++;
    p->may_retry = false;
    p->accepted_auth = NULL;
    puller_send(p, &(struct puller_command){ .type = PULLER_RETRY }, -1);
}

/* ---- calls ---- */

static void call_on_readable(struct loop_fd *f, int events)
{
    struct puller_call *c = container_of(f, struct puller_call, pipe);

    (void)events;
    fiber_wake(c->fiber);
}

static void call_watch(struct puller_call *c, bool is_watching)
{
    struct err err = ERR_INIT;

    if (c->pipe_fd < 0 || c->is_watching == is_watching)
        return;
    c->is_watching = is_watching;

    const int r = loop_fd_start(&c->pipe, c->pipe_fd, is_watching ? LOOP_READ : 0);
    if (r < 0) {
        (void)err_errno(&err, -r, "watch the pipe from oarsman-pull");
        puller_fail(c->puller, &err);
    }
}

static void call_close_pipe(struct puller_call *c)
{
    loop_fd_stop(&c->pipe);
    cleanup_close(&c->pipe_fd);
}

/* Returns the write end, or a negative errno. */
static int call_open_pipe(struct puller_call *c, struct err *err)
{
    int fds[2];

    if (pipe2(fds, O_NONBLOCK | O_CLOEXEC) < 0)
        return err_errno(err, errno, "create a pipe for oarsman-pull");
    c->pipe_fd = fds[0];
    /* This fails only if it would enlarge the pipe, and a smaller pipe is only slower. */
    (void)fcntl(c->pipe_fd, F_SETPIPE_SZ, (int)(PULLER_PIPE_CHUNKS * DOWNLOAD_CHUNK_BYTES));
    call_watch(c, true);
    return fds[1];
}

void puller_call_start(struct puller_call *c, struct puller *p, const struct puller_command *command)
{
    struct puller_command numbered = *command;
    AUTO(close) int write_fd = -1;
    struct err err = ERR_INIT;

    if (fiber_is_cancelled())
        return;
    if (p->state == PULLER_IS_NEW)
        puller_start(p);

    numbered.id = ++p->last_id;
    *c = (struct puller_call){
        .result.host = command->host,
        .puller = p,
        .id = numbered.id,
        .type = command->type,
        .fiber = fiber_current(),
        .pipe_fd = -1,
    };
    if (command->type == PULLER_BLAME)
        c->result.host = command->host == PULLER_HOST_IS_A_FILE ? 0 : (size_t)command->host + 1;
    if (command->type == PULLER_GET_BLOB)
        download_account_open(&c->account, p->opts.budget);
    loop_fd_init(&c->pipe, p->opts.loop, "image download", call_on_readable);
    list_push_back(&p->calls, &c->node);

    if (p->state == PULLER_HAS_FAILED) {
        call_set_result(c, &p->err);
        return;
    }
    if (command->type != PULLER_BLAME)
        write_fd = call_open_pipe(c, &err);
    if (err.code)
        call_set_result(c, &err);
    else
        puller_send(p, &numbered, write_fd);
}

/* The content is in the pipe before the result is sent. So after the result, an empty pipe means the end. */
ssize_t puller_call_read(struct puller_call *c, void *data, size_t len)
{
    if (fiber_is_cancelled())
        return -ECANCELED;
    if (!c->has_result) {
        call_watch(c, true);
        if (fiber_wait() < 0)
            return -ECANCELED;
    }

    const ssize_t n = c->pipe_fd >= 0 ? read(c->pipe_fd, data, len) : 0;
    if (n < 0 && errno != EAGAIN) {
        struct err err = ERR_INIT;

        (void)err_errno(&err, errno, "read from oarsman-pull");
        call_set_result(c, &err);
    }
    if (n <= 0 && c->has_result) {
        call_close_pipe(c);
        return 0;
    }

    if (n == 0)
        call_close_pipe(c);
    return n > 0 ? n : -EAGAIN;
}

void puller_call_pause(struct puller_call *c)
{
    call_watch(c, false);
}

void puller_call_done(struct puller_call *c)
{
    struct puller *p = TAKE_PTR(c->puller);

    if (!p)
        return;
    list_remove(&c->node);
    call_close_pipe(c);
    if (c->account.budget)
        download_account_close(&c->account);
    if (!c->has_result)
        puller_send(p, &(struct puller_command){ .type = PULLER_CANCEL, .id = c->id }, -1);
}

void puller_blame(struct puller *p, const struct puller_command *command)
{
    struct puller_command numbered = *command;

    if (p->state == PULLER_IS_NEW)
        puller_start(p);
    numbered.id = ++p->last_id;
    puller_send(p, &numbered, -1);
}
