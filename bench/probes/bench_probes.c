/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What probes cost the agent and its prober: PODS pods with three probes each, every second, for SECONDS, against a
 * server on loopback in a process of its own. CPU time counts, not the clock, so that a busy machine may measure, too.
 *
 *   bench_probes [PODS [SECONDS]]
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/object.h"
#include "probe/probes.h"
#include "prober/prober.h"

#undef fork /* the server is not to count, and there is no loop yet */

enum { CONTAINERS = 3 };

static const char *const kinds[] = { "httpGet", "tcpSocket" };

struct bench {
    struct loop *loop;
    struct loop_timer end;
    struct pod_cluster cluster;
    size_t passed, failed, events; /* verdicts; single bad answers */
};

/* ---- who answers ---- */

static int listen_here(struct sockaddr_in *ret_at)
{
    socklen_t len = sizeof(*ret_at);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    *ret_at = (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    if (fd < 0 || bind(fd, (struct sockaddr *)ret_at, len) < 0 || listen(fd, 4096) < 0 ||
        getsockname(fd, (struct sockaddr *)ret_at, &len) < 0) {
        perror("listen");
        exit(1);
    }
    return fd;
}

static void serve(int listener)
{
    static const char answer[] = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok";
    char question[4096];

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    for (;;) {
        int fd = accept(listener, NULL, NULL);
        if (read(fd, question, sizeof(question)) > 0 && write(fd, answer, strlen(answer)) < 0)
            perror("write");
        (void)close(fd);
    }
}

/* ---- who asks ---- */

static void on_event(struct pod_cluster *c, const struct k8s_pod *pod, const struct pod_event *event)
{
    (void)pod, (void)event; /* of an answer that came late or not at all */
    container_of(c, struct bench, cluster)->events++;
}

static void on_verdict(void *user, const char *uid, const char *container, uint32_t attempt, enum probe_kind kind,
                       enum probe_verdict verdict)
{
    struct bench *b = user;

    (void)uid, (void)container, (void)attempt, (void)kind;
    *(verdict == PROBE_PASSED ? &b->passed : &b->failed) += 1;
}

static void probe_pod(struct probes *probes, size_t number, const char *how, int port)
{
    AUTO(free)
    char *probe = xasprintf("\"readinessProbe\":{\"%s\":{\"port\":%d},\"periodSeconds\":1}", how, port);
    AUTO(free)
    char *text =
        xasprintf("{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"uid\":\"%zu\"},\"spec\":{\"containers\":["
                  "{\"name\":\"a\",%s},{\"name\":\"b\",%s},{\"name\":\"c\",%s}]}}",
                  number, probe, probe, probe);
    struct k8s_object *object = NULL;
    struct probe_target targets[CONTAINERS];

    if (k8s_decode(&k8s_pod_type, text, strlen(text), &object, NULL) < 0)
        abort();
    for (size_t i = 0; i < CONTAINERS; i++) {
        const struct k8s_container *c = &K8S_OBJECT_AS(object, k8s_pod)->spec.containers.items[i];
        targets[i] = (struct probe_target){ .spec = c,
                                            .probe = c->readiness_probe,
                                            .kind = PROBE_READINESS,
                                            .id = "id",
                                            .address = "127.0.0.1",
                                            .started_boot_ns = clock_boot_ns() };
    }
    probes_set(probes, object, targets, CONTAINERS);
    k8s_object_unref(object);
}

static double used_s(const struct timeval *t)
{
    return (double)t->tv_sec + (double)t->tv_usec / 1e6;
}

/* The prober counts once it has been reaped. */
static struct rusage usage_with_children(void)
{
    struct rusage own, children;

    (void)getrusage(RUSAGE_SELF, &own);
    (void)getrusage(RUSAGE_CHILDREN, &children);
    timeradd(&own.ru_utime, &children.ru_utime, &own.ru_utime);
    timeradd(&own.ru_stime, &children.ru_stime, &own.ru_stime);
    return own;
}

static void on_end(struct loop_timer *t)
{
    loop_stop(container_of(t, struct bench, end)->loop);
}

static void measure(const char *how, size_t pods, size_t seconds, int port)
{
    static const struct pod_cluster_ops cluster_ops = { .event = on_event };
    struct bench b = { .cluster = { &cluster_ops } };
    struct rusage before, after;

    if (loop_new(&b.loop, NULL) < 0)
        abort();
    struct checks *checks = checks_new(b.loop, NULL);
    struct probes *probes = probes_new(b.loop, checks, &b.cluster);
    probes_listen(probes, on_verdict, &b);
    before = usage_with_children();
    for (size_t i = 0; i < pods; i++)
        probe_pod(probes, i, how, port);
    loop_timer_init(&b.end, b.loop, "end", on_end);
    loop_timer_start(&b.end, (int64_t)seconds * 1000);
    loop_run(b.loop);
    probes_free(probes);
    checks_free(checks);
    while (loop_once(b.loop, 1000))
        ;
    loop_free(b.loop);
    after = usage_with_children();
    double user = used_s(&after.ru_utime) - used_s(&before.ru_utime),
           kernel = used_s(&after.ru_stime) - used_s(&before.ru_stime), probed = (double)(pods * CONTAINERS * seconds);
    (void)printf(
        "%-10s %6.2f %% of a core   %5.1f us a probe: %5.1f own, %5.1f the kernel's   %zu of %zu passed, %zu failed, %zu bad answers\n",
        how, (user + kernel) / (double)seconds * 100, (user + kernel) / probed * 1e6, user / probed * 1e6,
        kernel / probed * 1e6, b.passed, pods * CONTAINERS, b.failed, b.events);
}

int main(int argc, char **argv)
{
    uint64_t pods = 100, seconds = 10;
    struct sockaddr_in at;

    if (str_eq(argv[0], PROBER_NAME))
        return prober_main();
    int listener = listen_here(&at);
    if ((argc > 1 && str_to_u64(argv[1], 10000, &pods) < 0) || (argc > 2 && str_to_u64(argv[2], 3600, &seconds) < 0) ||
        !pods || !seconds) {
        (void)fprintf(stderr, "usage: %s [PODS [SECONDS]]\n", argv[0]);
        return 2;
    }
    if (fork() == 0)
        serve(listener);
    (void)close(listener);
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        measure(kinds[i], pods, seconds, ntohs(at.sin_port));
    return 0;
}
