/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>

#include "cache_private.h"
#include "fact.h"

FACT(a_failed_compilation_is_explained)
{
    static const struct {
        const char *name;
        struct compiler_end end;
        int rc;
        const char *message;
    } cases[] = {
        { "compiled", GROUP(.exit = { .code = 0 }, .error_output = ""), 0, "" },
        { "refused", GROUP(.exit = { .code = 1 }, .error_output = "module needs sleep\nand more\n"), -EINVAL,
          "module needs sleep" },
        { "silent", GROUP(.exit = { .code = 1 }, .error_output = ""), -EIO, "the compiler failed with exit code 1" },
        { "a full disk", GROUP(.exit = { .code = 1 }, .error_output = "writing: No space left on device\n"), -ENOSPC,
          "writing: No space left on device" },
        { "too slow",
          GROUP(.exit = GROUP(.code = 137, .signal = SIGKILL, .timed_out = true), .error_output = "",
                .deadline_ms = 120000),
          -ETIMEDOUT, "compiling took longer than 120 s" },
        { "too slow for a test",
          GROUP(.exit = GROUP(.code = 137, .signal = SIGKILL, .timed_out = true), .error_output = "",
                .deadline_ms = 50),
          -ETIMEDOUT, "compiling took longer than 50 ms" },
        { "the cgroup's memory limit was reached",
          GROUP(.exit = GROUP(.code = 137, .signal = SIGKILL), .error_output = "", .out_of_memory = true,
                .memory_max_bytes = 1 * GIB),
          -ENOMEM, "compiling needs more than 1024 MiB of memory" },
        { "its own memory limit was reached",
          GROUP(.exit = GROUP(.code = 134, .signal = SIGABRT),
                .error_output = "memory allocation of 180224 bytes failed\nstack backtrace:\n",
                .memory_max_bytes = 60 * MIB),
          -ENOMEM, "compiling needs more than 60 MiB of memory" },
        { "killed by another process", GROUP(.exit = { .code = 137, .signal = SIGKILL }, .error_output = ""), -EIO,
          "the compiler was killed by signal 9" },
        { "a bug", GROUP(.exit = { .code = 134, .signal = SIGABRT }, .error_output = "thread 'x' panicked at y:\nz\n"),
          -EIO, "the compiler was killed by signal 6: thread 'x' panicked at y:" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        int rc = compilation_result(&cases[i].end, &err);
        if (rc != cases[i].rc || !str_eq(err.msg, cases[i].message))
            fail_msg("%s: %d %s", cases[i].name, rc, err.msg);
    }
}

FACT(a_failure_is_remembered_for_ten_times_as_long_as_it_took)
{
    assert_int_equal(compilation_retry_ms(0), 10000);
    assert_int_equal(compilation_retry_ms(999), 10000);
    assert_int_equal(compilation_retry_ms(2000), 20000);
    assert_int_equal(compilation_retry_ms(120000), 1200000);
    assert_int_equal(compilation_retry_ms(3600000), 3600000);
    assert_int_equal(compilation_retry_ms(INT64_MAX), 3600000);
}

FACT(the_time_limit_grows_with_the_module_up_to_a_bound)
{
    assert_int_equal(compilation_deadline_ms(120000, 8 * MIB - 1), 120000);
    assert_int_equal(compilation_deadline_ms(120000, 25 * MIB), 480000);
    assert_int_equal(compilation_deadline_ms(120000, LIMIT_WASM_MODULE_BYTES), 1200000);
}
