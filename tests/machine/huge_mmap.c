/* SPDX-License-Identifier: Apache-2.0 */
/* huge_mmap.c - writes to 8 MiB of huge pages, unless mmap() refuses them. PostgreSQL tries them in this way. */
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

enum { MAPPING_BYTES = 8 << 20 };

int main(void)
{
    void *pages = mmap(NULL, MAPPING_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_HUGETLB, -1, 0);

    if (pages != MAP_FAILED)
        memset(pages, 1, MAPPING_BYTES);
    return puts(pages == MAP_FAILED ? "refused" : "written") < 0;
}
