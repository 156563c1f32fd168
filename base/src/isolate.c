/* SPDX-License-Identifier: Apache-2.0 */
/* isolate.c - forked children for file systems that can hang, and the list of those that are stuck. */
#include "base/isolate.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
#include "base/subject.h"
#include "loop_impl.h"

#undef fork /* The child allocates memory, so libc has to hand it a consistent heap. */

#ifndef SYS_process_mrelease
#define SYS_process_mrelease 448 /* since Linux 5.15; the same on all architectures */
#endif

#define OUTPUT_BYTES (4 * MIB)

enum {
    EXIT_GRACE_MS = 5000, /* A cancelled child that is still there after this time is stuck. */
    RETRY_STUCK_MS = 10 * 60 * 1000,
    RUNNABLE_DEADLINES = 10, /* A child that only waits for a CPU gets this many deadlines. */
    LINKS_MAX = 40,          /* The kernel has the same limit. */
    STUCK_PER_SUBJECT = LIMIT_STUCK_CHILDREN / 16,
    STUCK_PER_TENANT = LIMIT_STUCK_CHILDREN / 2,
};

/* The memory that parent and child share. Only the child writes to it. */
struct exchange {
    _Atomic int64_t progress_ms;
    atomic_size_t output_len;
    atomic_bool finished; /* err is final. */
    bool overflowed;
    struct err err;
    char path[LIMIT_PATH_BYTES];     /* The error message shows this path, which the user knows. */
    char accessed[LIMIT_PATH_BYTES]; /* without symbolic links; the child is remembered as stuck on this path */
    max_align_t output[];
};

struct isolated_child {
    struct list node; /* in loop->isolated */
    struct loop *loop;
    pid_t pid;
    int pidfd;
    uint64_t subject, tenant;
    struct loop_fd exit;
    /* These are set while the child has an owner. */
    struct isolated *owner;
    isolated_done_fn done;
    struct exchange *exchange;
    struct loop_timer deadline;
    int64_t deadline_ms;
    /* These are set once it has been killed. */
    int64_t stuck_from_ms;
    char *path;
    uint64_t mounts; /* the hash of the mounts on the way to path; 0: not known */
};

/* Both are set only in a child. */
static struct exchange *own_exchange;
static struct loop *parent_loop;

/* ---- stuck children ---- */

static int not_responding(const char *path, struct err *err)
{
    return err_set(err, -ETIMEDOUT, "the file system of %s does not respond", str_or(path, "a mount"));
}

struct mounts_above {
    const char *path;
    uint64_t hash;
};

static void hash_mount_if_above(const struct mount_entry *m, void *user)
{
    struct mounts_above *above = user;

    if (!path_is_within(above->path, m->point))
        return;
    AUTO(free) char *text = xasprintf("%" PRIu64 " %s %s %s", m->id, m->device, m->root, m->point);
    above->hash += str_hash(text, strlen(text));
}

/* The hash changes when a hung mount is detached or replaced. It is 0 if the mount table cannot be read. */
static uint64_t hash_mounts_above(const char *path)
{
    struct mounts_above above = { .path = path };

    return mount_table_each(NULL, hash_mount_if_above, &above, NULL) < 0 ? 0 : above.hash;
}

static bool is_stuck(const struct isolated_child *c, int64_t now_ms)
{
    return !c->owner && now_ms >= c->stuck_from_ms;
}

size_t isolated_stuck_len(struct loop *loop)
{
    const int64_t now_ms = clock_boot_ms();
    struct isolated_child *c;
    size_t len = 0;

    list_each(c, &loop->isolated, struct isolated_child, node)
        if (is_stuck(c, now_ms))
            len++;
    return len;
}

/* A pod can name any number of paths on a hung server, and must not reach the node's limit with them. */
static int check_share_of_stuck(struct loop *loop, const char *path, int64_t now_ms, struct err *err)
{
    const uint64_t subject = subject_current();
    const uint64_t tenant = subject_tenant(subject);
    size_t of_subject = 0, of_tenant = 0;
    struct isolated_child *c;

    if (!subject)
        return 0;
    list_each(c, &loop->isolated, struct isolated_child, node) {
        if (!is_stuck(c, now_ms))
            continue;
        if (c->subject == subject)
            of_subject++;
        if (c->tenant == tenant)
            of_tenant++;
    }
    if (of_subject >= STUCK_PER_SUBJECT)
        return err_set(err, -ETIMEDOUT, "%s: %d processes for this pod are already blocked on hung mounts", path,
                       STUCK_PER_SUBJECT);
    if (of_tenant >= STUCK_PER_TENANT)
        return err_set(err, -ETIMEDOUT, "%s: %d processes for this namespace are already blocked on hung mounts", path,
                       STUCK_PER_TENANT);
    return 0;
}

/* A server can lose one request and respond to later ones, so a rare retry is let through: after ten minutes, and then
 * whenever the outage has lasted four times as long. */
int isolated_check_path(struct loop *loop, const char *path, struct err *err)
{
    const int64_t now_ms = clock_boot_ms();
    int64_t first_ms = INT64_MAX, last_ms = 0;
    struct isolated_child *c;

    list_each(c, &loop->isolated, struct isolated_child, node) {
        if (!is_stuck(c, now_ms) || str_empty(c->path) || !path_is_within(path, c->path))
            continue;
        if (c->mounts && c->mounts != hash_mounts_above(c->path))
            continue;
        first_ms = c->stuck_from_ms < first_ms ? c->stuck_from_ms : first_ms;
        last_ms = c->stuck_from_ms > last_ms ? c->stuck_from_ms : last_ms;
    }
    if (last_ms && now_ms - last_ms < RETRY_STUCK_MS + 3 * (last_ms - first_ms))
        return not_responding(path, err);
    return check_share_of_stuck(loop, path, now_ms, err);
}

/* ---- the child ---- */

bool isolated_is_child(void)
{
    return own_exchange != NULL;
}

void isolated_progress(void)
{
    if (own_exchange)
        own_exchange->progress_ms = clock_boot_ms();
}

static void set_accessed(const char *path)
{
    (void)snprintf(own_exchange->accessed, sizeof(own_exchange->accessed), "%s", path);
}

void isolated_set_path(const char *path)
{
    if (!own_exchange)
        return;
    isolated_progress();
    (void)snprintf(own_exchange->path, sizeof(own_exchange->path), "%s", path);
    set_accessed(path);
}

static bool may_access(const char *path)
{
    set_accessed(path);
    return isolated_check_path(parent_loop, path, NULL) == 0;
}

/* Returns path without symbolic links, or NULL if it leads through a path on which a child is stuck. Each lookup can
 * hang too. The child is then stuck on that component, which stands for all paths that lead through it. */
static char *follow_links(const char *path)
{
    AUTO(free) char *resolved = xstrdup("/");
    AUTO(free) char *pending = xstrdup(path);
    const char *rest = pending;
    char target[LIMIT_PATH_BYTES];

    unsigned links = 0;
    for (rest += strspn(rest, "/"); *rest; rest += strspn(rest, "/")) {
        const size_t name_len = strcspn(rest, "/");
        AUTO(free) char *joined = xasprintf("%s/%.*s", resolved, (int)name_len, rest);
        AUTO(free) char *next = path_clean(joined);

        rest += name_len;
        if (!may_access(next))
            return NULL;
        const ssize_t len = readlink(next, target, sizeof(target));
        if (len > 0)
            links++;
        if (len <= 0 || links > LINKS_MAX) {
            free(resolved);
            resolved = TAKE_PTR(next);
            continue;
        }
        if (target[0] == '/')
            resolved[1] = '\0';
        char *expanded = xasprintf("%.*s%s", (int)len, target, rest);
        free(pending);
        rest = pending = expanded;
    }
    return TAKE_PTR(resolved);
}

int isolated_enter_below(const char *dir, const char *relative, struct err *err)
{
    if (!own_exchange)
        return 0;
    const char *separator = *relative ? "/" : "";
    AUTO(free) char *shown = xasprintf("%s%s%s", dir, separator, relative);

    isolated_set_path(shown);
    AUTO(free) char *resolved = follow_links(dir);
    AUTO(free) char *accessed = resolved ? xasprintf("%s%s%s", resolved, separator, relative) : NULL;
    return accessed && may_access(accessed) ? 0 : not_responding(shown, err);
}

int isolated_enter(const char *path, struct err *err)
{
    return isolated_enter_below(path, "", err);
}

void isolated_write(const void *data, size_t len)
{
    struct exchange *x = own_exchange;

    if (!x)
        return;
    x->overflowed = x->overflowed || len > OUTPUT_BYTES - x->output_len;
    if (x->overflowed)
        return;
    memcpy((char *)x->output + x->output_len, data, len);
    x->output_len += len;
}

/* A stuck child must not keep our sockets, locks or working directory. */
static int drop_inheritance(pid_t parent, struct err *err)
{
    (void)prctl(PR_SET_NAME, "oarsman-path", 0, 0, 0);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) < 0 || getppid() != parent)
        _exit(EXIT_FAILURE);
    if (syscall(SYS_close_range, 0, ~0u, 0) < 0)
        return err_errno(err, errno, "set up a child process");
    if (chdir("/") < 0)
        return err_errno(err, errno, "set up a child process");
    if (open("/dev/null", O_RDWR) != STDIN_FILENO)
        return err_errno(err, errno, "set up a child process");
    if (dup2(STDIN_FILENO, STDOUT_FILENO) < 0)
        return err_errno(err, errno, "set up a child process");
    if (dup2(STDIN_FILENO, STDERR_FILENO) < 0)
        return err_errno(err, errno, "set up a child process");
    return 0;
}

/* All signals stay blocked, because the handlers belong to the parent. */
_Noreturn static void isolated_main(const struct isolated_child *c, pid_t parent, isolated_run_fn run)
{
    struct exchange *x = own_exchange = c->exchange;
    struct err err = ERR_INIT;
    sigset_t start;
    int r = drop_inheritance(parent, &err);

    parent_loop = c->loop;
    (void)sigemptyset(&start);
    (void)sigaddset(&start, SIGUSR1);
    while (sigwaitinfo(&start, NULL) < 0)
        ;
    isolated_progress();
    if (r == 0)
        r = run(c->owner, &err);
    if (r >= 0 && x->overflowed)
        r = err_set(&err, -E2BIG, "the result of a child process is larger than %llu bytes", OUTPUT_BYTES);
    if (r < 0 && err.code == 0)
        (void)err_errno(&err, -r, "child process");
    if (r < 0)
        x->err = err;
    x->finished = true;
    _exit(EXIT_SUCCESS);
}

/* ---- the parent ---- */

static void exchange_free(struct exchange *x)
{
    if (x)
        (void)munmap(x, sizeof(*x) + OUTPUT_BYTES);
}

static void isolated_child_free(struct isolated_child *c)
{
    siginfo_t info;

    loop_timer_stop(&c->deadline);
    loop_fd_stop(&c->exit);
    list_remove(&c->node);
    if (c->pidfd >= 0) {
        (void)waitid(P_PIDFD, (id_t)c->pidfd, &info, WEXITED | WNOHANG);
        (void)close(c->pidfd);
    }
    exchange_free(c->exchange);
    free(c->path);
    free(c);
}

/* Separates a child from its owner. The caller frees the returned memory. */
static struct exchange *disown(struct isolated_child *c)
{
    loop_timer_stop(&c->deadline);
    TAKE_PTR(c->owner)->child = NULL;
    return TAKE_PTR(c->exchange);
}

static void isolated_kill(struct isolated_child *c, int64_t stuck_from_ms)
{
    c->path = xstrndup(c->exchange->accessed, strnlen(c->exchange->accessed, sizeof(c->exchange->accessed)));
    c->stuck_from_ms = stuck_from_ms;
    (void)syscall(SYS_pidfd_send_signal, c->pidfd, SIGKILL, NULL, 0);
    (void)syscall(SYS_process_mrelease, c->pidfd, 0); /* A stuck child would keep its snapshot of our memory. */
}

/* Calls done(). failure applies if the child has not finished its function. */
static void isolated_report(struct isolated_child *c, const struct err *failure)
{
    struct isolated *job = c->owner;
    struct exchange *x = disown(c);
    const struct err *err = x->finished ? &x->err : failure;

    c->done(job, &(struct isolated_result){ err->code ? err : NULL, x->output, x->output_len });
    exchange_free(x);
}

static void isolated_on_exit(struct loop_fd *f, int events)
{
    struct isolated_child *c = container_of(f, struct isolated_child, exit);
    struct err failure = ERR_INIT;
    siginfo_t info = { .si_status = 0 };

    (void)events;
    list_remove(&c->node);
    if (c->owner) {
        (void)waitid(P_PIDFD, (id_t)c->pidfd, &info, WEXITED | WNOHANG);
        (void)err_set(&failure, -EIO, "a child process ended unexpectedly with %s %d",
                      info.si_code == CLD_EXITED ? "exit code" : "signal", info.si_status);
        isolated_report(c, &failure);
    }
    isolated_child_free(c);
}

static bool is_runnable(pid_t pid)
{
    AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
    AUTO(free) char *path = xasprintf("/proc/%d/stat", (int)pid);

    return file_read(AT_FDCWD, path, &text, NULL) == 0 && str_has_prefix(strrchr(buf_str(&text), ')'), ") R");
}

static void isolated_on_deadline(struct loop_timer *t)
{
    struct isolated_child *c = container_of(t, struct isolated_child, deadline);
    const bool runnable = is_runnable(c->pid);
    const int64_t now_ms = clock_boot_ms(), silent_ms = now_ms - c->exchange->progress_ms;
    struct err failure = ERR_INIT;

    if (silent_ms < c->deadline_ms * (runnable ? RUNNABLE_DEADLINES : 1)) {
        loop_timer_start(t, c->deadline_ms - silent_ms % c->deadline_ms);
        return;
    }
    isolated_kill(c, now_ms);
    c->mounts = hash_mounts_above(c->path);
    (void)not_responding(c->exchange->path, &failure);
    isolated_report(c, &failure);
}

static struct isolated_child *isolated_child_new(struct loop *loop)
{
    struct isolated_child *c = NEW(struct isolated_child);

    *c = (struct isolated_child){ .loop = loop, .pidfd = -1, .subject = subject_current() };
    c->tenant = subject_tenant(c->subject);
    loop_fd_init(&c->exit, loop, "isolated child", isolated_on_exit);
    loop_timer_init(&c->deadline, loop, "isolated child", isolated_on_deadline);
    list_push_back(&loop->isolated, &c->node);
    return c;
}

/* The child waits for SIGUSR1 before it accesses anything, so until then it can be killed and waited for. */
static int isolated_spawn(struct isolated_child *c, isolated_run_fn run)
{
    const pid_t parent = getpid();
    sigset_t all, before;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    c->pid = fork();
    if (c->pid == 0)
        isolated_main(c, parent, run);
    int r = c->pid < 0 ? -errno : 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (r < 0)
        return r;
    c->pidfd = (int)syscall(SYS_pidfd_open, c->pid, 0);
    r = c->pidfd < 0 ? -errno : loop_fd_start(&c->exit, c->pidfd, LOOP_READ);
    (void)kill(c->pid, r < 0 ? SIGKILL : SIGUSR1);
    if (r < 0)
        (void)TEMP_FAILURE_RETRY(waitpid(c->pid, NULL, 0));
    return r;
}

int isolated_start(struct isolated *job, struct loop *loop, int64_t deadline_ms, isolated_run_fn run,
                   isolated_done_fn done, struct err *err)
{
    const size_t bytes = sizeof(struct exchange) + OUTPUT_BYTES;

    if (isolated_stuck_len(loop) >= LIMIT_STUCK_CHILDREN)
        return err_set(err, -EAGAIN, "%d child processes are blocked on hung mounts", LIMIT_STUCK_CHILDREN);
    effect("start isolated child");
    struct exchange *x = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (x == MAP_FAILED)
        return err_errno(err, errno, "start a child process");
    struct isolated_child *c = isolated_child_new(loop);
    x->progress_ms = clock_boot_ms();
    c->owner = job;
    c->done = done;
    c->exchange = x;
    c->deadline_ms = deadline_ms;
    const int r = isolated_spawn(c, run);
    if (r < 0) {
        isolated_child_free(c);
        return err_errno(err, -r, "start a child process");
    }
    (void)madvise(x, bytes, MADV_DONTFORK);
    loop_timer_start(&c->deadline, deadline_ms);
    job->child = c;
    return 0;
}

void isolated_cancel(struct isolated *job)
{
    struct isolated_child *c = job->child;

    if (!c)
        return;
    isolated_kill(c, clock_boot_ms() + EXIT_GRACE_MS);
    exchange_free(disown(c));
}

void isolated_adopt_stuck(struct loop *loop, int pidfd, const char *path)
{
    struct isolated_child *c = isolated_child_new(loop);

    c->pidfd = pidfd;
    c->path = xstrdup(path);
    c->mounts = hash_mounts_above(path);
    c->stuck_from_ms = clock_boot_ms();
    if (loop_fd_start(&c->exit, pidfd, LOOP_READ) < 0)
        isolated_child_free(c);
}

void isolated_children_free(struct loop *loop)
{
    struct isolated_child *c;

    list_each(c, &loop->isolated, struct isolated_child, node) {
        if (c->owner)
            isolated_cancel(c->owner);
        isolated_child_free(c);
    }
}
