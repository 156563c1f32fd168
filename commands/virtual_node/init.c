/* SPDX-License-Identifier: Apache-2.0 */
#include "init.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/log.h"
#include "config/config.h"
#include "container.h"
#include "daemon/daemon.h"

#undef fork /* PID 1 has no threads, and the agent inherits its configuration and shares its memory. */

enum {
    RESTART_FIRST_MS = 100,
    RESTART_MAX_MS = 10000,
    STABLE_MS = 60000,
    STOP_ATTEMPTS = 3,
    EXIT_START_FAILED = 1,
    MAINTENANCE_S = 10,
};

int64_t init_after_agent_exit(struct init_state *state, int exit_code, int64_t ran_ms)
{
    if (exit_code == EXIT_START_FAILED && !state->may_have_pods) /* The pod's status then shows the error. */
        return INIT_FAIL;
    state->may_have_pods = true;
    if (state->is_stopping && exit_code == 0)
        return INIT_SUCCEED;
    if (state->is_stopping)
        return ++state->stop_attempts < STOP_ATTEMPTS ? 0 : INIT_FAIL;
    if (ran_ms >= STABLE_MS)
        state->quick_exits = 0;
    return backoff_delay_ms(RESTART_FIRST_MS, RESTART_MAX_MS, state->quick_exits++);
}

static sigset_t init_signals(bool with_children)
{
    sigset_t signals;

    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    if (with_children)
        (void)sigaddset(&signals, SIGCHLD);
    return signals;
}

void init_block_signals(void)
{
    const sigset_t signals = init_signals(true);

    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
}

static _Noreturn void become_agent(const struct config *config)
{
    const sigset_t signals = init_signals(false);
    struct err err = ERR_INIT;

    (void)sigprocmask(SIG_SETMASK, &signals, NULL);
    (void)daemon_run(config, &err); /* It returns only if the start fails. */
    log_error("init", "the agent cannot start", "error=" LOG_Q, LOG_QUOTE(err.msg));
    _exit(EXIT_START_FAILED);
}

/* Returns the agent's exit code, or 128 plus its signal. */
static int run_one_agent(const struct config *config, struct init_state *state)
{
    const sigset_t signals = init_signals(true);
    const pid_t agent = fork();
    bool has_signalled = false;
    int status;

    if (agent == 0)
        become_agent(config);
    if (agent < 0) {
        log_error("init", "cannot create the agent's process", "error=" LOG_Q, LOG_QUOTE(strerror(errno)));
        return EXIT_START_FAILED;
    }
    for (;;) {
        if (state->is_stopping && !has_signalled) {
            has_signalled = true;
            (void)kill(agent, SIGTERM);
        }
        for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
            if (pid == agent)
                return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        outer_container_maintain();
        const int signum = sigtimedwait(&signals, NULL, &(struct timespec){ .tv_sec = MAINTENANCE_S });
        if (signum == SIGTERM || signum == SIGINT)
            state->is_stopping = true;
    }
}

int init_supervise_agent(const struct config *config, struct err *err)
{
    const sigset_t stop_signals = init_signals(false);
    AUTO(free) char *score = xasprintf("%lld", (long long)config->oom_score_adj);
    struct init_state state = { .is_stopping = false };

    (void)file_write_value(AT_FDCWD, "/proc/self/oom_score_adj", score, NULL); /* The agent reports a failure. */
    for (;;) {
        const int64_t started_ms = clock_boot_ms();
        const int code = run_one_agent(config, &state);
        const int64_t delay_ms = init_after_agent_exit(&state, code, clock_boot_ms() - started_ms);

        if (delay_ms == INIT_SUCCEED)
            return 0;
        if (delay_ms == INIT_FAIL)
            return err_set(err, -EIO, "the agent has failed with exit code %d", code);
        log_warn("init", "the agent has exited, restarting", "code=%d delay_ms=%lld", code, (long long)delay_ms);
        const struct timespec delay = { .tv_sec = delay_ms / 1000, .tv_nsec = delay_ms % 1000 * NS_PER_MS };
        if (sigtimedwait(&stop_signals, NULL, &delay) > 0)
            state.is_stopping = true;
    }
}
