# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_kubeconfig LINK k8s_client
  TARGETS k8s-api/client/kubeconfig.c)
