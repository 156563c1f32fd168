/* SPDX-License-Identifier: Apache-2.0 */
/*
 * devices.c - the default devices of the OCI runtime specification.
 *
 * There is no /dev/stdout, because the engine writes to files with pwrite(), which a pipe refuses.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/array.h"
#include "base/mem.h"
#include "host.h"

static const struct {
    const char *name;
    unsigned major, minor;
} devices[] = {
    { "null", 1, 3 }, { "zero", 1, 5 }, { "full", 1, 7 }, { "random", 1, 8 }, { "urandom", 1, 9 }, { "tty", 5, 0 },
};

int default_devices_allow(struct bundle *b, struct err *err)
{
    struct oci_resources *r = &b->config.linux_.resources;
    struct oci_device_rule *rules;

    if (r->devices.len == 0)
        return 0;
    rules = array_join(b->arena, r->devices.items, r->devices.len, NULL, ARRAY_LEN(devices), sizeof(*rules));
    if (!rules)
        return err_set(err, -E2BIG, "linux.resources.devices: too many rules");
    for (size_t i = 0; i < ARRAY_LEN(devices); i++)
        rules[r->devices.len++] = (struct oci_device_rule){ .allow = true,
                                                            .type = "c",
                                                            .major = { .has = true, .value = devices[i].major },
                                                            .minor = { .has = true, .value = devices[i].minor } };
    r->devices.items = rules;
    return 0;
}

int default_devices_create(int dir_fd, struct err *err)
{
    const mode_t mask = umask(0);
    int r = 0;

    for (size_t i = 0; r == 0 && i < ARRAY_LEN(devices); i++)
        if (mknodat(dir_fd, devices[i].name, S_IFCHR | 0666, makedev(devices[i].major, devices[i].minor)) < 0)
            r = err_errno(err, errno, "create /dev/%s", devices[i].name);
    (void)umask(mask);
    if (r != -EPERM)
        return r;
    /* A node that is itself in a container may be forbidden to create devices, and most guests need none. */
    (void)fprintf(stderr, "oarsman-wasm: %s; continuing without the default devices\n", err->msg);
    err_clear(err);
    return 0;
}
