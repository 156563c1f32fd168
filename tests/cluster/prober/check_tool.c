/* SPDX-License-Identifier: Apache-2.0 */
/* check_tool probe|hook TIMEOUT_MS JSON - runs one httpGet action against 127.0.0.1, and prints "RESULT: MESSAGE". */
#include <stdio.h>

#include "base/arena.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/loop.h"
#include "base/str.h"
#include "probe/check.h"
#include "prober/prober.h"

static void on_done(void *user, enum check_answer result, const char *message)
{
    static const char *const names[] = {
        [CHECK_GOOD] = "success",  [CHECK_WARNING] = "warning", [CHECK_BAD] = "failure",
        [CHECK_BROKEN] = "broken", [CHECK_UNKNOWN] = "unknown", [CHECK_SHORTAGE] = "shortage",
    };

    (void)printf("%s: %s", names[result], message);
    loop_stop(user);
}

int main(int argc, char **argv)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    AUTO(loop_free) struct loop *loop = NULL;
    const struct k8s_container container = { .name = "c" };
    struct k8s_http_get_action action;
    struct check_question question = { .http_get = &action, .container = &container, .address = "127.0.0.1" };

    if (str_eq(argv[0], PROBER_NAME))
        return prober_main();
    if (argc != 4 || str_to_i64(argv[2], 0, INT32_MAX, &question.timeout_ms) < 0 ||
        json_decode(&k8s_http_get_action_type, argv[3], strlen(argv[3]), NULL, arena, &action, NULL) < 0) {
        (void)fputs("usage: check_tool probe|hook TIMEOUT_MS JSON\n", stderr);
        return 2;
    }
    if (loop_new(&loop, NULL) < 0)
        return 1;
    AUTO(checks_free) struct checks *checks = checks_new(loop, NULL);
    question.hook = str_eq(argv[1], "hook");
    (void)check_start(checks, &question, on_done, loop);
    loop_run(loop);
    return 0;
}
