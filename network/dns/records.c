/* SPDX-License-Identifier: Apache-2.0 */
/*
 * records.c - the records of the specification "Kubernetes DNS-Based Service Discovery", version 1.1.0.
 *
 * A Service's records come in parts, and the parts compete for their namespace's share of the zone. The Services' own
 * names come first, and then the other parts from small to large.
 */
#include "records.h"

#include <ctype.h>

#include "base/fair_share.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"

enum {
    RECORD_OVERHEAD_BYTES = 64, /* what the responder needs for a record besides its text */
    RECORDS_PER_ADDRESS = 3,    /* for the estimates */
    RECORDS_PER_PORT = 3,
};

enum zone_part_kind {
    PART_NAME,      /* the Service's own addresses, or its alias */
    PART_ENDPOINTS, /* the addresses of its endpoints */
    PART_PORTS,     /* its SRV records */
    PART_NR,
};

struct zone_service {
    const struct k8s_service_brief *object;
    char *name; /* with the domain */
    bool is_headless, is_incomplete;
    const struct k8s_slice_brief **slices;
    size_t slices_len, slices_cap;
    struct zone_part {
        struct zone_service *service;
        enum zone_part_kind kind;
    } parts[PART_NR];
};

struct zone_writer {
    const char *domain;
    struct buf *out;
    size_t available; /* for the current part */
    bool is_full;     /* A record of the current part has not fitted. */
    struct dns_omissions omissions;
};

/* ---- records ---- */

static void write_record(struct zone_writer *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void write_record(struct zone_writer *w, const char *format, ...)
{
    const size_t start = w->out->len;
    va_list arguments;

    if (w->is_full)
        return;
    va_start(arguments, format);
    buf_vprintf(w->out, format, arguments);
    va_end(arguments);
    const size_t cost = w->out->len - start + RECORD_OVERHEAD_BYTES;

    if (cost <= w->available) {
        w->available -= cost;
        return;
    }
    w->is_full = true;
    w->out->len = start;
    w->out->data[start] = '\0';
}

static void write_address(struct zone_writer *w, const char *name, const struct ip_address *a)
{
    write_record(w, "%s %s %s\n", name, a->len == 4 ? "A" : "AAAA", IP_ADDRESS_TEXT(a));
}

static void write_host(struct zone_writer *w, const char *name, const struct ip_address *a)
{
    const unsigned char *b = a->bytes;
    char digits[2 * sizeof(a->bytes) + 1], reversed[4 * sizeof(a->bytes) + 1] = "";

    write_address(w, name, a);
    if (a->len == 4) {
        write_record(w, "%d.%d.%d.%d.in-addr.arpa PTR %s\n", b[3], b[2], b[1], b[0], name);
        return;
    }
    str_hex(b, sizeof(a->bytes), digits);
    for (size_t i = 0; i < sizeof(digits) - 1; i++) {
        reversed[2 * i] = digits[sizeof(digits) - 2 - i];
        reversed[2 * i + 1] = '.';
    }
    write_record(w, "%sip6.arpa PTR %s\n", reversed, name);
}

static const char *protocol_label(const char *protocol)
{
    if (str_eq(protocol, "UDP"))
        return "udp";
    return str_eq(protocol, "SCTP") ? "sctp" : "tcp";
}

static void write_port(struct zone_writer *w, const char *service, const char *target,
                       const struct k8s_service_port *port)
{
    write_record(w, "%s SRV %s %d\n", service, target, port->port);
    if (!str_empty(port->name))
        write_record(w, "_%s._%s.%s SRV %s %d\n", port->name, protocol_label(port->protocol), service, target,
                     port->port);
}

/* ---- the parts of a Service ---- */

static void write_service_name(struct zone_writer *w, const struct zone_service *s)
{
    const struct k8s_service_spec *spec = &s->object->spec;
    const char *namespace_ = str_or(s->object->metadata.namespace, "");
    const char *alias = spec->external_name;

    if (str_eq(spec->type, "ExternalName") && !str_empty(alias) && !ip_address_parse(alias).len) {
        int len = (int)strlen(alias);

        if (str_has_suffix(alias, "."))
            len--;
        write_record(w, "%s CNAME %.*s\n", s->name, len, alias);
    }
    for (size_t i = 0; i < spec->cluster_ips.len; i++) {
        const struct ip_address address = ip_address_parse(spec->cluster_ips.items[i]);

        if (address.len > 0)
            write_host(w, s->name, &address);
    }
    write_record(w, "%s.svc.%s EMPTY -\n", namespace_, w->domain);
    write_record(w, "%s.pod.%s EMPTY -\n", namespace_, w->domain);
}

static void write_service_ports(struct zone_writer *w, const struct zone_service *s)
{
    const struct k8s_service_spec *spec = &s->object->spec;

    if (!spec->cluster_ips.len || !ip_address_parse(spec->cluster_ips.items[0]).len)
        return;
    for (size_t i = 0; i < spec->ports.len && !w->is_full; i++)
        write_port(w, s->name, s->name, &spec->ports.items[i]);
}

/* An endpoint without a hostname is named after its address, as in 10-1-2-3. */
static char *endpoint_domain_name(const char *hostname, const struct ip_address *address, const char *service)
{
    char dashed[INET6_ADDRSTRLEN];

    (void)ip_address_format(address, dashed);
    for (char *c = dashed; *c; c++)
        if (!isxdigit((unsigned char)*c))
            *c = '-';
    return xasprintf("%s.%s", str_or(hostname, dashed), service);
}

/* What to write for each address of a slice. */
struct slice_records {
    const struct zone_service *service;
    enum zone_part_kind kind;
    struct k8s_service_port *ports; /* those that have a number */
    size_t ports_len;
};

static void write_endpoint_address(struct zone_writer *w, const struct slice_records *r, const char *hostname,
                                   const struct ip_address *address)
{
    const char *service = r->service->name;
    AUTO(free) char *name = endpoint_domain_name(hostname, address, service);

    if (r->kind == PART_ENDPOINTS) {
        if (r->service->is_headless)
            write_address(w, service, address);
        write_host(w, name, address);
    }
    for (size_t i = 0; i < r->ports_len && !w->is_full; i++) {
        write_port(w, service, name, &r->ports[i]);
        write_record(w, "%s SRV %s %d\n", name, name, r->ports[i].port);
    }
}

static void write_slice(struct zone_writer *w, const struct zone_part *part, const struct k8s_slice_brief *slice)
{
    const size_t ports_len = part->kind == PART_PORTS ? slice->ports.len : 0;
    AUTO(free) struct k8s_service_port *ports = xcalloc(ports_len + 1, sizeof(*ports));
    struct slice_records records = { .service = part->service, .kind = part->kind, .ports = ports };

    for (size_t i = 0; i < ports_len; i++) {
        const struct k8s_endpoint_port *p = &slice->ports.items[i];

        if (p->port.has)
            ports[records.ports_len++] =
                (struct k8s_service_port){ .name = p->name, .protocol = p->protocol, .port = p->port.value };
    }
    for (size_t i = 0; i < slice->endpoints.len; i++) {
        const struct k8s_endpoint_brief *e = &slice->endpoints.items[i];

        if (!dns_endpoint_is_ready(e))
            continue;
        for (size_t k = 0; k < e->addresses.len && !w->is_full; k++) {
            const struct ip_address address = ip_address_parse(e->addresses.items[k]);

            if (address.len > 0)
                write_endpoint_address(w, &records, e->hostname, &address);
        }
    }
}

static size_t write_part(void *user, const struct fair_share_item *item, size_t available)
{
    struct zone_writer *w = user;
    const struct zone_part *part = item->subject;
    struct zone_service *s = part->service;

    w->available = available;
    w->is_full = false;
    if (part->kind == PART_NAME)
        write_service_name(w, s);
    else if (part->kind == PART_PORTS && !s->is_headless)
        write_service_ports(w, s);
    else
        for (size_t i = 0; i < s->slices_len && !w->is_full; i++)
            write_slice(w, part, s->slices[i]);
    if (w->is_full && !s->is_incomplete) {
        s->is_incomplete = true;
        w->omissions.services++;
        w->omissions.largest = s->object;
    }
    return available - w->available;
}

/* The estimate for the ports includes that for the endpoints, so SRV records come after their targets. */
static size_t estimate_part_bytes(const struct zone_part *part)
{
    const struct zone_service *s = part->service;
    const size_t record_bytes = 2 * strlen(s->name) + RECORD_OVERHEAD_BYTES;
    size_t records = 1;

    if (part->kind == PART_NAME)
        return 1;
    if (part->kind == PART_PORTS && !s->is_headless)
        return (records + RECORDS_PER_PORT * s->object->spec.ports.len) * record_bytes;
    for (size_t i = 0; i < s->slices_len; i++) {
        const struct k8s_slice_brief *slice = s->slices[i];
        const size_t ports_len = part->kind == PART_PORTS ? slice->ports.len : 0;

        for (size_t k = 0; k < slice->endpoints.len; k++)
            records += slice->endpoints.items[k].addresses.len * (RECORDS_PER_ADDRESS + RECORDS_PER_PORT * ports_len);
    }
    return records * record_bytes;
}

/* ---- the zone ---- */

static char *service_domain_name(const char *name, const char *namespace, const char *domain)
{
    return xasprintf("%s.%s.svc.%s", str_or(name, ""), str_or(namespace, ""), domain);
}

static void zone_service_free(struct zone_service *s)
{
    if (!s)
        return;
    free(s->slices);
    free(s->name);
    free(s);
}

/* Fills a map from domain names to struct zone_service. */
static void group_objects(struct dns_objects objects, const char *domain, struct map *ret)
{
    for (size_t i = 0; i < objects.len; i++) {
        const struct k8s_service_brief *service = K8S_OBJECT_AS(objects.items[i], k8s_service_brief);

        if (!service)
            continue;
        struct zone_service *s = NEW(struct zone_service);

        s->object = service;
        s->name = service_domain_name(service->metadata.name, service->metadata.namespace, domain);
        s->is_headless = STRINGS_HAVE(service->spec.cluster_ips, "None");
        zone_service_free(map_put(ret, s->name, s));
    }
    for (size_t i = 0; i < objects.len; i++) {
        const struct k8s_slice_brief *slice = K8S_OBJECT_AS(objects.items[i], k8s_slice_brief);

        if (!slice)
            continue;
        AUTO(free)
        char *name = service_domain_name(slice->metadata.labels.service_name, slice->metadata.namespace, domain);
        struct zone_service *s = map_get(ret, name);

        if (!s)
            continue;
        s->slices = xgrow(s->slices, &s->slices_cap, s->slices_len + 1, sizeof(const struct k8s_slice_brief *));
        s->slices[s->slices_len++] = slice;
    }
}

struct dns_omissions dns_records_write(struct dns_objects objects, const char *domain, struct buf *out)
{
    struct zone_writer w = { .domain = domain, .out = out, .available = out->max_bytes };
    struct map services = MAP_INIT;
    struct zone_service *s;
    size_t len = 0;

    write_record(&w, "svc.%s EMPTY -\npod.%s EMPTY -\ndns-version.%s TXT 1.1.0\n", domain, domain, domain);
    group_objects(objects, domain, &services);
    AUTO(free) struct fair_share_item *items = xcalloc(PART_NR * map_len(&services) + 1, sizeof(*items));

    map_each(s, &services)
        for (enum zone_part_kind kind = 0; kind < PART_NR; kind++) {
            s->parts[kind] = (struct zone_part){ s, kind };
            items[len++] = (struct fair_share_item){ .tenant = str_or(s->object->metadata.namespace, ""),
                                                     .size = estimate_part_bytes(&s->parts[kind]),
                                                     .subject = &s->parts[kind] };
        }
    const struct fair_share share = { .capacity = w.available,
                                      .tenant_max = out->max_bytes / DNS_NAMESPACE_SHARE_DIVISOR,
                                      .consume = write_part,
                                      .user = &w };

    fair_share_divide(&share, items, len);
    map_destroy(&services, zone_service_free);
    return w.omissions;
}
