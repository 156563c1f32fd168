/* SPDX-License-Identifier: Apache-2.0 */
/* test_event_queue.c - whose events are dropped when too many wait. The loop never runs, so none is sent. */
#include "events/events.h"

#include "base/limits.h"
#include "base/loop.h"
#include "fact.h"
#include "k8s/client.h"
#include "k8s/event.h"
#include "k8s/kubeconfig.h"

static struct loop *loop;
static struct k8s_client *client;
static struct events *events;

static void setup(void)
{
    static const char config[] = "{clusters: [{name: c, cluster: {server: 'http://127.0.0.1:1'}}], "
                                 "contexts: [{name: x, context: {cluster: c}}], current-context: x}";
    struct k8s_access *access = NULL;

    assert_int_equal(k8s_kubeconfig_parse("t", "/", config, strlen(config), NULL, &access, NULL), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
    client = k8s_client_new(loop, access, NULL);
    events = events_new(&(struct events_opts){ .client = client, .component = "kubelet", .host = "n" });
}

static void teardown(void)
{
    events_free(events);
    k8s_client_free(client);
    loop_free(loop);
}
EACH_FACT(setup, teardown);

/* Records that many events, and returns how many of them have been queued. */
static size_t record(const char *namespace_, const char *uid, size_t len)
{
    const struct k8s_object_reference about = { .kind = "Pod", .namespace = namespace_, .name = uid, .uid = uid };
    const uint64_t dropped = events_dropped(events);

    for (size_t i = 0; i < len; i++)
        events_record(events, &about, "Warning", "Failed", "again");
    return len - (events_dropped(events) - dropped);
}

FACT(neither_a_pod_nor_a_namespace_fills_the_queue)
{
    assert_int_equal(record("a", "p1", LIMIT_EVENTS_QUEUE), 200);
    assert_int_equal(record("a", "p2", 200), 200);
    assert_int_equal(record("a", "p3", 200), 200);
    assert_int_equal(record("a", "p4", 200), 150);
    assert_int_equal(record("b", "p5", 10), 10);
    assert_int_equal(record(NULL, "node", LIMIT_EVENTS_QUEUE), 240);
}
