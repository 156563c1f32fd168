/* SPDX-License-Identifier: Apache-2.0 */
#include "rt/masked_paths.h"

#include <errno.h>
#include <glob.h>

#include "base/err.h"
#include "base/str.h"

/* The throttling counters of the processors are a side channel. The kubelet masks them where they exist. */
int rt_masked_paths_find(char ***ret, struct err *err)
{
    glob_t found;
    const int r = glob("/sys/devices/system/cpu/cpu[0-9]*/thermal_throttle", 0, NULL, &found);

    if (r == 0)
        *ret = strv_copy((const char *const *)found.gl_pathv);
    globfree(&found);
    return r == 0 || r == GLOB_NOMATCH ? 0 : err_set(err, -EIO, "cannot list /sys/devices/system/cpu");
}
