/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_dns.c - the input is the length of a query in two bytes, the query, and an upstream server's response.
 * Every message that is not merely relayed is well-formed, and every response has the query's ID.
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "fuzz.h"
#include "resolve.h"

static const struct dns_zone *example_zone(void)
{
    static struct buf text = BUF_TEXT;
    static struct dns_zone zone;

    if (text.len > 0)
        return &zone;
    buf_puts(&text, "a.c A 10.0.0.1\na.c AAAA fd00::1\na.c TXT x\ne.c EMPTY -\nin.c CNAME h.c\nloop.c CNAME loop.c\n"
                    "out.c CNAME x.test\n1.arpa PTR a.c\n");
    for (int i = 0; i < 40; i++)
        buf_printf(&text, "h.c A 10.0.1.%d\nh.c SRV a.c %d\n", i, i);
    dns_zone_init(&zone, "c", text.data);
    return &zone;
}

static bool is_relayed(const struct dns_reader *out, const uint8_t *message, size_t len)
{
    return message && out->len == len && memcmp(out->data + 2, message + 2, len - 2) == 0;
}

static enum dns_action check(const struct dns_request *request)
{
    static uint8_t bytes[DNS_MESSAGE_BYTES];
    struct dns_reader out = { .data = bytes };
    const enum dns_action action = dns_resolve(example_zone(), request, bytes, &out.len);

    if (action == DNS_IGNORE)
        return action;
    const struct dns_header header = dns_read_header(&out);
    assert(!out.failed);
    if (action == DNS_RESPOND)
        assert((header.flags & DNS_QR) && memcmp(bytes, request->query, 2) == 0 && (request->tcp || out.len <= 4096));
    if (is_relayed(&out, request->query, request->query_len) ||
        is_relayed(&out, request->upstream_response, request->upstream_len))
        return action;
    if (header.counts[DNS_QUESTION])
        (void)dns_read_question(&out);
    for (int i = header.counts[DNS_ANSWER] + header.counts[DNS_AUTHORITY] + header.counts[DNS_ADDITIONAL]; i > 0; i--)
        (void)dns_read_resource(&out);
    assert(!out.failed && out.at == out.len);
    return action;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const size_t query_len = len < 2 ? 0 : (size_t)data[0] << 8 | data[1];

    if (query_len == 0 || query_len > len - 2 || len > DNS_MESSAGE_BYTES)
        return 0;
    AUTO(free) uint8_t *query = memcpy(xmalloc(query_len), data + 2, query_len); /* The sanitizer now sees its end. */
    for (int tcp = 0; tcp < 2; tcp++) {
        struct dns_request request = { .query = query, .query_len = query_len, .tcp = tcp };

        if (check(&request) != DNS_FORWARD)
            continue;
        request.upstream_response = data + 2 + query_len;
        request.upstream_len = len - 2 - query_len;
        assert(check(&request) != DNS_FORWARD);
        request.upstream_failed = true;
        assert(check(&request) == DNS_RESPOND);
    }
    return 0;
}
