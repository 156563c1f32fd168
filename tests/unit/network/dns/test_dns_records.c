/* SPDX-License-Identifier: Apache-2.0 */
/* Who loses records in a zone that is too small. tests/integration/offline-dns checks the records themselves. */
#include "records.h"

#include "fact_object.h"

enum { ZONE_BYTES = 256 * 1024, OBJECTS_MAX = 4096 };

static struct k8s_object *items[OBJECTS_MAX];
static struct dns_objects objects = { .items = items };
static struct buf zone = BUF_INIT(ZONE_BYTES);

static void add_service(const char *namespace_, const char *name, const char *spec)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'namespace':'%s','name':'%s'},'spec':{%s}}", namespace_, name, spec);

    items[objects.len++] = fact_object(&k8s_service_brief_type, json);
}

static void add_headless(const char *namespace_, const char *name, int endpoints, int ports)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;

    add_service(namespace_, name, "'clusterIPs':['None']");
    buf_printf(&json, "{'metadata':{'namespace':'%s','labels':{'kubernetes.io/service-name':'%s'}},'endpoints':[",
               namespace_, name);
    for (int i = 0; i < endpoints; i++)
        buf_printf(&json, "%s{'addresses':['10.1.%d.%d']}", i ? "," : "", i / 256, i % 256);
    buf_puts(&json, "],'ports':[");
    for (int i = 0; i < ports; i++)
        buf_printf(&json, "%s{'name':'p%d','port':%d}", i ? "," : "", i, i + 1);
    buf_puts(&json, "]}");
    items[objects.len++] = fact_object(&k8s_slice_brief_type, buf_str(&json));
}

static void assert_record(const char *line)
{
    if (!strstr(buf_str(&zone), line))
        fail_msg("the zone lacks %s", line);
}

/* Adds a small namespace, and checks that it has all its records. */
static struct dns_omissions write_zone(void)
{
    add_service("small", "web", "'clusterIPs':['10.96.0.1'],'ports':[{'name':'http','port':80}]");
    add_headless("small", "db", 2, 2);
    const struct dns_omissions omissions = dns_records_write(objects, "local", &zone);

    assert_false(buf_too_large(&zone));
    assert_int_equal(zone.data[zone.len - 1], '\n');
    assert_record("\nweb.small.svc.local A 10.96.0.1\n");
    assert_record("\n_http._tcp.web.small.svc.local SRV web.small.svc.local 80\n");
    assert_record("\n_p1._tcp.db.small.svc.local SRV 10-1-0-1.db.small.svc.local 2\n");
    return omissions;
}

static void tear_down(void)
{
    while (objects.len > 0)
        k8s_object_unref(items[--objects.len]);
    buf_done(&zone);
}
EACH_FACT(NULL, tear_down);

FACT(nothing_is_left_out_of_a_zone_that_fits)
{
    assert_null(write_zone().largest);
}

FACT(a_large_service_loses_its_ports_first_and_its_neighbours_nothing)
{
    add_headless("large", "many", 100, 1500);
    add_headless("large", "few", 3, 1);
    const struct dns_omissions omissions = write_zone();

    assert_int_equal(omissions.services, 1);
    assert_string_equal(omissions.largest->metadata.name, "many");
    assert_record("\nmany.large.svc.local A 10.1.0.99\n");
    assert_record("\n_p0._tcp.few.large.svc.local SRV 10-1-0-2.few.large.svc.local 1\n");
}

FACT(many_large_namespaces_leave_a_small_one_whole)
{
    for (int i = 0; i < 20; i++) {
        AUTO(free) char *name = xasprintf("n%d", i);

        add_headless(name, "many", 1000, 1);
        add_service(name, "own", "'clusterIPs':['10.96.0.2']");
    }
    assert_int_equal(write_zone().services, 20);
    assert_record("\nown.n19.svc.local A 10.96.0.2\n");
}

FACT(many_aliases_leave_a_small_namespace_whole)
{
    for (int i = 0; i < 4000; i++) {
        AUTO(free) char *name = xasprintf("a%d", i);

        add_service("aliases", name, "'type':'ExternalName','externalName':'www.example.com'");
    }
    assert_in_range(write_zone().services, 1, 3900);
}
