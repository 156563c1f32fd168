/* SPDX-License-Identifier: Apache-2.0 */
/* test_programs.c - what volumes need of programs, with one that mounts, refuses, or hangs as for a server that is
 * gone. */
#include "programs.h"

#include <fcntl.h>

#include "base/file.h"
#include "base/loop.h"
#include "fact.h"
#include "kind.h"

static const char program[] = "#!/bin/sh\n"
                              "case $1 in\n"
                              "gone:*) exec sleep 1000 ;;\n"
                              "no:*) echo access denied >&2; exit 32 ;;\n"
                              "after:*) until [ -e \"${2%/*}/1\" ]; do sleep 0.01; done ;;\n"
                              "/dev/*) mkdir \"${2%/*}/busy\" && sleep 0.2 && rmdir \"${2%/*}/busy\" ;;\n"
                              "*) echo \"$@\" >\"$2\" ;;\n"
                              "esac\n";

static void setup(void)
{
    AUTO(free)
    char *path = xasprintf("%s/mount.nfs", fact_folder()), *search = xasprintf("%s:%s", fact_folder(), getenv("PATH"));
    assert_int_equal(
        file_write_atomic(AT_FDCWD, path, program, strlen(program), 0755, 0, NULL) | setenv("PATH", search, 1), 0);
}

ALL_FACTS(setup, NULL);

static void on_done(struct programs *m)
{
    m->done = NULL;
}

/* Mounts both sources. Returns their errors, separated by "|". */
static char *mount_both(const char *one, const char *two, bool cancelled)
{
    struct programs m = { .deadline_ms = cancelled ? 0 : 1000, .done = on_done };
    const char *const sources[] = { one, two };
    struct loop *loop;
    assert_int_equal(loop_new(&loop, NULL), 0);
    m.todo.items = xcalloc(2, sizeof(*m.todo.items));
    for (; m.todo.len < 2; m.todo.len++)
        m.todo.items[m.todo.len] = (struct volume_task){ .program = PROGRAM_MOUNT_NFS,
                                                         .failure = xstrdup("failed: "),
                                                         .source = xstrdup(sources[m.todo.len]),
                                                         .place = xasprintf("%s/%zu", fact_folder(), m.todo.len),
                                                         .options = xstrdup("ro,soft") };
    programs_start(&m, loop);
    if (cancelled)
        programs_cancel(&m);
    loop_run(loop);
    assert_null(m.done);
    char *errors = xasprintf("%s|%s", m.todo.items[0].err.msg, m.todo.items[1].err.msg);
    programs_done(&m);
    loop_free(loop);
    return errors;
}

FACT(each_task_has_its_own_result)
{
    AUTO(free) char *good = mount_both("a:/x", "b:/y", false), *bad = mount_both("a:/x", "no:/y", false);
    AUTO(free)
    char *second = xasprintf("%s/1", fact_folder()), *want = xasprintf("b:/y %s/1 -o ro,soft\n", fact_folder());
    AUTO(buf_done) struct buf text = BUF_INIT(1000);
    assert_string_equal(good, "|");
    assert_int_equal(file_read(AT_FDCWD, second, &text, NULL), 0);
    assert_string_equal(buf_str(&text), want);
    assert_true(str_has_prefix(bad, "|failed: mount failed: exit status 32\n"));
    assert_non_null(strstr(bad, "\nOutput: access denied"));
}

FACT(a_slow_task_does_not_delay_the_next)
{
    (void)unlink(fact_path("1"));
    AUTO(free) char *errors = mount_both("after:/x", "b:/y", false);
    assert_string_equal(errors, "|");
}

FACT(disks_take_turns)
{
    AUTO(free) char *errors = mount_both("/dev/disk", "/dev/link-to-disk", false);
    assert_string_equal(errors, "|");
}

FACT(a_server_that_is_gone_is_given_up)
{
    AUTO(free) char *late = mount_both("gone:/x", "b:/y", false), *cancelled = mount_both("gone:/x", "a:/x", true);
    assert_non_null(strstr(late, "mount failed: timed out after 1 s\n"));
    assert_true(str_has_suffix(late, "|"));
    assert_non_null(strstr(cancelled, "mount failed: exit status 137\n"));
}
