/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_hosts_toml.c - every error and warning names a line of the file, and no accepted host, path or header can change
 * the structure of a request. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "registry/hosts.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition)
        abort();
}

static void check_position(const char *message, const uint8_t *data, size_t size)
{
    static const char prefix[] = "/d/hosts.toml:";
    uint64_t lines = 1, line = 0;
    for (size_t i = 0; i < size; i++)
        lines += data[i] == '\n' || data[i] == '\r';
    require(str_has_prefix(message, prefix));
    message += strlen(prefix);
    AUTO(free) char *number = xstrndup(message, strcspn(message, ":"));
    require(str_to_u64(number, lines, &line) == 0 && line > 0);
}

static void check_entry(const struct hosts_entry *e)
{
    require(e->host[0] && !strpbrk(e->host, "/\\?#@ \r\n"));
    require((!e->path[0] || e->path[0] == '/') && !str_has_suffix(e->path, "/") && !strpbrk(e->path, "?# \r\n"));
    require(e->dial_timeout_ms >= 0);
    for (size_t i = 0; i < e->headers_len; i++)
        require(e->headers[i].name[0] && !strpbrk(e->headers[i].name, ": \r\n") &&
                !strpbrk(e->headers[i].value, "\r\n"));
    for (size_t i = 0; i < e->ca_paths_len; i++)
        require(e->ca_paths[i][0] == '/');
    for (size_t i = 0; i < e->clients_len; i++)
        require(e->clients[i].cert_path[0] == '/' && e->clients[i].key_path[0] == '/');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct hosts hosts;
    struct err err = ERR_INIT;
    if (hosts_parse("/d", (const char *)data, size, "docker.io", arena, &hosts, &err) < 0) {
        check_position(err.msg, data, size);
        return 0;
    }
    require(hosts.len > 0 && hosts.len <= LIMIT_HOSTS);
    for (size_t i = 0; i < hosts.len; i++)
        check_entry(hosts.items[i]);
    for (size_t i = 0; i < hosts.warnings_len; i++)
        check_position(hosts.warnings[i], data, size);
    return 0;
}
