/* SPDX-License-Identifier: Apache-2.0 */
#include "base/code_pages.h"

#include <errno.h>
#include <link.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

/* Locks an object's read-only pages as they are faulted in. If *reset is true, the resident pages are dropped first.
 * They are clean, so the kernel can map them from the file again. Returns 0 or an errno. */
static int lock_object_code(struct dl_phdr_info *object, size_t size, void *reset)
{
    const uintptr_t page = (uintptr_t)getpagesize();

    (void)size;
    for (const ElfW(Phdr) *h = object->dlpi_phdr; h < object->dlpi_phdr + object->dlpi_phnum; h++) {
        uintptr_t begin = object->dlpi_addr + h->p_vaddr;
        void *from = (void *)(begin / page * page); /* NOLINT(performance-no-int-to-ptr) */
        size_t len = begin % page + h->p_filesz;

        if (h->p_type != PT_LOAD || (h->p_flags & PF_W))
            continue;
        if (*(const bool *)reset) {
            if (munlock(from, len) == 0)
                (void)madvise(from, len, MADV_DONTNEED);
        }
        if (mlock2(from, len, MLOCK_ONFAULT) < 0)
            return errno;
    }
    return 0;
}

int code_pages_lock(bool reset)
{
    return -dl_iterate_phdr(lock_object_code, &reset);
}
