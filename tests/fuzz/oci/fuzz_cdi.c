/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_cdi.c - a CDI file in JSON or YAML, from which a container requests the devices example.com/gpu=0 and
 * example.com/gpu=1. Each accepted edit must have the members that config.json needs.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backend.h"
#include "base/limits.h"
#include "base/mem.h"
#include "fuzz.h"

static int find_devices(const uint8_t *data, size_t len, struct arena *arena, struct cdi_parts *ret, struct err *err)
{
    static const char *const names[] = { "example.com/gpu=0", "example.com/gpu=1" };
    char dir[] = "/tmp/oarsman-fuzz-cdi-XXXXXX";

    if (!mkdtemp(dir))
        abort();
    AUTO(free) char *path = xasprintf("%s/gpu.yaml", dir);
    FILE *file = fopen(path, "we");
    if (!file || fwrite(data, 1, len, file) != len || fclose(file) != 0)
        abort();
    int r = cdi_find((const char *const[]){ dir, NULL }, &(struct rt_strings){ names, 2 }, arena, ret, err);
    if (unlink(path) < 0 || rmdir(dir) < 0)
        abort();
    return r;
}

static void check_edits(const struct cdi_parts *p)
{
    for (size_t i = 0; i < p->envs_len; i++)
        assert(p->envs[i].key[0] && !strchr(p->envs[i].key, '=') && p->envs[i].value);
    for (size_t i = 0; i < p->mounts_len; i++)
        assert(p->mounts[i].mount.host_path && p->mounts[i].mount.container_path);
    for (size_t i = 0; i < p->devices_len; i++) {
        const struct spec_device *d = &p->devices[i];

        assert(d->path && d->permissions && (d->type == 'b' || d->type == 'c' || d->type == 'p') && d->mode <= 07777);
    }
    for (size_t i = 0; i < p->hooks_len; i++)
        assert(p->hooks[i].name && p->hooks[i].path);
    for (size_t i = 0; i < p->groups_len; i++)
        assert(p->groups[i] > 0); /* A device never adds the group root. */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct cdi_parts parts = { .envs = NULL };
    struct err err = ERR_INIT;

    if (find_devices(data, len, arena, &parts, &err) < 0)
        assert(err.code < 0 && err.msg[0]);
    else
        check_edits(&parts);
    cdi_parts_done(&parts);
    return 0;
}
