/* SPDX-License-Identifier: Apache-2.0 */
#include "io/local.h"

#include <fcntl.h>

#include "base/err.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/loop.h"
#include "fact.h"

struct read_result {
    struct loop *loop;
    struct pod_files *files;
    const char *path;
    char text[2 * ERR_MSG_MAX];
};

static void read_resolver(void *user)
{
    struct read_result *a = user;
    AUTO(free) char *text = NULL;
    struct err err = ERR_INIT;

    if (pod_files_read_resolver(a->files, a->path, &text, &err) < 0)
        (void)snprintf(a->text, sizeof(a->text), "failed: %s", err.msg);
    else
        (void)snprintf(a->text, sizeof(a->text), "%s", text);
}

FACT(a_missing_resolv_conf_is_reported_with_the_kubelets_message)
{
    AUTO(free) char *path = xstrdup(fact_path("resolv.conf"));
    AUTO(free) char *missing = xasprintf("failed: open %s: no such file or directory", path);
    const char *const wanted[] = { missing, "nameserver 192.0.2.1\n" };
    struct read_result a = { .path = path };
    assert_int_equal(loop_new(&a.loop, NULL), 0);
    a.files = pod_files_new(a.loop);
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        fiber_spawn(NULL, a.loop, "test", read_resolver, &a);
        loop_run(a.loop);
        assert_string_equal(a.text, wanted[i]);
        assert_int_equal(file_write_atomic(AT_FDCWD, path, wanted[1], strlen(wanted[1]), 0600, 0, NULL), 0);
    }
    pod_files_free(a.files);
    loop_free(a.loop);
}

static void read_tail(void *user)
{
    struct read_result *a = user;
    AUTO(free) char *text = pod_files_read_tail(a->files, a->path, 4096);

    (void)snprintf(a->text, sizeof(a->text), "%s", text ? text : "failed");
}

FACT(a_nul_byte_does_not_truncate_a_termination_message)
{
    struct read_result a = { .path = fact_path("message") };
    assert_int_equal(loop_new(&a.loop, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("message"), "\0out of\0 luck", 13, 0600, 0, NULL), 0);
    a.files = pod_files_new(a.loop);
    fiber_spawn(NULL, a.loop, "test", read_tail, &a);
    loop_run(a.loop);
    assert_string_equal(a.text, "out of luck");
    pod_files_free(a.files);
    loop_free(a.loop);
}

static void on_rotated(void *user, const struct err *err)
{
    *(int *)user = err ? err->code : 0;
}

FACT(each_log_of_a_batch_gets_its_own_result)
{
    const char *small = fact_path("small.log"), *large = fact_path("large.log");
    int results[2] = { 1, 1 };
    struct loop *loop;
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, small, "1234", 4, 0600, 0, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, large, "12345", 5, 0600, 0, NULL), 0);
    struct pod_files *files = pod_files_new(loop);
    pod_files_rotate(files, small, 4, 2, on_rotated, &results[0]);
    pod_files_rotate(files, large, 4, 2, on_rotated, &results[1]);
    loop_run(loop);
    assert_int_equal(results[0], -EAGAIN);
    assert_int_equal(results[1], 0);
    assert_true(path_exists(small));
    assert_false(path_exists(large));
    pod_files_rotate(files, small, 1, 2, NULL, NULL); /* A batch that has not started is dropped. */
    pod_files_free(files);
    loop_free(loop);
}

FACT(a_link_that_a_later_run_has_taken_over_stays)
{
    const char *link = fact_path("link");
    struct stat st;
    const struct pod_link first = { .path = link, .target = "0.log" }, second = { .path = link, .target = "1.log" };
    int result = 1;
    struct loop *loop;

    assert_int_equal(loop_new(&loop, NULL), 0);
    struct pod_files *files = pod_files_new(loop);
    pod_files_change_links(files, POD_LINK_CREATE, &first, 1, NULL, NULL);
    pod_files_change_links(files, POD_LINK_CREATE, &second, 1, NULL, NULL);
    pod_files_change_links(files, POD_LINK_REMOVE, &first, 1, NULL, NULL);
    loop_run(loop);
    assert_int_equal(lstat(link, &st), 0);

    pod_files_change_links(files, POD_LINK_REMOVE, &second, 1, NULL, NULL);
    pod_files_change_links(files, POD_LINK_REMOVE, &second, 1, on_rotated, &result);
    loop_run(loop);
    assert_int_equal(result, 0);
    assert_int_equal(lstat(link, &st), -1);

    for (int i = 0; i < 2; i++) /* The second request has not started, and is dropped. */
        pod_files_change_links(files, POD_LINK_REMOVE, &first, 1, NULL, NULL);
    pod_files_free(files);
    loop_free(loop);
}
