/* SPDX-License-Identifier: Apache-2.0 */
/* sim_write_hooks.c - the runtime labels of oarsman-hooks settle, whatever the API server stores. */
#include "api_server.h"
#include "fact.h"
#include "hook.h"
#include "k8s/node.h"
#include "k8s/watch.h"
#include "labeller.h"

enum { SECOND_MS = 1000, MINUTE_MS = 60000 };

#define REMOVES_LABELS "{'metadata':{'labels':null,'annotations':{'writes':'#'}}}"

static struct labeller labeller;
static struct k8s_watch watch;

static void report_node(const char *name, struct json_map labels)
{
    static const struct hook_handler handler = { .name = "wasm" };
    const struct hook_node node = { .metadata = { .name = name, .labels = labels },
                                    .status.handlers = { &handler, 1 } };

    labeller_on_node(&labeller, &node);
}

static void on_node(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after, struct k8s_object *last)
{
    (void)w, (void)before, (void)last;
    if (after)
        report_node("n1", k8s_object_metadata(after)->labels);
}

static void setup(void)
{
    api_server_start(1);
    api_patch(K8S_KIND_NODE, "{'metadata':{'name':'n1'}}");
    labeller_init(&labeller, NULL);
    k8s_watch_init(&watch, on_node, NULL, NULL);
    k8s_watch_start(&watch, NULL, &(struct k8s_watch_opts){ .kind = K8S_KIND_NODE });
}

static void teardown(void)
{
    k8s_watch_stop(&watch);
    labeller_done(&labeller);
    api_server_stop();
}

EACH_FACT(setup, teardown);

static bool is_labelled(void)
{
    return json_map_get(&API_OBJECT(K8S_KIND_NODE, k8s_node)->metadata.labels, "node.oarsman.dev/runtime-wasm");
}

FACT(a_node_is_labelled_once_and_then_forgotten)
{
    assert_int_equal(api_requests_during(K8S_KIND_NODE, 10LL * MINUTE_MS), 1);
    assert_true(is_labelled());
    assert_int_equal(map_len(&labeller.nodes), 0);
}

FACT(labels_that_a_webhook_removes_are_sent_every_five_minutes)
{
    api.kinds[K8S_KIND_NODE].mutation = REMOVES_LABELS;
    assert_int_equal(api_requests_during(K8S_KIND_NODE, 14LL * MINUTE_MS), 3);
}

static void remove_labels(void)
{
    api_patch(K8S_KIND_NODE, REMOVES_LABELS);
}

FACT(a_controller_that_undoes_each_write_is_corrected_every_ten_seconds)
{
    api.kinds[K8S_KIND_NODE].controller = remove_labels;
    assert_in_range(api_requests_during(K8S_KIND_NODE, MINUTE_MS), 6, 10);
    api.kinds[K8S_KIND_NODE].controller = NULL;
    sim_run_for(api.loop, 11LL * SECOND_MS);
    assert_true(is_labelled());
}

static enum k8s_outcome first_outcome;

static enum k8s_outcome fail_once(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored, (void)written;
    return TAKE(first_outcome, K8S_OK);
}

FACT(a_rejected_node_does_not_delay_the_next_one)
{
    first_outcome = K8S_FORBIDDEN;
    api.kinds[K8S_KIND_NODE].validate = fail_once;
    report_node("n0", (struct json_map){ .len = 0 });
    assert_int_equal(api_requests_during(K8S_KIND_NODE, SECOND_MS), 2);
    assert_true(is_labelled());
}

FACT(a_server_error_is_retried_after_a_pause)
{
    first_outcome = K8S_SERVER_ERROR;
    api.kinds[K8S_KIND_NODE].validate = fail_once;
    assert_int_equal(api_requests_during(K8S_KIND_NODE, 9LL * SECOND_MS), 1);
    assert_int_equal(api_requests_during(K8S_KIND_NODE, MINUTE_MS), 1);
    assert_true(is_labelled());
}

FACT(a_deleted_node_is_forgotten)
{
    api.kinds[K8S_KIND_NODE].mutation = REMOVES_LABELS;
    sim_run_for(api.loop, MINUTE_MS);
    api_delete(K8S_KIND_NODE);
    assert_int_equal(api_requests_during(K8S_KIND_NODE, 30LL * MINUTE_MS), 1);
    assert_int_equal(map_len(&labeller.nodes), 0);
}
