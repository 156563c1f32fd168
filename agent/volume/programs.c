/* SPDX-License-Identifier: Apache-2.0 */
#include "programs.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/mem.h"
#include "base/str.h"

static int start_program(struct programs *p, const struct volume_task *t, struct err *err)
{
    if (p->output_fd < 0)
        p->output_fd = memfd_create("output", MFD_CLOEXEC);
    if (ftruncate(p->output_fd, 0) < 0 || lseek(p->output_fd, 0, SEEK_SET) < 0)
        return err_errno(err, errno, "make room for what %s says", t->argv[0]);
    const struct proc_fd fds[] = { { p->output_fd, STDOUT_FILENO }, { p->output_fd, STDERR_FILENO } };
    const struct proc_spec spec = { .path = t->argv[0],
                                    .argv = (const char *const *)t->argv,
                                    .fds = fds,
                                    .fds_len = ARRAY_LEN(fds),
                                    .death_signal = t->lasting ? 0 : SIGKILL };
    const struct proc_opts opts = { .deadline_ms = t->lasting ? 0 : p->deadline_ms, .outlives_owner = t->lasting };

    effect("run volume program");
    return proc_start(&p->proc, &spec, &opts, err);
}

/* On to the next program that can be started; answer: of the last one, NULL: there was none. */
static void programs_go_on(struct programs *p, const struct volume_answer *answer)
{
    struct err failure = ERR_INIT;
    struct volume_answer none;

    while (p->done_len < p->todo.len) {
        struct volume_task *t = &p->todo.items[p->done_len];
        int r = volume_task_next(t, answer, &p->err);
        answer = NULL;
        if (r < 0)
            break;
        if (r == 0) {
            p->done_len++;
            continue;
        }
        if (p->cancelled) {
            err_set(&p->err, -ECANCELED, "cancelled");
            break;
        }
        err_clear(&failure);
        if (start_program(p, t, &failure) == 0)
            return;
        none = (struct volume_answer){ .code = VOLUME_NOT_RUN, .why = failure.msg, .output = "" };
        answer = &none;
    }
    p->done(p);
}

static void on_program(struct proc *proc, const struct proc_exit *exit)
{
    struct programs *p = container_of(proc, struct programs, proc);
    char why[64], output[1024];
    ssize_t len = pread(p->output_fd, output, sizeof(output) - 1, 0);

    output[len > 0 ? len : 0] = '\0';
    (void)snprintf(why, sizeof(why), exit->timed_out ? "no answer in %lld s" : "exit status %lld",
                   exit->timed_out ? (long long)p->deadline_ms / 1000 : (long long)exit->code);
    programs_go_on(p, &(struct volume_answer){ .code = exit->code, .why = why, .output = output });
}

void programs_start(struct programs *p, struct loop *loop)
{
    p->done_len = 0;
    p->output_fd = -1;
    proc_init(&p->proc, loop, "volume program", on_program);
    programs_go_on(p, NULL);
}

void programs_cancel(struct programs *p)
{
    p->cancelled = true;
    if (p->done_len < p->todo.len && !p->todo.items[p->done_len].lasting)
        proc_kill(&p->proc, SIGKILL);
}

void programs_done(struct programs *p)
{
    if (p->proc.loop) {
        proc_done(&p->proc);
        if (p->output_fd >= 0)
            (void)close(p->output_fd);
    }
    volume_tasks_done(&p->todo);
}

/* ---- whether they are still there ---- */

struct folder_check {
    struct list node;
    struct proc proc;
    struct loop *loop;
    char **volumes, **folders; /* in the same order */
    size_t at;
    int64_t deadline_ms;
    pod_done_fn done;
    void *user;
};

static void folder_check_free(struct folder_check *l)
{
    if (l->proc.loop)
        proc_done(&l->proc);
    list_remove(&l->node);
    strv_free(l->volumes);
    strv_free(l->folders);
    free(l);
}

static void folder_check_end(struct folder_check *l, const struct err *err)
{
    pod_done_fn done = l->done;
    void *user = l->user;

    folder_check_free(l);
    done(user, err);
}

static int folder_check_next(struct folder_check *l, struct err *err);

static void folder_on_checked(struct proc *p, const struct proc_exit *exit)
{
    struct folder_check *l = container_of(p, struct folder_check, proc);
    struct err err = ERR_INIT;

    /* What else can be wrong with a folder is found out, and said better, by who uses it. */
    if (exit->timed_out)
        err_set_reason(&err, -ETIMEDOUT, "CreateContainerError", "volume \"%s\" does not answer: is its server up?",
                       l->volumes[l->at]);
    else if (l->folders[++l->at] && folder_check_next(l, &err) == 0)
        return;
    folder_check_end(l, err.code ? &err : NULL);
}

/* One program for each: it may hang for ever, and then its volume has a name. */
static int folder_check_next(struct folder_check *l, struct err *err)
{
    const char *const argv[] = { "stat", "-f", l->folders[l->at], NULL }; /* asks the server, whatever is remembered */

    if (l->proc.loop)
        proc_done(&l->proc);
    proc_init(&l->proc, l->loop, "look", folder_on_checked);
    return proc_start(&l->proc, &(struct proc_spec){ .path = argv[0], .argv = argv, .death_signal = SIGKILL },
                      &(struct proc_opts){ .deadline_ms = l->deadline_ms }, err);
}

void folder_check_start(struct list *checks, struct loop *loop, char **volumes, char **folders, int64_t deadline_ms,
                        pod_done_fn done, void *user)
{
    struct folder_check *l = NEW(struct folder_check);
    struct err err = ERR_INIT;

    *l = (struct folder_check){
        .loop = loop, .volumes = volumes, .folders = folders, .deadline_ms = deadline_ms, .done = done, .user = user
    };
    list_push_back(checks, &l->node);
    if (folder_check_next(l, &err) < 0)
        folder_check_end(l, &err);
}

void folder_checks_free(struct list *checks)
{
    struct folder_check *l;

    list_each(l, checks, struct folder_check, node)
        folder_check_free(l);
}
