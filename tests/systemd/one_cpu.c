/* SPDX-License-Identifier: Apache-2.0 */
/*
 * one_cpu.c - a library that is preloaded into a User-Mode Linux kernel with one CPU.
 *
 * The kernel blocks SIGRTMIN, its interrupt between CPUs, whenever it disables interrupts. Those system calls take
 * about half of its time, and without a second CPU nothing sends that signal.
 */
#include <errno.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>

int sigprocmask(int how, const sigset_t *set, sigset_t *oset)
{
    const uint64_t interrupt = UINT64_C(1) << (SIGRTMIN - 1);

    if (set && !oset && how != SIG_SETMASK && memcmp(set, &interrupt, sizeof(interrupt)) == 0)
        return 0;
    const int r = pthread_sigmask(how, set, oset);
    if (r != 0)
        errno = r;
    return r != 0 ? -1 : 0;
}
