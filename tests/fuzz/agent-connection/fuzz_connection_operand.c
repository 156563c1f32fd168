/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_connection_operand.c - an operand of the command has a name or an address, as its kind says. */
#include "base/mem.h"
#include "fuzz.h"
#include "operand.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(free) char *text = xstrndup((const char *)data, len);
    struct err err = ERR_INIT;
    struct operand operand;

    if (operand_parse(text, &operand, &err) < 0) {
        assert(err.msg[0]);
        return 0;
    }
    const bool has_name = operand.name[0] != '\0';

    assert((operand.address.len > 0) == (operand.kind == OPERAND_ADDRESS));
    assert(has_name == (operand.kind != OPERAND_ADDRESS && operand.kind != OPERAND_NODE));
    assert(!operand.port || !operand.port_name[0]);
    return 0;
}
