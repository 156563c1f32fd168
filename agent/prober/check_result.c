/* SPDX-License-Identifier: Apache-2.0 */
#include "check_result.h"

#include "base/mem.h"
#include "base/transient.h"

char *check_message(const char *output, size_t len)
{
    char *message = xcalloc(len + 1, 1), *end = message;

    for (size_t i = 0; i < len; i++)
        if (output[i])
            *end++ = output[i];
    return message;
}

enum check_answer check_failure(int code)
{
    return errno_is_shortage(code) ? CHECK_SHORTAGE : CHECK_BAD;
}
