/* SPDX-License-Identifier: Apache-2.0 */
#include "play.h"

#include "base/cleanup.h"
#include "decide/action.h"
#include "decide/reasons.h"
#include "fact.h"
#include "k8s/pod.h"

static void check_reported(int fd, const char *expected)
{
    char text[256] = "";
    (void)fflush(stderr);
    assert_true(pread(fd, text, sizeof(text) - 1, 0) >= 0);
    assert_string_equal(text, expected);
}

FACT(first_failures_of_a_probe_are_not_reported)
{
    const struct k8s_pod pod = { .metadata = { .name = "web", .uid = "u" } };
    const struct pod_event failed = { .reason_id = REASON_PROBE_FAILED,
                                      .container = "c",
                                      .message = "connection refused" };
    struct reporter reporter = { .failure = NULL };
    AUTO(fclose) FILE *reported = tmpfile();
    int stderr_fd = dup(STDERR_FILENO);
    assert_true(reported && dup2(fileno(reported), STDERR_FILENO) >= 0);
    for (int i = 0; i < 2; i++)
        assert_false(report_event(&reporter, &pod, &failed));
    check_reported(fileno(reported), "");
    for (int i = 0; i < 2; i++)
        assert_false(report_event(&reporter, &pod, &failed));
    check_reported(fileno(reported), "web/c: Unhealthy: connection refused\n");
    assert_true(dup2(stderr_fd, STDERR_FILENO) >= 0);
    (void)close(stderr_fd);
    reporter_done(&reporter);
}
