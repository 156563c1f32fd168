/* SPDX-License-Identifier: Apache-2.0 */
#include "container/method.h"

#include "base/mem.h"
#include "base/str.h"

enum { METHOD_OARSMAN_RUN, METHOD_OARSMAN_RUN_HOOKS, METHOD_OCI, METHOD_WASM, METHOD_WASM_CONMON, METHOD_GVISOR };

static const struct rt_method methods[] = {
    [METHOD_OARSMAN_RUN] = { "launcher", RT_SUPERVISOR_OARSMAN_RUN, RT_RUNTIME_OARSMAN_RUN, RT_CGROUP_BY_AGENT,
                             RT_START_FIFO, RT_FEATURE_EXEC },
    [METHOD_OARSMAN_RUN_HOOKS] = { "launcher-hooks", RT_SUPERVISOR_OARSMAN_RUN, RT_RUNTIME_OARSMAN_RUN,
                                   RT_CGROUP_BY_AGENT, RT_START_COMMAND, RT_FEATURE_EXEC | RT_FEATURE_HOOKS },
    [METHOD_OCI] = { "oci", RT_SUPERVISOR_CONMON, RT_RUNTIME_OCI, RT_CGROUP_BY_RUNTIME, RT_START_COMMAND,
                     RT_FEATURE_EXEC | RT_FEATURE_HOOKS | RT_FEATURE_SECCOMP_NOTIFY },
    [METHOD_WASM] = { "wasm", RT_SUPERVISOR_OARSMAN_RUN, RT_RUNTIME_WASM, RT_CGROUP_BY_AGENT, RT_START_FIFO, 0 },
    [METHOD_WASM_CONMON] = { "wasm-conmon", RT_SUPERVISOR_CONMON, RT_RUNTIME_WASM, RT_CGROUP_BY_AGENT, RT_START_FIFO,
                             0 },
    [METHOD_GVISOR] = { "gvisor", RT_SUPERVISOR_OARSMAN_RUN, RT_RUNTIME_GVISOR, RT_CGROUP_BY_RUNTIME, RT_START_SOCKET,
                        RT_FEATURE_EXEC | RT_FEATURE_HOOKS },
};

bool rt_method_prefers_oarsman_run(const struct rt_method_input *in)
{
    return in->handler == RT_HANDLER_OARSMAN_RUN || (in->handler == RT_HANDLER_DEFAULT && in->oarsman_run_is_default);
}

const struct rt_method *rt_method_choose(const struct rt_method_input *in)
{
    if (in->wasm)
        return &methods[in->oarsman_run_is_default ? METHOD_WASM : METHOD_WASM_CONMON];
    const struct rt_method *own =
        &methods[in->needs & RT_FEATURE_HOOKS ? METHOD_OARSMAN_RUN_HOOKS : METHOD_OARSMAN_RUN];
    if (in->gvisor)
        return &methods[METHOD_GVISOR];
    if (rt_method_prefers_oarsman_run(in) && (in->needs & ~own->features) == 0)
        return own;
    return &methods[METHOD_OCI];
}

const struct rt_method *rt_method_with_hooks(const struct rt_method *method)
{
    return method == &methods[METHOD_OARSMAN_RUN] ? &methods[METHOD_OARSMAN_RUN_HOOKS] : method;
}

const struct rt_method *rt_method_of_record(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(methods); i++)
        if (str_eq(methods[i].name, name))
            return &methods[i];
    return &methods[METHOD_OCI];
}
