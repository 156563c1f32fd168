/* SPDX-License-Identifier: Apache-2.0 */
/* memory.c - locks the agent's code in memory, and releases memory after startup and after a burst of pods. */
#include <malloc.h>
#include <string.h>

#include "base/code_pages.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "daemon_private.h"
#include "k8s/interest.h"

#if ADDRESS_SANITIZED
#include <sanitizer/lsan_interface.h>
/* gcc does not install the header that declares this function. */
size_t __sanitizer_get_current_allocated_bytes(void); /* NOLINT */
#endif

enum { TRIM_AFTER_MS = 3000, MALLOC_ARENAS_MAX = 2, MMAP_THRESHOLD_BYTES = 128 * KIB };

/*
 * Under memory pressure the kernel reclaims code pages first, so the agent would wait for a busy disk just when it
 * has to evict pods. The pages that it has used are therefore locked. memory.low would have to be set on every
 * ancestor cgroup too.
 *
 * Startup touches about forty libraries, mostly dependencies of libcurl that are never called again (SSH, Kerberos,
 * LDAP). The set of locked pages is therefore reset after startup.
 */
static void lock_code_in_memory(bool reset)
{
    const int r = code_pages_lock(reset);

    if (r < 0 && !reset)
        log_info("agent", "cannot lock the agent's code in memory", "error=%s", strerror(-r));
}

/* A burst of pods fragments the heap. Free pages are returned to the kernel after the burst, and again when the
 * watches of the pods' ConfigMaps and Secrets have ended. */
static void on_trim(struct loop_timer *t)
{
    struct daemon_memory *m = container_of(t, struct daemon_memory, trim);

    (void)malloc_trim(0);
    if (m->maps_startup_code) {
        m->maps_startup_code = false;
        lock_code_in_memory(true);
    }
    if (m->needs_second_trim) {
        m->needs_second_trim = false;
        loop_timer_start(t, K8S_INTEREST_LINGER_MS);
    }
}

void daemon_memory_init(struct daemon_memory *m, struct loop *loop)
{
    /* The loop has one arena and all workers share one, because each is mostly empty. */
    (void)mallopt(M_ARENA_MAX, MALLOC_ARENAS_MAX);
    (void)mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES);
    lock_code_in_memory(false);
    *m = (struct daemon_memory){ .maps_startup_code = true };
    loop_timer_init(&m->trim, loop, "trim", on_trim);
    loop_timer_start(&m->trim, TRIM_AFTER_MS);
}

void daemon_memory_used(struct daemon_memory *m)
{
    loop_timer_start(&m->trim, TRIM_AFTER_MS);
    m->needs_second_trim = true;
}

size_t daemon_heap_bytes(void)
{
#if ADDRESS_SANITIZED
    return __sanitizer_get_current_allocated_bytes();
#else
    const struct mallinfo2 heap = mallinfo2();

    return heap.uordblks + heap.hblkhd;
#endif
}

void daemon_check_leaks(void)
{
#if ADDRESS_SANITIZED
    __lsan_do_leak_check();
#endif
}
