/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount_transfer.c - passes a container's mounts from a child process to its parent.
 *
 * Both run the same program, so each mount is sent as its struct, followed by its two strings.
 */
#include <errno.h>
#include <string.h>

#include "base/isolate.h"
#include "bundle/mounts.h"

bool mounts_have_external(const struct rt_container_config *config)
{
    for (size_t i = 0; i < config->mounts_len; i++)
        if (config->mounts[i].external)
            return true;
    return false;
}

void mounts_send(const struct rt_container_config *config)
{
    isolated_write(&config->mounts_len, sizeof(config->mounts_len));
    for (const struct rt_mount *m = config->mounts; m < config->mounts + config->mounts_len; m++) {
        isolated_write(m, sizeof(*m));
        isolated_write(m->container_path, strlen(m->container_path) + 1);
        isolated_write(m->host_path, strlen(m->host_path) + 1);
    }
}

int mounts_receive(const char *data, struct arena *arena, struct rt_container_config *config, struct err *err)
{
    memcpy(&config->mounts_len, data, sizeof(config->mounts_len));
    data += sizeof(config->mounts_len);
    struct rt_mount *mounts = arena_alloc(arena, (config->mounts_len + 1) * sizeof(*mounts));
    if (!mounts)
        return err_set(err, -E2BIG, "the container's configuration is too large");
    for (struct rt_mount *m = mounts; m < mounts + config->mounts_len; m++) {
        memcpy(m, data, sizeof(*m));
        m->container_path = data + sizeof(*m);
        m->host_path = m->container_path + strlen(m->container_path) + 1;
        data = m->host_path + strlen(m->host_path) + 1;
    }
    config->mounts = mounts;
    return 0;
}
