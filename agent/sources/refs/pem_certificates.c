/* SPDX-License-Identifier: Apache-2.0 */
#include "pem_certificates.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"
#include "environment/projected_pem.h"
#include "k8s/object.h"

#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define PEM_END   "-----END CERTIFICATE-----"

enum { PEM_COLUMNS = 64 };

struct pem_line {
    const char *text;
    size_t len; /* It excludes trailing white space. */
};

static bool pem_is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static struct pem_line pem_next_line(const char **cursor)
{
    struct pem_line line = { .text = *cursor, .len = strcspn(*cursor, "\n") };

    *cursor += line.len;
    if (**cursor == '\n')
        (*cursor)++;
    while (line.len > 0 && pem_is_space(line.text[line.len - 1]))
        line.len--;
    return line;
}

static bool pem_line_is(struct pem_line line, const char *text)
{
    return line.len == strlen(text) && memcmp(line.text, text, line.len) == 0;
}

unsigned char *pem_next_certificate(const char **cursor, size_t *ret_len)
{
    AUTO(buf_done) struct buf base64 = BUF_TEXT;
    bool in_block = false;

    while (**cursor) {
        const struct pem_line line = pem_next_line(cursor);
        const bool is_header = base64.len == 0 && memchr(line.text, ':', line.len);
        unsigned char *der = NULL;

        if (pem_line_is(line, PEM_BEGIN)) {
            in_block = true;
            buf_clear(&base64);
        } else if (in_block && pem_line_is(line, PEM_END)) {
            if (base64.len > 0) {
                if (str_base64_decode(base64.data, base64.len, &der, ret_len) == 0)
                    return der;
            }
            in_block = false;
        } else if (in_block && !is_header) {
            for (size_t i = 0; i < line.len; i++)
                if (!pem_is_space(line.text[i]))
                    buf_putc(&base64, line.text[i]);
        }
    }
    return NULL;
}

void pem_write_certificate(struct buf *out, const unsigned char *der, size_t len)
{
    AUTO(free) char *base64 = str_base64_encode(der, len);
    const size_t base64_len = strlen(base64);

    buf_puts(out, PEM_BEGIN "\n");
    for (size_t at = 0; at < base64_len; at += PEM_COLUMNS) {
        buf_add(out, base64 + at, base64_len - at < PEM_COLUMNS ? base64_len - at : PEM_COLUMNS);
        buf_putc(out, '\n');
    }
    buf_puts(out, PEM_END "\n");
}

/* Both callers limit their text to far less than an object can hold. */
static struct k8s_object *projected_pem_object(struct projected_pem pem)
{
    const char *content = pem.error ? pem.error : pem.certificates;
    AUTO(free) char *version = xasprintf("%llx", (unsigned long long)str_hash(content, strlen(content)));
    struct k8s_object *object = NULL;

    pem.metadata.resource_version = version;
    if (k8s_object_new(&projected_pem_type, &pem, NULL, &object, NULL) < 0)
        out_of_memory();
    return object;
}

struct k8s_object *projected_pem_new(const char *private_key, const char *certificates)
{
    return projected_pem_object((struct projected_pem){ .private_key = private_key, .certificates = certificates });
}

struct k8s_object *projected_pem_failed(const char *format, ...)
{
    char message[ERR_MSG_MAX];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    return projected_pem_object((struct projected_pem){ .error = message });
}
