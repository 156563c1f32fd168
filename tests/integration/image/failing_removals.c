/* SPDX-License-Identifier: Apache-2.0 */
/* Fails the first $OARSMAN_TEST_FAILING_REMOVALS attempts to remove a partial download, which begin with its lock. */
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/str.h"

int __real_file_hold(const char *path, bool exclusively, int *ret_fd);
int __wrap_file_hold(const char *path, bool exclusively, int *ret_fd);

int __wrap_file_hold(const char *path, bool exclusively, int *ret_fd)
{
    static atomic_uint attempts;
    const char *setting = getenv("OARSMAN_TEST_FAILING_REMOVALS");
    uint64_t failures = 0;

    if (setting && str_to_u64(setting, UINT32_MAX, &failures) < 0)
        abort();
    if (strstr(path, "/partial/") && atomic_fetch_add(&attempts, 1) < failures)
        return -EMFILE;
    return __real_file_hold(path, exclusively, ret_fd);
}
