/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resolve.c - follows the Kubernetes DNS specification, and CoreDNS with kubeadm's configuration where that is silent.
 *
 * A forwarded query keeps no state here: it is resolved a second time when the upstream response has arrived.
 */
#include "resolve.h"

#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"

#define LIMIT_DNS_ALIASES   8    /* in a chain of ExternalName Services */
#define LIMIT_DNS_UDP_BYTES 4096 /* of a response, whatever the client offers */

enum { TTL_S = 5, PLAIN_UDP_BYTES = 512, OPT_BYTES = 11, POINTER = 0xc000, DATA_BYTES = 600, WEIGHT_SUM = 100 };

struct resolution {
    const struct dns_zone *zone;
    const struct dns_request *request;
    struct dns_question question;
    bool edns;
    size_t max_bytes;
    struct dns_header header; /* of the response */
    struct dns_writer out;
};

/* ---- the response ---- */

static void add_resource(struct resolution *r, enum dns_section section, const char *name,
                         const struct dns_resource *resource)
{
    const size_t start = r->out.len;

    if (str_eq(name, r->question.name))
        dns_write_u16(&r->out, POINTER | DNS_HEADER_BYTES);
    else
        dns_write_name(&r->out, name);
    dns_write_resource(&r->out, resource);
    if (!r->out.full) {
        r->header.counts[section]++;
        return;
    }
    r->out.len = start;
    if (section == DNS_ANSWER)
        r->header.flags |= DNS_TC;
}

static void write_record_data(struct dns_writer *w, const struct dns_record *record, size_t set_len)
{
    static const uint32_t soa_numbers[] = { 1, 7200, 1800, 86400, TTL_S }; /* serial, refresh, retry, expire, minimum */
    unsigned char address[16];

    switch (record->type) {
    case DNS_A:
    case DNS_AAAA:
        dns_write(w, address, ip_parse(record->value, address));
        break;
    case DNS_TXT:
        dns_write(w, &(uint8_t){ (uint8_t)strlen(record->value) }, 1);
        dns_write(w, record->value, strlen(record->value));
        break;
    case DNS_SOA:
        dns_write_name(w, record->name);
        dns_write_name(w, record->name);
        for (size_t i = 0; i < ARRAY_LEN(soa_numbers); i++)
            dns_write_u32(w, soa_numbers[i]);
        break;
    case DNS_SRV:
        dns_write_u16(w, 0);
        dns_write_u16(w, set_len < WEIGHT_SUM ? WEIGHT_SUM / set_len : 1);
        dns_write_u16(w, record->port);
        dns_write_name(w, record->value);
        break;
    default:
        dns_write_name(w, record->value);
    }
}

/* The query's ID rotates the records, because most clients use the first one. */
static void add_records(struct resolution *r, enum dns_section section, struct dns_records records)
{
    for (size_t i = 0; i < records.len && !r->out.full; i++) {
        const struct dns_record *record = &records.items[(i + r->header.id) % records.len];
        uint8_t data[DATA_BYTES];
        struct dns_writer w = { .data = data, .max = sizeof(data) };

        write_record_data(&w, record, records.len);
        const struct dns_resource resource = {
            .type = record->type, .class_ = DNS_CLASS_IN, .ttl_s = TTL_S, .data = data, .len = (uint16_t)w.len
        };
        add_resource(r, section, record->name, &resource);
    }
}

/* The writer's maximum has left space for the OPT record. */
static enum dns_action finish(struct resolution *r, enum dns_action action, unsigned rcode)
{
    const struct dns_resource opt = { .type = DNS_OPT, .class_ = (uint16_t)r->max_bytes, .ttl_s = rcode >> 4 << 24 };

    if (r->edns) {
        r->out.max = r->max_bytes;
        r->out.full = false;
        dns_write_name(&r->out, "");
        dns_write_resource(&r->out, &opt);
        r->header.counts[DNS_ADDITIONAL]++;
    }
    r->header.flags |= (uint16_t)(rcode & DNS_RCODE);
    dns_write_header(&(struct dns_writer){ .data = r->out.data, .max = DNS_HEADER_BYTES }, &r->header);
    return action;
}

static enum dns_action respond_with(struct resolution *r, unsigned rcode)
{
    return finish(r, DNS_RESPOND, rcode);
}

/* ---- names outside the cluster ---- */

static void relay_message(struct resolution *r, uint16_t id, const uint8_t *message, size_t len)
{
    r->out = (struct dns_writer){ .data = r->out.data, .max = DNS_MESSAGE_BYTES };
    dns_write_u16(&r->out, id);
    dns_write(&r->out, message + sizeof(id), len - sizeof(id));
}

/* Reads up to the answer section. Returns false if the message is not the response to our query for name. */
static bool read_upstream(const struct resolution *r, const char *name, struct dns_reader *in, struct dns_header *ret)
{
    *in = (struct dns_reader){ .data = r->request->upstream_response, .len = r->request->upstream_len };
    *ret = dns_read_header(in);
    const struct dns_question question = dns_read_question(in);

    return !in->failed && ret->id == r->request->upstream_id && (ret->flags & DNS_QR) &&
           ret->counts[DNS_QUESTION] == 1 && question.type == r->question.type && str_eq(question.name, name);
}

static enum dns_action forward_query(struct resolution *r)
{
    struct dns_reader in;
    struct dns_header header;

    if (!r->request->upstream_response) {
        relay_message(r, r->request->upstream_id, r->request->query, r->request->query_len);
        return DNS_FORWARD;
    }
    if (!read_upstream(r, r->question.name, &in, &header))
        return DNS_IGNORE;
    if (in.len > r->max_bytes) {
        r->header.flags |= DNS_TC;
        return respond_with(r, DNS_NOERROR);
    }
    relay_message(r, r->header.id, in.data, in.len);
    return DNS_RESPOND;
}

/* Stub resolvers follow no CNAME, so the response needs the target's addresses. Further aliases are flattened. */
static enum dns_action forward_alias(struct resolution *r, const char *target)
{
    struct dns_reader in;
    struct dns_header header;

    if (r->out.full || (r->question.type != DNS_A && r->question.type != DNS_AAAA))
        return respond_with(r, DNS_NOERROR);
    if (!r->request->upstream_response) {
        r->header = (struct dns_header){ .id = r->request->upstream_id, .flags = DNS_RD, .counts = { 1 } };
        r->out.len = DNS_HEADER_BYTES;
        dns_write_name(&r->out, target);
        dns_write_u16(&r->out, r->question.type);
        dns_write_u16(&r->out, DNS_CLASS_IN);
        return finish(r, DNS_FORWARD, DNS_NOERROR);
    }
    if (!read_upstream(r, target, &in, &header))
        return DNS_IGNORE;
    for (size_t i = 0; i < header.counts[DNS_ANSWER] && !in.failed; i++) {
        const struct dns_resource resource = dns_read_resource(&in);

        if (!in.failed && resource.type == r->question.type)
            add_resource(r, DNS_ANSWER, target, &resource);
    }
    r->header.flags |= header.flags & DNS_TC;
    /* The Service exists even if its target does not, so the client's search must end here. */
    return respond_with(r, (header.flags & DNS_RCODE) == DNS_NXDOMAIN ? DNS_NOERROR : header.flags & DNS_RCODE);
}

/* ---- names of the cluster ---- */

/* Returns the name without its first label, or NULL. */
static const char *parent_of(const char *name)
{
    const char *dot = name ? strchr(name, '.') : NULL;

    return dot ? dot + 1 : NULL;
}

static bool is_in_domain(const char *name, const char *domain)
{
    while (name && !str_eq(name, domain))
        name = parent_of(name);
    return name != NULL;
}

/* With ndots:5, a client tries web.default.svc.cluster.local with each of the node's search domains first. The upstream
 * servers may be unreachable too, and musl ends its search at the first failure. */
static bool is_cluster_name_with_search_domain(const char *name, const char *domain)
{
    char infix[DNS_NAME_BYTES + sizeof(".svc..")];

    (void)snprintf(infix, sizeof(infix), ".svc.%s.", domain);
    if (strstr(name, infix))
        return true;
    (void)snprintf(infix, sizeof(infix), ".pod.%s.", domain);
    return strstr(name, infix) != NULL;
}

/* Parses 10-1-2-3.NAMESPACE.pod.DOMAIN, or the same with an IPv6 address. Returns the type, or DNS_EMPTY. */
static uint16_t parse_pod_name(const char *name, const char *domain, char ret_address[DNS_NAME_BYTES])
{
    const char *rest = parent_of(parent_of(name));
    const size_t len = strcspn(name, ".");
    unsigned char bytes[16];

    if (!rest || !str_has_prefix(rest, "pod.") || !str_eq(parent_of(rest), domain))
        return DNS_EMPTY;
    for (const char *separator = ".:"; *separator; separator++) {
        for (size_t i = 0; i < len; i++)
            ret_address[i] = (char)(name[i] == '-' ? *separator : name[i]);
        ret_address[len] = '\0';
        const size_t bytes_len = ip_parse(ret_address, bytes);
        if (bytes_len > 0)
            return bytes_len == 4 ? DNS_A : DNS_AAAA;
    }
    return DNS_EMPTY;
}

static void add_target_addresses(struct resolution *r, struct dns_records services)
{
    /* The records are sorted by port, and each port repeats the targets. */
    for (size_t i = 0; i < services.len && services.items[i].port == services.items[0].port && !r->out.full; i++) {
        const struct dns_records target = dns_zone_find(r->zone, services.items[i].value);

        add_records(r, DNS_ADDITIONAL, dns_records_of_type(target, DNS_A));
        add_records(r, DNS_ADDITIONAL, dns_records_of_type(target, DNS_AAAA));
    }
}

static enum dns_action respond_from_zone(struct resolution *r, const char *name, struct dns_records found)
{
    const char *domain = r->zone->domain;
    char address[DNS_NAME_BYTES];
    const struct dns_record soa = { .name = domain, .value = "", .type = DNS_SOA };
    const struct dns_record pod = { .name = name, .value = address, .type = parse_pod_name(name, domain, address) };

    if (pod.type != DNS_EMPTY)
        found = (struct dns_records){ &pod, 1 };
    else if (str_eq(name, domain))
        found = (struct dns_records){ &soa, 1 };
    const struct dns_records answers = dns_records_of_type(found, r->question.type);
    r->header.flags |= DNS_AA;
    add_records(r, DNS_ANSWER, answers);
    if (answers.len == 0 && is_in_domain(name, domain))
        add_records(r, DNS_AUTHORITY, (struct dns_records){ &soa, 1 });
    if (r->question.type == DNS_SRV)
        add_target_addresses(r, answers);
    return respond_with(r, found.len > 0 || r->header.counts[DNS_ANSWER] > 0 ? DNS_NOERROR : DNS_NXDOMAIN);
}

static enum dns_action resolve_question(struct resolution *r)
{
    const char *name = r->question.name, *domain = r->zone->domain;

    for (size_t aliases = 0; aliases <= LIMIT_DNS_ALIASES; aliases++) {
        const struct dns_records found = dns_zone_find(r->zone, name);
        const struct dns_records alias = dns_records_of_type(found, DNS_CNAME);

        if (found.len == 0 && !is_in_domain(name, domain) && !is_cluster_name_with_search_domain(name, domain))
            return aliases == 0 ? forward_query(r) : forward_alias(r, name);
        if (alias.len == 0 || r->question.type == DNS_CNAME)
            return respond_from_zone(r, name, found);
        add_records(r, DNS_ANSWER, alias);
        name = alias.items[0].value;
    }
    return respond_with(r, DNS_SERVFAIL);
}

/* ---- the query ---- */

/* Copies the question to the response, and returns a response code. */
static unsigned read_query(struct resolution *r, struct dns_reader *in, const struct dns_header *header)
{
    if (header->flags & DNS_OPCODE)
        return DNS_NOTIMP;
    r->question = dns_read_question(in);
    if (in->failed || header->counts[DNS_QUESTION] != 1 || header->counts[DNS_ANSWER] || header->counts[DNS_AUTHORITY])
        return DNS_FORMERR;
    dns_write(&r->out, in->data + DNS_HEADER_BYTES, in->at - DNS_HEADER_BYTES);
    r->header.counts[DNS_QUESTION] = 1;
    for (size_t i = 0; i < header->counts[DNS_ADDITIONAL]; i++) {
        const struct dns_resource opt = dns_read_resource(in);

        if (in->failed || (opt.type == DNS_OPT && r->edns))
            return DNS_FORMERR;
        if (opt.type != DNS_OPT)
            continue;
        r->edns = true; /* RFC 6891: the class is the client's UDP size, and the TTL contains the version. */
        if (opt.class_ > r->max_bytes)
            r->max_bytes = opt.class_ < LIMIT_DNS_UDP_BYTES ? opt.class_ : LIMIT_DNS_UDP_BYTES;
        r->out.max = r->max_bytes - OPT_BYTES;
        if (opt.ttl_s >> 16 & 0xff)
            return DNS_BADVERS;
    }
    return r->question.class_ == DNS_CLASS_IN ? DNS_NOERROR : DNS_REFUSED;
}

enum dns_action dns_resolve(const struct dns_zone *zone, const struct dns_request *request,
                            uint8_t out[DNS_MESSAGE_BYTES], size_t *ret_len)
{
    struct dns_reader in = { .data = request->query, .len = request->query_len };
    const struct dns_header header = dns_read_header(&in);
    struct resolution r = {
        .zone = zone,
        .request = request,
        .max_bytes = request->tcp ? DNS_MESSAGE_BYTES : PLAIN_UDP_BYTES,
        .header = { .id = header.id, .flags = (uint16_t)(DNS_QR | DNS_RA | (header.flags & (DNS_OPCODE | DNS_RD))) },
    };

    if (in.failed || (header.flags & DNS_QR))
        return DNS_IGNORE;
    r.out = (struct dns_writer){ .data = out, .max = r.max_bytes, .len = DNS_HEADER_BYTES };
    unsigned rcode = read_query(&r, &in, &header);
    if (rcode == DNS_NOERROR && request->upstream_failed)
        rcode = DNS_SERVFAIL;
    const enum dns_action action = rcode == DNS_NOERROR ? resolve_question(&r) : respond_with(&r, rcode);
    *ret_len = r.out.len;
    return action;
}
