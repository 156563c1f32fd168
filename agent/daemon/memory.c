/* SPDX-License-Identifier: Apache-2.0 */
/* memory.c - the agent keeps its code in memory, and gives back what its start or a burst of pods has needed. */
#include <errno.h>
#include <link.h>
#include <malloc.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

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

enum { TRIM_AFTER_MS = 3000, HEAPS_MAX = 2, MMAP_FROM_BYTES = 128 * KIB };

/* The pages of code that are used from now on stay in memory. anew: those that were used before are let go; nobody has
 * written to them, so the kernel maps them again from their file. Returns 0 or an errno. */
static int lock_code_of(struct dl_phdr_info *object, size_t size, void *anew)
{
    const uintptr_t page = (uintptr_t)getpagesize();

    (void)size;
    for (const ElfW(Phdr) *h = object->dlpi_phdr; h < object->dlpi_phdr + object->dlpi_phnum; h++) {
        uintptr_t begin = object->dlpi_addr + h->p_vaddr;
        void *from = (void *)(begin / page * page); /* NOLINT(performance-no-int-to-ptr) */
        size_t len = begin % page + h->p_filesz;

        if (h->p_type != PT_LOAD || (h->p_flags & PF_W))
            continue;
        if (*(const bool *)anew && munlock(from, len) == 0)
            (void)madvise(from, len, MADV_DONTNEED);
        if (mlock2(from, len, MLOCK_ONFAULT) < 0)
            return errno;
    }
    return 0;
}

/*
 * When memory is short the kernel takes the pages of programs first, and the agent would wait for a busy disk just when
 * it has to evict. So those that it has used stay. A group's memory.low would need one on each group above it.
 *
 * But the start runs through some forty libraries, most of which libcurl brings and nothing calls afterwards (SSH,
 * Kerberos, LDAP). So when the start is over, the agent begins anew.
 */
static void keep_code_in_memory(bool anew)
{
    int errnum = dl_iterate_phdr(lock_code_of, &anew);

    if (errnum && !anew)
        log_info("agent", "the agent's code may leave the memory when that is short", "error=%s", strerror(errnum));
}

/* A burst of pods leaves holes in the heap. When it is over, the allocator returns them; and once more when the watches
 * of their ConfigMaps and Secrets have ended. */
static void on_trim(struct loop_timer *t)
{
    struct daemon_memory *m = container_of(t, struct daemon_memory, trim);

    (void)malloc_trim(0);
    if (TAKE(m->holds_start, false))
        keep_code_in_memory(true);
    if (TAKE(m->trim_again, false))
        loop_timer_start(t, K8S_INTEREST_LINGER_MS);
}

void daemon_memory_init(struct daemon_memory *m, struct loop *loop)
{
    (void)mallopt(M_ARENA_MAX, HEAPS_MAX); /* one for the loop, one for all workers: each is mostly empty */
    (void)mallopt(M_MMAP_THRESHOLD, MMAP_FROM_BYTES);
    keep_code_in_memory(false);
    *m = (struct daemon_memory){ .holds_start = true };
    loop_timer_init(&m->trim, loop, "trim", on_trim);
    loop_timer_start(&m->trim, TRIM_AFTER_MS);
}

void daemon_memory_used(struct daemon_memory *m)
{
    loop_timer_start(&m->trim, TRIM_AFTER_MS);
    m->trim_again = true;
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
