/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a container costs, step by step: bench_oci [SAMPLES [RUNTIME...]], for one runtime after the other. Each step is
 * a call of the contract as the agent makes it, on an otherwise idle loop. The container is busybox on overlayfs, in a
 * pod's namespaces, with its control groups; once as pods are by default, once with the default seccomp profile.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "world.h"

enum { SAMPLES_MAX = 500, RUNNING = 50 };
enum step { POD, CREATE, START, EXIT, REMOVE, REMOVE_POD, STEP_NR, FIRST_LINE = STEP_NR, FIGURE_NR };
static const char *const names[FIGURE_NR] = { "sandbox create",      "container create", "container start",
                                              "start -> exit told",  "container remove", "sandbox remove",
                                              "create -> first line" };

static int compare(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

static void print(const char *name, int64_t *ns, size_t len)
{
    qsort(ns, len, sizeof(*ns), compare);
    (void)printf("  %-34s median %7.2f ms  p90 %7.2f  min %7.2f  (%zu samples)\n", name, (double)ns[len / 2] / 1e6,
                 (double)ns[len * 9 / 10] / 1e6, (double)ns[0] / 1e6, len);
}

static struct answer must(struct answer a, const char *what)
{
    if (a.code < 0) {
        (void)fprintf(stderr, "%s: %s\n", what, a.message);
        exit(1);
    }
    return a;
}

/* The next number in a text, which is left behind it; 0: there is none. */
static int64_t next_number(const char **at)
{
    const char *begin = *at + strcspn(*at, "0123456789");
    AUTO(free) char *digits = xstrndup(begin, strspn(begin, "0123456789"));
    int64_t n = 0;

    *at = begin + strlen(digits);
    (void)str_to_i64(digits + strspn(digits, "0"), 0, INT64_MAX, &n);
    return n;
}

/* The time that the supervisor has written in front of it. */
static int64_t first_line_wall_ns(const char *log_path)
{
    AUTO(free) char *text = world_read(log_path);
    struct tm tm = { 0 };
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S.", &tm);
    int64_t ns = rest ? next_number(&rest) : 0;

    if (!rest || !strptime(rest, "%z", &tm)) {
        (void)fprintf(stderr, "%s: no line\n", log_path);
        exit(1);
    }
    int64_t east_s = tm.tm_gmtoff;
    return (timegm(&tm) - east_s) * NS_PER_S + ns;
}

/* What all cores together have spent on anything but idling. */
static int64_t machine_cpu_ns(void)
{
    AUTO(free) char *text = world_read("/proc/stat");
    const char *at = text;
    int64_t ticks = 0;

    for (int i = 0; i < 7; i++) { /* user nice system idle iowait irq softirq */
        int64_t n = next_number(&at);
        ticks += i == 3 || i == 4 ? 0 : n;
    }
    return ticks * (NS_PER_S / sysconf(_SC_CLK_TCK));
}

/* Roots, groups and records: much the same for every runtime. */
static int64_t own_cpu_ns(void)
{
    return (int64_t)clock() * (NS_PER_S / CLOCKS_PER_SEC);
}

/* One container in the pod of this id; NULL: in one of its own. */
static void one(struct world *w, const char *pod_id, enum rt_seccomp seccomp, int64_t ret_ns[FIGURE_NR])
{
    static unsigned count;
    AUTO(free) char *uid = xasprintf("bench%u", count++);
    struct rt_sandbox_config pod = world_pod(w, uid);
    struct answer p = { .code = 0 }, a;
    int64_t t[STEP_NR + 1];

    pod.network = RT_NS_POD;
    t[POD] = clock_wall_ns();
    if (!pod_id)
        p = must(world_make_pod(w, &pod), "pod");
    struct rt_container_config c = world_container(w, str_or(pod_id, p.id), uid, COMMAND("echo", "line"));
    c.security.seccomp = seccomp;
    t[CREATE] = clock_wall_ns();
    a = must(world_create(w, &c), "create");
    t[START] = clock_wall_ns();
    (void)must(world_start(w, a.id), "start");
    t[EXIT] = clock_wall_ns();
    while (!world_event(w, RT_EVENT_CONTAINER_EXITED, a.id))
        (void)loop_once(w->loop, -1);
    t[REMOVE] = clock_wall_ns();
    ret_ns[FIRST_LINE] = first_line_wall_ns(a.log_path) - t[CREATE];
    (void)must(world_remove(w, a.id), "remove");
    t[REMOVE_POD] = clock_wall_ns();
    if (!pod_id)
        (void)must(world_remove_pod(w, p.id), "remove pod");
    t[STEP_NR] = clock_wall_ns();
    for (size_t step = 0; step < STEP_NR; step++)
        ret_ns[step] = t[step + 1] - t[step];
    for (; w->events_len > 0; w->events_len--) { /* it keeps only so many */
        free((char *)(uintptr_t)w->events[w->events_len - 1].sandbox_id);
        free((char *)(uintptr_t)w->events[w->events_len - 1].container_id);
    }
}

static void lives(struct world *w, size_t samples)
{
    static int64_t ns[FIGURE_NR][SAMPLES_MAX];
    int64_t figures[FIGURE_NR];

    for (size_t i = 0; i < samples; i++) {
        one(w, NULL, RT_SECCOMP_UNCONFINED, figures);
        for (size_t k = 0; k < FIGURE_NR; k++)
            ns[k][i] = figures[k];
    }
    for (size_t k = 0; k < FIGURE_NR; k++)
        print(names[k], ns[k], samples);
    for (size_t i = 0; i < samples; i++) {
        one(w, NULL, RT_SECCOMP_RUNTIME_DEFAULT, figures);
        ns[FIRST_LINE][i] = figures[FIRST_LINE];
    }
    print("the same with seccomp", ns[FIRST_LINE], samples);

    int64_t all_ns = machine_cpu_ns(), own_ns = own_cpu_ns();
    for (size_t i = 0; i < samples; i++)
        one(w, w->pod_id, RT_SECCOMP_UNCONFINED, figures);
    (void)printf("  %-34s   mean %7.2f ms, of which the agent's part is %.2f\n", "processor time, create to remove",
                 (double)(machine_cpu_ns() - all_ns) / 1e6 / (double)samples,
                 (double)(own_cpu_ns() - own_ns) / 1e6 / (double)samples);
}

static long supervisors_pss_kib(const struct world *w, const char *id)
{
    AUTO(free) char *pid_path = xasprintf("%s/containers/%s/conmon.pid", w->run_dir, id);
    AUTO(free) char *pid = world_read(pid_path);
    AUTO(free) char *path = xasprintf("/proc/%s/smaps_rollup", pid);
    AUTO(free) char *text = world_read(path);
    const char *line = strstr(text, "\nPss:");

    return line ? (long)next_number(&line) : 0;
}

/* With many that run: a command in one, the memory of their supervisors, and how soon a successor finds them. */
static void running(struct world *w, size_t samples)
{
    static struct answer all[RUNNING];
    static int64_t ns[SAMPLES_MAX];
    const struct rt_strings command = { COMMAND("true") };
    const size_t successors = 5;
    long kib = 0;

    for (size_t i = 0; i < RUNNING; i++) {
        AUTO(free) char *name = xasprintf("runs%zu", i);
        struct rt_container_config c = world_container(w, w->pod_id, name, COMMAND("sleep", "1000"));

        c.security.seccomp = RT_SECCOMP_UNCONFINED;
        all[i] = must(world_create(w, &c), "create");
        (void)must(world_start(w, all[i].id), "start");
    }
    for (size_t i = 0; i < samples; i++) {
        struct answer a;
        const struct rt_call call = world_call(&a, world_on_nothing);

        ns[i] = clock_boot_ns();
        (void)w->rt->containers->ops->exec_sync(w->rt->containers, all[0].id, &command, &call);
        world_wait(w, &a);
        ns[i] = clock_boot_ns() - ns[i];
        (void)must(a, "exec");
    }
    print("exec of true, until its end", ns, samples);
    for (size_t i = 0; i < RUNNING; i++)
        kib += supervisors_pss_kib(w, all[i].id);
    (void)printf("  %-34s   mean %7ld KiB\n", "a supervisor of 50, PSS", kib / RUNNING);
    for (size_t i = 0; i < successors; i++) {
        world_close(w);
        ns[i] = clock_boot_ns();
        world_open(w);
        ns[i] = clock_boot_ns() - ns[i];
    }
    print("50 containers adopted", ns, successors);
}

int main(int argc, char **argv)
{
    static const char *const usual[] = { RT_OCI_OWN_HANDLER, "crun", "runc", NULL };
    int64_t samples = 100;

    world_need();
    if (argc > 1 && str_to_i64(argv[1], 1, SAMPLES_MAX, &samples) < 0) {
        (void)fprintf(stderr, "usage: bench_oci [SAMPLES [RUNTIME...]], with at most %d samples\n", SAMPLES_MAX);
        return 2;
    }
    for (const char *const *runtime = argc > 2 ? (const char *const *)argv + 2 : usual; *runtime; runtime++) {
        struct world w;

        (void)printf("%s\n", *runtime);
        (void)setenv("OARSMAN_TEST_RUNTIME", *runtime, 1);
        world_begin(&w, "bench");
        lives(&w, (size_t)samples);
        running(&w, (size_t)samples);
        world_done(&w);
    }
    return 0;
}
