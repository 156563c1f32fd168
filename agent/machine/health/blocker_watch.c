/* SPDX-License-Identifier: Apache-2.0 */
/* blocker_watch.c - samples the loop with a timer on its thread's CPU time, so an idle agent has no wake-ups for it. */
#include "blocker_watch.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/crash_log.h"
#include "base/err.h"
#include "base/log.h"
#include "base/loop_stats.h"
#include "base/mem.h"
#include "base/subject.h"

#ifndef sigev_notify_thread_id
#define sigev_notify_thread_id _sigev_un._tid /* timer_create(2) names it, but glibc lacks it before 2.41. */
#endif

/* pthread_getcpuclockid() has only the clock that includes system time, such as that for reclaiming memory. */
static clockid_t user_time_clock(pid_t thread_id)
{
    enum { CPUCLOCK_VIRT = 1, CPUCLOCK_PERTHREAD = 4 };

    return (clockid_t)(~(unsigned)thread_id << 3 | CPUCLOCK_PERTHREAD | CPUCLOCK_VIRT);
}

/* Without a new record the next agent would do the same, so this one goes on. */
static void exit_for_quarantine(uint64_t subject)
{
    struct err err = ERR_INIT;

    if (crash_log_add_block(subject, &err) < 0) {
        log_error("health", "a pod blocks the event loop, but cannot be quarantined", "error=" LOG_Q,
                  LOG_QUOTE(err.msg));
        return;
    }
    log_error("health", "a pod blocks the event loop; exiting, so that the next start quarantines it", "subject=%llu",
              (unsigned long long)subject);
    _exit(EXIT_FAILURE);
}

/* Missed periods are not made up for: a virtual machine's pause can look like CPU time. */
static void blocker_watch_on_signal(struct loop_fd *f, int events)
{
    struct blocker_watch *w = container_of(f, struct blocker_watch, signals);
    struct signalfd_siginfo info;

    (void)events;
    if (read(w->signal_fd, &info, sizeof(info)) < 0)
        return;
    const struct loop_sample sample = {
        .callback = loop_callbacks(w->watched_loop),
        .subject = *w->watched_subject,
        .boot_ms = clock_boot_ms(),
    };

    if (blockers_update(&w->blockers, &sample))
        exit_for_quarantine(sample.subject);
}

void blocker_watch_init(struct blocker_watch *w, const struct loop *watched, struct blocker_limits limits)
{
    *w = (struct blocker_watch){
        .watched_loop = watched,
        .watched_subject = subject_variable(),
        .watched_thread = gettid(),
        .blockers.limits = limits,
        .signal_fd = -1,
    };
}

int blocker_watch_start(struct blocker_watch *w, struct loop *loop, struct err *err)
{
    const struct timespec period = { .tv_nsec = BLOCKERS_SAMPLE_MS * NS_PER_MS };
    struct sigevent event = { .sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGVTALRM };
    sigset_t signals;

    loop_fd_init(&w->signals, loop, "blocker watch", blocker_watch_on_signal);
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGVTALRM);
    w->signal_fd = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
    if (w->signal_fd < 0)
        return err_errno(err, errno, "create a signalfd");
    const int r = loop_fd_start(&w->signals, w->signal_fd, LOOP_READ);

    if (r < 0)
        return err_errno(err, -r, "watch a signalfd");
    event.sigev_notify_thread_id = gettid();
    if (timer_create(user_time_clock(w->watched_thread), &event, &w->timer) < 0)
        return err_errno(err, errno, "create a CPU timer");
    w->has_timer = true;
    if (timer_settime(w->timer, 0, &(struct itimerspec){ .it_interval = period, .it_value = period }, NULL) < 0)
        return err_errno(err, errno, "start a CPU timer");
    return 0;
}

void blocker_watch_stop(struct blocker_watch *w)
{
    if (w->has_timer)
        (void)timer_delete(w->timer);
    w->has_timer = false;
    loop_fd_stop(&w->signals);
    cleanup_close(&w->signal_fd);
    blockers_done(&w->blockers);
}
