/* SPDX-License-Identifier: Apache-2.0 */
/* hosts.c - collects the hosts that a component may connect to. oarsman-wasm validates and matches the patterns. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "spin_private.h"

static const char *const any_database[] = { "redis://*:*", "mysql://*:*", "postgres://*:*" };
static const char *const any_http_host[] = { "http://*:*", "https://*:*", "http://self" };

struct host_list {
    const char **items;
    size_t len;
};

static void hosts_append(struct host_list *list, const char *const *hosts, size_t len)
{
    for (size_t i = 0; i < len; i++)
        list->items[list->len++] = hosts[i];
}

/* An entry of allowed_http_hosts allows both schemes, whichever it names. Its scheme's default port counts as none. */
static int add_http_host(struct host_list *list, const char *entry, struct arena *arena, struct err *err)
{
    bool https = str_has_prefix(entry, "https://");
    const char *start = https || str_has_prefix(entry, "http://") ? strchr(entry, '/') + 2 : entry;
    const char *default_port = https ? ":443" : ":80";
    size_t len = strcspn(start, "/");
    AUTO(free) char *host = xstrndup(start, len);

    if (len == 0 || (start[len] && start[len + 1]))
        return err_set(err, -EINVAL, "allowed_http_hosts: \"%s\" is not an HTTP host with an optional port", entry);
    if (str_has_suffix(host, default_port))
        host[len - strlen(default_port)] = '\0';
    list->items[list->len++] = arena_printf(arena, "http://%s", host);
    if (!str_eq(host, "self"))
        list->items[list->len++] = arena_printf(arena, "https://%s", host);
    return arena_failed(arena) ? spin_too_large(err) : 0;
}

int spin_allowed_hosts(const struct spin_component *c, const struct spin_description *d, struct arena *arena,
                       struct rt_strings *ret, struct err *err)
{
    size_t capacity =
        c->outbound_hosts.len + 2 * c->http_hosts.len + ARRAY_LEN(any_database) + ARRAY_LEN(any_http_host);
    struct host_list list = { .items = arena_alloc(arena, capacity * sizeof(*list.items)) };
    bool any_http = STRINGS_HAVE(c->http_hosts, "insecure:allow-all");

    if (!list.items)
        return spin_too_large(err);
    for (size_t i = 0; i < c->outbound_hosts.len; i++)
        if (spin_check_template(c->outbound_hosts.items[i], d, err) < 0)
            return err_wrap(err, "allowed_outbound_hosts");
    hosts_append(&list, c->outbound_hosts.items, c->outbound_hosts.len);
    if (c->may_use_any_database)
        hosts_append(&list, any_database, ARRAY_LEN(any_database));
    if (any_http) {
        hosts_append(&list, any_http_host, ARRAY_LEN(any_http_host));
    } else {
        for (size_t i = 0; i < c->http_hosts.len; i++)
            if (add_http_host(&list, c->http_hosts.items[i], arena, err) < 0)
                return err->code;
    }
    *ret = SPIN_STRINGS(list);
    return 0;
}

char *spin_chaining_target(const char *host)
{
    const char *scheme_end = strstr(host, "://"), *name = scheme_end ? scheme_end + strlen("://") : host;
    size_t len = strcspn(name, ".");

    if (strstr(host, "{{") || !str_has_prefix(name + len, SPIN_CHAINING_SUFFIX) ||
        strcspn(name, ":/") != len + strlen(SPIN_CHAINING_SUFFIX))
        return NULL;
    return xstrndup(name, len);
}
