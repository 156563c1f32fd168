/* SPDX-License-Identifier: Apache-2.0 */
#include "container/method.h"
#include "fact.h"

FACT(the_node_the_handler_and_the_container_choose_the_method)
{
    static const struct {
        struct rt_method_input in;
        const char *name;
    } cases[] = {
        { { .oarsman_run_is_default = true }, "launcher" },
        { { .oarsman_run_is_default = true, .handler = RT_HANDLER_OARSMAN_RUN }, "launcher" },
        { { .oarsman_run_is_default = true, .handler = RT_HANDLER_OCI }, "oci" },
        { { .oarsman_run_is_default = true, .needs = RT_FEATURE_EXEC }, "launcher" },
        { { .oarsman_run_is_default = true, .needs = RT_FEATURE_HOOKS }, "launcher-hooks" },
        { { .oarsman_run_is_default = true, .needs = RT_FEATURE_SECCOMP_NOTIFY }, "oci" },
        { { .handler = RT_HANDLER_DEFAULT }, "oci" },
        { { .handler = RT_HANDLER_OCI }, "oci" },
        { { .handler = RT_HANDLER_OARSMAN_RUN }, "launcher" },
        { { .handler = RT_HANDLER_OARSMAN_RUN, .needs = RT_FEATURE_HOOKS | RT_FEATURE_SECCOMP_NOTIFY }, "oci" },
        { { .wasm = true, .oarsman_run_is_default = true }, "wasm" },
        { { .wasm = true, .oarsman_run_is_default = true, .handler = RT_HANDLER_OCI }, "wasm" },
        { { .wasm = true }, "wasm-conmon" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct rt_method *method = rt_method_choose(&cases[i].in);

        assert_string_equal(method->name, cases[i].name);
        assert_int_equal(method->features & cases[i].in.needs, cases[i].in.needs);
        assert_ptr_equal(rt_method_of_record(method->name), method);
    }
}
