/* SPDX-License-Identifier: Apache-2.0 */
#include "compile.h"

const struct seccomp_built *seccomp_find_built(uint64_t capabilities)
{
    uint64_t key = seccomp_key(capabilities);

    for (size_t i = 0; i < seccomp_built_len; i++)
        if (seccomp_built[i].key == key)
            return &seccomp_built[i];
    return NULL;
}

int rt_seccomp_program(uint64_t capabilities, struct buf *ret_program, struct err *err)
{
    const struct seccomp_built *built = seccomp_find_built(capabilities);

    if (built) {
        buf_add(ret_program, built->code, built->size);
        return 0;
    }
    int r = seccomp_compile(capabilities, ret_program, err);
    if (r == 0)
        seccomp_shorten(ret_program);
    return r;
}
