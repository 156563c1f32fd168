/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/proc.h"
#include "fact.h"
#include "init/state.h"

#undef fork /* a child that goes on in this program is the point */

struct world {
    struct arena *arena;
    struct init_state state;
    pid_t pid;
    int told_fd; /* a byte comes when the guest has been let go */
};
static struct world *w;

static void set_up(void)
{
    w = NEW(struct world);
    w->arena = arena_new(64 * KIB);
}

static void tear_down(void)
{
    if (w->pid > 0) {
        (void)kill(w->pid, SIGKILL);
        (void)waitpid(w->pid, NULL, 0);
    }
    arena_unref(w->arena);
    free(w);
}
EACH_FACT(set_up, tear_down);

/* As guest.c waits: for one byte, then it closes the fifo. */
static void be_guest(int fifo_fd, int tell_fd)
{
    char byte;
    while (read(fifo_fd, &byte, 1) < 0 && errno == EINTR)
        ;
    (void)close(fifo_fd);
    (void)!write(tell_fd, "s", 1);
    for (;;)
        (void)pause();
}

static void make_guest(const char *id)
{
    int fifo_fd = -1, tell[2];
    struct err err = ERR_INIT;
    if (init_state_create(fact_folder(), id, &fifo_fd, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(pipe(tell), 0);
    w->pid = fork();
    if (w->pid == 0)
        be_guest(fifo_fd, tell[1]);
    (void)close(fifo_fd);
    (void)close(tell[1]);
    w->told_fd = tell[0];
    w->state =
        (struct init_state){ .version = STATE_VERSION, .id = id, .bundle = "/bundle", .pid = w->pid, .cgroup = "/g" };
    assert_int_equal(proc_start_time(w->pid, &w->state.start_ticks), 0);
    assert_int_equal(init_state_write(fact_folder(), &w->state, NULL), 0);
}

static int status(void)
{
    return init_state_status(fact_folder(), &w->state, NULL);
}

FACT(a_guest_is_created_then_running_then_stopped)
{
    char byte;
    make_guest("a");
    assert_int_equal(status(), INIT_CREATED);
    assert_int_equal(init_state_start(fact_folder(), &w->state, NULL), 0);
    assert_int_equal(read(w->told_fd, &byte, 1), 1);
    assert_int_equal(status(), INIT_RUNNING);
    assert_int_equal(init_state_start(fact_folder(), &w->state, NULL), -EALREADY);
    assert_int_equal(init_state_signal(&w->state, SIGTERM, NULL), 0);
    assert_true(init_state_wait(&w->state, 10000));
    assert_int_equal(status(), INIT_STOPPED); /* though nobody has collected it */
    assert_int_equal(init_state_start(fact_folder(), &w->state, NULL), -ESRCH);
    assert_int_equal(init_state_signal(&w->state, SIGTERM, NULL), -ESRCH);
    assert_int_equal(waitpid(w->pid, NULL, 0), w->pid);
    w->pid = 0;
    assert_int_equal(status(), INIT_STOPPED);
    (void)close(w->told_fd);
}

FACT(an_unread_byte_counts_as_started)
{
    make_guest("a");
    (void)kill(w->pid, SIGSTOP);
    assert_int_equal(waitpid(w->pid, NULL, WUNTRACED), w->pid);
    assert_int_equal(init_state_start(fact_folder(), &w->state, NULL), 0);
    assert_int_equal(status(), INIT_RUNNING);
    assert_int_equal(init_state_start(fact_folder(), &w->state, NULL), -EALREADY);
    (void)close(w->told_fd);
}

/* The init process can be preempted between its read and its close, and an exec must be accepted then. */
FACT(a_process_that_has_read_its_byte_counts_as_started)
{
    char byte;
    make_guest("a");
    (void)kill(w->pid, SIGSTOP);
    assert_int_equal(waitpid(w->pid, NULL, WUNTRACED), w->pid);
    const int fifo_fd = open(fact_path("a/start"), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    assert_int_equal(init_state_start(fact_folder(), &w->state, NULL), 0);
    assert_int_equal(read(fifo_fd, &byte, 1), 1);
    assert_int_equal(status(), INIT_RUNNING);
    assert_int_equal(init_state_start(fact_folder(), &w->state, NULL), -EALREADY);
    (void)close(fifo_fd);
    (void)close(w->told_fd);
}

FACT(a_written_state_is_read_back)
{
    struct init_state read;
    make_guest("some.id-1");
    assert_int_equal(init_state_read(fact_folder(), "some.id-1", w->arena, &read, NULL), 0);
    assert_string_equal(read.id, "some.id-1");
    assert_string_equal(read.bundle, "/bundle");
    assert_string_equal(read.cgroup, "/g");
    assert_int_equal(read.pid, w->pid);
    assert_int_equal(read.start_ticks, w->state.start_ticks);
    (void)close(w->told_fd);
}

FACT(a_state_without_a_process_is_being_created)
{
    AUTO(close) int fifo_fd = -1;
    struct init_state read;
    assert_int_equal(init_state_create(fact_folder(), "a", &fifo_fd, NULL), 0);
    assert_int_equal(init_state_read(fact_folder(), "a", w->arena, &read, NULL), -ENOENT);
    w->state = (struct init_state){ .version = STATE_VERSION, .id = "a", .bundle = "/bundle", .cgroup = "/g" };
    assert_int_equal(init_state_write(fact_folder(), &w->state, NULL), 0);
    assert_int_equal(init_state_read(fact_folder(), "a", w->arena, &read, NULL), 0);
    assert_int_equal(init_state_status(fact_folder(), &read, NULL), INIT_CREATING);
    assert_string_equal(init_status_name(INIT_CREATING), "creating");
    assert_int_equal(init_state_start(fact_folder(), &read, NULL), -ESRCH);
    assert_int_equal(init_state_signal(&read, SIGKILL, NULL), -ESRCH);
    assert_true(init_state_wait(&read, 0));
}

FACT(another_process_with_the_same_pid_is_not_the_guest)
{
    make_guest("a");
    w->state.start_ticks++;
    assert_int_equal(status(), INIT_STOPPED);
    assert_int_equal(init_state_signal(&w->state, SIGKILL, NULL), -ESRCH);
    assert_int_equal(kill(w->pid, 0), 0);
    (void)close(w->told_fd);
}

FACT(an_id_is_used_once_and_free_again_when_removed)
{
    AUTO(close) int one = -1;
    AUTO(close) int two = -1;
    struct err err = ERR_INIT;
    assert_int_equal(init_state_create(fact_folder(), "a", &one, NULL), 0);
    assert_int_equal(init_state_create(fact_folder(), "a", &two, &err), -EEXIST);
    assert_non_null(strstr(err.msg, "container a"));
    assert_int_equal(init_state_remove(fact_folder(), "a", NULL), 0);
    assert_int_equal(init_state_remove(fact_folder(), "a", NULL), 0);
    assert_int_equal(init_state_create(fact_folder(), "a", &two, NULL), 0);
}

FACT(an_invalid_id_is_refused)
{
    static const char *const bad[] = { "", ".", "..", "a/b", "/a" };
    struct init_state read;
    int fd = -1;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct err err = ERR_INIT;

        assert_int_equal(init_state_create(fact_folder(), bad[i], &fd, &err), -EINVAL);
        assert_int_equal(init_state_read(fact_folder(), bad[i], w->arena, &read, &err), -EINVAL);
        assert_int_equal(init_state_remove(fact_folder(), bad[i], &err), -EINVAL);
    }
}

FACT(an_unreadable_state_is_reported_with_its_path)
{
    static const struct {
        const char *text;
        int rc;
    } rows[] = {
        { "", -EINVAL },
        { "{", -EINVAL },
        { "{\"version\":1}", -EINVAL },
        { "{\"version\":2,\"id\":\"a\",\"bundle\":\"/b\",\"pid\":1,\"startTicks\":1}", -EPROTO },
    };
    const char *folder = fact_path("a");
    AUTO(free) char *path = xasprintf("%s/state.json", folder);
    assert_int_equal(mkdir(folder, 0700), 0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct init_state read;
        struct err err = ERR_INIT;

        assert_int_equal(file_write_atomic(AT_FDCWD, path, rows[i].text, strlen(rows[i].text), 0600, 0, NULL), 0);
        assert_int_equal(init_state_read(fact_folder(), "a", w->arena, &read, &err), rows[i].rc);
        assert_non_null(strstr(err.msg, path));
    }
}
