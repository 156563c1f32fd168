/* SPDX-License-Identifier: Apache-2.0 */
/* test_prober.c - what a response can do if it crashes, blocks or takes over the prober. */
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/loop.h"
#include "base/sanitizer.h"
#include "fact.h"
#include "probe/check.h"

enum { HTTP, HTTPS, GRPC, NOBODY, PORTS };
enum { GOOD_POD = 1, OTHER_GOOD_POD, BAD_POD };
enum { PATIENT_MS = 60 * 1000 };

static int port[PORTS];
static struct loop *loop;
static struct checks *checks;

struct result {
    bool is_done;
    enum check_answer answer;
    char text[1024];
};

static void start_server(void)
{
    fact_server((const char *const[3]){ SERVER }, port, PORTS);
}
ALL_FACTS(start_server, NULL);

static void set_up(void)
{
    assert_int_equal(loop_new(&loop, NULL), 0);
    checks = checks_new(loop, NULL);
    checks_set_prober_program(checks, PROBER);
}

static void tear_down(void)
{
    checks_free(checks);
    while (loop_once(loop, 1000))
        continue;
    loop_free(loop);
}
EACH_FACT(set_up, tear_down);

static void on_done(void *user, enum check_answer answer, const char *text)
{
    struct result *result = user;

    assert_false(result->is_done);
    result->is_done = true;
    result->answer = answer;
    (void)snprintf(result->text, sizeof(result->text), "%s", text);
}

static struct check *start_at(const char *host, uint64_t pod, const char *path, int64_t timeout_ms,
                              struct result *result)
{
    const struct k8s_http_get_action get = { .host = host, .port = { .is_int = true, .i = port[HTTP] }, .path = path };
    const struct check_question question = {
        .http_get = &get,
        .container = &(struct k8s_container){ .name = "c" },
        .address = "127.0.0.1",
        .owner = pod,
        .timeout_ms = timeout_ms,
    };

    *result = (struct result){ .is_done = false };
    return check_start(checks, &question, on_done, result);
}

static struct check *start(uint64_t pod, const char *path, int64_t timeout_ms, struct result *result)
{
    return start_at(NULL, pod, path, timeout_ms, result);
}

static void await(const struct result *result)
{
    while (!result->is_done)
        (void)loop_once(loop, 1000);
}

static struct result get(uint64_t pod, const char *path)
{
    struct result result;

    (void)start(pod, path, PATIENT_MS, &result);
    await(&result);
    return result;
}

static int prober_pid(const char *host, uint64_t pod)
{
    struct result result;

    (void)start_at(host, pod, "/raw/FAULT-pid", PATIENT_MS, &result);
    await(&result);
    assert_int_equal(result.answer, CHECK_GOOD);
    return atoi(result.text);
}

/* Starts a check that gets no response, and returns when the server has its request. */
static struct check *start_held(uint64_t pod, struct result *result)
{
    static int count;
    AUTO(free) char *hold = xasprintf("/hold/%d", ++count);
    AUTO(free) char *asked = xasprintf("/asked/%d", count);
    struct check *check = start(pod, hold, PATIENT_MS, result);

    while (!str_eq(get(pod, asked).text, "1"))
        continue;
    return check;
}

/* The fault interrupts another pod's check once, without a verdict. After that, only its own pod suffers from it. */
static void expect_isolation(const char *path, const char *message)
{
    struct result held;

    (void)start_held(GOOD_POD, &held);
    struct result bad = get(BAD_POD, path);
    assert_int_equal(bad.answer, CHECK_SHORTAGE);
    assert_string_equal(bad.text, message);
    assert_true(held.is_done);
    assert_int_equal(held.answer, CHECK_SHORTAGE);

    const int shared = prober_pid(NULL, GOOD_POD);
    assert_int_not_equal(prober_pid(NULL, BAD_POD), shared);
    if (strstr(path, "hang"))
        return; /* Each further round would take 10 s. */

    struct check *check = start_held(GOOD_POD, &held);
    for (int i = 0; i < 3; i++) {
        bad = get(BAD_POD, path);
        assert_int_equal(bad.answer, CHECK_SHORTAGE);
    }
    assert_false(held.is_done);
    check_cancel(check);
    assert_int_equal(prober_pid(NULL, OTHER_GOOD_POD), shared);
}

FACT(a_response_that_crashes_the_prober_is_isolated)
{
    if (SANITIZED)
        SKIP("the sanitizer handles the signal");
    expect_isolation("/raw/FAULT-crash", "the prober was killed by signal 11");
}

FACT(a_response_that_makes_the_prober_spin_is_isolated)
{
    expect_isolation("/raw/FAULT-spin", "the prober computes without responding");
}

FACT(a_response_that_blocks_the_prober_is_isolated)
{
    expect_isolation("/raw/FAULT-hang", "the prober does not respond");
}

FACT(a_prober_that_floods_the_agent_is_replaced)
{
    expect_isolation("/raw/FAULT-flood", "the prober has sent an invalid report");
}

FACT(a_prober_that_announces_a_long_text_is_replaced)
{
    expect_isolation("/raw/FAULT-long", "the prober has sent an invalid report");
}

/* The server responds to the first check only while the prober is blocked, and for longer than the timeout. */
FACT(the_time_of_a_stall_does_not_count_towards_a_timeout)
{
    struct result victim;

    (void)prober_pid(NULL, GOOD_POD);
    (void)start(GOOD_POD, "/after-raw/FAULT-stall", 2500, &victim);
    while (!str_eq(get(GOOD_POD, "/asked/FAULT-stall").text, "1"))
        continue;
    assert_int_equal(get(BAD_POD, "/raw/FAULT-stall").answer, CHECK_GOOD);
    await(&victim);
    assert_string_equal(victim.text, "late");
    assert_int_equal(victim.answer, CHECK_GOOD);
}

FACT(a_prober_that_cannot_start_gives_no_verdict)
{
    checks_set_prober_program(checks, "/nonexistent");
    const struct result result = get(GOOD_POD, "/status/500");

    assert_int_equal(result.answer, CHECK_SHORTAGE);
    assert_true(str_has_prefix(result.text, "the prober cannot start: "));
}

/* The later checks come during the pause before the next restart. */
FACT(every_check_says_why_a_prober_exits_at_its_start)
{
    const char *program = fact_file("prober", "#!/bin/sh\nprintf 'install the seccomp filter' >&2\nexit 1\n");

    assert_int_equal(chmod(program, 0755), 0);
    checks_set_prober_program(checks, program);
    for (int i = 0; i < 5; i++) {
        const struct result result = get(GOOD_POD, "/status/200");

        assert_int_equal(result.answer, CHECK_SHORTAGE);
        assert_string_equal(result.text, "the prober exited with code 1: install the seccomp filter");
    }
}

FACT(checks_that_name_a_host_have_another_prober)
{
    assert_int_not_equal(prober_pid("localhost", GOOD_POD), prober_pid(NULL, GOOD_POD));
    assert_int_equal(prober_pid("localhost", GOOD_POD), prober_pid("127.0.0.1", OTHER_GOOD_POD));
}

static size_t count_entries(int pid, const char *name)
{
    AUTO(free) char *path = xasprintf("/proc/%d/%s", pid, name);
    AUTO(closedir) DIR *directory = opendir(path);
    size_t count = 0;

    assert_non_null(directory);
    for (const struct dirent *entry; (entry = readdir(directory));)
        count += entry->d_name[0] != '.';
    return count;
}

/* These are more connections than fit into one message, and more bytes than fit into the socket. */
FACT(many_large_checks_get_their_own_results)
{
    enum { CHECKS = 100, PADDING = 8000 };
    static struct result results[CHECKS];

    for (int i = 0; i < CHECKS; i++) {
        AUTO(free) char *path = xasprintf("/%d/%0*d", i, i < CHECKS / 2 ? 1 : PADDING, 0);

        (void)start(GOOD_POD, path, PATIENT_MS, &results[i]);
    }
    for (int i = 0; i < CHECKS; i++) {
        AUTO(free) char *prefix = xasprintf("/%d/0", i);

        await(&results[i]);
        assert_int_equal(results[i].answer, CHECK_GOOD);
        assert_true(str_has_prefix(results[i].text, prefix));
    }
}

FACT(a_cancelled_check_leaves_no_connection_in_the_prober)
{
    struct result held;

    if (geteuid() != 0)
        SKIP("needs root");
    const int pid = prober_pid(NULL, GOOD_POD);
    const size_t idle = count_entries(pid, "fd");
    struct check *check = start_held(GOOD_POD, &held);

    assert_int_equal(count_entries(pid, "fd"), idle + 1);
    check_cancel(check);
    (void)prober_pid(NULL, GOOD_POD);
    assert_int_equal(count_entries(pid, "fd"), idle);
}

FACT(a_prober_that_is_taken_over_reaches_no_file_program_process_or_socket)
{
    if (SANITIZED)
        SKIP("a build with sanitizers has no seccomp filter");
    const char *key = fact_file("node.key", "secret");
    assert_int_equal(chmod(key, 0644), 0);
    assert_int_equal(chmod(fact_folder(), 0755), 0);
    AUTO(free) char *path = xasprintf("/raw/FAULT-escape:%d:%s", port[HTTP], key);

    const struct result result = get(BAD_POD, path);
    assert_int_equal(result.answer, CHECK_GOOD);
    assert_string_equal(result.text, "");
}

FACT(the_prober_has_no_privileges_and_no_files)
{
    static const char *const lines[] = {
        "\nUid:\t65534\t65534\t65534\t65534\n",
        "\nGid:\t65534\t65534\t65534\t65534\n",
        "\nCapPrm:\t0000000000000000\n",
        "\nCapBnd:\t0000000000000000\n",
        "\nNoNewPrivs:\t1\n",
    };
    AUTO(buf_done) struct buf status = BUF_INIT(64 * KIB);

    if (geteuid() != 0)
        SKIP("needs root");
    const int pid = prober_pid(NULL, GOOD_POD);
    AUTO(free) char *path = xasprintf("/proc/%d/status", pid);
    assert_int_equal(file_read(AT_FDCWD, path, &status, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_non_null(strstr(buf_str(&status), lines[i]));
    assert_int_equal(count_entries(pid, "root"), 0);
}
