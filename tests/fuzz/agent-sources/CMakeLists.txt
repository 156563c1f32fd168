# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_pod_manifest LINK agent_manifest
  TARGETS agent/sources/manifest/manifest.c agent/sources/manifest/pod_defaults.c agent/sources/manifest/strict.c agent/sources/manifest/*validate.c
    k8s-api/include/k8s/pod*.h k8s-api/include/k8s/container.h k8s-api/include/k8s/meta.h k8s-api/include/k8s/volume.h)
