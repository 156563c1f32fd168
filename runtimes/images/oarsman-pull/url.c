/* SPDX-License-Identifier: Apache-2.0 */
#include "url.h"

#include <ctype.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"

bool url_is_https(const char *url)
{
    return strncasecmp(url, "https://", strlen("https://")) == 0;
}

bool url_is_http(const char *url)
{
    return strncasecmp(url, "http://", strlen("http://")) == 0;
}

char *url_authority(const char *url)
{
    const char *scheme_end = strstr(url, "://");
    const char *host = scheme_end ? scheme_end + strlen("://") : url;
    const char *default_port = url_is_https(url) ? ":443" : ":80";
    const char *at = memrchr(host, '@', strcspn(host, "/?#"));

    if (at)
        host = at + 1;

    char *authority = xstrndup(host, strcspn(host, "/?#"));
    if (str_has_suffix(authority, default_port))
        authority[strlen(authority) - strlen(default_port)] = '\0';
    return authority;
}

void url_encode(struct buf *out, const char *text)
{
    for (; *text; text++) {
        const unsigned char c = (unsigned char)*text;

        if (isalnum(c) || strchr("-._~", c))
            buf_putc(out, *text);
        else
            buf_printf(out, "%%%02X", c);
    }
}

const char *url_path_digest(const char *path)
{
    const char *slash = strchr(path, '/');

    return slash && strchr(slash, ':') ? slash + 1 : NULL;
}
