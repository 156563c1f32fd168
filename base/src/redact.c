/* SPDX-License-Identifier: Apache-2.0 */
#include "base/redact.h"

#include <stdbool.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"

#define SCHEME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-."

static bool has_invalid_port(const char *host)
{
    const char *end = host + strcspn(host, "/?#");
    const char *bracket = memchr(host, ']', (size_t)(end - host));
    const char *from = bracket ? bracket : host;
    const char *colon = memchr(from, ':', (size_t)(end - from));

    return colon && colon + 1 + strspn(colon + 1, "0123456789") != end;
}

/* A "/", "?" or "#" in a password ends the authority early. The password then looks like an invalid port. */
static const char *skip_login(const char *authority)
{
    const char *at = memrchr(authority, '@', strcspn(authority, "/?#"));

    if (has_invalid_port(at ? at + 1 : authority))
        at = strrchr(authority, '@');
    return at ? at + 1 : authority;
}

char *redact_url(const char *url)
{
    const size_t name_len = strspn(url, SCHEME_CHARACTERS);
    const size_t scheme_len = str_has_prefix(url + name_len, "://") ? name_len + strlen("://") : 0;
    const char *host = skip_login(url + scheme_len);

    return xasprintf("%.*s%.*s", (int)scheme_len, url, (int)strcspn(host, "?#"), host);
}
