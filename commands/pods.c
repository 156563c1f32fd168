/* SPDX-License-Identifier: Apache-2.0 */
#include "pods.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "agent_socket.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"
#include "instance/layout.h"
#include "instance/registry.h"
#include "k8s/pod.h"
#include "k8s/time.h"

#define POD_LIST_FIELDS(F) F(objects, k8s_pod, items, "items", 0)
JSON_DEFINE(pod_list, POD_LIST_FIELDS);

bool pod_arguments_parse(struct pod_arguments *a, const struct command *c, int argc, char **argv)
{
    *a = (struct pod_arguments){ .namespace_ = "default" };
    return command_parse(c, argc, argv, a, &a->line);
}

void pod_arguments_done(struct pod_arguments *a)
{
    command_line_done(&a->line);
}

/* ---- pods ---- */

struct machine_search {
    const char *run_dir; /* NULL selects all instances. */
    machine_pod_fn each;
    void *user;
    struct err *err;
    bool served;
    char *orphan_dir; /* the run directory of a killed agent or play process that left pods, or NULL */
};

/* A process that is starting or exiting does not listen on its socket, which is not an error. */
static int list_instance_pods(void *user, const struct instance_info *instance)
{
    struct machine_search *s = user;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_SERVER_PODS_BYTES);
    AUTO(free) char *socket = xasprintf("%s/oarsman.sock", instance->config.run_dir);
    AUTO(free) char *wanted = path_clean(str_or(s->run_dir, instance->config.run_dir));
    AUTO(free) char *run_dir = path_clean(instance->config.run_dir);

    if (!str_eq(wanted, run_dir))
        return 0;
    if (!instance->alive) {
        if (!s->orphan_dir && instance_has_pods(&instance->config))
            s->orphan_dir = xstrdup(instance->config.run_dir);
        return 0;
    }
    int r = agent_socket_get(socket, "/pods", &text, s->err);
    if (r == -ETIMEDOUT) { /* The process may be suspended, for example with Ctrl-Z. */
        (void)fprintf(stderr, "oarsman: process %lld does not respond: %s\n", (long long)instance->pid, run_dir);
        return 0;
    }
    if (r < 0)
        return r == -ENOENT || r == -ECONNREFUSED ? 0 : r;
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_SERVER_PODS_BYTES);
    const struct json_decode_opts opts = { .max_bytes = LIMIT_SERVER_PODS_BYTES };
    struct pod_list list;
    if (json_decode(&pod_list_type, buf_str(&text), text.len, &opts, arena, &list, s->err) < 0)
        return s->err->code;
    s->served = true;
    for (size_t i = 0; i < list.items.len; i++)
        if (!s->each(s->user, socket, &list.items.items[i]))
            return 1;
    return 0;
}

int machine_pods_each(const char *run_dir, machine_pod_fn each, void *user, struct err *err)
{
    struct machine_search search = { .run_dir = run_dir, .each = each, .user = user, .err = err };
    int r = geteuid() == 0 ? instances_each(INSTANCE_REGISTRY, list_instance_pods, &search, err)
                           : err_set(err, -EPERM, "must be run as root");

    AUTO(free) char *orphan_dir = search.orphan_dir;

    if (r < 0 || search.served)
        return r < 0 ? r : 0;
    const char *location = run_dir ? "in " : "on this machine";
    if (orphan_dir)
        return err_set(err, -ENOENT,
                       "no agent or play process is running %s%s; one that was killed has left pods in %s: "
                       "oarsman reset removes them",
                       location, str_or(run_dir, ""), orphan_dir);
    return err_set(err, -ENOENT, "no agent or play process is running %s%s", location, str_or(run_dir, ""));
}

/* ---- one pod ---- */

struct pod_search {
    const struct pod_arguments *arguments;
    struct pod_location *location;
    char *other; /* the socket that serves another pod of this name, or NULL */
};

void pod_location_done(struct pod_location *p)
{
    free(p->socket);
    free(p->container);
}

static bool pod_search_each(void *user, const char *socket, const struct k8s_pod *pod)
{
    struct pod_search *s = user;
    const struct pod_arguments *a = s->arguments;
    const char *default_container = json_map_get(&pod->metadata.annotations, "kubectl.kubernetes.io/default-container");

    if (!str_eq(pod->metadata.name, a->line.names[0]) || !str_eq(pod->metadata.namespace, a->namespace_))
        return true;
    if (s->location->socket) {
        s->other = xstrdup(socket);
        return false;
    }
    if (!default_container && pod->spec.containers.len)
        default_container = pod->spec.containers.items[0].name;
    s->location->socket = xstrdup(socket);
    s->location->container = xstrdup(str_or(a->container, default_container));
    return true;
}

int pod_location_find(const struct pod_arguments *a, struct pod_location *ret, struct err *err)
{
    struct pod_search search = { .arguments = a, .location = ret };
    int r = machine_pods_each(a->run_dir, pod_search_each, &search, err);

    AUTO(free) char *other = search.other;

    if (r == 0 && other)
        return err_set(err, -EEXIST, "there are two pods \"%s\": choose one with --run-dir=%.*s or --run-dir=%.*s",
                       a->line.names[0], (int)(strrchr(ret->socket, '/') - ret->socket), ret->socket,
                       (int)(strrchr(other, '/') - other), other);
    if (r == 0 && !ret->socket)
        r = err_set(err, -ENOENT, "there is no pod \"%s\" in namespace \"%s\" on this machine", a->line.names[0],
                    a->namespace_);
    return r;
}

/* ---- sleep ---- */

void pod_sleeps_done(struct pod_sleeps *s)
{
    free(s->socket);
    strv_free(s->lines);
}

const char *pod_sleeps_find(struct pod_sleeps *s, const char *socket, const struct k8s_pod *pod)
{
    AUTO(free) char *prefix = xasprintf("%s ", str_or(pod->metadata.uid, ""));

    if (!str_eq(s->socket, socket)) {
        AUTO(buf_done) struct buf page = BUF_INIT(LIMIT_SERVER_PODS_BYTES);

        if (agent_socket_get(socket, "/sleeps", &page, NULL) < 0) /* The process may have exited by now. */
            buf_clear(&page);
        pod_sleeps_done(s);
        *s = (struct pod_sleeps){ xstrdup(socket), strv_split(buf_str(&page), '\n') };
    }
    for (char **line = s->lines; *line; line++)
        if (str_has_prefix(*line, prefix))
            return *line + strlen(prefix);
    return NULL;
}

/* ---- oarsman ps ---- */

struct ps_listing {
    bool has_heading;
    struct pod_sleeps sleeps;
};

static void put_heading(void)
{
    (void)printf("%-16s %-32s %-20s %-12s %-24s %-8s %-16s %s\n", "NAMESPACE", "POD", "CONTAINER", "PHASE", "STATE",
                 "RESTARTS", "IP", "AGE");
}

static const char *container_state_column(const struct k8s_container_status *c, const char *sleep_line)
{
    if (c->state.running && str_has_prefix(sleep_line, "Frozen "))
        return "Sleeping:Frozen";
    if (c->state.running && str_has_prefix(sleep_line, "Reclaimed "))
        return "Sleeping:Reclaimed";
    if (c->state.running)
        return "Running";
    if (c->state.terminated)
        return str_or(c->state.terminated->reason, "Terminated");
    if (c->state.waiting)
        return str_or(c->state.waiting->reason, "Waiting");
    return "Waiting";
}

static void put_containers(const struct k8s_pod *pod, const struct k8s_container_status *statuses, size_t len,
                           const char *sleep_line)
{
    const struct k8s_pod_status *status = &pod->status;
    int64_t now_ns = clock_wall_ns(), start_ns = status->start_time.has ? status->start_time.unix_ns : now_ns;
    /* The clock may have been set back. */
    long long age_s = now_ns > start_ns ? elapsed_ns_between(start_ns, now_ns) / NS_PER_S : 0;
    long long age = age_s;
    const char *unit = "s";

    if (age_s >= 7200) {
        age = age_s / 3600;
        unit = "h";
    } else if (age_s >= 120) {
        age = age_s / 60;
        unit = "m";
    }
    for (size_t i = 0; i < len; i++) {
        const struct k8s_container_status *c = &statuses[i];

        (void)printf("%-16s %-32s %-20s %-12s %-24s %-8d %-16s %lld%s\n", pod->metadata.namespace, pod->metadata.name,
                     c->name, str_or(status->phase, "Pending"), container_state_column(c, sleep_line), c->restart_count,
                     str_or(status->pod_ip, "-"), age, unit);
    }
}

static bool ps_each(void *user, const char *socket, const struct k8s_pod *pod)
{
    struct ps_listing *listing = user;
    const char *sleep_line = str_or(pod_sleeps_find(&listing->sleeps, socket, pod), "");

    if (!listing->has_heading)
        put_heading();
    listing->has_heading = true;
    put_containers(pod, pod->status.init_container_statuses.items, pod->status.init_container_statuses.len, sleep_line);
    put_containers(pod, pod->status.container_statuses.items, pod->status.container_statuses.len, sleep_line);
    return true;
}

static int run_ps(int argc, char **argv)
{
    AUTO(pod_arguments_done) struct pod_arguments a = { 0 };
    struct err err = ERR_INIT;
    struct ps_listing listing = { .has_heading = false };

    if (!pod_arguments_parse(&a, &command_ps, argc, argv))
        return a.line.code;
    if (a.line.names[0])
        return command_fail("ps", "expected %s", command_ps.arguments);
    if (a.list_deleted)
        return deleted_pods_print(a.run_dir, &err) < 0 ? command_fail("ps", "%s", err.msg) : 0;
    const int r = machine_pods_each(a.run_dir, ps_each, &listing, &err);
    pod_sleeps_done(&listing.sleeps);
    if (r < 0)
        return command_fail("ps", "%s", err.msg);
    if (!listing.has_heading)
        put_heading();
    return 0;
}

static const struct command_option ps_options[] = {
    POD_OPTION('\0', "deleted", NULL, list_deleted, "list the deleted pods whose logs are kept"),
    POD_OPTION_RUN_DIR,
    { .word = NULL },
};
static const char *const ps_examples[] = { "oarsman ps", "oarsman ps | grep CrashLoopBackOff", NULL };

const struct command command_ps = {
    .name = "ps",
    .arguments = "[--deleted] [--run-dir DIR]",
    .summary = "list the pods on this machine",
    .about = "Lists the pods of the agent and of all play processes, with one line for each container, in start order.",
    .examples = ps_examples,
    .options = ps_options,
    .run = run_ps,
};

/* ---- oarsman logs ---- */

enum { LOG_CHUNK_BYTES = 64 * 1024 };

/* since is a timestamp, or "" for the whole log. */
static int print_container_log(const struct pod_arguments *a, const char *since, struct err *err)
{
    AUTO(pod_location_done) struct pod_location location = { NULL, NULL };
    AUTO(close) int fd = -1;
    char data[LOG_CHUNK_BYTES];
    ssize_t n;

    if (pod_location_find(a, &location, err) < 0) {
        const struct err missing = *err;
        const int r = missing.code == -ENOENT ? deleted_pod_print_log(a, 1, since, err) : missing.code;

        return r == DELETED_POD_NOT_FOUND ? err_set(err, missing.code, "%s", missing.msg) : r;
    }
    const char *follow = a->follow ? "true" : "false";
    const char *timestamps = a->timestamps ? "true" : "false";
    AUTO(free) char *tail = a->tail ? xasprintf("&tailLines=%s", a->tail) : NULL;
    AUTO(free) char *limit = a->limit ? xasprintf("&limitBytes=%s", a->limit) : NULL;
    AUTO(free) char *since_time = *since ? xasprintf("&sinceTime=%s", since) : NULL;
    AUTO(free)
    char *head = xasprintf("GET /containerLogs/%s/%s/%s?follow=%s&previous=%s&timestamps=%s%s%s%s HTTP/1.0\r\n\r\n",
                           a->namespace_, a->line.names[0], location.container, follow, str_or(a->previous, "false"),
                           timestamps, str_or(tail, ""), str_or(limit, ""), str_or(since_time, ""));
    int status = agent_socket_ask(location.socket, head, 0, &fd, err);
    if (status != 200)
        return status < 0 ? status : agent_socket_refused(fd, status, err);
    while ((n = read(fd, data, sizeof(data))) > 0)
        if (file_write_all(STDOUT_FILENO, data, (size_t)n, err) < 0)
            return err->code;
    return 0;
}

static int run_logs(int argc, char **argv)
{
    AUTO(pod_arguments_done) struct pod_arguments a = { 0 };
    char since[K8S_TIME_TEXT_BYTES] = "";
    struct err err = ERR_INIT;
    uint64_t number;
    int64_t ns;

    if (!pod_arguments_parse(&a, &command_logs, argc, argv))
        return a.line.code;
    if (!a.line.names[0] || a.line.names[1])
        return command_fail("logs", "expected %s", command_logs.arguments);
    if (a.tail && str_to_u64(a.tail, INT64_MAX, &number) < 0)
        return command_fail("logs", "--tail: expected a number of lines, got \"%s\"", a.tail);
    if (a.previous && (str_to_u64(a.previous, UINT32_MAX, &number) < 0 || !number))
        return command_fail("logs", "--previous: expected a number of runs, got \"%s\"", a.previous);
    if (a.limit && (str_to_u64(a.limit, INT64_MAX, &number) < 0 || !number))
        return command_fail("logs", "--limit-bytes: expected a number of bytes, got \"%s\"", a.limit);
    if (a.since) {
        if (duration_parse(a.since, &ns) < 0 || ns < 0)
            return command_fail("logs", "--since: expected a duration such as 5m, got \"%s\"", a.since);
        (void)k8s_time_print(clock_wall_ns() - ns, 9, since);
    }
    if (a.deleted && (str_to_u64(a.deleted, UINT32_MAX, &number) < 0 || !number))
        return command_fail("logs", "--deleted: expected a number from 1, got \"%s\"", a.deleted);
    const int r = a.deleted ? deleted_pod_print_log(&a, number, since, &err) : print_container_log(&a, since, &err);

    if (r == DELETED_POD_NOT_FOUND)
        return command_fail("logs",
                            "no logs of such a deleted pod \"%s\" in namespace \"%s\" are kept; see "
                            "oarsman ps --deleted and the setting deletedLogsMaxAge",
                            a.line.names[0], a.namespace_);
    return r < 0 ? command_fail("logs", "%s", err.msg) : 0;
}

static const struct command_option logs_options[] = {
    POD_OPTION('f', "follow", NULL, follow, "keep printing new lines"),
    POD_OPTION('p', "previous", "[=N]", previous, "print the log of the previous run, or from N runs ago"),
    POD_OPTION('\0', "deleted", "[=N]", deleted, "print the log of the last deleted pod of this name, or the Nth last"),
    POD_OPTION('\0', "timestamps", NULL, timestamps, "print the time of each line"),
    POD_OPTION('\0', "tail", "N", tail, "print only the last N lines"),
    POD_OPTION('\0', "since", "DURATION", since, "print only lines newer than this: 5m, 1h30m"),
    POD_OPTION('\0', "limit-bytes", "N", limit, "print at most N bytes"),
    POD_OPTION_NAMESPACE,
    POD_OPTION_CONTAINER,
    POD_OPTION_RUN_DIR,
    { .word = NULL },
};
static const char *const logs_examples[] = { "oarsman logs -f web", "oarsman logs --previous --tail 20 web -c app",
                                             "oarsman logs --previous=3 web    # three runs ago", NULL };

const struct command command_logs = {
    .name = "logs",
    .arguments =
        "[-fp] [--tail N] [--since DURATION] [--limit-bytes N] [--timestamps] [-n NAMESPACE] [-c CONTAINER] POD",
    .summary = "print the log of a container on this machine",
    .examples = logs_examples,
    .options = logs_options,
    .run = run_logs,
};
