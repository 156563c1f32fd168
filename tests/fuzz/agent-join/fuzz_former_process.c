/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_former_process.c - reads the input as the files "cgroup" and "stat" of a process, whose names a pod chooses. */
#include "base/mem.h"
#include "base/str.h"
#include "fuzz.h"
#include "leftovers/former.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(free) char *text = xstrndup((const char *)data, len);
    struct former_process p = { .pid = 0 };

    if (former_parse_cgroup(text, arena, &p))
        assert(!strpbrk(p.pod_uid, "/._") && p.cgroup);
    if (former_parse_stat(text, arena, &p))
        assert(p.name && p.parent_pid >= 0);
    return 0;
}
