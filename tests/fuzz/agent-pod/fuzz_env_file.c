/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_env_file.c - the file of a fileKeyRef, which a container has written. The first line of the input is the key.
 *
 * A value comes from an assignment to the key, and has no quote. A valid file does not affect the assignments behind
 * it.
 */
#include <errno.h>

#include "base/arena.h"
#include "base/str.h"
#include "environment/environment.h"
#include "fuzz.h"
#include "input.h"

static void check_value(const char *text, const char *key, struct arena *arena)
{
    AUTO(free) char *assignment = xasprintf("%s='", key);
    const char *value = NULL;
    const int r = env_file_get(text, key, arena, &value);

    assert(r == 0 || r == -EINVAL);
    if (r < 0 || str_empty(value))
        return;
    assert(strstr(text, assignment) && !strchr(value, '\'') && strlen(value) < strlen(text));
}

static void check_appended_assignment(const char *text, struct arena *arena)
{
    AUTO(free) char *longer = xasprintf("%s\nAPPENDED='a\r\nb'", text);
    const char *value = NULL;

    if (strstr(text, "APPENDED") || env_file_get(text, "APPENDED", arena, &value) < 0)
        return;
    assert(!value);
    const int r = env_file_get(longer, "APPENDED", arena, &value);
    assert(r == 0 && str_eq(value, "a\nb"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct input in = { (const char *)data, len };
    AUTO(free) char *key = input_take_text(&in, "\n");
    AUTO(free) char *text = xstrndup(in.data, in.len);

    check_value(text, key, arena);
    check_appended_assignment(text, arena);
    return 0;
}
