/* SPDX-License-Identifier: Apache-2.0 */
/* imports.c - recognizes the imports that need a database driver. */
#include "base/mem.h"
#include "base/str.h"
#include "wasm/spin.h"

bool spin_is_database_import(const char *name)
{
    static const char *const interfaces[] = { "fermyon:spin/redis", "fermyon:spin/postgres",  "fermyon:spin/mysql",
                                              "spin:redis/redis",   "spin:postgres/postgres", "spin:mysql/mysql",
                                              "fermyon:spin/mqtt",  "spin:mqtt/mqtt" };
    AUTO(free) char *unversioned = xstrndup(name, strcspn(name, "@"));

    return strings_have(interfaces, ARRAY_LEN(interfaces), unversioned);
}
