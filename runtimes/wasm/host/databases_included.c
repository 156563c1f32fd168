/* SPDX-License-Identifier: Apache-2.0 */
/* databases_included.c - the part of oarsman-wasm-db that makes the linker keep the database clients. */
#include "host.h"

int databases_select_program(const struct bundle *b, struct err *err)
{
    (void)b, (void)err;
    return 0;
}

int databases_enable(const struct engine_guest *g, struct err *err)
{
    struct component_end end;
    const int r = component_enable_databases(g->configs, g->len, &end);

    return r < 0 ? err_set(err, r, "%s", end.message) : 0;
}
