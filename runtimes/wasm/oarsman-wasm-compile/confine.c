/* SPDX-License-Identifier: Apache-2.0 */
#include "confine.h"

#include <signal.h>
#include <sys/prctl.h>

#include "base/confine.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"

int compile_confine(uint64_t memory_max_bytes, int keep_fd, struct err *err)
{
    const struct confine_limit limits[] = {
        { RLIMIT_NOFILE, 64 },
        { RLIMIT_FSIZE, LIMIT_WASM_ARTIFACT_BYTES },
        { RLIMIT_DATA, memory_max_bytes ? memory_max_bytes : RLIM_INFINITY },
    };
    const struct confine_rule name_thread = CONFINE_IF_EQUAL("prctl", 0, PR_SET_NAME);
    const struct confine_profile profile = {
        .fds = &keep_fd,
        .fds_len = 1,
        .limits = limits,
        .limits_len = ARRAY_LEN(limits),
        .oom_score_adj = 1000, /* The kernel ends this process first when the machine runs out of memory. */
        .calls = "fstat fstat64 lseek _llseek membarrier set_tid_address sched_getaffinity sigaltstack "
                 "clock_nanosleep clock_nanosleep_time64",
        .rules = &name_thread,
        .rules_len = 1,
        .has_threads = true,
    };

    (void)signal(SIGXFSZ, SIG_IGN); /* too large a file is an error of write() */
    if (confine_self(&profile, err) < 0)
        return err_wrap(err, "confining the compiler");
    return 0;
}
