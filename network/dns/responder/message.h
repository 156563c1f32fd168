/* SPDX-License-Identifier: Apache-2.0 */
/* message.h - reads and writes the DNS wire format (RFC 1035). Pure. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DNS_HEADER_BYTES = 12, DNS_NAME_BYTES = 254 /* as text, with its NUL */, DNS_MESSAGE_BYTES = 65535 };
enum { DNS_CLASS_IN = 1 };
enum dns_section { DNS_QUESTION, DNS_ANSWER, DNS_AUTHORITY, DNS_ADDITIONAL, DNS_SECTION_NR };
enum {
    DNS_QR = 0x8000,
    DNS_OPCODE = 0x7800,
    DNS_AA = 0x400,
    DNS_TC = 0x200,
    DNS_RD = 0x100,
    DNS_RA = 0x80,
    DNS_RCODE = 0xf
};
enum { DNS_NOERROR, DNS_FORMERR, DNS_SERVFAIL, DNS_NXDOMAIN, DNS_NOTIMP, DNS_REFUSED, DNS_BADVERS = 16 };

struct dns_header {
    uint16_t id, flags, counts[DNS_SECTION_NR];
};

struct dns_question {
    char name[DNS_NAME_BYTES]; /* In lower case, without a final dot. A dot or NUL within a label becomes a space. */
    uint16_t type, class_;
};

struct dns_resource { /* a record without its name */
    uint16_t type, class_, len;
    uint32_t ttl_s;
    const uint8_t *data;
};

bool dns_name_is_valid(const char *name);

/* Invalid input sets failed, which the caller checks before it uses a result. No compression pointer is followed. */
struct dns_reader {
    const uint8_t *data;
    size_t len, at;
    bool failed;
};
struct dns_header dns_read_header(struct dns_reader *r);
struct dns_question dns_read_question(struct dns_reader *r);
struct dns_resource dns_read_resource(struct dns_reader *r);

/* A write that does not fit sets full. */
struct dns_writer {
    uint8_t *data;
    size_t max, len;
    bool full;
};
void dns_write(struct dns_writer *w, const void *data, size_t len);
void dns_write_u16(struct dns_writer *w, size_t value);
void dns_write_u32(struct dns_writer *w, uint32_t value);
void dns_write_name(struct dns_writer *w, const char *name); /* a valid name, or "" for the root */
void dns_write_header(struct dns_writer *w, const struct dns_header *header);
void dns_write_resource(struct dns_writer *w, const struct dns_resource *resource);
