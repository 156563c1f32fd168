# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl)
oarsman_fuzzer(fuzz_services SOURCES services_driver.c table_model.c
  LINK agent_proxy agent_offline_dns dns_resolve rt_network PkgConfig::MNL
  INCLUDE ${PROJECT_SOURCE_DIR}/agent ${PROJECT_SOURCE_DIR}/runtimes/lib/network
  TARGETS agent/proxy/endpoints.c agent/proxy/plan.c agent/proxy/queue.c agent/offline_dns/records.c agent/offline_dns/dns_service.c
          runtimes/lib/network/service_*.c k8s-api/include/k8s/service*.h k8s-api/include/k8s/endpoint_slice.h)
