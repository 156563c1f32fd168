/* SPDX-License-Identifier: Apache-2.0 */
#include "base/stored_file.h"

#include <fcntl.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/loop.h"
#include "base/presence.h"
#include "base/worker.h"
#include "fact.h"

static struct loop *loop;
static struct stored_file *file;

static void setup(void)
{
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void teardown(void)
{
    file = stored_file_free(file);
    worker_drain(loop);
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

static void open_file(const char *content)
{
    const struct stored_file_opts opts = {
        .path = fact_path("state/value"), .mode = 0600, .subject = "value", .content = content
    };

    file = stored_file_new(loop, &opts);
}

static void assert_content(const char *expected)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    assert_int_equal(file_read(AT_FDCWD, fact_path("state/value"), &text, NULL), 0);
    assert_string_equal(buf_str(&text), expected);
}

FACT(the_last_of_several_values_is_stored)
{
    open_file(NULL);
    stored_file_set(file, "one");
    stored_file_set(file, "two");
    stored_file_set(file, "three");
    worker_drain(loop);
    assert_content("three");
}

FACT(an_empty_file_differs_from_none)
{
    open_file(NULL);
    stored_file_set(file, "");
    worker_drain(loop);
    assert_content("");
    stored_file_set(file, NULL);
    worker_drain(loop);
    assert_int_equal(path_presence(fact_path("state/value"), NULL), PATH_ABSENT);
}

FACT(the_known_content_is_not_written_again)
{
    open_file("same");
    stored_file_set(file, "same");
    worker_drain(loop);
    assert_int_equal(path_presence(fact_path("state/value"), NULL), PATH_ABSENT);
}

FACT(a_failed_write_is_retried)
{
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("state"), "", 0, 0600, 0, NULL), 0);
    open_file(NULL);
    stored_file_set(file, "one");
    worker_drain(loop);
    assert_int_equal(path_unlink(fact_path("state"), NULL), 0);
    while (path_presence(fact_path("state/value"), NULL) != PATH_PRESENT)
        (void)loop_once(loop, 100);
    assert_content("one");
}
