/* SPDX-License-Identifier: Apache-2.0 */
#include "memory_budget.h"

#include <errno.h>
#include <unistd.h>

#include "base/err.h"

static int budget_fd = -1;
static uint64_t taken_bytes;

void memory_budget_connect(int fd)
{
    budget_fd = fd;
}

static bool budget_has_claim(void)
{
    return budget_fd >= 0 && taken_bytes > MEMORY_UNCLAIMED_BYTES;
}

int memory_budget_take(uint64_t bytes, struct err *err)
{
    char grant;

    taken_bytes += bytes;
    if (!budget_has_claim())
        return 0;
    if (TEMP_FAILURE_RETRY(write(budget_fd, &taken_bytes, sizeof(taken_bytes))) < 0)
        return err_errno(err, errno, "request memory");

    const ssize_t n = TEMP_FAILURE_RETRY(read(budget_fd, &grant, sizeof(grant)));
    return n > 0 ? 0 : err_errno(err, n < 0 ? errno : EPIPE, "wait for memory");
}

/* If the message is lost, the exit of this process returns the memory. */
void memory_budget_return(void)
{
    const bool had_claim = budget_has_claim();

    taken_bytes = 0;
    if (had_claim)
        (void)TEMP_FAILURE_RETRY(write(budget_fd, &taken_bytes, sizeof(taken_bytes)));
}
