/* SPDX-License-Identifier: Apache-2.0 */
/* listen.c - parses the listen address of an HTTP handler. */
#include <errno.h>

#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"
#include "wasm/spin.h"

#define LISTEN_VARIABLE "SPIN_HTTP_LISTEN_ADDR"

static bool parse_listen_host(const char *text, size_t len, struct spin_listen *ret)
{
    static const unsigned char unspecified[16];
    bool brackets = len > 2 && text[0] == '[' && text[len - 1] == ']';
    AUTO(free) char *host = brackets ? xstrndup(text + 1, len - 2) : xstrndup(text, len);
    unsigned char ip[16];
    size_t ip_len = ip_parse(str_eq(host, "localhost") ? "127.0.0.1" : str_or(host, "0.0.0.0"), ip);

    if (ip_len > 0 && memcmp(ip, unspecified, ip_len) != 0)
        (void)inet_ntop(ip_len == sizeof(ip) ? AF_INET6 : AF_INET, ip, ret->address, sizeof(ret->address));
    return ip_len > 0;
}

bool spin_listen_parse(const char *text, struct spin_listen *ret)
{
    const char *colon = strrchr(text, ':');
    struct spin_listen parsed = { .port = 0 };
    int64_t port = 0;

    if (*text) {
        if (!colon || str_to_i64(colon + 1, 1, UINT16_MAX, &port) < 0)
            return false;
        if (!parse_listen_host(text, (size_t)(colon - text), &parsed))
            return false;
    }
    parsed.port = (uint16_t)port;
    *ret = parsed;
    return true;
}

int spin_listen_read(const struct rt_strings *env, struct spin_listen *ret, struct err *err)
{
    const char *text = str_or(wasm_env_get(env->items, env->len, LISTEN_VARIABLE), "");

    if (!spin_listen_parse(text, ret))
        return err_set(err, -EINVAL, LISTEN_VARIABLE ": \"%s\" is not an IP address and a port, such as 0.0.0.0:80",
                       text);
    return 0;
}
