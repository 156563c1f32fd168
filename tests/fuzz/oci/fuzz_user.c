/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_user.c - the user of an image, its /etc/passwd and its /etc/group, which anybody may have written, with a '#'
 * after the first and a NUL after the second: refused, or ids within their range, each group once, its own first.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "bundle/process.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(const struct user_ids *u)
{
    bool has_gid = false;

    for (size_t i = 0; i < u->groups_len; i++) {
        if (u->groups[i] < 0 || (i > 0 && u->groups[i] <= u->groups[i - 1]))
            abort();
        has_gid |= u->groups[i] == u->gid;
    }
    if (u->uid < 0 || !has_gid || !u->home)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(free) char *text = xstrndup((const char *)data, size);
    const char *after = memchr(data, 0, size); /* xstrndup() ends there */
    AUTO(free) char *group = after ? xstrndup(after + 1, size - (size_t)(after + 1 - (const char *)data)) : xstrdup("");
    char *passwd = strchr(text, '#');
    const struct rt_security security = { .has_uid = false };
    AUTO(user_ids_done) struct user_ids u = { 0 };

    if (passwd)
        *passwd++ = '\0';
    if (user_resolve(&security, text, passwd ? passwd : "", group, &u, NULL) == 0)
        check(&u);
    return 0;
}
