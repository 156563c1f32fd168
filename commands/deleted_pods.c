/* SPDX-License-Identifier: Apache-2.0 */
/* deleted_pods.c - "oarsman ps" and "oarsman logs" for deleted pods. They read the files, so they need no agent. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "base/str.h"
#include "instance/registry.h"
#include "k8s/time.h"
#include "logs/deleted_logs.h"
#include "pods.h"

struct logs_dir_search {
    const char *run_dir; /* NULL selects all instances. */
    char **dirs;
};

static int collect_logs_dir(void *user, const struct instance_info *instance)
{
    struct logs_dir_search *search = user;
    AUTO(free) char *wanted = path_clean(str_or(search->run_dir, instance->config.run_dir));
    AUTO(free) char *run_dir = path_clean(instance->config.run_dir);

    if (str_eq(wanted, run_dir) && !strv_has(search->dirs, instance->config.pod_logs_dir))
        strv_push(&search->dirs, instance->config.pod_logs_dir);
    return 0;
}

static int find_deleted_pods(const char *run_dir, struct deleted_pods *pods, struct err *err)
{
    struct logs_dir_search search = { .run_dir = run_dir, .dirs = strv_new() };
    int r = geteuid() == 0 ? instances_each(INSTANCE_REGISTRY, collect_logs_dir, &search, err)
                           : err_set(err, -EPERM, "must be run as root");

    for (size_t i = 0; r == 0 && search.dirs[i]; i++) {
        r = deleted_logs_list_marked(search.dirs[i], pods, err);
        if (r == 0)
            r = deleted_logs_list(search.dirs[i], pods, err);
    }
    strv_free(search.dirs);
    return r;
}

int deleted_pods_print(const char *run_dir, struct err *err)
{
    AUTO(deleted_pods_done) struct deleted_pods pods = { .len = 0 };

    if (find_deleted_pods(run_dir, &pods, err) < 0)
        return err->code;
    (void)printf("%-16s %-32s %-20s %s\n", "NAMESPACE", "POD", "DELETED", "CONTAINERS");
    for (size_t i = 0; i < pods.len; i++) {
        const struct deleted_pod *pod = &pods.items[i];
        AUTO(free) char *containers = deleted_logs_containers(pod, err);
        char deleted[K8S_TIME_TEXT_BYTES];

        if (!containers)
            return err->code;
        (void)k8s_time_print(pod->deleted_wall_ns, 0, deleted);
        (void)printf("%-16s %-32s %-20s %s\n", pod->namespace_, pod->name, deleted, containers);
    }
    return 0;
}

static int print_retained_log(const struct deleted_pod *pod, const struct pod_arguments *a, const char *since,
                              struct err *err)
{
    const char *const given[][2] = {
        { "previous", a->previous }, { "tailLines", a->tail }, { "limitBytes", a->limit }, { "sinceTime", since }
    };
    struct log_options options;

    log_options_init(&options);
    options.timestamps = a->timestamps;
    for (size_t i = 0; i < ARRAY_LEN(given); i++) {
        if (str_empty(given[i][1]))
            continue;
        if (log_options_set(&options, given[i][0], given[i][1], 0, err) < 0)
            return err->code;
    }
    return deleted_logs_print(pod, a->container, &options, STDOUT_FILENO, err);
}

int deleted_pod_print_log(const struct pod_arguments *a, uint64_t nth, const char *since, struct err *err)
{
    AUTO(deleted_pods_done) struct deleted_pods pods = { .len = 0 };
    char deleted[K8S_TIME_TEXT_BYTES];

    if (find_deleted_pods(a->run_dir, &pods, err) < 0)
        return err->code;
    for (size_t i = 0; i < pods.len; i++) {
        const struct deleted_pod *pod = &pods.items[i];

        if (!str_eq(pod->namespace_, a->namespace_) || !str_eq(pod->name, a->line.names[0]))
            continue;
        nth--;
        if (nth > 0)
            continue;
        (void)k8s_time_print(pod->deleted_wall_ns, 0, deleted);
        if (!a->deleted)
            (void)fprintf(stderr, "oarsman logs: this is the log of a pod that was deleted at %s\n", deleted);
        return print_retained_log(pod, a, since, err);
    }
    return DELETED_POD_NOT_FOUND;
}
