/* SPDX-License-Identifier: Apache-2.0 */
#include "base/program.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

int real_access(const char *path, int mode) __asm__("__real_access");
int failing_access(const char *path, int mode) __asm__("__wrap_access");

int failing_access(const char *path, int mode)
{
    if (!strstr(path, "/broken/"))
        return real_access(path, mode);
    errno = EIO;
    return -1;
}

static const char *install(const char *name)
{
    const char *path = fact_file(name, "");

    assert_int_equal(chmod(path, 0755), 0);
    return path;
}

FACT(the_first_executable_regular_file_is_found)
{
    const char *dirs[] = { fact_path("missing"), fact_path("a"), fact_path("b"), fact_path("c"), fact_path("d"), NULL };
    const char *expected = install("c/tool");
    AUTO(free) char *path = NULL;

    (void)fact_file("a/tool/file", "");
    (void)fact_file("b/tool", "");
    (void)install("d/tool");
    assert_int_equal(program_find_in(dirs, "tool", &path, NULL), 0);
    assert_string_equal(path, expected);
    assert_int_equal(program_find_in(dirs, "other", &path, NULL), -ENOENT);
}

FACT(an_io_error_is_reported_unless_another_directory_has_the_program)
{
    const char *dirs[] = { fact_path("broken"), fact_path("bin"), NULL };
    AUTO(free) char *path = NULL;
    struct err err = ERR_INIT;

    (void)install("broken/tool");
    (void)fact_file("bin/tool", "");
    assert_int_equal(program_find_in(dirs, "tool", &path, &err), -EIO);
    assert_string_equal(err.msg, fact_path("broken/tool: Input/output error"));
    assert_int_equal(program_find("tool", dirs, &path, NULL), -EIO);
    assert_int_equal(program_find(fact_path("broken/tool"), NULL, &path, NULL), -EIO);
    (void)install("bin/tool");
    assert_int_equal(program_find_in(dirs, "tool", &path, NULL), 0);
}

FACT(a_file_that_is_not_executable_is_named)
{
    const char *dirs[] = { fact_path("plain"), fact_path("missing"), NULL };
    AUTO(free) char *path = NULL;
    struct err err = ERR_INIT;

    (void)fact_file("plain/tool", "");
    assert_int_equal(program_find_in(dirs, "tool", &path, &err), -EACCES);
    assert_string_equal(err.msg, fact_path("plain/tool: Permission denied"));
}

FACT(missing_sbin_directories_are_appended_to_path)
{
    assert_int_equal(setenv("PATH", "/usr/bin:/usr/sbin:/bin", 1), 0);
    program_add_sbin_to_path();
    assert_string_equal(program_search_path(), "/usr/bin:/usr/sbin:/bin:/usr/local/sbin:/sbin");
}

FACT(only_the_absolute_entries_of_path_come_before_the_other_directories)
{
    const char *more[] = { fact_path("more"), NULL }, *expected = install("bin/tool");
    AUTO(free) char *entries = xasprintf(":%s:%s", fact_path("relative") + 1, fact_path("bin"));
    AUTO(free) char *path = NULL;

    (void)install("relative/tool");
    (void)install("more/tool");
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(setenv("PATH", entries, 1), 0);
    assert_int_equal(program_find("tool", more, &path, NULL), 0);
    assert_string_equal(path, expected);
}

FACT(a_closed_standard_stream_is_reserved)
{
    (void)close(STDIN_FILENO);
    program_reserve_standard_streams();
    assert_int_equal(fcntl(STDIN_FILENO, F_GETFL) & O_ACCMODE, O_RDONLY);
}
