/* SPDX-License-Identifier: Apache-2.0 */
#include "join/target.h"

#include <errno.h>
#include <strings.h>

#include "base/json_write.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"

#define SCHEME "https://"

static const char *target_string(const struct yaml_node *map, const char *key, struct arena *arena)
{
    const struct yaml_node *node = yaml_get(map, key);

    return node && node->kind != YAML_NULL && !str_empty(node->text) ? arena_strdup(arena, node->text) : NULL;
}

/* Returns a member of the list's entry that has this name. The name NULL selects the first entry. */
static const struct yaml_node *target_entry(const struct yaml_node *list, const char *name, const char *member)
{
    for (const struct yaml_node *entry = list ? list->first : NULL; entry; entry = entry->next) {
        const struct yaml_node *entry_name = yaml_get(entry, "name");

        if (!name || (entry_name && str_eq(entry_name->text, name)))
            return yaml_get(entry, member);
    }
    return NULL;
}

int join_target_parse(const char *name, const char *text, size_t len, struct arena *arena, struct join_target *ret,
                      struct err *err)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(name, text, len);
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    AUTO(free) unsigned char *pem = NULL;
    const struct yaml_node *root = NULL;
    size_t pem_len = 0;

    yaml_reader_last_counts(reader);
    if (yaml_next_tree(reader, &root, err) < 0)
        return err->code;
    const char *current = target_string(root, "current-context", arena);
    const struct yaml_node *context = target_entry(yaml_get(root, "contexts"), current, "context");
    const struct yaml_node *clusters = yaml_get(root, "clusters");
    if (clusters && clusters->first && clusters->first->next && !(current && context))
        return err_set(err, -EINVAL, "%s has several clusters, and its current-context selects none", name);
    const struct yaml_node *cluster = target_entry(clusters, target_string(context, "cluster", arena), "cluster");
    struct join_target t = { .server = target_string(cluster, "server", arena),
                             .authority_file = target_string(cluster, "certificate-authority", arena),
                             .server_name = target_string(cluster, "tls-server-name", arena),
                             .proxy = target_string(cluster, "proxy-url", arena),
                             .user_name = target_string(context, "user", arena) };
    const char *ca = target_string(cluster, "certificate-authority-data", arena);
    if (!cluster)
        return err_set(err, -EINVAL, "%s is not a kubeconfig with a cluster", name);
    if (ca) {
        if (str_base64_decode(ca, strlen(ca), &pem, &pem_len) < 0 || pem_len == 0 || !pem[0])
            return err_set(err, -EINVAL, "%s: certificate-authority-data is incomplete or damaged", name);
        t.authority = arena_strndup(arena, (const char *)pem, pem_len);
    }
    const struct yaml_node *user = t.user_name ? target_entry(yaml_get(root, "users"), t.user_name, "user") : NULL;
    if (user && user->first) {
        if (yaml_write_json(user, &json) == 0)
            t.user = arena_strdup(arena, buf_str(&json));
    }
    t.token = target_string(user, "token", arena);
    *ret = t;
    return 0;
}

void join_target_write_kubeconfig(const struct join_target *target, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    buf_printf(out,
               "{\"current-context\":\"x\",\"contexts\":[{\"name\":\"x\",\"context\":{}}],"
               "\"users\":[{\"user\":%s}],\"clusters\":[{\"cluster\":",
               str_or(target->user, "{}"));
    json_write_object(&w);
    json_write_key_string(&w, "server", target->server);
    json_write_key_string(&w, "tls-server-name", target->server_name);
    json_write_key_string(&w, "proxy-url", target->proxy);
    json_write_key_bool(&w, "insecure-skip-tls-verify", !target->authority);
    if (target->authority) {
        json_write_key(&w, "certificate-authority-data");
        json_write_base64(&w, target->authority, strlen(target->authority));
    }
    json_write_end(&w);
    buf_puts(out, "}]}");
}

const char *join_token_user(const char *token, struct arena *arena)
{
    AUTO(buf_done) struct buf quoted = BUF_TEXT;

    json_write_string(&(struct json_writer)JSON_WRITER(&quoted), token);
    return arena_printf(arena, "{\"token\":%s}", buf_str(&quoted));
}

const char *join_server_url(const char *address, struct arena *arena)
{
    const char *host = strncasecmp(address, SCHEME, strlen(SCHEME)) ? address : address + strlen(SCHEME);
    const size_t len = strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-_[]");

    if (len == 0 || host[0] == ':' || host[len - 1] == ':' || host[len + strspn(host + len, "/ \t\r\n")])
        return NULL;
    return arena_printf(arena, SCHEME "%.*s", (int)len, host);
}

const char *join_server_with_port(const char *url, int port, struct arena *arena)
{
    const char *colon = strrchr(url + strlen(SCHEME), ':');
    const size_t len = colon && !strchr(colon, ']') ? (size_t)(colon - url) : strlen(url);

    return arena_printf(arena, "%.*s:%d", (int)len, url, port);
}

static char *target_without_whitespace(const char *text)
{
    struct buf out = BUF_TEXT;

    for (; *text; text++)
        if (!strchr(" \t\r\n", *text))
            buf_putc(&out, *text);
    return buf_take(&out);
}

bool join_authorities_overlap(const char *a, const char *b)
{
    static const char begin[] = "BEGINCERTIFICATE-----";
    AUTO(free) char *first = target_without_whitespace(a), *second = target_without_whitespace(b);

    for (const char *at = strstr(first, begin); at; at = strstr(at + 1, begin)) {
        AUTO(free) char *body = xstrndup(at + strlen(begin), strcspn(at + strlen(begin), "-"));

        if (*body && strstr(second, body))
            return true;
    }
    return false;
}
