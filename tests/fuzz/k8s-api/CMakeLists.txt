# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_pod LINK k8s_types
  TARGETS base/json/json_decode*.c k8s-api/include/k8s/pod*.h k8s-api/include/k8s/container.h k8s-api/include/k8s/meta.h
    k8s-api/include/k8s/volume.h)
oarsman_fuzzer(fuzz_quantity LINK k8s_types
  TARGETS k8s-api/types/quantity.c k8s-api/types/time.c)
oarsman_fuzzer(fuzz_watch_event LINK k8s_types
  TARGETS k8s-api/types/object.c)
