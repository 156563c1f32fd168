/* SPDX-License-Identifier: Apache-2.0 */
#include "io/local.h"

#include <fcntl.h>

#include "base/err.h"
#include "base/file.h"
#include "base/loop.h"
#include "fact.h"

struct read_result {
    struct loop *loop;
    char text[2 * ERR_MSG_MAX];
};

static void on_resolver(void *user, const struct err *err, const char *text)
{
    struct read_result *a = user;
    (void)snprintf(a->text, sizeof(a->text), "%s%s", err ? "failed: " : "", err ? err->msg : text);
    loop_stop(a->loop);
}

FACT(a_missing_resolv_conf_is_reported_with_the_kubelets_message)
{
    AUTO(free) char *path = xstrdup(fact_path("resolv.conf"));
    AUTO(free) char *missing = xasprintf("failed: open %s: no such file or directory", path);
    const char *const wanted[] = { missing, "nameserver 192.0.2.1\n" };
    struct read_result a = { .loop = NULL };
    assert_int_equal(loop_new(&a.loop, NULL), 0);
    struct pod_files *files = pod_files_new(a.loop);
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        pod_files_read_resolver(files, path, on_resolver, &a);
        loop_run(a.loop);
        assert_string_equal(a.text, wanted[i]);
        assert_int_equal(file_write_atomic(AT_FDCWD, path, wanted[1], strlen(wanted[1]), 0600, 0, NULL), 0);
    }
    pod_files_free(files);
    loop_free(a.loop);
}

static void on_tail(void *user, const char *text)
{
    on_resolver(user, NULL, text);
}

FACT(a_nul_byte_does_not_truncate_a_termination_message)
{
    struct read_result a = { .loop = NULL };
    assert_int_equal(loop_new(&a.loop, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, fact_path("message"), "\0out of\0 luck", 13, 0600, 0, NULL), 0);
    struct pod_files *files = pod_files_new(a.loop);
    pod_files_read_tail(files, fact_path("message"), 4096, on_tail, &a);
    loop_run(a.loop);
    assert_string_equal(a.text, "out of luck");
    pod_files_free(files);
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
