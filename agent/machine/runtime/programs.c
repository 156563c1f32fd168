/* SPDX-License-Identifier: Apache-2.0 */
#include "runtime/programs.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "config/config.h"

static char program_dir[PATH_MAX];

int runtime_find_programs(struct err *err)
{
    char self[PATH_MAX] = "";

    if (program_dir[0])
        return 0;
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
        return err_errno(err, errno, "read the link /proc/self/exe");
    const char *slash = strrchr(self, '/');
    memcpy(program_dir, self, slash ? (size_t)(slash + 1 - self) : 0);
    return 0;
}

char *runtime_program(const char *name)
{
    return xasprintf("%s%s", program_dir, name);
}

bool runtime_supports_wasm(const struct config *config)
{
    AUTO(free) char *program = runtime_program("oarsman-wasm");
    AUTO(free) char *compile = runtime_program("oarsman-wasm-compile");

    return strv_len(config->wasm_handlers) > 0 && path_presence(program, NULL) != PATH_ABSENT &&
           path_presence(compile, NULL) != PATH_ABSENT;
}
