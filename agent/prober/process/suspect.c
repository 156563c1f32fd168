/* SPDX-License-Identifier: Apache-2.0 */
#include "suspect.h"

#include <errno.h>
#include <sys/mman.h>

#include "base/err.h"
#include "base/subject.h"

static volatile uint64_t *suspect;

int suspect_map(int fd, struct err *err)
{
    void *memory = mmap(NULL, sizeof(*suspect), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (memory == MAP_FAILED)
        return err_errno(err, errno, "map the file that the agent shares");
    suspect = memory;
    return 0;
}

void suspect_mark(void)
{
    *suspect = subject_current();
}
