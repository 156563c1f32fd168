/* SPDX-License-Identifier: Apache-2.0 */
/*
 * driver PROGRAM RESOLV-CONF ADDRESS... - stands in for the agent. It serves the Services and EndpointSlices of its
 * input, one in each line, until SIGTERM.
 */
#include <assert.h>
#include <signal.h>
#include <string.h>

#include "base/mem.h"
#include "base/worker.h"
#include "dns/offline_dns.h"
#include "k8s/service_brief.h"

static struct k8s_watch all, none;
static struct k8s_object *objects[64];
static size_t objects_len;

size_t k8s_watch_len(const struct k8s_watch *w)
{
    return w == &all ? objects_len : 0;
}

bool k8s_watch_next(const struct k8s_watch *w, size_t *i, struct k8s_object **ret_object)
{
    if (*i == k8s_watch_len(w))
        return false;
    *ret_object = objects[(*i)++];
    return true;
}

static void on_terminate(struct loop_signal *s, int signum)
{
    (void)signum;
    loop_stop(s->loop);
}

int main(int argc, char **argv)
{
    AUTO(loop_free) struct loop *loop = NULL;
    AUTO(free) char *line = NULL;
    struct loop_signal terminate = { .loop = NULL };
    struct err err = ERR_INIT;

    for (size_t cap = 0; getline(&line, &cap, stdin) > 0;) {
        const struct json_type *type = strstr(line, "\"endpoints\"") ? &k8s_slice_brief_type : &k8s_service_brief_type;

        assert(objects_len < ARRAY_LEN(objects));
        if (k8s_decode(type, line, strlen(line), &objects[objects_len++], &err) < 0)
            return 1;
    }
    if (argc < 4 || loop_new(&loop, &err) < 0 || loop_signal_start(&terminate, loop, SIGTERM, on_terminate) < 0)
        return 1;
    const struct offline_dns_config config = { .program = argv[1],
                                               .resolv_conf = argv[2],
                                               .addresses = argv + 3,
                                               .bridge = "pods",
                                               .node_name = "n1",
                                               .domain = "Cluster.local." };
    struct offline_dns *dns = offline_dns_start(loop, &config, &all, &none);
    for (size_t i = 0; i < objects_len; i++)
        objects[i] = k8s_object_unref(objects[i]);
    loop_run(loop);
    offline_dns_stop(dns);
    (void)loop_once(loop, 0); /* The cancelled fiber submits its last job. */
    worker_drain(loop);
    loop_signal_stop(&terminate);
    return 0;
}
