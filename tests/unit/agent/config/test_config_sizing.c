/* SPDX-License-Identifier: Apache-2.0 */
/* test_config_sizing.c - the defaults that depend on the machine's memory. */
#include "config/sizing.h"

#include "test.h"

#include "base/limits.h"
#include "config/config.h"
#include "fact.h"

FACT(a_small_machine_gets_smaller_budgets)
{
    static const struct {
        int64_t memory_mib, pull_mib, compile_mib;
    } cases[] = { { 16, 16, 16 }, { 256, 16, 128 }, { 1024, 32, 512 }, { 2048, 64, 1024 }, { 65536, 64, 1024 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(config_done) struct config config = { 0 };

        config_init(&config);
        config_size_defaults(&config, cases[i].memory_mib << 20);
        assert_int_equal(config.image_pull_memory_bytes, cases[i].pull_mib << 20);
        assert_int_equal(config.wasm_compile_bytes, cases[i].compile_mib << 20);
    }
}

FACT(an_explicit_value_wins)
{
    AUTO(config_done) struct config config = { 0 };
    char program[] = "agent";
    char flag[] = "--image-pull-memory=200Mi";
    char *flags[] = { program, flag, NULL };
    struct err err = ERR_INIT;

    config_init(&config);
    config_size_defaults(&config, 256 * MIB);
    assert_int_equal(config_parse(&config, 2, flags, NULL, &err), 0);
    assert_int_equal(config.image_pull_memory_bytes, 200 * MIB);
    assert_int_equal(config.wasm_compile_bytes, 128 * MIB);
}
