/* SPDX-License-Identifier: Apache-2.0 */
/* sim_write_csi_node.c - the writer of the CSINode settles, whatever the API server stores. */
#include "api_server.h"
#include "csi_private.h"
#include "fact.h"

enum { SECOND_MS = 1000, MINUTE_MS = 60000 };

static struct csi csi;
static struct csi_driver driver;
static int last_result; /* of the driver's registration; 1: none yet */

void csi_wake(struct csi *c)
{
    (void)c;
}

void csi_driver_on_reported(struct csi_driver *d, const struct err *err)
{
    (void)d;
    last_result = err ? err->code : 0;
}

static void setup(void)
{
    static const struct plugin plugin = { .name = "disks" };

    api_server_start(1);
    api_patch(K8S_KIND_NODE, "{'metadata':{'name':'n1'}}");
    csi = (struct csi){ .opts = { .node_name = "n1", .loop = api.loop } };
    driver = (struct csi_driver){ .plugin = &plugin, .node_id = "id", .max_volumes = 8 };
    last_result = 1;
    list_init(&csi.drivers);
    list_push_back(&csi.drivers, &driver.node);
    csi_report_init(&csi);
    csi_set_node(&csi, API_OBJECT(K8S_KIND_NODE, k8s_node));
}

static void teardown(void)
{
    csi_report_done(&csi);
    strv_free(csi.node_in_use);
    strv_free(csi.node_attached);
    api_server_stop();
}

EACH_FACT(setup, teardown);

static int32_t volume_limit(const struct k8s_object *object)
{
    const struct k8s_csi_node *node = K8S_OBJECT_AS(object, k8s_csi_node);

    return node && node->spec.drivers.len ? node->spec.drivers.items[0].allocatable->count.value : 0;
}

FACT(a_run_ends_whatever_the_server_stores)
{
    static const char *const mutations[] = {
        NULL,
        "{'spec':{'drivers':null}}",
        "{'spec':{'drivers':[{'name':'disks','nodeID':'#'}]}}",
        "{'spec':{'drivers':[{'name':'disks','nodeID':'id','topologyKeys':['default']}]}}",
        "{'metadata':{'ownerReferences':null,'annotations':null}}",
    };

    for (size_t i = 0; i < ARRAY_LEN(mutations); i++) {
        teardown();
        setup();
        api.kinds[K8S_KIND_CSI_NODE].mutation = mutations[i];
        api.kinds[K8S_KIND_NODE].mutation = "{'metadata':{'annotations':null}}";
        for (int run = 0; run < 2; run++) { /* The first run creates the object, and the second finds it. */
            assert_in_range(api_requests_during(K8S_KIND_CSI_NODE, 10LL * MINUTE_MS), 1, 4);
            assert_int_equal(TAKE(last_result, 1), 0);
            csi_report(&csi);
        }
    }
}

static enum k8s_outcome reject_changed_limit(const struct k8s_object *stored, const struct k8s_object *written)
{
    const int32_t before = volume_limit(stored), after = volume_limit(written);

    return before && after && before != after ? K8S_INVALID : K8S_OK;
}

FACT(an_entry_is_replaced_if_its_volume_limit_is_immutable)
{
    api.kinds[K8S_KIND_CSI_NODE].validate = reject_changed_limit;
    sim_run_for(api.loop, SECOND_MS);
    driver.max_volumes = 16;
    csi_report(&csi);
    assert_int_equal(api_requests_during(K8S_KIND_CSI_NODE, 10LL * MINUTE_MS), 6);
    assert_int_equal(volume_limit(api.kinds[K8S_KIND_CSI_NODE].object), 16);
    assert_int_equal(last_result, 0);
}

FACT(a_driver_that_changes_constantly_is_reported_at_a_limited_rate)
{
    for (int i = 0; i < 1000; i++) {
        driver.max_volumes++;
        csi_report(&csi);
        sim_run_for(api.loop, 10);
    }
    sim_run_for(api.loop, SECOND_MS);
    assert_in_range(api.kinds[K8S_KIND_CSI_NODE].requests[K8S_PATCH], 10,
                    K8S_WRITER_BURST + 11 * SECOND_MS / K8S_WRITER_INTERVAL_MS);
    assert_int_equal(volume_limit(api.kinds[K8S_KIND_CSI_NODE].object), driver.max_volumes);
}

FACT(the_newer_of_two_drivers_with_one_name_is_reported)
{
    struct csi_driver newer = { .plugin = driver.plugin, .node_id = "id", .max_volumes = 4 };

    list_push_front(&csi.drivers, &newer.node);
    csi_report(&csi);
    sim_run_for(api.loop, MINUTE_MS);
    api_delete(K8S_KIND_CSI_NODE);
    csi_report(&csi);
    sim_run_for(api.loop, MINUTE_MS);
    assert_int_equal(API_OBJECT(K8S_KIND_CSI_NODE, k8s_csi_node)->spec.drivers.len, 1);
    assert_int_equal(volume_limit(api.kinds[K8S_KIND_CSI_NODE].object), 4);
}

static enum k8s_outcome reject(const struct k8s_object *stored, const struct k8s_object *written)
{
    (void)stored, (void)written;
    return K8S_FORBIDDEN;
}

FACT(a_rejected_write_is_retried_every_ten_seconds)
{
    api.kinds[K8S_KIND_CSI_NODE].validate = reject;
    sim_run_for(api.loop, MINUTE_MS);
    assert_in_range(api_requests_during(K8S_KIND_CSI_NODE, MINUTE_MS), 10, 12);
    api.kinds[K8S_KIND_CSI_NODE].validate = NULL;
    sim_run_for(api.loop, 11LL * SECOND_MS);
    assert_true(csi_node_is_known(&csi));
}
