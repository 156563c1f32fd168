# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl)
oarsman_fuzzer(fuzz_services SOURCES services_driver.c table_model.c
  LINK agent_proxy agent_offline_dns dns_resolve rt_network PkgConfig::MNL
  INCLUDE ${PROJECT_SOURCE_DIR}/agent/network ${PROJECT_SOURCE_DIR}/runtimes/lib/network
  TARGETS agent/network/services/endpoints.c agent/network/services/plan.c agent/network/services/queue.c agent/network/offline_dns/records.c agent/network/offline_dns/dns_service.c
          runtimes/lib/network/services/elements.c runtimes/lib/network/services/rules.c
          runtimes/lib/network/services/table.c k8s-api/include/k8s/service*.h k8s-api/include/k8s/endpoint_slice.h)
