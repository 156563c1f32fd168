/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host_local.c - reads the reservations of the IPAM plugin host-local.
 *
 * DATA-DIR/NETWORK/ADDRESS holds the container ID, "\r\n" and the interface's name. The plugin holds a lock on the file
 * "lock" while it changes the directory, and it never syncs.
 */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "pods/cni/records.h"

#define DEFAULT_DATA_DIR "/var/lib/cni/networks"

#define HOST_LOCAL_IPAM_FIELDS(F) F(value, const char *, data_dir, "dataDir", 0)
JSON_DEFINE(host_local_ipam, HOST_LOCAL_IPAM_FIELDS);

#define HOST_LOCAL_PLUGIN_FIELDS(F) F(object, host_local_ipam, ipam, "ipam", 0)
JSON_DEFINE(host_local_plugin, HOST_LOCAL_PLUGIN_FIELDS);

struct host_local_listing {
    const char *dir;
    host_local_fn fn;
    void *user;
};

static int host_local_visit(int dir_fd, const char *name, void *user)
{
    const struct host_local_listing *listing = user;
    AUTO(buf_done) struct buf text = BUF_INIT(KIB);
    unsigned char bytes[16];
    struct stat st;

    if (ip_parse(name, bytes) == 0 || fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
        return 0;
    if (file_read(dir_fd, name, &text, NULL) < 0)
        return 0;
    const char *content = buf_str(&text), *rest = content + strcspn(content, "\r\n");
    AUTO(free) char *id = xstrndup(content, (size_t)(rest - content));
    const struct host_local_reservation reservation = {
        .dir = listing->dir,
        .address = name,
        .container_id = id,
        .interface = rest + strspn(rest, "\r\n"),
        .modified_wall_ns = ns_from_seconds(st.st_mtim.tv_sec, st.st_mtim.tv_nsec),
    };
    listing->fn(listing->user, &reservation);
    return 0;
}

/* The plugin's type is not checked, because a plugin such as flannel calls host-local without naming it. */
char *host_local_dir(const struct cni_config *config)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_CNI_CONFIG_BYTES);
    struct host_local_plugin plugin;
    const char *data_dir = NULL;

    for (size_t i = 0; i < config->plugins_len && !data_dir; i++) {
        const struct json_raw *text = &config->plugins[i].config;
        if (json_decode(&host_local_plugin_type, text->text, text->len, JSON_LIKE_GO, arena, &plugin, NULL) == 0 &&
            plugin.ipam)
            data_dir = plugin.ipam->data_dir;
    }
    return xasprintf("%s/%s", str_or(data_dir, DEFAULT_DATA_DIR), config->name);
}

void host_local_each(const struct cni_config *config, const char *host_process, host_local_fn fn, void *user)
{
    AUTO(free) char *dir = host_local_dir(config);
    if (host_process)
        free(TAKE(dir, cni_host_path(host_process, dir)));
    struct host_local_listing listing = { dir, fn, user };
    if (path_is_name(config->name))
        (void)path_each(dir, host_local_visit, &listing, NULL); /* Most plugins have no such directory. */
}

void host_local_remove_empty(const struct host_local_reservation *reservation)
{
    AUTO(free) char *lock = xasprintf("%s/lock", reservation->dir);
    AUTO(free) char *path = xasprintf("%s/%s", reservation->dir, reservation->address);
    AUTO(close) int lock_fd = -1;
    struct stat st;

    if (file_hold(lock, true, &lock_fd) == 0 && lstat(path, &st) == 0 && st.st_size == 0)
        (void)unlink(path);
}
