/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_net_dev.c - /proc/PID/net/dev. A pod with CAP_NET_ADMIN chooses the names of the interfaces in it. */
#include <string.h>

#include "base/arena.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "fuzz.h"
#include "sandbox/usage.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    AUTO(free) char *text = xstrndup((const char *)data, len);
    const struct rt_usage_interface *interfaces = NULL;
    size_t found = rt_usage_interfaces(text, arena, &interfaces);

    for (size_t i = 0; i < found; i++) {
        const char *name = interfaces[i].name;

        assert(*name && strstr(text, name) && !strpbrk(name, ": "));
        assert(!str_eq(name, "lo") && !str_has_prefix(name, "veth"));
    }
    return 0;
}
