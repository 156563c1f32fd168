# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_pod_life LINK agent_translate agent_decide k8s_types base)
oarsman_fuzzer(fuzz_record LINK agent_record_codec base)
