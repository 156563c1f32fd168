/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each line is a Service or an EndpointSlice in JSON. A line "-" deletes the previous line's object, and an empty line
 * commits. The properties are:
 *
 *   - Each plan is within its limits, and its endpoints are sorted and have their frontend's family.
 *   - A model of the kernel accepts every change.
 *   - The elements do not depend on the history, and none remains once all objects are deleted.
 *   - The zone is within its limit, and has the records of a small namespace.
 */
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "fuzz.h"
#include "services_driver.h"
#include "table_model.h"
#include "zone.h"

/* Ports times addresses reach the limits of a Service within this, and larger inputs would only be slow. */
enum { INPUT_BYTES_MAX = 8192, ZONE_BYTES = 256 * 1024 };

#define BYSTANDER \
    "{\"metadata\":{\"namespace\":\"bystander\",\"name\":\"web\"},\"spec\":{\"clusterIPs\":[\"10.96.255.1\"]}}"

struct run {
    struct services_driver driver;
    struct table_model model;
    bool depends_on_history;
};

static void check_endpoints(const struct rt_frontend *f, struct rt_endpoints e)
{
    for (size_t i = 0; i < e.len; i++) {
        assert(e.items[i].address.len == f->at.address.len && e.items[i].port);
        assert(i == 0 || ip_endpoint_compare(&e.items[i - 1], &e.items[i]) < 0);
    }
}

static void check_plan(void *user, const char *service, const struct proxy_plan *plan)
{
    struct run *run = user;
    size_t elements = 0;

    (void)service;
    run->depends_on_history |= plan->is_starved;
    for (size_t i = 0; i < plan->len; i++) {
        const struct rt_frontend *f = &plan->frontends[i];

        check_endpoints(f, f->cluster);
        check_endpoints(f, f->local);
        check_endpoints(f, f->serving);
        run->depends_on_history |= f->shard != 0;
        assert(f->at.port || f->kind == RT_FRONTEND_CLUSTER_IP);
        assert(!f->sources_len || f->kind == RT_FRONTEND_LOAD_BALANCER);
        elements += f->cluster.len + f->local.len + f->serving.len + f->sources_len;
    }
    assert(plan->len <= plan->cost.of[COST_FRONTENDS] && elements == plan->cost.of[COST_ELEMENTS]);
    for (enum proxy_cost_kind k = 0; k < COST_NR; k++)
        assert(plan->cost.of[k] <= proxy_service_max.of[k]);
}

static void check_change(void *user, const struct service_change *change)
{
    struct run *run = user;

    assert(change->commands.len <= LIMIT_NFT_BYTES);
    table_model_apply(&run->model, change);
}

static void run_init(struct run *run)
{
    *run = (struct run){ .depends_on_history = false };
    services_driver_init(&run->driver,
                         &(struct services_observer){ .on_plan = check_plan, .on_change = check_change, .user = run });
}

static void run_done(struct run *run)
{
    services_driver_done(&run->driver);
    table_model_done(&run->model);
}

static void play_lines(struct services_driver *d, char *text)
{
    struct k8s_object *previous = NULL;

    while (text) {
        const char *line = strsep(&text, "\n");

        if (!*line)
            (void)services_driver_sync(d);
        else if (str_eq(line, "-") && previous)
            services_driver_remove(d, TAKE_PTR(previous));
        else
            previous = services_driver_put_json(d, line, strlen(line));
    }
    (void)services_driver_sync(d);
}

/* A namespace's share goes to the Services that came first, so the history matters in a large one. */
static void check_history_is_irrelevant(const struct run *run)
{
    struct k8s_object *object;
    struct run fresh;

    run_init(&fresh);
    map_each(object, &run->driver.slices)
        services_driver_put(&fresh.driver, object);
    map_each(object, &run->driver.services)
        services_driver_put(&fresh.driver, object);
    (void)services_driver_sync(&fresh.driver);
    assert(run->depends_on_history || fresh.depends_on_history ||
           table_model_has_same_elements(&run->model, &fresh.model));
    run_done(&fresh);
}

static void check_zone(struct services_driver *d)
{
    AUTO(buf_done) struct buf text = BUF_INIT(ZONE_BYTES);
    struct dns_zone zone;

    (void)services_driver_put_json(d, BYSTANDER, strlen(BYSTANDER));
    (void)services_driver_write_zone(d, &text);
    assert(!buf_too_large(&text) && strlen(text.data) == text.len);
    dns_zone_init(&zone, "cluster.local", text.data);
    assert(dns_records_of_type(dns_zone_find(&zone, "web.bystander.svc.cluster.local"), DNS_A).len > 0);
    dns_zone_done(&zone);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct k8s_object *object;
    struct run run;

    if (len > INPUT_BYTES_MAX)
        return 0;
    AUTO(free) char *text = xstrndup((const char *)data, len);

    run_init(&run);
    play_lines(&run.driver, text);
    check_history_is_irrelevant(&run);
    check_zone(&run.driver);
    map_each(object, &run.driver.services)
        services_driver_remove(&run.driver, object);
    (void)services_driver_sync(&run.driver);
    assert(map_len(&run.model.elements) == 0);
    run_done(&run);
    return 0;
}
