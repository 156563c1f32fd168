/* SPDX-License-Identifier: Apache-2.0 */
#include "zone.h"

#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"
#include "message.h"

static bool parse_record(char *line, struct dns_record *ret)
{
    static const char *const types[] = {
        [DNS_EMPTY] = "EMPTY", [DNS_A] = "A",       [DNS_CNAME] = "CNAME", [DNS_PTR] = "PTR",
        [DNS_TXT] = "TXT",     [DNS_AAAA] = "AAAA", [DNS_SRV] = "SRV"
    };
    const char *name = strsep(&line, " "), *type_name = strsep(&line, " "), *value = strsep(&line, " ");
    unsigned char address[16];
    uint64_t port = 0;
    size_t type = 0;

    while (type < ARRAY_LEN(types) && !str_eq(types[type], type_name))
        type++;
    if (!value || type == ARRAY_LEN(types))
        return false;
    if (line && str_to_u64(line, UINT16_MAX, &port) < 0)
        return false;
    *ret = (struct dns_record){ .name = name, .value = value, .type = (uint16_t)type, .port = (uint16_t)port };
    if (type == DNS_A || type == DNS_AAAA)
        return ip_parse(value, address) == (type == DNS_A ? 4 : 16);
    return dns_name_is_valid(value);
}

static int compare_records(const void *x, const void *y)
{
    const struct dns_record *a = x, *b = y;
    const int by_name = strcmp(a->name, b->name);

    if (by_name != 0)
        return by_name;
    if (a->type != b->type)
        return a->type - b->type;
    return a->port != b->port ? a->port - b->port : strcmp(a->value, b->value);
}

void dns_zone_init(struct dns_zone *zone, const char *domain, char *text)
{
    struct dns_record *records = NULL;
    size_t len = 0, cap = 0;

    do {
        records = xgrow(records, &cap, len + 1, sizeof(*records));
        if (parse_record(strsep(&text, "\n"), &records[len]))
            len++;
    } while (text);
    qsort(records, len, sizeof(*records), compare_records);
    *zone = (struct dns_zone){ .domain = domain, .records = records };
    for (size_t i = 0; i < len; i++)
        if (i == 0 || compare_records(&records[zone->len - 1], &records[i]) != 0)
            records[zone->len++] = records[i];
}

void dns_zone_done(struct dns_zone *zone)
{
    free(TAKE_PTR(zone->records));
}

/* Returns the index of the first record that does not sort before the name and type. */
static size_t lower_bound(struct dns_records records, const char *name, unsigned type)
{
    size_t low = 0, high = records.len;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const int order = strcmp(records.items[middle].name, name);

        if (order < 0 || (order == 0 && records.items[middle].type < type))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct dns_records find_range(struct dns_records records, const char *name, unsigned first, unsigned last)
{
    const size_t start = lower_bound(records, name, first);

    return (struct dns_records){ records.items + start, lower_bound(records, name, last + 1) - start };
}

struct dns_records dns_zone_find(const struct dns_zone *zone, const char *name)
{
    return find_range((struct dns_records){ zone->records, zone->len }, name, 0, UINT16_MAX);
}

struct dns_records dns_records_of_type(struct dns_records of_name, uint16_t type)
{
    if (of_name.len == 0 || type == DNS_EMPTY)
        return (struct dns_records){ .len = 0 };
    return find_range(of_name, of_name.items[0].name, type, type);
}
