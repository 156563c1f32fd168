/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cloud_addresses.c - stores the addresses that a cloud controller has given the Node, for the pods that start before
 * the next agent has read it.
 *
 * The file has two lines: those addresses, and the machine's own at that time. A machine that comes back with other
 * addresses has probably got new ones from its cloud too, so the file does not apply to it.
 */
#include <errno.h>
#include <string.h>

#include "base/ip.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/stored_file.h"
#include "base/str.h"
#include "daemon_private.h"

enum { CLOUD_ADDRESSES_BYTES = 1024 };

static char *cloud_addresses_path(const struct daemon *d)
{
    return xasprintf("%s/cloud-addresses", d->config->state_dir);
}

static char *join_addresses(char *const *ips)
{
    AUTO(buf_done) struct buf line = BUF_TEXT;

    for (size_t i = 0; ips[i]; i++)
        buf_printf(&line, "%s%s", i ? "," : "", ips[i]);
    return buf_take(&line);
}

static void open_address_file(struct daemon *d, const char *content)
{
    AUTO(free) char *path = cloud_addresses_path(d);
    const struct stored_file_opts opts = {
        .path = path, .mode = 0644, .subject = "node addresses", .content = content
    };

    d->node.address_file = stored_file_new(d->loop, &opts);
}

static int parse_cloud_addresses(void *user, const char *text, size_t len, struct err *err)
{
    struct daemon *d = user;
    const char *newline = strchr(text, '\n');

    if (!newline || newline == text || strlen(text) != len)
        return err_set(err, -EINVAL, "expected two lines of IP addresses");
    AUTO(free) char *first_line = xstrndup(text, (size_t)(newline - text));
    AUTO(strv_free) char **ips = strv_split(first_line, ',');
    for (char **ip = ips; *ip; ip++) {
        unsigned char bytes[16];

        if (!ip_parse(*ip, bytes))
            return err_set(err, -EINVAL, "\"%s\" is not an IP address", *ip);
    }

    AUTO(free) char *own = join_addresses(d->machine.facts.ips);
    if (*ips && (str_empty(own) || str_eq(own, newline + 1)))
        d->node.cloud_ips = TAKE_PTR(ips);
    open_address_file(d, text);
    return 0;
}

int daemon_restore_cloud_addresses(struct daemon *d, struct err *err)
{
    AUTO(free) char *path = cloud_addresses_path(d);
    const struct state_file file = { .path = path,
                                     .max_bytes = CLOUD_ADDRESSES_BYTES,
                                     .flags = STATE_FILE_CACHE,
                                     .parse = parse_cloud_addresses,
                                     .user = d };

    if (str_empty(d->config->cloud_provider))
        return 0;
    return state_file_load(&file, err) < 0 ? err->code : 0;
}

void daemon_store_cloud_addresses(struct daemon *d)
{
    AUTO(free) char *cloud = join_addresses(d->node.cloud_ips);
    AUTO(free) char *own = join_addresses(d->machine.facts.ips);
    AUTO(free) char *text = xasprintf("%s\n%s", cloud, own);

    if (!d->node.address_file)
        open_address_file(d, NULL);
    stored_file_set(d->node.address_file, text);
}
