# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_pod_life LINK agent_translate agent_decide k8s_types base
  TARGETS agent/pod/decide/admission/admission.c agent/pod/decide/admission/node_selector.c
    agent/pod/decide/admission/unsupported.c agent/pod/decide/spec/app_armor.c agent/pod/decide/spec/containers.c
    agent/pod/decide/spec/resources.c agent/pod/environment/environment.c agent/pod/environment/reference.c
    agent/pod/translate/*.c k8s-api/include/k8s/pod*.h k8s-api/include/k8s/container.h k8s-api/include/k8s/meta.h
    k8s-api/include/k8s/volume.h)
oarsman_fuzzer(fuzz_record LINK agent_record base
  TARGETS agent/pod/record/codec.c)
oarsman_fuzzer(fuzz_env_file LINK agent_environment base
  TARGETS agent/pod/environment/env_file.c)
