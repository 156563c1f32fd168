/* SPDX-License-Identifier: Apache-2.0 */
/* databases_included.c - the part of oarsman-wasm-db that makes the linker keep the database clients. */
#include "host.h"

int databases_enable(const struct bundle *b, struct err *err)
{
    (void)b, (void)err;
    component_enable_databases();
    return 0;
}
