/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_spin_services.c - the entry point of the fuzzer in src/lib.rs. */
#include "fuzz.h"

void fuzz_spin_services(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    fuzz_spin_services(data, len);
    return 0;
}
