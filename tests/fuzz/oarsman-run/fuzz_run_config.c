/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_run_config.c - fuzzes the config.json parser of oarsman-run. A configuration is either rejected with a
 * message, or meets the invariants that later steps rely on. The first byte is the size of the arena. */
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "run.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must(bool fact)
{
    if (!fact)
        abort();
}

static void check_privileges(const struct run_bundle *b)
{
    const struct run_privileges *r = &b->privileges;
    const struct oci_capabilities *capabilities = b->config.process.capabilities;

    must(b->config.process.args.len > 0 && b->config.process.args.items[0] && b->config.process.cwd[0] == '/');
    must(!capabilities || (capabilities->ambient.len == 0 && capabilities->inheritable.len == 0));
    must(!r->seccomp.program.len == !r->seccomp.program.filter);
    for (unsigned i = 0; i < r->seccomp.program.len; i++) /* The whole program must be readable. */
        must(r->seccomp.program.filter[i].code <= UINT16_MAX);
}

static void check_users(const struct oci_config *c)
{
    const struct oci_namespace *user = oci_find_namespace(c, "user");

    must(!user || !str_empty(user->path));
    must(user || (oci_host_uid(c, 0) == 0 && oci_host_gid(c, 5) == 5));
}

static void check_sysctls_are_own(const struct oci_config *c)
{
    for (size_t i = 0; i < c->linux_.sysctl.len; i++) {
        const char *name = c->linux_.sysctl.items[i].key;

        must(!strchr(name, '/') && !str_has_prefix(name, "vm.") && !str_has_prefix(name, "kernel.core"));
        must(!str_has_prefix(name, "net.") || oci_find_namespace(c, "network"));
    }
}

static void check_mounts(const struct oci_config *c)
{
    for (size_t i = 0; i < c->mounts.len; i++) {
        struct mount_options o;
        struct err err = ERR_INIT;

        must(c->mounts.items[i].destination[0] == '/');
        must(mount_options_parse(&c->mounts.items[i], &o, &err) == 0 || strstr(err.msg, "mount "));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_unref) struct arena *arena = arena_new(size > 0 && data[0] < 128 ? (size_t)data[0] * 64 : 16 * MIB);
    struct run_bundle b;
    struct err err = ERR_INIT;

    if (size == 0)
        return 0;
    if (run_bundle_decode((const char *)data + 1, size - 1, "/bundle", arena, &b, &err) < 0) {
        must(err.code < 0 && str_has_prefix(err.msg, "config.json"));
        return 0;
    }
    check_privileges(&b);
    check_users(&b.config);
    check_sysctls_are_own(&b.config);
    check_mounts(&b.config);
    must(b.config.root.path[0] == '/');
    return 0;
}
