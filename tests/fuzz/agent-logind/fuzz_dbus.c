/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_dbus.c - parses the input as a message from the system bus. Each string must end within the input. */
#include <string.h>

#include "base/mem.h"
#include "fuzz.h"
#include "logind/dbus.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct dbus_message m;

    if (dbus_message_parse(data, len, &m, NULL) < 0)
        return 0;
    const char *const strings[] = { m.interface, m.member, m.error_name, m.destination, m.text };
    for (size_t i = 0; i < ARRAY_LEN(strings); i++)
        assert(!strings[i] || strings[i] + strlen(strings[i]) < (const char *)data + len);
    return 0;
}
